"""Runs unmodified Python nodes for Maelstrom in simulated time. It follows Maelstrom cb7f072 and Jepsen 0.3.7.

- `launch`: `sim.maelstrom`, which starts `worker` in another process. `settings` go there, and a `result` returns.
- `node`: one copy of the program. `standard_library`: its clocks, polling and asyncio.
- `network`, `services`, `clients`: what a node talks to. `workloads`: Maelstrom's messages for `sim.workloads`.

Messages do not pass through the kernel: Maelstrom's network has no cores or links, and its own order of delivery.
"""
