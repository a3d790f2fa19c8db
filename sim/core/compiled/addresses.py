"""Addresses: how compiled code reaches records, arrays and functions that it was not compiled with.

These are the interpreted forms, in which an address is a key to a Python object. `sim.core.compiled.compiler` has the
compiled forms, in which it is a place in memory.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

import numpy as np

from sim.core.compiled.declarations import INTERPRETED

_known: dict[int, Any] = {}


def address_in_python(thing: Any) -> int:
    """The address of an array, or of a record that is the first of its array; the caller keeps them alive."""
    if INTERPRETED:
        _known[id(thing)] = thing
        return id(thing)
    array = thing if isinstance(thing, np.ndarray) else thing.base
    return int(array.ctypes.data)


def forget(*things: Any) -> None:
    """Interpreted, drop what has an address."""
    for thing in things:
        _known.pop(id(thing), None)


@contextmanager
def addresses_of(*things: Any) -> Iterator[list[int]]:
    """The addresses of arrays and records for one call."""
    yield [address_in_python(thing) for thing in things]
    forget(*things)


def record_at(kind: np.dtype[Any]) -> Callable[[Any], Any]:
    """A function of the kernel that gives the record of this kind at an address."""

    def at(address: Any) -> Any:
        return _known[int(address)]

    at.record_kind = kind  # type: ignore[attr-defined]
    return at


def record_behind(first: np.dtype[Any], kind: np.dtype[Any]) -> Callable[[Any], Any]:
    """A function, of the kernel and of Python, that gives the record of a kind which follows one of the `first` kind in
    its buffer. Compiled, it adds a constant."""

    def behind(record: Any) -> Any:
        return np.frombuffer(record.base.base, kind, 1, first.itemsize)[0]

    behind.kinds = first, kind  # type: ignore[attr-defined]
    return behind


def array_at(kind: Any) -> Callable[[Any, Any], Any]:
    """A function of the kernel that gives the array of so many items at an address."""

    def at(address: Any, length: Any) -> Any:
        return _known[int(address)]

    at.item_kind = kind  # type: ignore[attr-defined]
    return at


floats_at, integers_at, counts_at = array_at("float64"), array_at("int64"), array_at("uint32")


def address_of(record: Any) -> Any:
    """The address of a record that has one."""
    return id(record)


def arena_records(S: Any, arena: Any, word: Any, count: Any, kind: Any) -> Any:
    """`count` records of a kind that start at a word of the arena, which begins `arena` bytes into the state."""
    return S.arena[int(word) : int(word) + int(count) * kind.itemsize // 8].view(kind)


def prefetch(array: Any, index: Any) -> None:
    """Begin to bring an element into the processor's cache."""


def invoke(hook: Any, state: Any, row: Any, seed: Any, place: Any, seconds: Any, code: Any) -> Any:
    """Call the function at an address."""
    return _known[int(hook)](state, row, seed, place, seconds, code)
