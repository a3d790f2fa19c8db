"""Measure a running simulation."""
