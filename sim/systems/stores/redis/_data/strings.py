"""Redis's commands on keys and strings, with the signatures and results of redis-py 8.2 (`decode_responses=True`).

`tests/validation/real/test_redis_commands.py` compares all commands with a real server.
"""

from __future__ import annotations

import math
from collections import deque
from collections.abc import Callable, Mapping
from datetime import timedelta
from fnmatch import fnmatchcase
from typing import Any, NoReturn, TypeVar

from sim.core.errors import DsimError
from sim.model.forms import suggestion
from sim.systems._data.client import Encodable, UnsupportedCommandError, encode
from sim.systems.stores.redis._data.errors import ResponseError
from sim.systems.stores.redis._data.keyspace import Entry, Keyspace, Names, added, integer, listed, seconds

READS, SHRINKS, GROWS = range(3)
ACCESS: dict[str, int] = {}
"""What each command can do. A server that is out of memory refuses those that can grow."""
Method = TypeVar("Method", bound=Callable[..., Any])
Time = int | timedelta


def command(access: int) -> Callable[[Method], Method]:
    def register(method: Method) -> Method:
        ACCESS[method.__name__] = access
        return method

    return register


def refuse(name: str) -> NoReturn:
    raise UnsupportedCommandError(f"the Redis command {name} is not supported{suggestion(name, ACCESS)}")


def require_some(name: str, arguments: object) -> None:
    if not arguments:
        raise ResponseError(f"wrong number of arguments for '{name}' command")


