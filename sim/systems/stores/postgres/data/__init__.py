"""PostgreSQL for processes: its `client` with its `errors`, and the `access` without a process.

A `server` runs `statements` on the versions of the `rows`.
"""
