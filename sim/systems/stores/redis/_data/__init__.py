"""Redis for processes: its `client` with its `methods`, `lock` and `errors`, and the `access` without a process.

A `server` runs the `commands`, including those on `strings`, on its `keyspace`.
"""
