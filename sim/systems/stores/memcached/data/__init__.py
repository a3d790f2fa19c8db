"""memcached for processes: its `client`, the `server` that keeps the values by the rules of the `protocol`, and the
`access` without a process."""
