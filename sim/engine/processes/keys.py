"""Find the key of a call that Python makes, and the shard that has it."""

from collections.abc import Hashable, Mapping, Sequence
from functools import cached_property, lru_cache
from inspect import Parameter, signature
from numbers import Integral
from typing import Any

import numpy as np

from sim.core.compiled.draws import name_hash
from sim.core.names import Endpoint
from sim.engine.cluster import Cluster
from sim.kernel.rpc.shards import MAX_ORDERED_KEY, ROUTER
from sim.kernel.state.requests import _key_in_table
from sim.model.steps.effects.reach import handlers_of, reachable_steps
from sim.model.steps.process import PROCESSES, RunProcess


def key_number(value: Any) -> int | None:
    """Return the kernel's number for a key: an integer itself, or else a hash that is the same in every run. None and
    mutable values, such as a payload, are no keys."""
    if (type(value) is int or isinstance(value, Integral)) and 0 <= (number := int(value)) < 1 << 64:
        return number
    if value is None or type(value).__hash__ in (None, object.__hash__):  # type: ignore[comparison-overlap]
        return None
    if isinstance(value, tuple | frozenset):
        parts = [str(key_number(part)) for part in value]
        value = parts if isinstance(value, tuple) else sorted(parts)
    return int(name_hash(value.decode("latin-1") if isinstance(value, bytes) else str(value)) | MAX_ORDERED_KEY)


@lru_cache(maxsize=1 << 12)
def key_in_table(key: Hashable, table: str) -> int:
    """Return the number of a row, as the kernel computes it for a step with `table`."""
    with np.errstate(over="ignore"):
        return int(_key_in_table(np.uint64(key_number(key) or 0), name_hash(table)))


class CallKeys:
    """A call's key is its argument `key`, by keyword or by the callee's signature; for a store, its first argument."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster, self._positions = cluster, dict[tuple[str, str | None], int | None]()
        self.has_found_any = False

    @cached_property
    def shard_maps(self) -> Mapping[str, Any]:
        """The current map of each sharded service and store."""
        return dict(self._cluster.components.get(ROUTER, {}))

    def unsharded_name(self, name: str) -> str:
        """Return the service or store of which `name` is a shard. Any other name stands for itself."""
        return next((whole for whole, shard_map in self.shard_maps.items() if name in shard_map.shards), name)

    def of_call(self, to: str, endpoint: str | None, args: Sequence[Any], kwargs: Mapping[str, Any]) -> int | None:
        """Return the key that the arguments of a call to a service, shard or instance give, or None."""
        if (to, endpoint) not in self._positions:
            self._positions[to, endpoint] = self._position(to, endpoint)
        position = self._positions[to, endpoint]
        value = kwargs.get("key", args[position] if position is not None and position < len(args) else None)
        if value is None:
            return None
        self.has_found_any = True
        return key_number(value)

    def give(self, key: int | None) -> None:
        """Set the key of the call that the pending control action starts. With None it keeps its request's key."""
        if key is not None:
            columns = self._cluster.env.tables.columns
            columns.given_key[0], columns.has_given_key[0] = key, 1

    def _position(self, to: str, endpoint: str | None) -> int | None:
        model, (name, written) = self._cluster.env.tables.model, Endpoint.parse(to)
        name = self.shard_maps[name].shards[0] if name in self.shard_maps else name
        for service in model.services:
            if name != service.name and all(name != instance.name for instance in service.all_instances):
                continue
            handlers = handlers_of(model.services)
            if service.broker:
                return 1  # after the value
            steps = handlers.get((service.name, endpoint or written or "main"), ())
            for step in reachable_steps(steps, handlers, through_code=False):  # also behind a gateway
                if isinstance(step, RunProcess):
                    method = getattr(PROCESSES[step.process.name].user_class, step.endpoint)
                    if (position := _position_of_key(method)) is not None:
                        return position
            return 0 if any(one.name == service.name for one in model.directories) else None
        return None


@lru_cache(maxsize=256)
def _position_of_key(method: Any) -> int | None:
    names = [name for name, one in signature(method).parameters.items() if one.kind < Parameter.VAR_POSITIONAL][1:]
    return names.index("key") if "key" in names else None
