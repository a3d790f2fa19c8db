"""Estimate CPU demand."""
