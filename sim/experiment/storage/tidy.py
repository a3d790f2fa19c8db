"""Convert runs to tidy tables and back, without loss.

`metrics` has one row per number, `histograms` per non-empty bin, `timeseries` per window, and `control` per entry of
the control plane's journal. Counts stay exact up to 2^53 in the float64 column of `metrics`.
"""

from collections.abc import Iterable, Mapping, Sequence
from itertools import chain
from typing import TYPE_CHECKING, Any

import numpy as np

from sim.core.stored_names import StoredRecord, stored_names
from sim.engine.observed.journal import JournalEntry
from sim.engine.observed.run import Counts, Gauge, LatencyStats, Run, Scope
from sim.engine.observed.series import series_from_frame
from sim.experiment.storage.tables import COUNTS, LATENCIES, RATES, scope_numbers

if TYPE_CHECKING:
    import pandas as pd
    import pyarrow as pa

METRICS = ("variant", "replication", "kind", "name", "metric", "value")
JOURNAL = ("time_s", "component", "event", "subject", "detail")
"""The columns of the fields of a `JournalEntry`, in their order."""
CONTROL = ("variant", "replication", *JOURNAL)
HISTOGRAMS = ("variant", "replication", "kind", "name", "bin", "count")
TEXTS = ("variant", "kind", "name", "metric", "component", "event", "subject", "detail")
GAUGE = StoredRecord(Gauge, stored_names("in_system_mean queue_mean busy_cores_mean utilization throttled_share"))
THROTTLED = "throttled_share"
"""A metric that is stored only for instances that were throttled."""

Replication = tuple[str, int]
"""A variant and the number of one of its replications."""
ObjectKey = tuple[str, str]
"""The kind and name of a measured object."""


def arrow_tables(runs: Sequence[Run]) -> dict[str, pa.Table]:
    from sim.experiment.storage import arrow

    journal = [(run.variant, run.replication, *entry) for run in runs for entry in run.journal]
    return {
        "metrics": arrow.table(_metric_columns(runs)),
        "histograms": arrow.table(_histogram_columns(runs)),
        "timeseries": arrow.series_table(runs),
        "control": arrow.table(_columns(journal, CONTROL)),
    }


def tidy_tables_to_run_fields(
    tables: Mapping[str, pd.DataFrame], replications: Iterable[Replication]
) -> dict[Replication, dict[str, Any]]:
    """Invert `runs_to_tidy_tables`: return the fields of `Run` for each of the given replications.

    Raises: KeyError, ValueError if the tables are incomplete.
    """
    numbers = _metric_values(tables["metrics"])
    bins = _histogram_bins(tables["histograms"])
    series = dict(iter(tables["timeseries"].groupby(["variant", "replication"], sort=False)))
    lines = dict(iter(tables["control"].groupby(["variant", "replication"], sort=False, observed=True)))
    found = {}
    for key in replications:
        subjects = numbers[key]
        found[key] = {
            "scopes": [
                _read_scope(subject, values, bins.get((key, subject), NO_BINS))
                for subject, values in subjects.items()
                if "offered" in values
            ],
            "gauges": [
                GAUGE.read(values, kind=kind, name=name)
                for (kind, name), values in subjects.items()
                if "utilization" in values
            ],
            "windows": series_from_frame(series[key].drop(columns=["variant", "replication"])),
            "journal": _read_journal(lines[key]) if key in lines else [],
        }
    return found


def _read_journal(lines: pd.DataFrame) -> list[JournalEntry]:
    return [JournalEntry(*row) for row in lines[list(JOURNAL)].itertuples(index=False, name=None)]


def _metric_columns(runs: Sequence[Run]) -> dict[str, pa.Array]:
    rows = [
        (run.variant, run.replication, subject.kind, subject.name, metric, float(value))
        for run in runs
        for subject in chain[Scope | Gauge](run.scopes, run.gauges)
        for metric, value in _metric_values_by_name(subject).items()
    ]
    return _columns(rows, METRICS)


