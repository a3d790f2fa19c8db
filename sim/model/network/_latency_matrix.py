"""Read measured latencies from a table: a matrix with the senders in its first column, or one row for each pair."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING

from sim.core.distributions.cells import header_unit
from sim.core.distributions.files import cell_error, load_table, read_quantities
from sim.core.errors import DsimError
from sim.model.network._geography import plain_name
from sim.model.network.graphs import _ENDS

if TYPE_CHECKING:
    import pandas as pd

MISSING = ("", "-", "–", "—", "na", "n/a", "#n/a", "nan", "null", "none")
MAX_LATENCY_S = 10.0
"""A larger value suggests a wrong unit."""
Pair = tuple[str, str]


def read_latency_matrix(path: Path, unit_s: float | None) -> dict[Pair, float]:
    """Return the seconds by the plain names of sender and receiver. Raises: DsimError.

    Empty cells, zeros and the diagonal are left out. A missing direction gets the value of the opposite one.
    """
    frame = load_table(path)
    frame = frame[[name for name in frame.columns if not (name.startswith("Unnamed") and frame[name].isna().all())]]
    latencies: dict[Pair, float] = {}
    for sender, receiver, seconds in _entries(frame, path, unit_s):
        pair = plain_name(sender), plain_name(receiver)
        if seconds and pair[0] != pair[1] and latencies.setdefault(pair, seconds) != seconds:
            raise DsimError(f"{path}: has two different latencies from {sender} to {receiver}; keep one")
    if not latencies:
        raise DsimError(f"{path}: has no latencies; must be a matrix, or have the columns from, to and latency")
    return {(b, a): seconds for (a, b), seconds in latencies.items()} | latencies


def _pick_columns(frame: pd.DataFrame, path: Path) -> tuple[list[str], list[str]]:
    """Return the columns with the names of the places, and those with latencies. Remarks are left out."""
    headers = {plain_name(name): name for name in frame.columns}
    sender = next((headers[name] for name, _ in sorted(_ENDS) if name in headers), frame.columns[0])
    receivers = [headers[name] for _, name in sorted(_ENDS) if name in headers][:1]
    ends = [sender, *receivers]
    columns = [name for name in frame.columns if name not in ends and frame[name].astype(str).str.contains(r"\d").any()]
    if receivers and len(columns) > 1:
        columns = [name for name in columns if any(word in name.lower() for word in ("latency", "rtt", "ping"))]
    if receivers and (len(columns) != 1 or sender in receivers):
        text = "must have from, to and exactly one of latencies"
        raise DsimError(f"{path}: has the columns {', '.join(frame.columns)}; {text}")
    return ends, columns


def _entries(frame: pd.DataFrame, path: Path, unit_s: float | None) -> Iterator[tuple[str, str, float]]:
    ends, columns = _pick_columns(frame, path)
    is_list = len(ends) == 2
    for column in columns:
        if column.endswith(".1") and column[:-2] in columns:  # how pandas renames a repeated header
            raise DsimError(f"{path}: has the column {column[:-2]} twice; keep one")
        rows = frame[frame[column].notna() & ~frame[column].astype(str).str.strip().str.lower().isin(MISSING)]
        for end in (end for end in ends if rows[end].isna().any()):
            raise cell_error(rows, path, end, int(rows[end].isna().argmax()), "must be a region or a zone")
        scale = unit_s or header_unit(column if is_list else ends[0], "duration")
        receivers = rows[ends[1]].astype(str) if is_list else [column] * len(rows)
        yield from zip(rows[ends[0]].astype(str), receivers, _seconds(rows, path, column, scale), strict=True)


def _seconds(rows: pd.DataFrame, path: Path, column: str, scale: float | None) -> list[float]:
    values: list[float] = read_quantities(rows, path, column, scale).tolist() if len(rows) else []
    for at, (cell, seconds) in enumerate(zip(rows[column], values, strict=True)):
        if scale is None and seconds and not str(cell).strip()[-1].isalpha():
            raise cell_error(rows, path, column, at, "has no unit; write unit: ms beside the file's name")
        if seconds > MAX_LATENCY_S:
            raise cell_error(rows, path, column, at, f"must be at most {MAX_LATENCY_S:g} s; check the unit")
    return values
