"""The accounting of resources: everything that can delay or reject a request, and how to relax it.

Each module of `mechanisms` registers functions with `registry`. They read an `account` of one variant's runs, and
report each `resource` that they find, with scenario changes built by `settings`. `window_counts` and `culprits` measure
the period in which requests were harmed, and `overload_text` has thresholds for it. Utilizations are those of `select`.

The other modules:

- `call_costs`: The calls that state their own CPU time at the server (`server_cpu`), such as expensive queries.
- `holders`: Who occupies a shared resource, and what for: the endpoint, its callee, and where that call's time goes.
- `idempotency`: Build the change that puts a service's effects under an idempotency key.
- `measured`: The resources of the built-in mechanisms, which describe no cause.
- `phrases`: Phrases for numbers, names and calls.
- `registries`: Change the settings of a registry, wherever the scenario gives them.
- `shards`: Treat the same resource of all shards as one, since shards are configured together and often saturate
  together.
- `timers`: The timers of registries and stores as one resource, and the measured times that they lead to.
"""
