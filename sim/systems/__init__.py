"""Models of real infrastructure, and the faults that can be injected into it.

`registries` (service discovery), `stores` (databases, caches, brokers), `scaling` (autoscalers), `rollouts` and
`failures` have one file or folder per kind. `protocols` has Raft and SWIM as pure state machines. A kind declares its
scenario keys, becomes part of the `Model`, and acts on the running simulation through `sim.engine.cluster`.
Registries and stores share the class `System` (`base`), and declare what they can do as `roles`. A store's folder also
has its client and its data; `data` has only what all stores share.

Users' code runs through `python` (their classes), `workloads` (clients and checks) and `maelstrom` (programs in
other languages). `sharding` routes keys to shards, `read_models` counts stale reads, and `speed_variation` varies
the speed of instances. `initial_leaders` draws the leaders at time 0. `compiled_units` lists the built-in compiled
code.
"""
