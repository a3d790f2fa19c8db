"""The control-plane commands of one replicated log, in commit order."""

from dataclasses import dataclass
from typing import Any

from sim.kernel.state.codes import NONE


@dataclass(slots=True, unsafe_hash=True)  # a frozen class takes three times as long to construct
class LogCommand:
    index: int
    """The index of the command's log entry."""
    number: int
    """The id by which the proposing member knows the command, or -1 if no one waits for it."""
    data: Any


@dataclass(frozen=True, slots=True)
class Checkpoint:
    """The state of a state machine after the first `position` commands, the last of which is entry `index`."""

    position: int
    index: int
    state: Any


class CommandLog:
    """The commands in the log of a replicated group.

    Committed commands are the same at all members, so they are stored once. Epochs (`sim.kernel.replication.epochs`)
    distinguish the entries that different leaders have appended.
    """

    def __init__(self, tables: Any) -> None:
        self._tables = tables
        self._appended: dict[int, dict[int, LogCommand]] = {}
        """Commands that are not known to be committed, by epoch and index, in ascending order."""
        self._epoch, self._index = NONE, 0
        self.committed: list[LogCommand] = []
        self.discarded = 0
        """Number of commands removed by compaction."""
        self.checkpoint = Checkpoint(0, 0, None)
        """The snapshot for members that have not applied all removed commands."""

    def append(self, epoch: int, command: LogCommand) -> None:
        self._appended.setdefault(epoch, {})[command.index] = command

    def commit(self, epoch: int, index: int) -> None:
        """Commit an entry, and all entries before it in its log."""
        if index <= self._index:
            return
        if epoch == self._epoch:
            self._take_appended(epoch, index)
            self._index = index
            return
        parts = [(epoch, index)]
        while epoch not in (self._epoch, NONE):
            epoch, last, _ = self._tables.epochs["origin"].item(epoch)
            parts.append((epoch, last))
        for part, last in reversed(parts):
            self._take_appended(part, last)
        self._epoch, self._index = parts[0]
        for old in [part for part in self._appended if part < self._epoch]:
            del self._appended[old]

    def _take_appended(self, epoch: int, last: int) -> None:
        appended = self._appended.get(epoch)
        while appended and (first := next(iter(appended))) <= last:
            self.committed.append(appended.pop(first))

    def commands_between(self, position: int, index: int) -> list[LogCommand]:
        """Return the commands after the first `position`, up to log entry `index`."""
        committed = self.committed
        first = end = position - self.discarded
        while end < len(committed) and committed[end].index <= index:
            end += 1
        return committed[first:end]

    def compact(self, checkpoint: Checkpoint, kept: int) -> None:
        """Replace all commands but the last `kept` by a checkpoint."""
        self.checkpoint = checkpoint
        self.discarded += len(self.committed) - kept
        self.committed = self.committed[-kept:]
