"""The values of a traffic class over time, for the pictures that show whole runs.

They are those of `select(source=…).table(every=…)`. Only the time that has no periods comes from the time windows:
the warm-up, and the runs without periods.
"""

import math
from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from sim.engine.observed.subjects import TrafficClass
from sim.experiment.metrics.replications import Replications
from sim.experiment.selection.flows import Users
from sim.experiment.selection.periods import SLACK_S
from sim.experiment.selection.readers import FlowReader, Masks, percentile
from sim.experiment.selection.window_curves import FAILURE_RATE, class_values, step_edges_s

_FAILURE_COUNTS = ("failed", "unfinished", "unsent")


class Curves(NamedTuple):
    edges_s: np.ndarray
    """The bounds of the steps, from 0 to the end of the longest run; shape (steps + 1,)."""
    values: dict[str, np.ndarray]
    """By measure, shape (steps,). A value is nan if nothing was measured, and a percentile inf among the failures."""


def class_curves(results: Replications, variant: str, source: str, names: Sequence[str]) -> Curves:
    """Return some of `throughput`, `goodput`, `errors`, `availability`, `mean`, `p50`, `p99` and `FAILURE_RATE`."""
    runs = results.of(variant)
    curves = Curves(step_edges_s(runs), class_values(runs, source, names))
    if not all(run._flow_periods and run._flow_periods.has_all_latencies for run in runs):
        return curves
    reader = FlowReader(results, variant, TrafficClass(source), Users())
    steps = [curves.edges_s.searchsorted((edges_s[:-1] + edges_s[1:]) / 2) - 1 for edges_s in reader.edges_s]
    for step in np.flatnonzero(curves.edges_s[1:] > runs[0].warmup_s + SLACK_S):
        masks = {position: own == step for position, own in enumerate(steps) if step in own}
        for name, value in _step_values(reader, names, masks).items():
            curves.values[name][step] = value
    return curves


def _step_values(reader: FlowReader, names: Sequence[str], masks: Masks) -> dict[str, float]:
    if not masks:  # a period has several windows
        return dict.fromkeys(names, math.nan)
    measures = [*(name for name in names if name != FAILURE_RATE), "ok", *_FAILURE_COUNTS]
    values = dict(zip(measures, reader.values(measures, masks), strict=True))
    failures = sum(values[name] for name in _FAILURE_COUNTS)
    mean_length_s = np.mean([np.diff(reader.edges_s[position])[mask].sum() for position, mask in masks.items()])
    values[FAILURE_RATE] = failures / float(mean_length_s)
    for name in names:
        # Unless each run has a request beyond it, a percentile is only the slowest request.
        if (measure := percentile(name)) and (values["ok"] + failures) * (1.0 - measure.q) < 1.0:
            values[name] = values[name] if math.isinf(values[name]) else math.nan
    return {name: values[name] for name in names}
