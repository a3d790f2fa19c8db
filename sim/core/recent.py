"""A bounded cache of values that are derived from large objects, such as runs and models."""

from collections import OrderedDict
from collections.abc import Callable, Hashable
from threading import Lock
from typing import NamedTuple
from weakref import ReferenceType, ref


class _Entry[Value](NamedTuple):
    owner: ReferenceType[object]
    value: Value
    size: int


class RecentValues[Value]:
    """Keeps the most recently used values, as long as their sizes add up to at most `capacity`.

    Unlike `functools.lru_cache`, it identifies the object that a value is derived from by identity, because hashing
    that would cost too much, and it does not keep that object alive. Neither the object nor the value may change.
    """

    def __init__(self, capacity: int, size_of: Callable[[Value], int] = lambda value: 1) -> None:
        self._capacity, self._size_of = capacity, size_of
        self._entries: OrderedDict[tuple[int, Hashable], _Entry[Value]] = OrderedDict()
        self._total_size = 0
        self._lock = Lock()

    def get(self, owner: object, key: Hashable, compute: Callable[[], Value]) -> Value:
        """Return the value that `owner` has under `key`. Call `compute` if it is not in the cache."""
        place = id(owner), key
        with self._lock:
            entry = self._entries.get(place)
            if entry is not None and entry.owner() is owner:  # a new object can have the id of a deleted one
                self._entries.move_to_end(place)
                return entry.value
        value = compute()
        with self._lock:
            self._add(place, _Entry(ref(owner), value, self._size_of(value)))
        return value

    def _add(self, place: tuple[int, Hashable], entry: _Entry[Value]) -> None:
        if replaced := self._entries.pop(place, None):
            self._total_size -= replaced.size
        self._entries[place] = entry
        self._total_size += entry.size
        while self._total_size > self._capacity:
            _, oldest = self._entries.popitem(last=False)
            self._total_size -= oldest.size
