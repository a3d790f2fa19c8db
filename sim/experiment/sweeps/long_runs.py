"""Whether a sweep asks about the long run, and the columns that it then gets if its runs see too few faults."""

import math
from collections.abc import Collection, Mapping
from copy import copy

from sim.core.statistics import Estimate
from sim.engine.measures import MEASURES, Measure
from sim.engine.measures.availability import Availability
from sim.engine.measures.names import ByMeasure
from sim.experiment.long_run.budget import LONG_RUN, SHARES, LongRun
from sim.experiment.long_run.questions import questions_of
from sim.model import Model

Rows = Mapping[str, Mapping[str, Estimate]]
"""Estimates by traffic class, and by metric."""


def long_run_measure(metric: str) -> Measure:
    """Return the name, label and unit of a measure's column. It is not registered, because no run can measure it."""
    measure = copy(MEASURES[metric])
    vars(measure).update(name=LONG_RUN + metric, claim=LONG_RUN + measure.claim, label=f"long-run {measure.label}")
    return measure


def asks_about_long_run(model: Model) -> bool:
    """Return whether `judge_by`, an `slo` or a claim asks for a measure that the long run has."""
    has_objective = any(source.slo_availability is not None for source in model.sources)
    return model.run.judged_by in SHARES or has_objective or bool(questions_of(model))


def long_run_metrics(long_runs: Collection[LongRun | None]) -> list[str]:
    """Return the measures that get a column: the availability, and those that claims ask about."""
    claimed = (metric for long_run in long_runs if long_run for metric, _ in long_run.answers)
    return list(dict.fromkeys([Availability.name, *claimed]))


def with_long_run_columns(rows: Rows, long_run: LongRun | None, metrics: Collection[str]) -> Rows:
    """Return the rows of one point with their long-run values. If it needs no long run, those are the runs'."""

    def value(metric: str, name: str) -> Estimate:
        found = long_run.estimate_of(metric, name) if long_run else rows[name].get(metric)
        return found or Estimate(math.nan, reason="not estimated")

    return {
        name: ByMeasure({**row, **{LONG_RUN + one: value(one, name) for one in metrics}}) for name, row in rows.items()
    }
