"""The time series of a run, stored as arrays and converted to a table on demand."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING, Protocol

import numpy as np

if TYPE_CHECKING:
    import pandas as pd


@dataclass(frozen=True)
class SeriesBlock:
    """The time series of all measured objects of one kind, such as services, which have the same columns."""

    kind: str
    names: list[str]
    columns: dict[str, np.ndarray]
    """The values of each metric by column name, with shape (time windows, measured objects)."""


@dataclass(frozen=True)
class Series:
    """The time series of one run, in time windows. Window i is [start i, start i+1), and the last window ends with the
    run."""

    start_s: np.ndarray
    blocks: list[SeriesBlock]

    def __len__(self) -> int:
        return len(self.start_s)

    def columns_of_kind(self, kind: str) -> Iterator[tuple[str, dict[str, np.ndarray]]]:
        """Yield the name and the time series columns, each of shape (windows,), of every measured object of one kind,
        such as `service`."""
        for block in self.blocks:
            if block.kind == kind:
                for index, name in enumerate(block.names):
                    yield name, {column: values[:, index] for column, values in block.columns.items()}

    def columns_of_scopes(self, kind: str, names: Iterable[str]) -> Iterator[tuple[str, dict[str, np.ndarray]]]:
        """Yield the name and the time series columns of each named object of one kind, such as `service`."""
        places = self.column_locations.get(kind, {})
        for block, index in sorted(places[name] for name in set(names) if name in places):
            found = self.blocks[block]
            yield found.names[index], {column: values[:, index] for column, values in found.columns.items()}

    def column_rows(self, kind: str, names: Sequence[str], column: str) -> np.ndarray:
        """Return a column of some objects, with shape (names, windows). Missing series and values are zeros."""
        places, rows = self.column_locations.get(kind, {}), np.zeros((len(names), len(self)))
        for row, name in enumerate(names):
            if name in places and column in (columns := self.blocks[places[name][0]].columns):
                rows[row] = columns[column][:, places[name][1]]
        rows[np.isnan(rows)] = 0.0
        return rows

    @cached_property
    def column_locations(self) -> dict[str, dict[str, tuple[int, int]]]:
        """The block and the column index at which each measured object's time series is stored, by kind and name."""
        places: dict[str, dict[str, tuple[int, int]]] = {}
        for number, block in enumerate(self.blocks):
            places.setdefault(block.kind, {}).update({name: (number, index) for index, name in enumerate(block.names)})
        return places

    def frame(self) -> pd.DataFrame:
        """Return a table with one row per time window and measured object: window_start_s, kind, name and all
        metrics."""
        import pandas as pd

        frames = [
            pd.DataFrame(
                {
                    "window_start_s": np.repeat(self.start_s, len(block.names)),
                    "kind": block.kind,
                    "name": block.names * len(self.start_s),
                    **{column: values.ravel() for column, values in block.columns.items()},
                }
            )
            for block in self.blocks
        ]
        return pd.concat(frames, ignore_index=True) if frames else pd.DataFrame()


class HasWindows(Protocol):
    """The owner of time series, which it may compute on demand."""

    @property
    def windows(self) -> Series: ...


def series_from_frame(frame: pd.DataFrame) -> Series:
    """Build a `Series` from a data frame; the inverse of `Series.frame`."""
    if not len(frame):
        return Series(np.empty(0), [])
    start_s = np.unique(frame["window_start_s"].to_numpy(float))
    blocks = []
    values = {str(c): column.to_numpy() for c, column in frame.items() if c not in ("window_start_s", "kind", "name")}
    (kind_codes, kinds), (name_codes, all_names) = frame["kind"].factorize(), frame["name"].factorize()
    labels = all_names.tolist()
    for code, kind in enumerate(kinds.tolist()):
        rows = np.flatnonzero(kind_codes == code)
        names = [labels[number] for number in dict.fromkeys(name_codes[rows].tolist())]
        shape = (len(start_s), len(names))
        blocks.append(SeriesBlock(str(kind), names, {c: column[rows].reshape(shape) for c, column in values.items()}))
    return Series(start_s, blocks)
