"""The keys of one Redis server, and the view of them through which fakeredis runs its commands.

A key's *name* is its text. Outside database 0 the name starts with the database, as in `[db 1] session`.
"""

import re
from collections.abc import Iterator
from math import inf

from sim.systems.stores.redis.data.adapter.names import Database, XStream
from sim.systems.stores.redis.data.replies import bytes_of, text_of
from sim.systems.stores.redis.data.values import Entry, Value

_DATABASE_PREFIX = re.compile(r"(\[db \d+\] )?")
CLOCK_DIGITS = 6
"""A time since 1970 is exact only to a tenth of a microsecond, so its differences are rounded."""


def key_name(database: int, key: bytes) -> str:
    return f"[db {database}] {text_of(key)}" if database else text_of(key)


class Keyspace:
    """Entries that disappear only when a command deletes them. `ServerKeyspace` adds expiry and eviction."""

    def __init__(self, entries: dict[str, Entry]) -> None:
        self.entries = entries
        self.now_s = self.wall_s = 0.0
        """The time of the running command: simulated, and on the server's wall clock since 1970."""
        self.changed: list[str] = []
        """The names that the running request has written."""

    def find(self, name: str) -> Entry | None:
        """Return a key's entry, if it has one. For eviction, that counts as a use."""
        return self.entries.get(name)

    def exists(self, name: str) -> bool:
        return name in self.entries

    def save(self, name: str, entry: Entry | None) -> None:
        """Store a new or changed entry, or delete the key."""
        self.changed.append(name)
        if entry is None:
            self.entries.pop(name, None)
            return
        self.entries[name] = entry
        left_s = inf if entry.expireat is None else round(entry.expireat - self.wall_s, CLOCK_DIGITS)
        entry.expires_s = self.now_s + left_s


class DatabaseView(Database):
    """One numbered database of a keyspace.

    A command that finds its keys by itself writes one in three steps: `setdefault`, a change of the returned entry, and
    `schedule_expiry`.
    """

    def __init__(self, keyspace: Keyspace, number: int) -> None:
        self._keyspace, self._prefix = keyspace, key_name(number, b"")

    @property
    def time(self) -> float:  # type: ignore[override]
        return self._keyspace.wall_s

    def get(self, key: bytes, default: None = None) -> Entry | None:  # type: ignore[override]
        return self._keyspace.find(self._prefix + text_of(key))

    def __getitem__(self, key: bytes) -> Entry:
        if (entry := self.get(key)) is None:
            raise KeyError(key)
        return entry

    def __contains__(self, key: object) -> bool:
        return isinstance(key, bytes) and self._keyspace.exists(self._prefix + text_of(key))

    def setdefault(self, key: bytes, default: object = None) -> Entry:
        entries, name = self._keyspace.entries, self._prefix + text_of(key)
        return entries.get(name) or entries.setdefault(name, Entry(b""))

    def schedule_expiry(self, key: bytes, expireat: float | None) -> None:
        self.store(key, self.setdefault(key).value, expireat)

    def store(self, key: bytes, value: Value | None, expireat: float | None) -> None:
        """Write a key. That deletes it if its time has passed, or if it is an empty collection other than a stream."""
        keyspace, name = self._keyspace, self._prefix + text_of(key)
        entry, has_expired = keyspace.entries.get(name), expireat is not None and expireat <= keyspace.wall_s
        if value is None or has_expired or not (value or isinstance(value, bytes | XStream)):
            if keyspace.exists(name):
                keyspace.save(name, None)
        elif entry is not None and entry.value is value:
            entry.expireat = expireat
            keyspace.save(name, entry)
        else:
            keyspace.save(name, Entry(value, expireat))

    def __delitem__(self, key: bytes) -> None:
        self._keyspace.save(self._prefix + text_of(key), None)

    def __iter__(self) -> Iterator[bytes]:
        for name in list(self._keyspace.entries):
            prefix = _DATABASE_PREFIX.match(name)
            if prefix and prefix[0] == self._prefix and self._keyspace.exists(name):
                yield bytes_of(name[prefix.end() :])

    def __len__(self) -> int:
        return sum(1 for _ in self)

    def clear(self) -> None:
        for key in self:
            del self[key]

    def notify_watch(self, key: bytes) -> None:
        """Watchers and blocked clients learn of changes through `Keyspace.changed` instead."""
