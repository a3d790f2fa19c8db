"""Helpers that declare the row types of the kernel's tables."""

from typing import Any

import numpy as np


class KernelRecord(np.record):  # type: ignore[misc]
    """NumPy record that gives Python the same values as compiled code.

    Fields take precedence over NumPy attributes of the same name, such as `size`. Integers are widened to 64 bits, so
    that arithmetic does not overflow sooner than in compiled code.
    """

    # NumPy's record converts nested records on each access, which is slow and unnecessary for row types.
    __getitem__ = np.void.__getitem__  # type: ignore[assignment]

    def __getattribute__(self, name: str) -> Any:
        try:
            value = np.void.__getitem__(self, name)
        except ValueError:  # there is no such field
            return super().__getattribute__(name)
        return np.int64(value) if type(value) is np.int32 else value

    def __setattr__(self, name: str, value: Any) -> None:
        """Set a field. This is five times as fast as NumPy's implementation."""
        try:
            self[name] = value
        except ValueError:
            super().__setattr__(name, value)  # raises a clear error, or sets an ordinary attribute


def record_type(fields: Any) -> np.dtype[Any]:
    """Return the record dtype for `fields`, given as (name, type) pairs or as a dtype."""
    return np.dtype((KernelRecord, np.dtype(fields)))


def row(*fields: tuple[Any, ...]) -> np.dtype[Any]:
    return record_type(np.dtype(list(fields), align=True))


def time_ordered_row_type(*fields: tuple[Any, ...]) -> np.dtype[Any]:
    """Return a row type that is sorted by (time, order).

    `bits` overlays the time as an integer. Times are never negative, so the integers sort the same way, and faster.
    """
    keys = (
        ("time", "f8"),  # s
        ("order", "i8"),  # class · 2^61 | sequence · 32 | kind
    )
    row = np.dtype([*keys, *fields], align=True)
    offsets = {name: field[:2] for name, field in dict(row.fields or {}).items()} | {"bits": (np.dtype("i8"), 0)}
    layout: Any = {
        "names": list(offsets),
        "formats": [kind for kind, _ in offsets.values()],
        "offsets": [offset for _, offset in offsets.values()],
        "itemsize": row.itemsize,
    }
    return record_type(layout)
