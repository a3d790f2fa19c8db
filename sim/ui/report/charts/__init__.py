"""Plots of measurements, one kind per file."""
