"""The error budget of a traffic class or a flow: that of the long run, or of the runs if they see enough faults."""

import math
from collections.abc import Mapping
from dataclasses import replace
from typing import Literal

import numpy as np

from sim.core.statistics import Estimate
from sim.core.statistics.availability import exact_binomial_interval
from sim.core.statistics.estimate import withheld_estimate
from sim.engine.measures.names import subtracted_from
from sim.engine.observed.subjects import Flow, TrafficClass
from sim.experiment.long_run.budget import MONTH_S, Cause, ErrorBudget, Subject
from sim.experiment.long_run.estimates import long_run_of_model
from sim.experiment.metrics.replications import Replications
from sim.experiment.selection.objective_periods import judged_period_s, period_availabilities
from sim.experiment.selection.readers import DOWNTIME, LONG_RUN_AVAILABILITY, FlowReader

ObjectiveStatus = Literal["holds", "misses", "undecided"]
FROM_RUNS = "from the simulated runs"
NO_OBJECTIVE = "no availability objective is declared: slo: {availability: 99.9%}"
NO_PERIOD = "no period was measured"
NO_BUDGET = "the long run has no estimate for these items; it does not split jobs by traffic class or region"


def has_long_run(results: Replications, variant: str) -> bool:
    """Return whether a variant's availability is that of the long run. This simulates nothing."""
    return results._long_runs.is_needed(variant, results.of(variant))


def objective_status(budget: ErrorBudget) -> ObjectiveStatus | None:
    """Return whether the whole interval of the availability meets or misses the objective; None without one."""
    if budget.objective is None:
        return None
    if budget.availability.low >= budget.objective:
        return "holds"
    return "misses" if budget.availability.high < budget.objective else "undecided"


def budget_measure(budget: ErrorBudget | None, name: str) -> Estimate:
    """Return one of `LONG_RUN_MEASURES`."""
    if budget is None:
        return withheld_estimate(NO_BUDGET)
    if name == LONG_RUN_AVAILABILITY:
        return budget.availability
    return budget.downtime_s if name == DOWNTIME else budget.missed_periods


def error_budget(results: Replications, reader: FlowReader, *, splits_causes: bool = False) -> ErrorBudget | None:
    """Return the budget of a reader's subject, or None if it has no items. The first call may simulate.

    Args:
        results: all runs, of which the reader may have only some.
        splits_causes: whether to estimate the long run only to divide the downtime of the runs among its causes.
    """
    subject = _long_run_subject(reader)
    if long_run := results._long_run(reader.variant):
        return long_run.budget_of(subject) if subject else None
    budget = budget_from_runs(reader)
    model = results._long_runs.models.get(reader.variant)
    if not (splits_causes and budget and budget.causes and subject and model and model.faults):
        return budget
    if model.long_run == "none" or reader.variant in results.unstable():
        return budget
    estimated = long_run_of_model(model, results._long_runs.workers).budget_of(subject)
    if estimated is None or not estimated.causes:
        return budget
    causes = _scaled(estimated.causes, 1.0 - budget.availability.value)
    return replace(budget, causes=causes, episodes=estimated.episodes, items=estimated.items)


def budget_from_runs(reader: FlowReader) -> ErrorBudget | None:
    """Return the budget that the reader's runs have measured. All their faults together are one cause."""
    subject = reader.subject
    assert isinstance(subject, TrafficClass | Flow)
    masks = {at: np.ones(len(edges_s) - 1, bool) for at, edges_s in enumerate(reader.edges_s) if len(edges_s) > 1}
    if not masks:
        return None
    availability, errors = (one.estimate for one in reader.read(["availability", "errors"], masks))
    if math.isnan(availability.value):
        return None
    availability = replace(availability, reason="; ".join(filter(None, [FROM_RUNS, availability.reason])))
    outline = reader.results.models[reader.variant]
    origin = subject.name if isinstance(subject, TrafficClass) else "" if subject.is_job else subject.name.origin
    source = outline.sources_by_name.get(origin)
    objective, per_s = (source.slo_availability, source.slo_period_s) if source else (None, None)
    period_s = judged_period_s(reader.runs, per_s)
    periods = period_availabilities(reader.runs, subject, reader.users, period_s)
    cause = Cause(tuple(sorted({fault.cause for fault in outline.faults})), has_baseline=bool(outline.faults))
    return ErrorBudget(
        availability=availability,
        errors=errors,
        causes={cause: subtracted_from(1.0, availability)} if availability.value < 1.0 else {},
        objective=objective,
        period_s=period_s,
        downtime_period_s=per_s or MONTH_S,
        missed_periods=_missed_share(periods, objective),
        periods=tuple(periods.tolist()),
    )


def _long_run_subject(reader: FlowReader) -> Subject | None:
    if isinstance(reader.subject, Flow):
        is_split_job = reader.subject.is_job and reader.is_split
        return None if is_split_job else Subject("flow", str(reader.subject), reader.region)
    return Subject("source", str(reader.subject), reader.region)


def _missed_share(periods: np.ndarray, objective: float | None) -> Estimate:
    if objective is None or not len(periods):
        return withheld_estimate(NO_OBJECTIVE if objective is None else NO_PERIOD)
    missed = int((periods < objective).sum())
    return Estimate(missed / len(periods), *exact_binomial_interval(missed, len(periods)), FROM_RUNS)


def _scaled(causes: Mapping[Cause, Estimate], total: float) -> dict[Cause, Estimate]:
    """Return the causes in the same proportions, so that they add up to `total`."""
    scale = total / sum(share.value for share in causes.values())
    return {cause: Estimate(scale * one.value, scale * one.low, scale * one.high) for cause, one in causes.items()}
