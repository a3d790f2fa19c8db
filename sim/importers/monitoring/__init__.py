"""Readers of measurements from a running system: Prometheus metrics and access logs."""
