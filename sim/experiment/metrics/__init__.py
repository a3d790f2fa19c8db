"""Estimate metrics from runs."""
