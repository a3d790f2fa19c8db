"""What happened in each window of a run, as arrays; a table is made of them when somebody asks."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING

import numpy as np

if TYPE_CHECKING:
    import pandas as pd


@dataclass(frozen=True)
class Block:
    """Things of one kind, which have the same columns."""

    kind: str
    names: list[str]
    columns: dict[str, np.ndarray]
    """Each of shape (windows, things)."""


@dataclass(frozen=True)
class Series:
    """The windows of one run. Window i is [start i, start i+1), the last one ends with the run."""

    start_s: np.ndarray
    blocks: list[Block]

    def __len__(self) -> int:
        return len(self.start_s)

    def of(self, kind: str) -> Iterator[tuple[str, dict[str, np.ndarray]]]:
        """The name and the columns, each of shape (windows,), of every thing of a kind."""
        for block in self.blocks:
            if block.kind == kind:
                for thing, name in enumerate(block.names):
                    yield name, {column: values[:, thing] for column, values in block.columns.items()}

    def some(self, kind: str, names: Iterable[str]) -> Iterator[tuple[str, dict[str, np.ndarray]]]:
        """The same of these things alone, without a look at all others."""
        places = self._places.get(kind, {})
        for block, thing in sorted(places[name] for name in set(names) if name in places):
            of = self.blocks[block]
            yield of.names[thing], {column: values[:, thing] for column, values in of.columns.items()}

    @cached_property
    def _places(self) -> dict[str, dict[str, tuple[int, int]]]:
        """By kind and name, the number of the block and of the thing in it."""
        places: dict[str, dict[str, tuple[int, int]]] = {}
        for number, block in enumerate(self.blocks):
            places.setdefault(block.kind, {}).update({name: (number, thing) for thing, name in enumerate(block.names)})
        return places

    def frame(self) -> pd.DataFrame:
        """A row a window and thing: window_start_s, kind, name and all columns."""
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


def series_of(frame: pd.DataFrame) -> Series:
    """The inverse of `Series.frame`."""
    if not len(frame):
        return Series(np.empty(0), [])
    start_s = np.unique(frame["window_start_s"].to_numpy(float))
    blocks = []
    for kind, rows in frame.groupby("kind", sort=False, observed=True):
        names = list(dict.fromkeys(rows["name"].tolist()))
        shape = (len(start_s), len(names))
        values = rows.drop(columns=["window_start_s", "kind", "name"])
        blocks.append(Block(str(kind), names, {str(c): values[c].to_numpy().reshape(shape) for c in values}))
    return Series(start_s, blocks)
