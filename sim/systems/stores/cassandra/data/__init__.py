"""Cassandra for processes: its `client`, the `server` that keeps the values, and the `access` without a process."""
