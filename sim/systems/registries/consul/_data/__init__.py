"""Consul for processes: `client`, and the `values` that servers keep."""
