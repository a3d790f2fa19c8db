"""Access by address, through which compiled code reaches records, arrays and separately compiled functions.

These are the interpreted versions, in which an address is the key of a Python object. In the compiled versions in
`sim.core.compiled.compiler`, it is a memory address.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

import numpy as np

from sim.core.compiled.declarations import INTERPRETED

_objects_by_address: dict[int, Any] = {}


def address_in_python(target: Any) -> int:
    """Return the address of an array, or of the first record of an array. The caller must keep it alive."""
    if INTERPRETED:
        _objects_by_address[id(target)] = target
        return id(target)
    array = target if isinstance(target, np.ndarray) else target.base
    return int(array.ctypes.data)


def release_addresses(*targets: Any) -> None:
    """Unregister the addresses of objects. This only matters in interpreted mode."""
    for target in targets:
        _objects_by_address.pop(id(target), None)


@contextmanager
def addresses_of(*targets: Any) -> Iterator[list[int]]:
    """Provide the addresses of arrays and records for the duration of a `with` block."""
    yield [address_in_python(target) for target in targets]
    release_addresses(*targets)


def make_record_accessor(kind: np.dtype[Any]) -> Callable[[Any], Any]:
    """Return a kernel function that gives the record of type `kind` at an address."""

    def at(address: Any) -> Any:
        return _objects_by_address[int(address)]

    at.record_kind = kind  # type: ignore[attr-defined]
    return at


def make_adjacent_record_accessor(first: np.dtype[Any], kind: np.dtype[Any]) -> Callable[[Any], Any]:
    """Return a function that gives the `kind` record directly after a `first` record in the same buffer.

    It works in both compiled code, where it adds a constant offset, and Python.
    """

    def behind(record: Any) -> Any:
        return np.frombuffer(record.base.base, kind, 1, first.itemsize)[0]

    behind.kinds = first, kind  # type: ignore[attr-defined]
    return behind


def make_array_accessor(kind: Any) -> Callable[[Any, Any], Any]:
    """Return a kernel function that gives the array of `kind` items with a given address and length."""

    def at(address: Any, length: Any) -> Any:
        return _objects_by_address[int(address)]

    at.item_kind = kind  # type: ignore[attr-defined]
    return at


floats_at, integers_at, counts_at = (
    make_array_accessor("float64"),
    make_array_accessor("int64"),
    make_array_accessor("uint32"),
)


def address_of(record: Any) -> Any:
    """Return the address of a record that was registered with `address_in_python`."""
    return id(record)


def arena_records(S: Any, arena: Any, word: Any, count: Any, kind: Any) -> Any:
    """Return `count` records of type `kind` at offset `word` in the arena, the memory pool that starts `arena` bytes
    into the simulation state `S`."""
    return S.arena[int(word) : int(word) + int(count) * kind.itemsize // 8].view(kind)


def prefetch(array: Any, index: Any) -> None:
    """Prefetch an array element into the CPU cache. In interpreted mode this does nothing."""


def trailing_zeros(bits: Any) -> Any:
    """Return the position of the lowest set bit of a nonzero integer."""
    return (int(bits) & -int(bits)).bit_length() - 1


def call_by_address(hook: Any, state: Any, row: Any, seed: Any, index: Any, seconds: Any, code: Any) -> Any:
    """Call the compiled function at the address `hook` with the remaining arguments."""
    return _objects_by_address[int(hook)](state, row, seed, index, seconds, code)