class StringCommands:
    def __init__(self, keyspace: Keyspace) -> None:
        self._keys = keyspace

    def __getattr__(self, name: str) -> Any:
        refuse(name)

    def _entry(self, name: Encodable, kind: str) -> Entry:
        """Return a key's entry, or a new one without a value that is not yet saved."""
        if (entry := self._keys.find(encode(name))) is None:
            return Entry(kind, None if kind == "string" else deque() if kind == "list" else {})
        if entry.kind != kind:
            raise ResponseError("WRONGTYPE Operation against a key holding the wrong kind of value")
        return entry

    def _save(self, name: Encodable, entry: Entry, is_changed: object = True) -> None:
        if is_changed:
            self._keys.save(encode(name), entry if entry.value or entry.kind == "string" else None)

    def _expiry_s(self, time: Time, per_s: int, name: str) -> float:
        if (ttl_s := seconds(time, per_s)) <= 0:
            raise ResponseError(f"invalid expire time in '{name}' command")
        return self._keys.now_s + ttl_s

    # Keys

    @command(READS)
    def ping(self) -> bool:
        return True

    @command(READS)
    def exists(self, *names: str) -> int:
        require_some("exists", names)
        return sum(self._keys.find(encode(name)) is not None for name in names)

    @command(READS)
    def type(self, name: str) -> str:
        return entry.kind if (entry := self._keys.find(encode(name))) else "none"

    @command(READS)
    def keys(self, pattern: str = "*") -> list[str]:
        pattern = pattern.replace("[^", "[!")
        return [name for name in self._keys.names() if fnmatchcase(name, pattern) and self._keys.find(name)]

    @command(SHRINKS)
    def delete(self, *names: str) -> int:
        require_some("del", names)
        found = [name for name in dict.fromkeys(map(encode, names)) if self._keys.find(name)]
        for name in found:
            self._keys.save(name, None)
        return len(found)

    @command(SHRINKS)
    def expire(
        self, name: str, time: Time, nx: bool = False, xx: bool = False, gt: bool = False, lt: bool = False
    ) -> bool:
        return self.pexpire(name, int(1000 * seconds(time, 1)), nx, xx, gt, lt)

    @command(SHRINKS)
    def pexpire(
        self, name: str, time: Time, nx: bool = False, xx: bool = False, gt: bool = False, lt: bool = False
    ) -> bool:
        if nx and (xx or gt or lt):
            raise ResponseError("NX and XX, GT or LT options at the same time are not compatible")
        if gt and lt:
            raise ResponseError("GT and LT options at the same time are not compatible")
        new_s, entry = self._keys.now_s + seconds(time, 1000), self._keys.find(encode(name))
        if entry is None or (xx if entry.expires_s == math.inf else nx):
            return False
        if (gt and new_s <= entry.expires_s) or (lt and new_s >= entry.expires_s):
            return False
        entry.expires_s = new_s
        self._keys.save(encode(name), entry if new_s > self._keys.now_s else None)
        return True

    @command(SHRINKS)
    def persist(self, name: str) -> bool:
        if (entry := self._keys.find(encode(name))) is None or entry.expires_s == math.inf:
            return False
        entry.expires_s = math.inf
        self._save(name, entry)
        return True

    @command(READS)
    def pttl(self, name: str) -> int:
        if (entry := self._keys.find(encode(name))) is None:
            return -2
        return -1 if entry.expires_s == math.inf else round(1000 * (entry.expires_s - self._keys.now_s))

    @command(READS)
    def ttl(self, name: str) -> int:
        return left_ms if (left_ms := self.pttl(name)) < 0 else (left_ms + 500) // 1000

    # Strings

    @command(READS)
    def get(self, name: str) -> str | None:
        value: str | None = self._entry(name, "string").value
        return value

    @command(READS)
    def mget(self, keys: Names, *args: str) -> list[str | None]:
        entries = map(self._keys.find, listed(keys, args))
        return [entry.value if entry and entry.kind == "string" else None for entry in entries]

    @command(READS)
    def strlen(self, name: str) -> int:
        return len((self.get(name) or "").encode(errors="surrogateescape"))

    @command(GROWS)
    def set(
        self,
        name: str,
        value: Encodable,
        ex: Time | None = None,
        px: Time | None = None,
        nx: bool = False,
        xx: bool = False,
        keepttl: bool = False,
        get: bool = False,
    ) -> Any:
        if (nx and xx) or (ex is not None) + (px is not None) + keepttl > 1:
            raise DsimError("set takes at most one of nx and xx, and one of ex, px and keepttl")
        time, per_s = (px, 1000) if ex is None else (ex, 1)
        new = Entry("string", encode(value), math.inf if time is None else self._expiry_s(time, per_s, "set"))
        before, old = self.get(name) if get else None, self._keys.find(encode(name))
        if nx if old else xx:
            return before
        new.expires_s = old.expires_s if old and keepttl else new.expires_s
        self._save(name, new)
        return before if get else True

    @command(GROWS)
    def setnx(self, name: str, value: Encodable) -> bool:
        return bool(self.set(name, value, nx=True))

    @command(GROWS)
    def setex(self, name: str, time: Time, value: Encodable) -> bool:
        self._save(name, Entry("string", encode(value), self._expiry_s(time, 1, "setex")))
        return True

    @command(GROWS)
    def mset(self, mapping: Mapping[str, Encodable]) -> bool:
        require_some("mset", mapping)
        for name, value in mapping.items():
            self.set(name, value)
        return True

    @command(GROWS)
    def getset(self, name: str, value: Encodable) -> Any:
        return self.set(name, value, get=True)

    @command(SHRINKS)
    def getdel(self, name: str) -> str | None:
        value = self.get(name)
        self.delete(name)
        return value

    @command(GROWS)
    def append(self, key: str, value: Encodable) -> int:
        self.set(key, (self.get(key) or "") + encode(value), keepttl=True)
        return self.strlen(key)

    @command(GROWS)
    def incrby(self, name: str, amount: int = 1) -> int:
        amount, entry = integer(amount), self._entry(name, "string")
        number = added(0 if entry.value is None else integer(entry.value), amount)
        entry.value = str(number)
        self._save(name, entry)
        return number

    @command(GROWS)
    def decrby(self, name: str, amount: int = 1) -> int:
        return self.incrby(name, -integer(amount))

    incr, decr, unlink = incrby, decrby, delete


ACCESS |= {"incr": GROWS, "decr": GROWS, "unlink": SHRINKS}
