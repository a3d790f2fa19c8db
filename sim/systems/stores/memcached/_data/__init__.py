"""memcached for processes: its `client`, and the `server` that keeps the values."""
