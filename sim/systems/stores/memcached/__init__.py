"""`memcached`: a shared, multithreaded cache that allocates memory in fixed-size chunks.

Follows memcached 1.6 (`slabs.c`, `items.c`) and its defaults. Memory is allocated in pages of 1 MiB. Each page is cut
into chunks of one size, and a value takes the smallest chunk that it fits into, so one more byte can reduce the number
of cached values by a fifth. A full server evicts a value of the same slab class (`commands.py`). Nothing is persisted:
a restart empties the cache.

Chunk sizes and capacities match a real server (`tests/validation/real`).

Departures from memcached: one server; a page stays with the class that took it first, whereas `slab_automove` would
eventually reassign it; all parts of a value above 512 KiB come from pages of the largest class.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, ClassVar

from sim.core.distributions import Constant
from sim.core.errors import InputProblem
from sim.core.parameters import SIZE, setting
from sim.core.units import format_size
from sim.model import Service
from sim.model.forms.initial_data import data_setting
from sim.model.forms.sharding import Sharding, shards_setting
from sim.model.machines import Threads
from sim.model.steps.cpu import Cpu
from sim.model.steps.hooked import Hooked
from sim.model.steps.step import Step
from sim.systems.base import RegistryScope
from sim.systems.data.value_store import ValueEndpoints, ValueStore
from sim.systems.stores.memcached import entries  # noqa: F401 (registers its hook)
from sim.systems.stores.memcached.commands import MemcachedDelete, MemcachedGet, MemcachedSet
from sim.systems.stores.memcached.slabs import (
    ITEM_BYTES,
    LARGEST_CHUNK,
    PAGE,
    allocated_bytes,
    chunk_sizes,
    page_bytes,
    slab_class_of,
)
from sim.systems.stores.placement import RegionalCache

if TYPE_CHECKING:
    from sim.systems.data.direct import DirectAccess


@dataclass(frozen=True)
class Memcached(RegionalCache, ValueStore):
    kind = "memcached"
    _value_endpoints = ValueEndpoints(write="set", reads=("get",), commands=("delete",))
    versions: ClassVar = {"1.6": {}}
    traced_as = images = "memcached"
    exporter_port = 9150

    nodes: tuple[str, ...] | None = setting("names", "the cache's placement: groups of nodes that it runs on", None)
    memory_bytes: float = setting("size", "memory limit for items (`-m`)", 64 * PAGE, **SIZE)
    threads: int = setting("integer", "number of worker threads (`-t`)", 4, at_least=1, at_most=1024)
    growth: float = setting("number", "growth factor between chunk sizes (`-f`)", 1.25, above=1, at_most=100)
    largest_item_bytes: float = setting(
        "size", "maximum item size, including its header (`-I`)", PAGE, at_least=LARGEST_CHUNK
    )
    command_s: float = setting("duration", "CPU time of a command", 1e-5, above=0)
    sharding: Sharding | None = shards_setting()  # noqa: RUF009 (returns a field)
    data: Mapping[str, Any] | None = data_setting("strings")

    @classmethod
    def deployed(cls, instances: int, settings: str) -> dict[str, Any]:
        memory = re.search(r"(?:(?<!\S)-m ?|--memory-limit=|CACHE_SIZE=)([0-9]{1,7})\b", settings)
        threads = re.search(r"(?:(?<!\S)-t ?|--threads=|THREADS=)([0-9]{1,3})\b", settings)
        found: dict[str, Any] = {"memory": f"{memory[1]}MiB"} if memory else {}
        return found | ({"threads": int(threads[1])} if threads else {})

    def contradictions(self, given: Mapping[str, Any]) -> Iterator[InputProblem]:
        memory, item = self.memory_bytes, self.largest_item_bytes
        if memory < 2.0 * item and "largest_item" in given:
            text = f"got {format_size(item)}; must be at most {format_size(memory / 2.0)}, half of the memory"
            yield InputProblem(("largest_item",), f"{text}, as memcached demands")
        elif memory < 2.0 * item:
            yield InputProblem(("memory",), f"got {format_size(memory)}; must be at least 2MiB, as memcached demands")

    def services(self, scope: RegistryScope) -> tuple[Service, ...]:
        return (replace(scope.servers(1, self.nodes), concurrency=Threads(workers=self.threads)),)

    @classmethod
    def _access_class(cls) -> type[DirectAccess]:
        from sim.systems.stores.memcached.data.access import MemcachedAccess

        return MemcachedAccess

    @property
    def room_bytes(self) -> float:
        """Maximum memory use. Each slab class gets its first page even beyond the memory limit."""
        return self.memory_bytes + PAGE * len(chunk_sizes(self.growth))

    def answers(self, size_bytes: float) -> float:
        chunks = chunk_sizes(self.growth)
        page = page_bytes(chunks[slab_class_of(chunks, size_bytes + ITEM_BYTES)])
        return float(self.memory_bytes // PAGE * page // allocated_bytes(chunks, size_bytes + ITEM_BYTES))

    def largest(self) -> tuple[float, str]:
        return self.largest_item_bytes - ITEM_BYTES, "largest_item"

    def commands(self) -> tuple[Sequence[Step], Sequence[Step]]:
        return self._command_steps(MemcachedGet.name), self._command_steps(MemcachedSet.name)

    def delete_steps(self) -> Sequence[Step]:
        return self._command_steps(MemcachedDelete.name)

    def _command_steps(self, command: str) -> tuple[Step, ...]:
        memory = {"chunks": chunk_sizes(self.growth), "pages": self.memory_bytes // PAGE, "largest": self.largest()[0]}
        return Cpu(Constant(self.command_s)), Hooked(command, memory)
