"""What the control plane has written to one replicated log, in the order in which it was committed."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from sim.kernel.state.codes import NONE


@dataclass(frozen=True, slots=True)
class Command:
    index: int
    """Of its entry."""
    number: int
    """The member that asked for the command knows it by this number; -1: nobody waits for it."""
    data: Any


@dataclass(frozen=True, slots=True)
class Checkpoint:
    """The state of a state machine after the first `position` commands, the last of which is entry `index`."""

    position: int
    index: int
    state: Any


class Commands:
    """Committed commands are the same at all members, so they are kept once. Epochs (`sim.kernel.replication.epochs`)
    tell apart what different leaders have appended."""

    def __init__(self, tables: Any) -> None:
        self._tables = tables
        self._appended: dict[int, dict[int, Command]] = {}
        """By epoch and index, in the order of both: what is not known to be committed."""
        self._epoch, self._index = NONE, 0
        self.committed: list[Command] = []
        self.discarded = 0
        """How many commands were dropped before these."""
        self.checkpoint = Checkpoint(0, 0, None)
        """For members that have not applied all that were dropped."""

    def append(self, epoch: int, command: Command) -> None:
        self._appended.setdefault(epoch, {})[command.index] = command

    def commit(self, epoch: int, index: int) -> None:
        """An entry is committed, and with it all entries before it in its log."""
        if index <= self._index:
            return
        parts = [(epoch, index)]
        while epoch not in (self._epoch, NONE):
            epoch, last, _ = self._tables.epochs["origin"].item(epoch)
            parts.append((epoch, last))
        for part, last in reversed(parts):
            appended = self._appended.get(part)
            while appended and (first := next(iter(appended))) <= last:
                self.committed.append(appended.pop(first))
        self._epoch, self._index = parts[0]
        for old in [part for part in self._appended if part < self._epoch]:
            del self._appended[old]

    def between(self, position: int, index: int) -> Iterator[Command]:
        """The commands after the first `position`, up to entry `index`."""
        place = position - self.discarded
        while place < len(self.committed) and self.committed[place].index <= index:
            yield self.committed[place]
            place += 1

    def compact(self, checkpoint: Checkpoint, kept: int) -> None:
        """Replace all commands but the last `kept` by a checkpoint."""
        self.checkpoint = checkpoint
        self.discarded += len(self.committed) - kept
        self.committed = self.committed[-kept:]
