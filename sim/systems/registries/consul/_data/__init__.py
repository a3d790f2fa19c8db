"""Consul for processes: its `client`, the `values` that servers keep, and the `access` without a process."""
