"""Limit the real memory that the data of all stores in a run takes, including the messages in brokers.

Stores report only their writes, so they need no bookkeeping for deletions, expiry or failovers. The data is measured
when the writes since the last measurement could have filled the remaining room.
"""

import gc
from collections.abc import Callable, Mapping
from sys import getsizeof
from types import ModuleType

from sim.core.errors import DsimError

LIMIT_BYTES = 2**30
TOLERANCE = 1 / 8
"""The share by which the data may exceed the limit unnoticed. It spaces the measurements of nearly full stores."""
ENTRY_BYTES = 1000
"""An allowance for the objects around a written value, such as its versions at the replicas."""
_SCALARS = frozenset({bytes, float, int, str})
_SMALL_BYTES = 256


class StoreMemory:
    def __init__(self) -> None:
        self._stores: dict[str, Callable[[], object]] = {}
        self._room_bytes: float = LIMIT_BYTES

    def add_store(self, name: str, containers: Callable[[], object]) -> None:
        """Count a store's data: all that the result of `containers` refers to, which must not include the cluster."""
        self._stores[name] = containers

    def note_write(self, size_bytes: float) -> None:
        """Note that some store may grow by about so much. End the run if all together exceed the limit."""
        self._room_bytes -= size_bytes + ENTRY_BYTES
        if self._room_bytes >= 0:
            return
        sizes = {name: held_bytes(containers()) for name, containers in self._stores.items()}
        if excess := describe_excess(sizes):
            # Imported here, because loading a scenario uses this module, and must not load the engine.
            from sim.engine.processes.unsupported import end_run

            advice = "write fewer or smaller values, or shorten the run"
            end_run(DsimError(f"the data of the stores takes {excess}; {advice}"))
        self._room_bytes = max(LIMIT_BYTES - sum(sizes.values()), TOLERANCE * LIMIT_BYTES)


def describe_excess(sizes_bytes: Mapping[str, int]) -> str:
    """Return the memory of some stores and the limit in words, or an empty string if they are within the limit."""
    if (total := sum(sizes_bytes.values())) <= LIMIT_BYTES:
        return ""
    largest = max(sizes_bytes, key=sizes_bytes.__getitem__)
    usage = f"{_mebibytes(total)} of memory, of which {_mebibytes(sizes_bytes[largest])} are in {largest}"
    return f"{usage}; dsim's limit for all stores together is {_mebibytes(LIMIT_BYTES)}"


def held_bytes(data: object) -> int:
    """Return the memory of an object and of all that it refers to, without following functions and classes.

    Shared objects count once, except numbers and short strings: remembering those would take as much memory again.
    """
    if type(data) in _SCALARS:
        return getsizeof(data)
    visited: set[int] = set()
    total, pending = 0, [data]
    while pending:
        item = pending.pop()
        if type(item) in _SCALARS and (size := getsizeof(item)) < _SMALL_BYTES:
            total += size
        elif not (id(item) in visited or callable(item) or isinstance(item, ModuleType)):
            visited.add(id(item))
            total += getsizeof(item)
            # The collector omits the keys of a dict if all are strings.
            pending += (*item, *item.values()) if isinstance(item, dict) else gc.get_referents(item)
    return total


def _mebibytes(size_bytes: int) -> str:
    return f"{size_bytes / 2**20:,.0f} MiB"
