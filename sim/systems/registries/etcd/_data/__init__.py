"""etcd for processes: its `client` with `locks` and elections, the `transactions` that members apply, and the `access`
without a process."""
