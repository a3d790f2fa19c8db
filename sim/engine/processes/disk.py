"""The storage of a process, which loses unsynced writes in a crash."""

from collections.abc import Callable, Iterator, MutableMapping
from math import ceil
from typing import Any, Self

from sim.engine.processes.event_loop import ProcessLoop
from sim.engine.processes.messages import freeze, thaw
from sim.engine.processes.mutations import Mutations
from sim.engine.processes.waits import charged_to
from sim.model.reporting.waits import IO, Wait

UNKNOWN_BYTES = 1000


class Disk(MutableMapping[Any, Any]):
    """A dict that keeps what was synced when its process crashes. As in any dict, values can change in place.

    A crash loses all unsynced writes, unless its `keeps_unsynced` spares the oldest. The writes between two waits
    survive together or not at all.
    """

    def __init__(self, loop: ProcessLoop, durable: dict[Any, Any], flush: Callable[[float, Any], None]) -> None:
        self._loop, self._durable, self._flush = loop, durable, flush
        self._cached = {key: thaw(frozen) for key, frozen in durable.items()}
        self._mutations, self.unsynced = Mutations(self._cached), list[tuple[Any, Any]]()
        self._synced = self._submitted = 0
        """The numbers of writes that are durable, and that the device has been given."""
        self.step_ends: dict[int, int] = {}
        """For each turn with unsynced writes: the number of writes by its end."""

    def __getitem__(self, key: Any) -> Any:
        self._mutations.watch(key)
        return self._cached[key]

    def __setitem__(self, key: Any, value: Any) -> None:
        frozen, self._cached[key] = freeze(value), value
        self._write(key, frozen)
        self._mutations.forget(key)
        self._mutations.watch(key)

    def __delitem__(self, key: Any) -> None:
        del self._cached[key]
        self._mutations.forget(key)
        self._write(key, None)

    def __ior__(self, other: Any) -> Self:
        self.update(other)
        return self

    def copy(self) -> dict[Any, Any]:
        return dict(self)

    def __reversed__(self) -> Iterator[Any]:
        yield from reversed(self._cached)

    def __contains__(self, key: object) -> bool:
        return key in self._cached

    def __iter__(self) -> Iterator[Any]:
        return iter(self._cached)

    def __len__(self) -> int:
        return len(self._cached)

    def __repr__(self) -> str:
        return f"Disk({self._cached!r})"

    async def sync(self) -> None:
        """Wait until all earlier writes are durable. This takes the time of the node's `disk`, and none without one."""
        self._write_mutations()
        done, end = self._loop.create_future(), self._synced + len(self.unsynced)

        def written() -> None:
            self._persist(end)
            self._loop.resolve(done, None, None)
            self._loop.scheduler.run()

        if self._loop.is_closed():
            await done  # for ever
        elif self.unsynced:
            new, self._submitted = self.unsynced[self._submitted - self._synced :], end
            self._flush(sum(len(frozen) if type(frozen) is bytes else UNKNOWN_BYTES for _, frozen in new) or 1, written)
            with charged_to(self._loop, Wait(IO, "disk")):
                await done

    def _write(self, key: Any, frozen: Any) -> None:
        self.unsynced.append((key, frozen))
        self.step_ends[self._loop.scheduler.turns] = self._synced + len(self.unsynced)

    def _write_mutations(self) -> None:
        """Add the changes in place. Their time is unknown, so all writes since the last sync become one step."""
        if keys := self._mutations.changed_keys():
            self.step_ends = {turn: end for turn, end in self.step_ends.items() if end <= self._submitted}
            for key in keys:
                self._write(key, freeze(self._cached[key]))

    def _persist(self, end: int) -> None:
        count = max(end - self._synced, 0)
        for key, frozen in self.unsynced[:count]:
            if frozen is None:
                del self._durable[key]
            else:
                self._durable[key] = frozen
        del self.unsynced[:count]
        self._synced += count
        self.step_ends = {turn: later for turn, later in self.step_ends.items() if later > end}

    def keep_unsynced(self, share: float) -> None:
        """Make the oldest steps durable, just before a crash."""
        self._write_mutations()
        if ends := list(self.step_ends.values()):
            self._persist(ends[ceil(share * len(ends)) - 1])
