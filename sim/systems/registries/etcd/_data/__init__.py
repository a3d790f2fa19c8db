"""etcd for processes: `client`, its `locks` and elections, and the `transactions` that members apply."""
