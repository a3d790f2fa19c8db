"""What one member believes of all others.

Members of a large group agree on nearly everything: each holds what differs from a shared beginning, so that a thousand
members do not take a million records. They are probed one after the other, from a list that is shuffled for each pass
(SWIM §4.3). The shuffle is a function of the pass. So turns can be left out, and a list is made only when somebody is
probed.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable
from copy import copy
from typing import NamedTuple

import numpy as np

from sim.core.compiled.draws import word
from sim.systems.protocols.swim.messages import Record

ATTEMPTS = 3
"""`kRandomNodes` gives up after three tries for each member of the list."""
PASS = 1 << 32
"""How many draws belong to a pass."""


class View(NamedTuple):
    """Who is alive, in short: equal for members that believe the same, and for no others."""

    alive: int = 0
    mark: int = 0

    def changed(self, before: Record | None, after: Record | None) -> View:
        alive, mark = self
        for record, one in ((before, -1), (after, 1)):
            if record is not None and record.status == "alive":
                alive, mark = alive + one, mark ^ hash(record[:2])
        return View(alive, mark)


class Beginning:
    """A group in which all are alive and know each other: what its rosters share."""

    def __init__(self, names: Iterable[str] = ()) -> None:
        self.names = tuple(names)
        self.records = {name: Record(name, 1, "alive", 0.0) for name in self.names}
        self.view = View()
        for record in self.records.values():
            self.view = self.view.changed(None, record)


class Order:
    """Oneself and the dead take no turn. `first`: the number of the first of its draws, of the stream `key`; `uniform`
    gives the next number of (0, 1), for the places of newcomers."""

    def __init__(self, me: str, names: tuple[str, ...], key: int, first: int, uniform: Callable[[], float]) -> None:
        self.names = names
        self._key, self._first, self._uniform = np.uint64(key), first, uniform
        self._idle = {me}
        self._pass = self._place = self._left_out = 0
        self._shuffled: list[str] = []

    def next(self) -> str | None:
        """The next member to probe; None at the end of a pass."""
        self._settle()
        shuffled = self._list()
        while self._place < len(shuffled):
            self._place += 1
            if shuffled[self._place - 1] not in self._idle:
                return shuffled[self._place - 1]
        return None

    def new_pass(self, gone: Collection[str] = ()) -> None:
        """Shuffles again, without those who are forgotten."""
        self._pass, self._place, self._shuffled = self._pass + 1, 0, []
        if gone:
            self.names = tuple(name for name in self.names if name not in gone)
            self._idle.difference_update(gone)

    def insert(self, name: str) -> None:
        """Put a newcomer at a random place, and the member that was there at the end, as memberlist does."""
        self._settle()
        shuffled = self._list()
        self.names = *self.names, name
        shuffled.append(name)
        place = int(self._uniform() * len(shuffled))
        shuffled[place], shuffled[-1] = shuffled[-1], shuffled[place]

    def bury(self, name: str) -> None:
        self._settle()
        self._idle.add(name)

    def revive(self, name: str) -> None:
        self._settle()
        self._idle.remove(name)

    def leave_out(self, turns: int) -> None:
        """Go on as if so many members had been probed."""
        self._left_out += turns

    def upcoming(self, turns: int) -> list[str]:
        """The next members to probe, if none dies, comes back or is forgotten."""
        self._settle()
        ahead, names = copy(self), list[str]()
        while len(names) < turns:
            names += [ahead._list()[place] for place in ahead._waiting()]
            ahead.new_pass()
        return names[:turns]

    def turns_left(self) -> int:
        """How many members are still to be probed in this pass."""
        self._settle()
        return len(self._waiting())

    def _settle(self) -> None:
        """Find the place after the turns that were left out. The same members were idle then as are now."""
        if not self._left_out:
            return
        turns, self._left_out = self._left_out, 0
        busy = len(set(self.names) - self._idle)
        left = len(self._waiting()) if self._place else busy
        if turns > left:
            passes, turns = divmod(turns - left - 1, busy)
            turns += 1
            self.new_pass()
            self._pass += passes
        self._place = self._waiting()[turns - 1] + 1

    def _waiting(self) -> list[int]:
        """Places of those whose turn is still to come."""
        shuffled, idle = self._list(), self._idle
        return [place for place in range(self._place, len(shuffled)) if shuffled[place] not in idle]

    def _list(self) -> list[str]:
        if not self._shuffled:
            numbers = np.arange(len(self.names), dtype=np.uint64) + np.uint64(self._first + self._pass * PASS)
            self._shuffled = [self.names[place] for place in np.argsort(word(self._key, numbers)).tolist()]
        return self._shuffled


class Roster:
    def __init__(self, me: str, shared: Beginning, key: int, first: int, uniform: Callable[[], float]) -> None:
        self._shared = shared.records
        self._changed: dict[str, Record | None] = {}
        self.view = shared.view
        self.order = Order(me, shared.names, key, first, uniform)
        self.departed: dict[str, Record] = {}
        """Dead or left, and not forgotten yet."""

    def __len__(self) -> int:
        """All that are known, dead ones that are not forgotten yet and oneself among them: memberlist's estimate of
        the size of the group."""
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
        """Believes `record` from now on."""
        before = self.get(record.name)
        if before is None:
            self.order.insert(record.name)
        self._changed[record.name] = record
        self.view = self.view.changed(before, record)
        if record.status in ("dead", "left"):
            self.departed[record.name] = record
            self.order.bury(record.name)
        elif self.departed.pop(record.name, None) is not None:
            self.order.revive(record.name)

    def forget(self, names: Collection[str]) -> None:
        """Knows these no longer, as if it had never heard of them; a pass begins."""
        self.order.new_pass(names)
        for name in names:
            del self.departed[name]
            self._changed[name] = None

    def pick(self, count: int, wanted: Callable[[Record], bool], uniform: Callable[[], float]) -> list[str]:
        """Up to `count` different random members that are wanted."""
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
