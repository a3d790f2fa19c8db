"""Counters, latency histograms, and the time windows in which they are reported."""
