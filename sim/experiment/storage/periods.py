"""`periods.zip`: the measurements by period that selections read. docs/reference/saved-results.md has the layout."""

import json
import math
import zlib
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any
from zipfile import ZIP_DEFLATED, BadZipFile, ZipFile

import numpy as np

from sim.core.errors import DsimError
from sim.engine.observed.instance_calls import FIELDS, InstanceCalls
from sim.engine.observed.path_totals import ENDINGS, PathTotals
from sim.engine.observed.period_table import COUNTS, FlowPeriods
from sim.engine.observed.run import Run
from sim.engine.observed.series import Series
from sim.experiment.running.serialization import to_smallest_dtype
from sim.experiment.storage import records
from sim.kernel.paths.tables import LATENCY_CLASSES

PERIODS = "periods.zip"
ARRAY = "$array"
NUMERIC_KINDS = frozenset("biuf")
ITEM_NAMES = ("calls", "followed")
"""The stored names of `PathTotals` that are under the key `items`."""
ARCHIVE_ERRORS = (OSError, EOFError, BadZipFile, zlib.error, RuntimeError, MemoryError)
CONTENT_ERRORS = (LookupError, TypeError, ValueError, AttributeError, OverflowError)


def write_periods(runs: Sequence[Run], folder: Path) -> None:
    with ZipFile(folder / PERIODS, "w", ZIP_DEFLATED, compresslevel=zlib.Z_BEST_SPEED) as archive:
        for number, run in enumerate(runs):
            description, arrays = _encode(run)
            archive.writestr(f"{number}.json", description)
            archive.writestr(f"{number}.bin", arrays)


def read_periods(runs: Sequence[Run], folder: Path, advice: str) -> None:
    """Give each run its measurements by period. Raises: DsimError, with `advice`, if they are missing or damaged."""
    path = folder / PERIODS
    try:
        with ZipFile(path) as archive:
            for number, run in enumerate(runs):
                found = _decode(archive.read(f"{number}.json"), archive.read(f"{number}.bin"))
                if found["run"] != _identity(run):
                    raise ValueError("it belongs to other runs")
                run._flow_periods = None if found["flows"] is None else _flow_periods(found["flows"])
                run._more_windows = None if found["windows"] is None else _series(found["windows"])
                run._path_totals = _path_totals(found["paths"] | found.get("items", {})) if found.get("paths") else None
                run._capacities = _capacities(found.get("capacities", {}))
                run._instance_calls = _instance_calls(found["attempts"], run) if found.get("attempts") else None
    except FileNotFoundError as error:
        raise DsimError(f"{path}: is missing; {advice}") from error
    except ARCHIVE_ERRORS + CONTENT_ERRORS as error:
        raise DsimError(f"{path}: is damaged ({error}); {advice}") from error


def _identity(run: Run) -> dict[str, object]:
    return {"variant": run.variant, "replication": run.replication, "seed": run.seed, "events": run.events}


def _encode(run: Run) -> tuple[str, bytes]:
    arrays = bytearray()

    def plain(value: np.ndarray | np.generic) -> object:
        if isinstance(value, np.generic):
            return value.item()
        narrow, offset = to_smallest_dtype(value), len(arrays)
        arrays.extend(narrow.tobytes())
        return {ARRAY: value.dtype.str, "stored_as": narrow.dtype.str, "shape": value.shape, "offset": offset}

    paths = records.PATH_TOTALS.write(run._path_totals) if run._path_totals else {}
    items = {name: paths.pop(name) for name in ITEM_NAMES if name in paths}
    content = {
        "run": _identity(run),
        "flows": records.FLOW_PERIODS.write_nested(run._flow_periods),
        "windows": records.SERIES.write_nested(run._more_windows),
        "paths": paths or None,
        "items": items,
        "capacities": run._capacities,
        "attempts": records.INSTANCE_CALLS.write_nested(run._instance_calls),
    }
    description = json.dumps(content, default=plain)
    return description, bytes(arrays)


