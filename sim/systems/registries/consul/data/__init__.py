"""Consul for processes: its `client`, the `values` that servers keep, their `limits`, and the `access` without a
process."""
