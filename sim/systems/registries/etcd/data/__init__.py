"""etcd for processes: its `client` with `locks` and elections, the `transactions` that members apply, their `limits`,
the `server` that keeps the keys, and the `access` without a process."""
