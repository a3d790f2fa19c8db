"""Pair the figures of two variants into the rows of their scorecard."""

import math
from collections import Counter
from collections.abc import Hashable, Iterator, Sequence
from dataclasses import replace
from itertools import starmap
from typing import NamedTuple

from sim.core.names import FlowName
from sim.core.statistics.quantiles import TAIL_OBSERVATIONS_MIN
from sim.engine.measures.names import ERRORS
from sim.engine.observed.subjects import Flow
from sim.experiment.long_run.budget import LONG_RUN
from sim.experiment.verdicts.scorecard.readings import JOB_COUNT, FlowReadings, Question, Reading
from sim.experiment.verdicts.scorecard.shared_work import FlowPair, SharedWork

MEDIAN = 50
LOST_WORK = 0.05
"""A flow that loses this share of its items puts less load on the system, which speeds up its other items."""
SAME_TIME = 1e-6
"""The relative difference of two means that is only rounding."""


class Row(NamedTuple):
    """One measure of one flow in the baseline and in the other variant."""

    before: Reading
    after: Reading
    success_change: float = 0.0
    """How much the share of the flow's items that succeed rises. It tells whether latencies can be compared."""
    question: int | None = None
    """The position of the scenario's first question about this row, or None."""
    is_other_work: bool = False
    """Whether the two figures describe different work, so that their difference says nothing about the designs."""
    has_long_run: bool = False
    """Whether another row compares the same share over months of faults."""

    @property
    def identity(self) -> Hashable:
        return self.before.flow, self.before.metric, self.before.span


def scorecard_rows(work: SharedWork) -> list[Row]:
    """Return a row for each figure that both variants have."""
    before, after, pairs = work.before, work.after, _needed_pairs(work)
    rows: dict[Hashable, Row] = {}
    flow_rows = (row for pair in pairs for row in _flow_rows(*pair, _lost_upstream(pair, pairs)))
    for row in (*flow_rows, *_other_rows(before.others, after.others, work)):
        if _is_comparable(row):
            rows.setdefault(row.identity, row)
    found = [_with_question(row, before.questions or after.questions) for row in rows.values()]
    found = [one for row in found for one in _with_long_run(_with_other_work(row, work))]
    if before.has_stopped or after.has_stopped:  # the runs cover different times, but harm that occurred is a fact
        return [
            row for row in found if row.before.topic == "runs" or (row.before.topic == "data" and _is_one_sided(row))
        ]
    has_prices = any(row.before.metric == "monthly_cost" for row in found)
    return [row for row in found if not (has_prices and _is_priced_resource(row))]


def _with_long_run(row: Row) -> list[Row]:
    """Return a row and, if either variant has its share over months of faults, the row that is counted in its place.

    The runs of a variant without such an estimate see enough of its faults.
    """
    if row.before.long_run is None and row.after.long_run is None:
        return [row]

    def over_months(reading: Reading) -> Reading:
        estimate = reading.long_run or reading.estimate
        metric, label = LONG_RUN + reading.metric, f"long-run {reading.label}"
        return replace(reading, metric=metric, label=label, value=estimate.value, estimate=estimate, is_long_run=True)

    long_run = row._replace(before=over_months(row.before), after=over_months(row.after))
    return [long_run, row._replace(question=None, has_long_run=True)]


def detail_rows(work: SharedWork, scored: Sequence[Row]) -> list[Row]:
    """Return the rows that a comparison reports besides those of its scorecard, such as the other percentiles."""
    if work.before.has_stopped or work.after.has_stopped:
        return []
    rows = list(_other_rows(work.before.details, work.after.details, work))
    for old, new in (pair for pair in work.pairs if isinstance(pair[0].key, Flow)):
        rows += _flow_rows(old, new, _lost_upstream((old, new), work.pairs), is_complete=True)
    known = {row.identity for row in scored}
    return [_with_other_work(row, work) for row in rows if row.identity not in known and _has_difference(row)]


def _has_difference(row: Row) -> bool:
    """Return whether both figures are known, and at most one is infinite."""
    return not math.isnan(row.after.value - row.before.value)


def _with_other_work(row: Row, work: SharedWork) -> Row:
    """Mark a number of jobs, and a latency that includes unshared work unless the scenario asks about it."""
    reading = row.before
    has_other_jobs = reading.metric.startswith("done_") and reading.flow in work.classes_with_other_jobs
    is_mixed = reading.topic == "latency" and (has_other_jobs or reading.flow in work.classes_with_other_endpoints)
    return row._replace(is_other_work=(is_mixed and row.question is None) or reading.metric == JOB_COUNT)


def _is_one_sided(row: Row) -> bool:
    return bool(row.before.value) != bool(row.after.value)


def _is_priced_resource(row: Row) -> bool:
    return row.before.topic == "cost" and row.before.metric != "monthly_cost" and row.question is None


def _is_comparable(row: Row) -> bool:
    """Return whether both variants have a relevant figure. A percentile among the failures only repeats them."""
    readings = row.before, row.after
    is_among_failures = row.before.topic == "latency" and any(math.inf in one.by_run for one in readings)
    is_known = not any(math.isnan(one.value) for one in readings)
    return is_known and not is_among_failures and any(one.is_relevant for one in readings)


