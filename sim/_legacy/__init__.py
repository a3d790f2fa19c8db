"""Released names that dsim no longer uses and that have no direct successor. `sim/core/moved.json` points here.

`constants` has their values, `budget` earlier budgets, `cassandra` that store's request path in Python,
`startup` a cache of compiled code, `source_hashes` hashes of its sources, and `fitting` and `configured` steps of
`dsim fit`.

The other modules:

- `cause_texts`: Released functions that described the load on a service in the line `Why`.
- `consul_calls`: The released record of a pending request to Consul.
- `critical_path`: The released division of one request's latency by its spans.
- `difference_texts`: Released functions that put single differences into words.
- `kafka`: Released functions with which Kafka's records passed one link after the other.
- `node_boxes`: The released boxes of nodes in the architecture plot.
- `outages`: Released functions that simulated the requests in a failure state.
- `spans`: The released recorder of the requests that ended in parts of a run.
- `summary_lines`: Lines that the summaries of 0.7.0 and earlier printed.
- `type_variables`: The type variables that earlier releases defined in their modules.
- `utilization`: Released functions that computed utilizations from gauges.
- `variant_pairs`: Released functions that judge differences which a caller supplies.
- `versions`: The functions of `sim.kernel.rpc.versions` that find a key from the request's number, and know no
  tables.
"""
