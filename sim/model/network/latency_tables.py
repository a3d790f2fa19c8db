"""Read measured latencies from a table: a matrix with the senders in its first column, or one row for each pair."""

from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from statistics import median
from typing import TYPE_CHECKING

from sim.core.errors import DsimError
from sim.core.tables.cells import header_unit
from sim.core.tables.files import cell_error, load_table, read_quantities
from sim.core.tables.markdown import load_tables
from sim.core.words import listed
from sim.model.network.geography import plain_name
from sim.model.network.latency_columns import (
    MISSING,
    NUMBER,
    ColumnChoice,
    Columns,
    find_columns,
    find_columns_by_exact_names,
)
from sim.model.network.latency_matrix import LatencyMatrix, Pair

if TYPE_CHECKING:
    import pandas as pd

MAX_LATENCY_S = 10.0
"""A larger value suggests a wrong unit."""
KINDS_OF_VALUE = ("metric", "measure", "stat", "statistic", "percentile", "quantile", "unit", "units")
"""Rows that differ in such a column are not samples of one quantity."""


def read_latency_matrix(path: Path, unit_s: float | None, choice: ColumnChoice, *, round_trip: bool) -> LatencyMatrix:
    """Return the median latency of each pair in all tables of a file. Raises: DsimError.

    Empty cells, zeros and the diagonal are left out. A missing direction gets the value of the opposite one.
    """
    try:
        tables = [(frame, find_columns(frame, path, choice)) for frame in _tables_with_numbers(path)]
        for frame, columns in tables:
            _check_single_quantity(frame, columns, path)
        matrix = _build_matrix(tables, path, unit_s, round_trip=round_trip)
    except DsimError as error:
        if any(choice) or (released := _read_as_released(path, unit_s, round_trip=round_trip)) is None:
            raise
        released.doubt = str(error).removeprefix(f"{path}: ")
        return released
    if not any(choice) and any(columns != find_columns_by_exact_names(frame) for frame, columns in tables):
        matrix.alternative = _read_as_released(path, unit_s, round_trip=round_trip)
    return matrix


def _read_as_released(path: Path, unit_s: float | None, *, round_trip: bool) -> LatencyMatrix | None:
    """Return the table as the releases before 0.5.0 read it, whose scenarios must keep working; None if they refused
    it. They allowed only one latency for each pair."""
    with suppress(DsimError):
        frame = _without_empty_columns(load_table(path))
        if len(frame.columns) and (columns := find_columns_by_exact_names(frame)):
            entries = {(plain_name(a), plain_name(b), value) for a, b, value in _entries(frame, columns, path, unit_s)}
            pairs = [(a, b) for a, b, seconds in entries if seconds and a != b]
            if len(pairs) == len(set(pairs)):
                matrix = _build_matrix([(frame, columns)], path, unit_s, round_trip=round_trip)
                if columns.receiver is None:
                    matrix.interpretation = f"it is a matrix, with the senders in the column {columns.sender!r}"
                return matrix
    return None


def _build_matrix(
    tables: list[tuple[pd.DataFrame, Columns]], path: Path, unit_s: float | None, *, round_trip: bool
) -> LatencyMatrix:
    samples: dict[Pair, list[float]] = {}
    places: dict[str, str] = {}
    for frame, columns in tables:
        for sender, receiver, seconds in _entries(frame, columns, path, unit_s):
            a, b = plain_name(sender), plain_name(receiver)
            if seconds and a != b:
                samples.setdefault((a, b), []).append(seconds / 2 if round_trip else seconds)
                places[a], places[b] = sender.strip(), receiver.strip()
    if not samples:
        raise DsimError(f"{path}: has no latencies; must be a matrix, or have the columns from, to and latency")
    latencies = {pair: median(values) for pair, values in samples.items()}
    matrix = LatencyMatrix({(b, a): seconds for (a, b), seconds in latencies.items()} | latencies)
    matrix.file, matrix.places = path.name, places
    choices = _choices([columns for _, columns in tables], max(map(len, samples.values())))
    matrix.interpretation = "; ".join(dict.fromkeys(choices))
    return matrix


def _tables_with_numbers(path: Path) -> Iterator[pd.DataFrame]:
    """Yield the tables without their empty columns. Of several, those that have only text are left out."""
    frames = load_tables(path)
    for frame in frames:
        if len(frames) == 1 or any(isinstance(cell, str) and NUMBER.fullmatch(cell) for cell in frame.to_numpy().flat):
            yield _without_empty_columns(frame)


def _without_empty_columns(frame: pd.DataFrame) -> pd.DataFrame:
    return frame[[name for name in frame.columns if not (name.startswith("Unnamed") and frame[name].isna().all())]]


def _check_single_quantity(frame: pd.DataFrame, columns: Columns, path: Path) -> None:
    for name in frame.columns:
        if plain_name(name) in KINDS_OF_VALUE and name not in columns.latencies and frame[name].nunique() > 1:
            kinds = listed([str(kind) for kind in frame[name].dropna().unique()[:2]])
            raise DsimError(f"{path}: the column {name} mixes values such as {kinds}; keep the rows of one")


def _choices(tables: list[Columns], most_samples: int) -> Iterator[str]:
    if len(tables) > 1:
        yield f"{len(tables)} tables are combined"
    for sender, receiver, latencies in tables:
        if receiver:
            yield f"latencies are from the column {latencies[0]}, and places from {sender!r} and {receiver!r}"
        elif sender is None:
            yield "the rows have no names, and are taken to be in the order of the columns"
    if most_samples > 1:
        yield f"each pair has the median of its samples (up to {most_samples:,})"


def _entries(
    frame: pd.DataFrame, columns: Columns, path: Path, unit_s: float | None
) -> Iterator[tuple[str, str, float]]:
    sender, receiver, latencies = columns
    for name in frame.columns:
        if name.endswith(".1") and name[:-2] in latencies:  # how pandas renames a repeated header
            raise DsimError(f"{path}: has the column {name[:-2]} twice; keep one")
    if sender is None:
        frame, sender = frame.assign(_sender=latencies), "_sender"
    for column in latencies:
        # A log that was appended to repeats its header.
        skipped = {*MISSING, column.lower()} if receiver else MISSING
        rows = frame[frame[column].notna() & ~frame[column].astype(str).str.strip().str.lower().isin(skipped)]
        for end in (end for end in (sender, receiver) if end and rows[end].isna().any()):
            raise cell_error(rows, path, end, int(rows[end].isna().argmax()), "must be a region or a zone")
        scale = unit_s or header_unit(column if receiver else sender, "duration")
        receivers = map(str, rows[receiver]) if receiver else [column] * len(rows)
        yield from zip(map(str, rows[sender]), receivers, _seconds(rows, path, column, scale), strict=True)


def _seconds(rows: pd.DataFrame, path: Path, column: str, scale: float | None) -> list[float]:
    values: list[float] = read_quantities(rows, path, column, scale).tolist() if len(rows) else []
    for at, (cell, seconds) in enumerate(zip(rows[column], values, strict=True)):
        if scale is None and seconds and not str(cell).strip()[-1].isalpha():
            raise cell_error(rows, path, column, at, "has no unit; write unit: ms beside the file's name")
        if seconds > MAX_LATENCY_S:
            raise cell_error(rows, path, column, at, f"must be at most {MAX_LATENCY_S:g} s; check the unit")
    return values