# Flows


def _needed_pairs(work: SharedWork) -> list[FlowPair]:
    pairs, before, after = work.pairs, work.before.flows, work.after.flows
    classes = {pair[0].name: pair for pair in pairs if pair[0].kind == "class"}
    endpoints = [Counter(flow.origin for flow in flows if flow.kind == "endpoint") for flows in (before, after)]

    def is_needed(pair: FlowPair) -> bool:
        """Return whether a flow says more than its traffic class does."""
        if pair[0].kind == "endpoint":
            return pair[0].origin not in classes or any(counts[pair[0].origin] > 1 for counts in endpoints)
        return pair[0].kind != "all work" or not all(
            map(_is_done_with_response, pair, classes[pair[0].name], strict=True)
        )

    return list(filter(is_needed, pairs))


def _is_done_with_response(all_work: FlowReadings, requests: FlowReadings) -> bool:
    is_as_fast = not all_work.mean.value > requests.mean.value * (1.0 + SAME_TIME)
    return is_as_fast and all_work.succeeded.bad_items == requests.succeeded.bad_items


def _lost_upstream(pair: FlowPair, pairs: Sequence[FlowPair]) -> float:
    """Return the relative change in the number of a flow's jobs, as far as failing requests can explain it."""
    before, after = pair
    change = (after.items - before.items) / max(before.items, after.items) if before.kind == "job" else 0.0
    of_classes = [0.0, *(new.succeeded.value - old.succeeded.value for old, new in pairs if old.kind == "class")]
    change = min(max(change, min(of_classes)), max(of_classes))
    return change if abs(change) > LOST_WORK else 0.0


def _flow_rows(
    before: FlowReadings, after: FlowReadings, lost_upstream: float, *, is_complete: bool = False
) -> Iterator[Row]:
    """Yield the rows of one flow. Those that add little to the others are left out, unless `is_complete`."""
    change = after.succeeded.value - before.succeeded.value + lost_upstream
    further = {reading.metric: reading for reading in after.further}
    rows = [Row(old, further[old.metric]) for old in before.further if old.metric in further]
    yield from rows
    success = Row(before.succeeded, after.succeeded)
    # Without late requests, the availability is the success rate.
    if is_complete or not any(
        row.before.metric == "availability" and _have_equal_figures(row, success) for row in rows
    ):
        yield success
    levels = [p for p in before.percentiles if p in after.percentiles and _supports(before, p) and _supports(after, p)]
    for level in (level for level in levels if is_complete or level in (MEDIAN, max(levels))):
        yield Row(before.percentiles[level], after.percentiles[level], change)
    yield Row(before.mean, after.mean, change)


def _have_equal_figures(one: Row, other: Row) -> bool:
    pairs = (one.before, other.before), (one.after, other.after)
    long_runs = [(own.long_run.value, twin.long_run.value) for own, twin in pairs if own.long_run and twin.long_run]
    return all(own.bad_items == twin.bad_items for own, twin in pairs) and all(starmap(math.isclose, long_runs))


def _supports(flow: FlowReadings, percentile: int) -> bool:
    """Return whether all runs together have enough items beyond a percentile, and none has it among its failures."""
    beyond = flow.items * (100 - percentile) / 100
    return beyond >= TAIL_OBSERVATIONS_MIN and math.inf not in flow.percentiles[percentile].by_run


# Other rows


def _other_rows(before: Sequence[Reading], after: Sequence[Reading], work: SharedWork) -> Iterator[Row]:
    success_changes = {
        old.name: new.succeeded.value - old.succeeded.value for old, new in work.pairs if old.kind != "all work"
    }
    others = _by_row(after)
    for key, reading in _by_row(before).items():
        if reading.metric == ERRORS and key in others:  # of a selected call, service or instance
            success_changes.setdefault(reading.flow, reading.value - others[key].value)
    for key, reading in _by_row(before).items():
        if key in others:
            yield Row(*work.restricted(reading, others[key]), success_changes.get(reading.flow, 0.0))


def _by_row(readings: Sequence[Reading]) -> dict[Hashable, Reading]:
    """Return the first figure for each row. It is relevant if any is, as when the scenario also asks about it."""
    found: dict[Hashable, Reading] = {}
    for reading in readings:
        first = found.setdefault(key := (reading.flow, reading.metric, reading.span), reading)
        found[key] = replace(first, is_relevant=first.is_relevant or reading.is_relevant)
    return found


def _with_question(row: Row, questions: Sequence[Question]) -> Row:
    """Return a row with the position of the first question about it, and with the label that this question gives."""
    for position, (metric, source, span, label) in enumerate(questions):
        if (metric, span) == (row.before.metric, row.before.span) and _is_about(source, row.before):
            return row._replace(before=replace(row.before, label=label or row.before.label), question=position)
    return row


def _is_about(source: str, reading: Reading) -> bool:
    if isinstance(reading.key, Flow):
        return FlowName.is_reference(source) and reading.key.name.is_meant_by(source)
    return source in ("", reading.flow)
