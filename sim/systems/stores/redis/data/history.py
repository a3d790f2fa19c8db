"""Undo the writes of processes that a replica has not received.

Commands change collections in place, and a copy before each would be slow. So a primary with replicas keeps a
checkpoint of its values and the commands since then. Only a failover that loses writes runs those again.
"""

import pickle
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import NamedTuple

import numpy as np

from sim.kernel.state.service_tables import ENTRY
from sim.systems.data.client import entry_key
from sim.systems.stores.redis.data.commands import parse_operation
from sim.systems.stores.redis.data.keyspace import Keyspace
from sim.systems.stores.redis.data.server_context import ServerContext
from sim.systems.stores.redis.data.session import Session, SharedState
from sim.systems.stores.redis.data.values import Entry, size_bytes
from sim.systems.stores.redis.dataset import DatasetSnapshot

WRITE_BYTES = 100
"""The assumed size of a command besides its arguments."""
FEWEST_BYTES_PER_CHECKPOINT = 1_000_000
LOG_TO_CHECKPOINT_RATIO = 2
"""The commands may be this much larger than their checkpoint, so that checkpoints take a small part of the time."""


class Write(NamedTuple):
    now_s: float
    wall_s: float
    database: int
    command: str
    args: list[bytes]


@dataclass
class Period:
    start_s: float
    checkpoint: bytes
    writes: list[Write | str] = field(default_factory=list)
    """A name stands for a key that has expired or was evicted."""
    logged_bytes: int = 0


class ValueHistory:
    """`first_missing_s` returns the time of the oldest write that some replica lacks."""

    def __init__(self, keyspace: Keyspace, context: ServerContext, first_missing_s: Callable[[], float]) -> None:
        self._keyspace, self._context, self._first_missing_s = keyspace, context, first_missing_s
        self.periods: list[Period] = []

    def before_request(self) -> None:
        """Take a checkpoint if one is due, and forget those that no replica needs."""
        if self.periods:
            last = self.periods[-1]
            if last.logged_bytes < FEWEST_BYTES_PER_CHECKPOINT + LOG_TO_CHECKPOINT_RATIO * len(last.checkpoint):
                return
        self.periods.append(Period(self._keyspace.now_s, pickle.dumps(self._keyspace.entries)))
        del self.periods[: self._period_before(self._first_missing_s())]

    def note_write(self, database: int, command: str, args: list[bytes], size: int) -> None:
        period = self.periods[-1]
        period.writes.append(Write(self._keyspace.now_s, self._keyspace.wall_s, database, command, args))
        period.logged_bytes += size

    def note_gone(self, name: str) -> None:
        if self.periods:
            self.periods[-1].writes.append(name)

    def _period_before(self, time_s: float) -> int:
        return max((number for number, period in enumerate(self.periods) if period.start_s < time_s), default=0)

    def values_before(self, time_s: float) -> dict[str, Entry]:
        period = self.periods[self._period_before(time_s)]
        keyspace = Keyspace(pickle.loads(period.checkpoint))
        with self._context.replaying(keyspace):
            session = Session(SharedState(keyspace, self._context.version, self._context.random))
            for write in period.writes:
                if isinstance(write, str):
                    keyspace.entries.pop(write, None)
                elif write.now_s < time_s:
                    keyspace.now_s, keyspace.wall_s = write.now_s, write.wall_s
                    session.select(write.database)
                    session.call(parse_operation([*write.command.encode().split(), *write.args]))
                else:
                    break
        return keyspace.entries

    def rewind(self, snapshot: DatasetSnapshot, time_s: float) -> None:
        """Undo in a snapshot what processes have written at or after a time."""
        if not self.periods:
            return
        latest, earlier = snapshot._values, self.values_before(time_s)
        last_uses = dict(zip(snapshot.entries["key"].tolist(), snapshot.entries["visited"].tolist(), strict=True))
        for name in latest:
            if int(entry_key(name)) not in last_uses:  # it was evicted, and no command has noticed
                earlier.pop(name, None)
        rows = np.zeros(len(earlier), ENTRY)
        rows["key"] = list(map(entry_key, earlier))
        rows["expires"] = [entry.expires_s for entry in earlier.values()]
        rows["size"] = [size_bytes(entry.value) for entry in earlier.values()]
        rows["visited"] = [last_uses.get(key, 0) for key in rows["key"].tolist()]
        of_processes = np.isin(snapshot.entries["key"], np.array(list(map(entry_key, latest)), np.uint64))
        snapshot.entries = np.concatenate([snapshot.entries[~of_processes], rows]).astype(ENTRY)
        snapshot._values = earlier
