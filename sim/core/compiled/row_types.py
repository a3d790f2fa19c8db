"""How rows of the kernel's tables are declared."""

from __future__ import annotations

from typing import Any

import numpy as np


class Record(np.record):  # type: ignore[misc]
    """Gives Python the same values as compiled code.

    A field comes before the attribute of NumPy that has its name, such as `size`. Integers have 64 bits, so that
    arithmetic with them does not overflow earlier.
    """

    def __getattribute__(self, name: str) -> Any:
        try:
            value = np.void.__getitem__(self, name)
        except ValueError:  # there is no such field
            return super().__getattribute__(name)
        return np.int64(value) if type(value) is np.int32 else value

    def __setattr__(self, name: str, value: Any) -> None:
        """Five times as fast as NumPy's."""
        try:
            self[name] = value
        except ValueError:
            super().__setattr__(name, value)  # says what is wrong, or sets what is no field


def record_type(fields: Any) -> np.dtype[Any]:
    """The type of a record with these fields: pairs, or a dtype."""
    return np.dtype((Record, np.dtype(fields)))


def row(*fields: tuple[Any, ...]) -> np.dtype[Any]:
    return record_type(np.dtype(list(fields), align=True))


def keyed_row(*fields: tuple[Any, ...]) -> np.dtype[Any]:
    """A row that is sorted by (time, order). `bits` are the time's own, which compare as integers do, and faster: times
    are never negative."""
    keys = (
        ("time", "f8"),  # s
        ("order", "i8"),  # class · 2^61 | sequence · 32 | kind
    )
    row = np.dtype([*keys, *fields], align=True)
    places = {name: place[:2] for name, place in dict(row.fields or {}).items()} | {"bits": (np.dtype("i8"), 0)}
    layout: Any = {
        "names": list(places),
        "formats": [kind for kind, _ in places.values()],
        "offsets": [offset for _, offset in places.values()],
        "itemsize": row.itemsize,
    }
    return record_type(layout)
