"""The long run of only the selected flows and users, for a comparison of restricted runs."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

import numpy as np

from sim.core.statistics import Estimate
from sim.engine.observed.run import Run
from sim.engine.observed.subjects import Flow, TrafficClass
from sim.experiment.long_run.budget import ErrorBudget, LongRun, Subject
from sim.experiment.selection.flows import FlowInRun, Users, period_edges_s

Part = tuple[ErrorBudget, int]
"""The budget of some items, and their number in the runs."""


def restricted_long_run(
    long_run: LongRun, runs: Sequence[Run], flows: Sequence[TrafficClass | Flow], users: Users
) -> LongRun:
    """Return a long run in which each traffic class and flow stands for its selected items, as in `restricted_run`.

    Only the availability and the errors of its budgets are meaningful.
    """
    budgets = {subject: budget for subject, budget in long_run.budgets.items() if subject.kind == "flow"}
    requests: dict[str, list[TrafficClass | Flow]] = {}
    for flow in flows:
        if isinstance(flow, TrafficClass):
            requests[flow.name] = [flow]
            budgets |= {key: one for key, one in long_run.budgets.items() if key[:2] == ("source", flow.name)}
        elif flow.is_job:
            if whole := long_run.budgets.get(_subject(flow)):
                budgets[_subject(flow)] = _bounded(whole, _count(runs, flow, users), _count(runs, flow, Users()))
        else:
            if TrafficClass(flow.name.origin) not in flows:
                requests.setdefault(flow.name.origin, []).append(flow)
            if parts := list(_parts(long_run, runs, [flow], users)):
                budgets[_subject(flow)] = _merged(parts)
    for source, own in requests.items():
        if parts := list(_parts(long_run, runs, own, users)):
            budgets[Subject("source", source)] = _merged(parts)
            if done := long_run.budgets.get(Subject("done", source)):
                selected, total = sum(count for _, count in parts), _count(runs, TrafficClass(source), Users())
                budgets[Subject("done", source)] = _bounded(done, selected, total)
    return replace(long_run, budgets=budgets, independent=None)


def _subject(flow: TrafficClass | Flow, region: str = "") -> Subject:
    return Subject("flow" if isinstance(flow, Flow) else "source", str(flow), region)


def _count(runs: Sequence[Run], flow: TrafficClass | Flow, users: Users) -> int:
    scopes = (FlowInRun(run, flow, users).scope(np.ones(len(period_edges_s(run)) - 1, bool)) for run in runs)
    return sum(scope.cohort.offered for scope in scopes)


def _parts(
    long_run: LongRun, runs: Sequence[Run], flows: Sequence[TrafficClass | Flow], users: Users
) -> Iterator[Part]:
    for flow in flows:
        for region in users.regions or [""]:
            if budget := long_run.budgets.get(_subject(flow, region)):
                yield budget, _count(runs, flow, Users(regions=[region] if region else ()))


def _merged(parts: Sequence[Part]) -> ErrorBudget:
    """Return the weighted mean of some budgets. They share their faults, so the ends of their intervals add up too."""
    weights = [max(count, 1) for _, count in parts]

    def mean(shares: Sequence[Estimate]) -> Estimate:
        value, low, high = np.average([(one.value, one.low, one.high) for one in shares], 0, weights).tolist()
        return Estimate(value, low, high, next((one.reason for one in shares if one.reason), ""))

    budgets = [budget for budget, _ in parts]
    availability, errors = mean([one.availability for one in budgets]), mean([one.errors for one in budgets])
    return replace(budgets[0], availability=availability, errors=errors)


def _bounded(whole: ErrorBudget, selected: int, total: int) -> ErrorBudget:
    """Return the budget of a part that has no estimate of its own: it may have none or all of the whole's bad items."""
    if selected >= total:
        return whole
    factor = total / max(selected, 1)
    availability = replace(whole.availability, low=max(1.0 - factor * (1.0 - whole.availability.low), 0.0), high=1.0)
    errors = replace(whole.errors, low=0.0, high=min(factor * whole.errors.high, 1.0))
    return replace(whole, availability=availability, errors=errors)
