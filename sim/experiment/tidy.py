"""Runs as tidy tables, and back: everything that a replication measured, without loss.

`metrics` holds a row a number, `histograms` a row an occupied bin, `timeseries` a row a window, `control` a row a line
of the control plane's journal. Counts stay exact up to 2^53 in the float64 column of `metrics`.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from itertools import chain
from typing import TYPE_CHECKING, Any

import numpy as np

from sim.engine.observed.journal import Line
from sim.engine.observed.run import Counts, Gauge, Latency, Run, Scope
from sim.engine.observed.series import series_of
from sim.experiment.tables import COUNTS, LATENCIES, RATES, frame, scope_numbers, stacked

if TYPE_CHECKING:
    import pandas as pd

METRICS = ("variant", "replication", "kind", "name", "metric", "value")
CONTROL = ("variant", "replication", *Line._fields)
HISTOGRAMS = ("variant", "replication", "kind", "name", "bin", "count")
TEXTS = ("variant", "kind", "name", "metric", "component", "event", "subject", "detail")
AVERAGES = ("in_system_mean", "queue_mean", "busy_cores_mean", "utilization")
THROTTLED = "throttled_share"
"""Only of instances that were."""

Replication = tuple[str, int]
"""A variant and the number of one of its replications."""
Thing = tuple[str, str]
"""Kind and name of what was measured."""


def tables_of(runs: Sequence[Run]) -> dict[str, pd.DataFrame]:
    """The tables by name."""
    return {
        "metrics": _metrics(runs),
        "histograms": _histograms(runs),
        "timeseries": stacked(runs, lambda run: run.series),
        "control": _with_categories(stacked(runs, lambda run: run.control)),
    }


def measured(
    tables: Mapping[str, pd.DataFrame], replications: Iterable[Replication]
) -> dict[Replication, dict[str, Any]]:
    """The inverse of `tables_of`: what the tables hold of the replications named, as fields of `Run`.

    Raises: KeyError, ValueError where the tables lack something."""
    numbers = _numbers(tables["metrics"])
    bins = _bins(tables["histograms"])
    series = dict(iter(tables["timeseries"].groupby(["variant", "replication"], sort=False)))
    lines = dict(iter(tables["control"].groupby(["variant", "replication"], sort=False, observed=True)))
    found = {}
    for key in replications:
        things = numbers[key]
        found[key] = {
            "scopes": [_scope(it, of, bins.get((key, it), NO_BINS)) for it, of in things.items() if "offered" in of],
            "gauges": [_gauge(it, of) for it, of in things.items() if "utilization" in of],
            "windows": series_of(series[key].drop(columns=["variant", "replication"])),
            "journal": _journal(lines[key]) if key in lines else [],
        }
    return found


def _journal(lines: pd.DataFrame) -> list[Line]:
    return [Line(*row) for row in lines[list(Line._fields)].itertuples(index=False, name=None)]


def _metrics(runs: Sequence[Run]) -> pd.DataFrame:
    rows = [
        (run.variant, run.replication, thing.kind, thing.name, metric, float(value))
        for run in runs
        for thing in chain[Scope | Gauge](run.scopes, run.gauges)
        for metric, value in _numbers_of(thing).items()
    ]
    return _with_categories(frame(rows, METRICS))


def _numbers_of(thing: Scope | Gauge) -> dict[str, float]:
    if isinstance(thing, Scope):
        return scope_numbers(thing)
    return {name: getattr(thing, name) for name in (*AVERAGES, *[THROTTLED] * bool(thing.throttled_share))}


def _histograms(runs: Sequence[Run]) -> pd.DataFrame:
    scopes = [(run, scope) for run in runs for scope in run.scopes]
    things = [(run.variant, run.replication, scope.kind, scope.name) for run, scope in scopes]
    lengths = [len(scope.latency.bins) for _, scope in scopes]
    table = _with_categories(frame(things, HISTOGRAMS[:4]))
    table = table.take(np.repeat(np.arange(len(things)), lengths)).reset_index(drop=True)
    table["bin"] = np.concatenate([scope.latency.bins for _, scope in scopes]).astype(np.int32)
    table["count"] = np.concatenate([scope.latency.bin_counts for _, scope in scopes]).astype(np.int64)
    return table


def _with_categories(table: pd.DataFrame) -> pd.DataFrame:
    """Texts that repeat are stored once."""
    repeated = [column for column in TEXTS if column in table]
    return table.astype(dict.fromkeys(repeated, "category"))


NO_BINS = (np.empty(0, np.int32), np.empty(0, np.int64))


def _numbers(metrics: pd.DataFrame) -> dict[Replication, dict[Thing, dict[str, float]]]:
    found: dict[Replication, dict[Thing, dict[str, float]]] = {}
    for variant, replication, kind, name, metric, value in zip(*(metrics[c].tolist() for c in METRICS), strict=True):
        found.setdefault((variant, replication), {}).setdefault((kind, name), {})[metric] = value
    return found


def _bins(histograms: pd.DataFrame) -> dict[tuple[Replication, Thing], tuple[np.ndarray, np.ndarray]]:
    keys = list(HISTOGRAMS[:4])
    bins, counts = (histograms[column].to_numpy() for column in HISTOGRAMS[4:])
    groups: Mapping[Any, Any] = histograms.groupby(keys, sort=False, observed=True).indices
    return {((v, r), (kind, name)): (bins[rows], counts[rows]) for (v, r, kind, name), rows in groups.items()}


def _scope(thing: Thing, of: Mapping[str, float], bins: tuple[np.ndarray, np.ndarray]) -> Scope:
    kind: Any = thing[0]
    cohort, total = _counts(of, ""), _counts(of, "total_")
    mean_s, variance_s2, min_s, max_s = (of[f"latency_{moment}"] for moment in LATENCIES)
    latency = Latency(cohort.outcomes.get("ok", 0), mean_s, variance_s2, min_s, max_s, *bins)
    throughput, goodput = (of[rate] for rate in RATES)
    counted = _whole(of, "attempts_"), _whole(of, "cache_"), of.get("unasked", 0.0), _whole(of, "cause_")
    return Scope(kind, thing[1], cohort, total, latency, throughput, goodput, *counted)


def _counts(of: Mapping[str, float], prefix: str) -> Counts:
    offered, good, unfinished = (int(of[prefix + name]) for name in COUNTS)
    return Counts(offered, _whole(of, prefix + "outcome_"), unfinished, good)


def _whole(of: Mapping[str, float], prefix: str) -> dict[str, int]:
    return {name.removeprefix(prefix): int(value) for name, value in of.items() if name.startswith(prefix)}


def _gauge(thing: Thing, of: Mapping[str, float]) -> Gauge:
    kind: Any = thing[0]
    return Gauge(kind, thing[1], **{name: of[name] for name in (*AVERAGES, THROTTLED) if name in of})
