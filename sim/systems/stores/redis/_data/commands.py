"""Redis's commands on hashes, lists, sets and sorted sets. `strings` has the others."""

from __future__ import annotations

import builtins
import math
from collections import deque
from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import islice
from typing import Any

from sim.core.errors import DsimError
from sim.systems._data.client import Encodable, encode
from sim.systems.stores.redis._data.errors import ResponseError
from sim.systems.stores.redis._data.keyspace import Names, added, inclusive, integer, listed, real
from sim.systems.stores.redis._data.strings import GROWS, READS, SHRINKS, StringCommands, command, require_some

Scored = list[tuple[str, float]]


class SortedMembers(set[str]):
    """A set that iterates in sorted order, so that a run does not depend on Python's hash seed."""

    def __iter__(self) -> Iterator[str]:
        return iter(sorted(super().__iter__()))

    def __repr__(self) -> str:
        return f"{{{', '.join(map(repr, self))}}}" if self else "set()"

    def pop(self) -> str:
        self.remove(first := min(self, default=""))
        return first


class Commands(StringCommands):
    """All commands, which run at once. A script gets this object."""

    def _remove(self, name: str, kind: str, members: Sequence[Encodable]) -> int:
        entry = self._entry(name, kind)
        found = [member for member in dict.fromkeys(map(encode, members)) if member in entry.value]
        for member in found:
            del entry.value[member]
        self._save(name, entry, found)
        return len(found)

    # Hashes

    @command(READS)
    def hget(self, name: str, key: str) -> str | None:
        value: str | None = self._entry(name, "hash").value.get(encode(key))
        return value

    @command(READS)
    def hmget(self, name: str, keys: Names, *args: str) -> list[str | None]:
        return list(map(self._entry(name, "hash").value.get, listed(keys, args)))

    @command(READS)
    def hgetall(self, name: str) -> dict[str, str]:
        return dict(self._entry(name, "hash").value)

    @command(READS)
    def hkeys(self, name: str) -> list[str]:
        return list(self.hgetall(name))

    @command(READS)
    def hvals(self, name: str) -> list[str]:
        return list(self.hgetall(name).values())

    @command(READS)
    def hlen(self, name: str) -> int:
        return len(self._entry(name, "hash").value)

    @command(READS)
    def hexists(self, name: str, key: str) -> bool:
        return self.hget(name, key) is not None

    @command(GROWS)
    def hset(
        self,
        name: str,
        key: Encodable | None = None,
        value: Encodable | None = None,
        mapping: Mapping[Any, Any] | None = None,
    ) -> int:
        pairs = [*([] if key is None else [(key, value)]), *(mapping or {}).items()]
        require_some("hset", pairs)
        before = len((entry := self._entry(name, "hash")).value)
        entry.value.update((encode(field), encode(text)) for field, text in pairs)
        self._save(name, entry)
        return len(entry.value) - before

    @command(GROWS)
    def hsetnx(self, name: str, key: str, value: Encodable) -> int:
        return 0 if self.hexists(name, key) else self.hset(name, key, value)

    @command(GROWS)
    def hincrby(self, name: str, key: str, amount: int = 1) -> int:
        amount, old = integer(amount), self.hget(name, key)
        number = added(0 if old is None else integer(old, "hash value is not an integer"), amount)
        self.hset(name, key, number)
        return number

    @command(SHRINKS)
    def hdel(self, name: str, *keys: str) -> int:
        require_some("hdel", keys)
        return self._remove(name, "hash", keys)

    # Lists

    def _push(self, name: str, values: Sequence[Encodable], is_left: bool) -> int:
        require_some("lpush" if is_left else "rpush", values)
        entry = self._entry(name, "list")
        (entry.value.extendleft if is_left else entry.value.extend)(map(encode, values))
        self._save(name, entry)
        return len(entry.value)

    def _pop(self, name: str, count: int | None, is_left: bool) -> Any:
        most, entry = _count(count), self._entry(name, "list")
        if not entry.value:
            return None
        taken = [entry.value.popleft() if is_left else entry.value.pop() for _ in range(min(most, len(entry.value)))]
        self._save(name, entry, taken)
        return taken[0] if count is None else taken

    @command(GROWS)
    def lpush(self, name: str, *values: Encodable) -> int:
        return self._push(name, values, is_left=True)

    @command(GROWS)
    def rpush(self, name: str, *values: Encodable) -> int:
        return self._push(name, values, is_left=False)

    @command(SHRINKS)
    def lpop(self, name: str, count: int | None = None) -> Any:
        return self._pop(name, count, is_left=True)

    @command(SHRINKS)
    def rpop(self, name: str, count: int | None = None) -> Any:
        return self._pop(name, count, is_left=False)

    @command(GROWS)
    def lmove(self, first_list: str, second_list: str, src: str = "LEFT", dest: str = "RIGHT") -> Any:
        if not {src.upper(), dest.upper()} <= {"LEFT", "RIGHT"}:
            raise ResponseError("syntax error")
        if not (source := self._entry(first_list, "list")).value:
            return None
        self._entry(second_list, "list")
        moved = source.value.popleft() if src.upper() == "LEFT" else source.value.pop()
        self._push(second_list, [moved], dest.upper() == "LEFT")
        self._save(first_list, source)
        return moved

    @command(READS)
    def llen(self, name: str) -> int:
        return len(self._entry(name, "list").value)

    @command(READS)
    def lindex(self, name: str, index: int) -> str | None:
        items = self._entry(name, "list").value
        return items[integer(index)] if items and -len(items) <= integer(index) < len(items) else None

    @command(READS)
    def lrange(self, name: str, start: int, end: int) -> list[str]:
        items = self._entry(name, "list").value
        part = inclusive(start, end, len(items))
        return list(islice(items, part.start, part.stop))

    @command(SHRINKS)
    def ltrim(self, name: str, start: int, end: int) -> bool:
        exists = bool((entry := self._entry(name, "list")).value)
        entry.value = deque(self.lrange(name, start, end))
        self._save(name, entry, exists)
        return True

    @command(SHRINKS)
    def lrem(self, name: str, count: int, value: Encodable) -> int:
        count, value, entry = integer(count), encode(value), self._entry(name, "list")
        found = [index for index, item in enumerate(entry.value) if item == value]
        found = found[count:] if count <= 0 else found[:count]
        for index in reversed(found):
            del entry.value[index]
        self._save(name, entry, found)
        return len(found)

    # Sets

    @command(GROWS)
    def sadd(self, name: str, *values: Encodable) -> int:
        require_some("sadd", values)
        before = len((entry := self._entry(name, "set")).value)
        entry.value.update(dict.fromkeys(map(encode, values)))
        self._save(name, entry, len(entry.value) > before)
        return len(entry.value) - before

    @command(SHRINKS)
    def srem(self, name: str, *values: Encodable) -> int:
        require_some("srem", values)
        return self._remove(name, "set", values)

    @command(READS)
    def smembers(self, name: str) -> builtins.set[str]:
        return SortedMembers(self._entry(name, "set").value)

    @command(READS)
    def sismember(self, name: str, value: Encodable) -> int:
        return int(encode(value) in self._entry(name, "set").value)

    @command(READS)
    def scard(self, name: str) -> int:
        return len(self._entry(name, "set").value)

    @command(READS)
    def sinter(self, keys: Names, *args: str) -> builtins.set[str]:
        return SortedMembers(set.intersection(*map(self.smembers, listed(keys, args))))

    @command(READS)
    def sunion(self, keys: Names, *args: str) -> builtins.set[str]:
        return SortedMembers(set.union(*map(self.smembers, listed(keys, args))))

    @command(READS)
    def sdiff(self, keys: Names, *args: str) -> builtins.set[str]:
        return SortedMembers(set.difference(*map(self.smembers, listed(keys, args))))

    # Sorted sets

    def _ranked(self, name: str, is_reversed: bool = False) -> Scored:
        return sorted(self._entry(name, "zset").value.items(), key=lambda pair: pair[::-1], reverse=is_reversed)

    @command(GROWS)
    def zadd(
        self,
        name: str,
        mapping: Mapping[Any, float],
        nx: bool = False,
        xx: bool = False,
        ch: bool = False,
        *,
        gt: bool = False,
        lt: bool = False,
    ) -> int:
        if not mapping or (nx and xx) or nx + gt + lt > 1:
            raise DsimError("zadd takes at least one member, at most one of nx and xx, and one of nx, gt and lt")
        scores = [(encode(member), real(score)) for member, score in mapping.items()]
        before, changed = len((entry := self._entry(name, "zset")).value), 0
        for member, score in scores:
            old = entry.value.get(member)
            if not (xx if old is None else nx or score == old or (gt and score < old) or (lt and score > old)):
                entry.value[member], changed = score, changed + 1
        self._save(name, entry, changed)
        return changed if ch else len(entry.value) - before

    @command(GROWS)
    def zincrby(self, name: str, amount: float, value: Encodable) -> float:
        if math.isnan(score := real(amount) + (self.zscore(name, value) or 0.0)):
            raise ResponseError("resulting score is not a number (NaN)")
        self.zadd(name, {value: score})
        return score

    @command(SHRINKS)
    def zrem(self, name: str, *values: Encodable) -> int:
        require_some("zrem", values)
        return self._remove(name, "zset", values)

    @command(SHRINKS)
    def zremrangebyscore(self, name: str, min: Encodable, max: Encodable) -> int:
        return self._remove(name, "zset", self.zrangebyscore(name, min, max))

    @command(SHRINKS)
    def zremrangebyrank(self, name: str, min: int, max: int) -> int:
        return self._remove(name, "zset", self.zrange(name, min, max))

    @command(SHRINKS)
    def zpopmin(self, name: str, count: int | None = None) -> Scored:
        return self._pop_ranked(name, _count(count), is_reversed=False)

    @command(SHRINKS)
    def zpopmax(self, name: str, count: int | None = None) -> Scored:
        return self._pop_ranked(name, _count(count), is_reversed=True)

    def _pop_ranked(self, name: str, count: int, is_reversed: bool) -> Scored:
        taken = self._ranked(name, is_reversed)[:count]
        self._remove(name, "zset", _members(taken, with_scores=False))
        return taken

    @command(READS)
    def zscore(self, name: str, value: Encodable) -> float | None:
        score: float | None = self._entry(name, "zset").value.get(encode(value))
        return score

    @command(READS)
    def zcard(self, name: str) -> int:
        return len(self._entry(name, "zset").value)

    @command(READS)
    def zcount(self, name: str, min: Encodable, max: Encodable) -> int:
        return len(self.zrangebyscore(name, min, max))

    @command(READS)
    def zrank(self, name: str, value: Encodable) -> int | None:
        return None if self.zscore(name, value) is None else self.zrange(name, 0, -1).index(encode(value))

    @command(READS)
    def zrevrank(self, name: str, value: Encodable) -> int | None:
        return None if (rank := self.zrank(name, value)) is None else self.zcard(name) - 1 - rank

    @command(READS)
    def zrange(self, name: str, start: int, end: int, desc: bool = False, withscores: bool = False) -> list[Any]:
        ranked = self._ranked(name, desc)
        return _members(ranked[inclusive(start, end, len(ranked))], withscores)

    @command(READS)
    def zrevrange(self, name: str, start: int, end: int, withscores: bool = False) -> list[Any]:
        return self.zrange(name, start, end, True, withscores)

    @command(READS)
    def zrangebyscore(
        self,
        name: str,
        min: Encodable,
        max: Encodable,
        start: int | None = None,
        num: int | None = None,
        withscores: bool = False,
    ) -> list[Any]:
        if (start is None) != (num is None):
            raise DsimError("zrangebyscore takes start and num together")
        low, high = _score_bound(min, math.inf), _score_bound(max, -math.inf)
        found = [pair for pair in self._ranked(name) if low <= pair[1] <= high]
        if start is not None and num is not None:
            found = [] if start < 0 else found[start:] if num < 0 else found[start : start + num]
        return _members(found, withscores)


def _count(count: int | None) -> int:
    error = "value is out of range, must be positive"
    if (number := 1 if count is None else integer(count, error)) < 0:
        raise ResponseError(error)
    return number


def _members(pairs: Scored, with_scores: bool) -> list[Any]:
    return list(pairs) if with_scores else [member for member, _ in pairs]


def _score_bound(bound: Encodable, inwards: float) -> float:
    """Return a bound as an inclusive one. `(5` excludes 5."""
    score = real((text := encode(bound)).removeprefix("("), "min or max is not a float")
    return math.nextafter(score, inwards) if text.startswith("(") else score


Script = Callable[[Commands, list[str], list[str]], object]
"""A function of the commands, the keys and the arguments, which a server runs atomically."""
