"""Runs unmodified Python and Go nodes for Maelstrom in simulated time, after Maelstrom cb7f072 and Jepsen 0.3.7.

- `launch`: `sim.maelstrom`, which starts `worker` in another process. `settings` go there, and a `result` returns.
- `program`: one copy of the user's program. For Python it is a `node`, with a `standard_library`; for Go see `wasm`.
- `network`, `services`, `clients`: what a node talks to. `workloads`: Maelstrom's messages for `sim.workloads`.
- `transactions`, and `kafka` with `log_anomalies`: the workloads that have clients of their own.

Messages do not pass through the kernel: Maelstrom's network has no cores or links, and its own order of delivery.
"""