def _decode(description: bytes, arrays: bytes) -> dict[str, Any]:
    def restore(entry: dict[str, Any]) -> object:
        if ARRAY not in entry:
            return entry
        wide, narrow = np.dtype(entry[ARRAY]), np.dtype(entry["stored_as"])
        if not {wide.kind, narrow.kind} <= NUMERIC_KINDS:
            raise ValueError("an array is not numeric")
        values = np.frombuffer(arrays, narrow, math.prod(map(int, entry["shape"])), entry["offset"])
        return values.reshape(entry["shape"]).astype(wide)

    return dict(json.loads(description, object_hook=restore))


def _flow_periods(given: dict[str, Any]) -> FlowPeriods:
    table = records.FLOW_PERIODS.read(given)
    periods, cells = len(table.edges_s) - 1, len(table.period)
    if not (
        table.counts.shape == (cells, len(COUNTS))
        and table.latency_total_s.shape == (cells,)
        and table.bins.shape == table.bin_counts.shape
        and _are_bounds(table.first_cell, len(table.keys), cells)
        and _are_bounds(table.first_bin, cells, len(table.bins))
        and np.all((table.period >= 0) & (table.period < periods))
    ):
        raise ValueError("the arrays of the flows do not fit together")
    return table


def _path_totals(given: dict[str, Any]) -> PathTotals:
    totals = records.PATH_TOTALS.read(given)
    equally_long = [
        [totals.key, totals.ending, totals.latency_class, totals.items, totals.samples],
        [totals.entry_group, totals.entry_label, totals.is_failure, totals.amount],
    ]
    positions = [
        (totals.key, len(totals.keys)),
        (totals.ending, len(ENDINGS)),
        (totals.latency_class, LATENCY_CLASSES),
        (totals.entry_group, len(totals.key)),
        (totals.entry_label, len(totals.labels)),
    ]
    if totals.calls is not None:
        equally_long.append([totals.amount, totals.calls])
    if items := totals.followed:
        equally_long.append([items.group, items.index, items.started_s, items.latency_s, items.weight, items.entries])
        equally_long.append([items.entry_label, items.entry_s, items.entry_calls])
        positions += [(items.group, len(totals.key)), (items.entry_label, len(totals.labels))]
        positions += [(items.entries, len(items.entry_s) + 1)]
    if not (
        all(values.shape == (len(arrays[0]),) for arrays in equally_long for values in arrays)
        and (items is None or items.entries.sum() == len(items.entry_s))
        and all(values.dtype.kind == "i" and np.all((values >= 0) & (values < end)) for values, end in positions)
        and all(isinstance(text, str) for label in totals.labels for text in label)
    ):
        raise ValueError("the arrays of the breakdown do not fit together")
    return totals


def _capacities(given: Mapping[str, Mapping[str, float]]) -> dict[str, dict[str, float]]:
    return {kind: {name: float(size) for name, size in sizes.items()} for kind, sizes in given.items()}


def _instance_calls(given: dict[str, Any], run: Run) -> InstanceCalls:
    sample = records.INSTANCE_CALLS.read(given)
    attempts, ends = sample.attempts, [len(sample.calls), len(sample.flows), len(sample.instances), len(run.windows)]
    is_table = attempts.dtype.kind == "i" and attempts.shape[1:] == (len(FIELDS),)
    if not (is_table and np.all((attempts >= 0) & (attempts < ends))):
        raise ValueError("the arrays of the sampled attempts do not fit together")
    return sample


def _are_bounds(bounds: np.ndarray, parts: int, total: int) -> bool:
    """Return whether `bounds` divides `total` entries into `parts` consecutive ranges."""
    return bool(bounds.shape == (parts + 1,) and bounds[-1] == total and np.all(np.diff(bounds, prepend=0) >= 0))


def _series(given: Mapping[str, Any]) -> Series:
    series = records.SERIES.read(given)
    for block in series.blocks:
        if any(values.shape != (len(series), len(block.names)) for values in block.columns.values()):
            raise ValueError(f"the time series of the kind {block.kind} do not fit together")
    return series