def _metric_values_by_name(subject: Scope | Gauge) -> dict[str, float]:
    if isinstance(subject, Scope):
        return scope_numbers(subject)
    return {name: value for name, value in GAUGE.write(subject).items() if value or name != THROTTLED}


def _histogram_columns(runs: Sequence[Run]) -> dict[str, pa.Array]:
    from sim.experiment.storage.arrow import numbers

    scopes = [(run, scope) for run in runs for scope in run.scopes]
    subjects = [(run.variant, run.replication, scope.kind, scope.name) for run, scope in scopes]
    lengths = [len(scope.latency.bins) for _, scope in scopes]
    return _columns(subjects, HISTOGRAMS[:4], lengths) | {
        "bin": numbers(np.concatenate([scope.latency.bins for _, scope in scopes]).astype(np.int32)),
        "count": numbers(np.concatenate([scope.latency.bin_counts for _, scope in scopes]).astype(np.int64)),
    }


def _columns(
    rows: Sequence[Sequence[Any]], names: Sequence[str], repeats: int | Sequence[int] = 1
) -> dict[str, pa.Array]:
    """Transpose rows, each repeated as often as given. Texts become categories, so that each is stored once."""
    from sim.experiment.storage.arrow import categories, numbers

    columns = {}
    for position, name in enumerate(names):
        values, kind = [row[position] for row in rows], np.int64 if name == "replication" else np.float64
        columns[name] = (
            categories(values, repeats) if name in TEXTS else numbers(np.array(values, kind).repeat(repeats))
        )
    return columns


NO_BINS = (np.empty(0, np.int32), np.empty(0, np.int64))


def _metric_values(metrics: pd.DataFrame) -> dict[Replication, dict[ObjectKey, dict[str, float]]]:
    found: dict[Replication, dict[ObjectKey, dict[str, float]]] = {}
    for variant, replication, kind, name, metric, value in zip(*(metrics[c].tolist() for c in METRICS), strict=True):
        found.setdefault((variant, replication), {}).setdefault((kind, name), {})[metric] = value
    return found


def _histogram_bins(histograms: pd.DataFrame) -> dict[tuple[Replication, ObjectKey], tuple[np.ndarray, np.ndarray]]:
    keys = list(HISTOGRAMS[:4])
    bins, counts = (histograms[column].to_numpy() for column in HISTOGRAMS[4:])
    groups: Mapping[Any, Any] = histograms.groupby(keys, sort=False, observed=True).indices
    return {((v, r), (kind, name)): (bins[rows], counts[rows]) for (v, r, kind, name), rows in groups.items()}


def _read_scope(subject: ObjectKey, values: Mapping[str, float], bins: tuple[np.ndarray, np.ndarray]) -> Scope:
    kind: Any = subject[0]
    cohort, total = _read_counts(values, ""), _read_counts(values, "total_")
    mean_s, variance_s2, min_s, max_s = (values[f"latency_{moment}"] for moment in LATENCIES)
    latency = LatencyStats(cohort.outcomes.get("ok", 0), mean_s, variance_s2, min_s, max_s, *bins)
    throughput, goodput = (values[rate] for rate in RATES)
    counted = (
        _counts_with_prefix(values, "attempts_"),
        _counts_with_prefix(values, "cache_"),
        values.get("unasked", 0.0),
        _counts_with_prefix(values, "cause_"),
        _counts_with_prefix(values, "connections_"),
        {name.removeprefix("work_"): value for name, value in values.items() if name.startswith("work_")},
    )
    return Scope(kind, subject[1], cohort, total, latency, throughput, goodput, *counted)


def _read_counts(values: Mapping[str, float], prefix: str) -> Counts:
    offered, good, unfinished = (int(values[prefix + name]) for name in COUNTS)
    return Counts(offered, _counts_with_prefix(values, prefix + "outcome_"), unfinished, good)


def _counts_with_prefix(values: Mapping[str, float], prefix: str) -> dict[str, int]:
    return {name.removeprefix(prefix): int(value) for name, value in values.items() if name.startswith(prefix)}
