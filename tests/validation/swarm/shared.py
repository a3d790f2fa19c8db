"""A shared Redis cache for the calls of a random model, and the invariants of its memory."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

import numpy as np

from sim.core.traffic.keys import UniformKeys
from sim.engine import Simulation
from sim.model import BalancerChoice, CallPolicy, Instance, Model, Node, Service
from sim.model.machines import Threads
from sim.model.steps.cached import Cached
from sim.model.steps.call import Call
from sim.systems.stores.redis import RedisCache
from sim.systems.stores.redis.commands import FREE, MEMORY

NAME = "shared-cache"
SHARED_CACHE = f"{NAME}-1"
REDIS = RedisCache(memory_bytes=1.045e6, evict="allkeys-lru", command_s=1e-4)
"""Room for about twenty answers of 1 kB."""
ENTRY_BYTES = 200.0
"""More than an entry takes beside its answer."""


def with_shared_cache(model: Model) -> Model:
    """All calls between services ask it first, and requests are about fifty things."""
    policy = CallPolicy(BalancerChoice("round_robin"), timeout_s=0.05)
    ask, keep = (Call(NAME, endpoint, policy, True) for endpoint in ("get", "set"))

    def behind(steps: Any) -> Any:
        if isinstance(steps, tuple):
            return tuple(behind(step) for step in steps)
        if isinstance(steps, Call):
            return Cached(ask, steps, keep, 0.2)
        inner = {name: behind(getattr(steps, name)) for name in ("branches", "steps") if hasattr(steps, name)}
        return replace(steps, **inner) if inner else steps

    services = tuple(
        replace(service, endpoints=tuple(replace(e, steps=behind(e.steps)) for e in service.endpoints))
        for service in model.services
    )
    node = Node(f"{NAME}-host", model.nodes[0].zone, 1.0, site=model.nodes[0].site)
    server = REDIS.serving(Service(NAME, Threads(1), (Instance(SHARED_CACHE, node.name, 1.0),), ()))
    sources = tuple(replace(source, keys=source.keys or UniformKeys(50)) for source in model.sources)
    return replace(model, nodes=(*model.nodes, node), services=(*services, server), sources=sources)


def wrong_memory(simulation: Simulation) -> Iterator[str]:
    """The server has counted what it holds, and holds at most one answer too much."""
    S, names = simulation.tables.state, simulation.tables.instance_row
    instance = S["instance"][names[SHARED_CACHE]]
    record = S["arena"][int(S["cell"][int(instance["cells"])]["client"]) :]
    memory = np.frombuffer(record.tobytes()[: np.dtype(list(MEMORY.items())).itemsize], list(MEMORY.items()))[0]
    cache = S["cache"][int(S["service"][int(instance["service"])]["cache"])]
    first = int(cache["first"])
    kept = simulation.tables.kept[0][first : first + int(cache["touched"])]
    kept = kept[kept["visited"] != FREE]
    if len(kept) != memory["count"] or kept["size"].sum() != cache["held"]:
        yield f"the shared cache holds {len(kept)} answers, and has counted {memory['count']}"
    if len({*kept["key"].tolist()}) != len(kept):
        yield "the shared cache holds an answer twice"
    largest = kept["size"].max(initial=0.0) + ENTRY_BYTES
    if memory["used"] > REDIS.memory_bytes + largest:
        yield f"the shared cache uses {memory['used']} bytes of {REDIS.memory_bytes}"
