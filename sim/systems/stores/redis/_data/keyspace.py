"""The keys of one Redis server, and the conversions between Python's values and Redis's strings."""

from __future__ import annotations

import math
import re
from binascii import crc_hqx
from collections.abc import Iterable
from dataclasses import dataclass
from datetime import timedelta
from typing import Any, Protocol

from sim.model.balancing.hash_slots import SLOTS
from sim.systems._data.client import Encodable, encode
from sim.systems.stores.redis._data.errors import ResponseError

INTEGER, INT64 = re.compile(r"0|-?[1-9][0-9]{0,18}"), range(-(1 << 63), 1 << 63)
MEMBER_BYTES = 16
"""The assumed overhead of each member of a collection."""
Names = str | bytes | int | Iterable[Encodable]
"""One key or field, or several."""


@dataclass(slots=True)
class Entry:
    """A key's value: a str, a deque for a list, or a dict for a hash, a set (to None) or a zset (to scores)."""

    kind: str
    value: Any
    expires_s: float = math.inf

    @property
    def size_bytes(self) -> int:
        """The size of a string, or that of a collection if all members were like the last."""
        if self.kind == "string":
            return len(self.value)
        last = next(reversed(self.value))
        return len(self.value) * (MEMBER_BYTES + len(last) + (len(self.value[last]) if self.kind == "hash" else 0))


class Keyspace(Protocol):
    @property
    def now_s(self) -> float: ...

    def find(self, name: str) -> Entry | None:
        """Return a key's entry, unless it is missing, expired or evicted."""

    def save(self, name: str, entry: Entry | None) -> None:
        """Store a new or changed entry, or delete the key."""

    def names(self) -> Iterable[str]: ...


def integer(value: Encodable, error: str = "value is not an integer or out of range") -> int:
    if not INTEGER.fullmatch(text := encode(value)) or int(text) not in INT64:
        raise ResponseError(error)
    return int(text)


def added(number: int, amount: int) -> int:
    if number + amount not in INT64:
        raise ResponseError("increment or decrement would overflow")
    return number + amount


def real(value: Encodable, error: str = "value is not a valid float") -> float:
    text = encode(value)
    try:
        number = math.nan if text != text.strip() or "_" in text else float(text)
    except ValueError:
        number = math.nan
    if math.isnan(number):
        raise ResponseError(error)
    return number


def seconds(time: int | timedelta, per_s: int) -> float:
    """Return a time that is given as a timedelta, or as a whole number of units of which a second has `per_s`."""
    return (int(time.total_seconds() * per_s) if isinstance(time, timedelta) else integer(time)) / per_s


def inclusive(start: int, end: int, length: int) -> slice:
    """Return the slice for Redis's inclusive indexes, of which negative ones count from the end."""
    first, last = (index + length if index < 0 else index for index in map(integer, (start, end)))
    return slice(max(first, 0), max(last + 1, 0))


def listed(first: Names, others: Iterable[Encodable]) -> list[str]:
    """Return the names that a command takes as one list or as separate arguments."""
    return [encode(name) for name in (*([first] if isinstance(first, str | bytes | int) else first), *others)]


def hash_slot(name: str) -> int:
    """Return a key's slot in Redis Cluster. If the key has a `{tag}`, only that is hashed."""
    tag, brace, _ = name.partition("{")[2].partition("}")
    return crc_hqx((tag if tag and brace else name).encode(errors="surrogateescape"), 0) % SLOTS
