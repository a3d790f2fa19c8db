"""Describe a system from manifests and metrics."""
