"""A SWIM member's membership list and probe order.

Members of a large group agree on nearly everything, so each stores only its differences from a shared initial
membership; a thousand members do not need a million records. Members are probed in turn, from a list that is shuffled
for each round (SWIM §4.3). The shuffle depends only on the round's number, so ticks can be skipped and the list is
built lazily.
"""

from collections.abc import Callable, Collection, Iterable
from copy import copy
from typing import NamedTuple

import numpy as np

from sim.core.compiled.draws import word
from sim.systems.protocols.swim.messages import Record

ATTEMPTS = 3
"""When picking random members, the number of tries per entry of the membership list after which memberlist's
`kRandomNodes` gives up."""
DRAWS_PER_ROUND = 1 << 32
"""Number of random draws reserved for each probe round."""


class MembershipDigest(NamedTuple):
    """The count and hash of the alive members in one member's list. Two members have equal digests exactly if they
    agree on who is alive."""

    alive: int = 0
    mark: int = 0

    def after_change(self, before: Record | None, after: Record | None) -> MembershipDigest:
        alive, mark = self
        for record, one in ((before, -1), (after, 1)):
            if record is not None and record.status == "alive":
                alive, mark = alive + one, mark ^ hash(record[:2])
        return MembershipDigest(alive, mark)


class Beginning:
    """The initial membership shared by all members of a group: all are alive and know each other."""

    def __init__(self, names: Iterable[str] = ()) -> None:
        self.names = tuple(names)
        self.records = {name: Record(name, 1, "alive", 0.0) for name in self.names}
        self.view = MembershipDigest()
        for record in self.records.values():
            self.view = self.view.after_change(None, record)


class ProbeOrder:
    """The shuffled round-robin order in which a member probes the others, skipping dead ones.

    Shuffles use the random stream `key` from index `first`. `uniform` supplies the random positions of new members.
    """

    def __init__(self, me: str, names: tuple[str, ...], key: int, first: int, uniform: Callable[[], float]) -> None:
        self.names = names
        self._key, self._first, self._uniform = np.uint64(key), first, uniform
        self._idle = {me}
        self._pass = self._position = self._skipped = 0
        self._shuffled: list[str] = []

    def next(self) -> str | None:
        """Return the next member to probe, or None at the end of a round."""
        self._apply_skips()
        shuffled = self._probe_order()
        while self._position < len(shuffled):
            self._position += 1
            if shuffled[self._position - 1] not in self._idle:
                return shuffled[self._position - 1]
        return None

    def start_new_round(self, gone: Collection[str] = ()) -> None:
        """Start a new round with a new shuffle, dropping the members in `gone`."""
        self._pass, self._position, self._shuffled = self._pass + 1, 0, []
        if gone:
            self.names = tuple(name for name in self.names if name not in gone)
            self._idle.difference_update(gone)

    def insert(self, name: str) -> None:
        """Insert a new member at a random position and move the displaced one to the end, as memberlist does."""
        self._apply_skips()
        shuffled = self._probe_order()
        self.names = *self.names, name
        shuffled.append(name)
        position = int(self._uniform() * len(shuffled))
        shuffled[position], shuffled[-1] = shuffled[-1], shuffled[position]

    def exclude(self, name: str) -> None:
        self._apply_skips()
        self._idle.add(name)

    def include(self, name: str) -> None:
        self._apply_skips()
        self._idle.remove(name)

    def fast_forward(self, probes: int) -> None:
        """Advance as if `probes` more members had been probed."""
        self._skipped += probes

    def upcoming_targets(self, probes: int) -> list[str]:
        """Return the next members to probe, assuming that the membership does not change."""
        self._apply_skips()
        ahead, names = copy(self), list[str]()
        while len(names) < probes:
            names += [ahead._probe_order()[position] for position in ahead._remaining_positions()]
            ahead.start_new_round()
        return names[:probes]

    def probes_left(self) -> int:
        """Return the number of members still to be probed in this round."""
        self._apply_skips()
        return len(self._remaining_positions())

    def _apply_skips(self) -> None:
        """Advance the position in the probe order past the probes that were skipped by fast-forwarding. The set of
        excluded members has not changed since they were skipped."""
        if not self._skipped:
            return
        probes, self._skipped = self._skipped, 0
        busy = len(set(self.names) - self._idle)
        left = len(self._remaining_positions()) if self._position else busy
        if probes > left:
            passes, probes = divmod(probes - left - 1, busy)
            probes += 1
            self.start_new_round()
            self._pass += passes
        self._position = self._remaining_positions()[probes - 1] + 1

    def _remaining_positions(self) -> list[int]:
        """Return the positions of the members still to be probed in this round."""
        shuffled, idle = self._probe_order(), self._idle
        return [position for position in range(self._position, len(shuffled)) if shuffled[position] not in idle]

    def _probe_order(self) -> list[str]:
        if not self._shuffled:
            numbers = np.arange(len(self.names), dtype=np.uint64) + np.uint64(
                self._first + self._pass * DRAWS_PER_ROUND
            )
            self._shuffled = [self.names[position] for position in np.argsort(word(self._key, numbers)).tolist()]
        return self._shuffled


class MemberList:
    def __init__(self, me: str, shared: Beginning, key: int, first: int, uniform: Callable[[], float]) -> None:
        self._shared = shared.records
        self._changed: dict[str, Record | None] = {}
        self.view = shared.view
        self.order = ProbeOrder(me, shared.names, key, first, uniform)
        self.departed: dict[str, Record] = {}
        """Members that died or left, and are not forgotten yet."""

    def __len__(self) -> int:
        """Return memberlist's estimate of the group's size: all known members, including itself and unforgotten dead
        ones."""
        return len(self.order.names)

    def get(self, name: str) -> Record | None:
        changed = self._changed
        return changed[name] if name in changed else self._shared.get(name)

    def records(self) -> tuple[Record, ...]:
        if not self._changed:
            return tuple(self._shared.values())
        kept = {**self._shared, **self._changed}
        return tuple(record for record in kept.values() if record is not None)

    def put(self, record: Record) -> None:
        """Store `record` as the current state of its member."""
        before = self.get(record.name)
        if before is None:
            self.order.insert(record.name)
        self._changed[record.name] = record
        self.view = self.view.after_change(before, record)
        if record.status in ("dead", "left"):
            self.departed[record.name] = record
            self.order.exclude(record.name)
        elif self.departed.pop(record.name, None) is not None:
            self.order.include(record.name)

    def forget(self, names: Collection[str]) -> None:
        """Remove the named members and start a new probe round."""
        self.order.start_new_round(names)
        for name in names:
            del self.departed[name]
            self._changed[name] = None

    def pick(self, count: int, wanted: Callable[[Record], bool], uniform: Callable[[], float]) -> list[str]:
        """Return up to `count` distinct random members that satisfy `wanted`."""
        names = self.order.names
        found: list[str] = []
        for _ in range(ATTEMPTS * len(names)):
            if len(found) == count:
                break
            name = names[int(uniform() * len(names))]
            record = self.get(name)
            if name not in found and record is not None and wanted(record):
                found.append(name)
        return found
