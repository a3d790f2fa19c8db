"""Write a model into the kernel's tables.

- `lower`: Translate a resolved model into the kernel's tables (in compiler terms, lower it).
- `lower_state`: The state that all stages share while they translate a model into the kernel's tables.
- `lower_topology`: Write a model's nodes, services and instances into the kernel's tables.
- `lower_channels`: Write the clients' load balancers and connection pools into the kernel's tables.
- `lower_sources`: Write a model's traffic classes (sources of requests) into the kernel's tables.
- `flows`: The counters of background work, and the collectors of its batches.
- `brokers`: Writes brokers, their queues and consumers, and the channels between workers into the kernel's tables.
- `caches`: Sets up the kernel's tables for caches of call responses.
- `filters`: Write the client-side policies of calls (filters, such as retries) into the kernel's tables, with each
  server's locality relative to its clients.
- `lookups`: Allocate the lookup tables of hashing balancers (`sim.kernel.rpc.hash_tables`).
- `references`: Check that the rows that the kernel's tables refer to exist.
"""
