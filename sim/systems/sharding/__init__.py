"""Sharding of services and stores. Each shard is a service or store of its own, so that everything applies per shard.

`maps` assigns keys to shards, and `steps` routes calls. `router` gives the maps to
the kernel (`sim.systems.stores.shard_routing`), and `resharding` changes them during a run. The scenario keys are in
`sim.model.forms.sharding`.
"""
