"""Describe what changed between two page states and its effect, by comparing paired runs on the same random numbers."""

from __future__ import annotations

import math
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any, Literal

from sim.answer.verdicts import (
    difference_headline,
    headline_shows_no_difference,
    interval_text,
    largest_difference,
    winners_and_losers_text,
)
from sim.core.numbers import format_share_estimate
from sim.core.statistics import Estimate, decide
from sim.core.statistics import Verdict as Judgement
from sim.core.statistics.means import CONFIDENCE
from sim.core.statistics.paired import sign_test
from sim.core.words import listed, truncate_names
from sim.engine.measures import measures_of
from sim.engine.measures.availability import pooled_availability
from sim.engine.measures.measure import MARGIN
from sim.experiment._metrics.estimates import Estimates
from sim.experiment._metrics.groups import endpoint_groups
from sim.experiment._metrics.replications import PrimaryMeasure
from sim.experiment._verdicts.differences import (
    Difference,
    Meaning,
    VariantPair,
    differences,
    endpoint_differences,
    find_trade_off,
    traffic_class_pair,
)
from sim.ui.page.headline import StateResults
from sim.ui.page.labels import AS_IT_IS, key_display_label, value_label

Verdict = Literal["better", "worse", "trade-off", "no difference", "not sure yet", "first look"]
WORDS: dict[Meaning, Verdict] = {"better": "better", "worse": "worse", "equal": "no difference"}
UNIT_ORDER = ("share", "time", "rate", "count")
"""The order, by unit, in which metrics are considered when describing the effect of a change."""
ORDER: tuple[Judgement, ...] = ("differs", "undecided", "equal")
"""Priority of the verdicts for the page's headline, which shows the first metric that differs, or else the first that
is undecided."""
SAME_LOAD = 0.01
"""Relative difference in offered load between two page states above which a higher throughput no longer counts as an
improvement."""
MAX_LISTED_CHANGES = 3
BOTH_STOP = "Both runs stop at a limit, so they cannot be compared"
NOTHING_COMMON = "The two scenarios have no traffic source in common"

State = Mapping[str, Any]


def change_verdict(
    before: StateResults, now: StateResults, description: str, then: str = "before", confidence: float = CONFIDENCE
) -> dict[str, Any]:
    """Return whether a change made things better or worse, as JSON for the page.

    Both states must have the same replications. `then` names the earlier one, such as `in the file`.
    """
    verdict, text, interval = _compare_bad_runs(before, now, then, confidence) or _compare_metrics(
        before, now, then, confidence
    )
    interval = "; ".join(filter(None, [interval, *_side_effects(before, now)]))
    first = len(now.results.runs) == 1
    return {"what": description, "verdict": "first look" if first else verdict, "text": text, "interval": interval}


def is_undecided(change: Mapping[str, Any]) -> bool:
    """Return whether more runs could bring a verdict."""
    return change["verdict"] in ("not sure yet", "first look") and change["text"] not in (BOTH_STOP, NOTHING_COMMON)


def _side_effects(before: StateResults, now: StateResults) -> Iterator[str]:
    """Yield the other costs or savings of a change: `33 % fewer instance-hours`, `1,869 acknowledged writes lost
    instead of 0`."""
    ends = [look.results.measured(look.variant) for look in (before, now)]
    for measure in measures_of("extra"):
        is_reported = any(measure.name in look.answer.extras for look in (before, now))
        if is_reported and (text := measure.aside(*(estimates.samples(measure.name) for estimates in ends))):
            yield text
    base, own = (sum(len(run.violations) for run in look.results.runs) for look in (before, now))
    if (base > 0) != (own > 0):
        yield f"an invariant violated {own} times instead of {base}"


def _compare_bad_runs(
    before: StateResults, now: StateResults, then: str, confidence: float
) -> tuple[Verdict, str, str] | None:
    """Compare how many runs stopped at a limit or collapsed before and after a change, which is more informative than
    comparing means. Return None if that comparison does not apply."""
    stops = [any(run.stopped is not None for run in look.results.runs) for look in (before, now)]
    if all(stops):
        return "not sure yet", BOTH_STOP, ""
    if any(stops):
        return (
            ("worse", "It stops at a limit", "") if stops[1] else ("better", "It does not stop at a limit any more", "")
        )
    problem = now.bad_runs or before.bad_runs
    runs = len(now.results.runs)
    if problem is None:
        return None
    bad, bad_before = (
        look.bad_runs.runs if look.bad_runs and look.bad_runs.many == problem.many else frozenset[int]()
        for look in (now, before)
    )
    # all runs of each state had the same outcome, so their metrics say more
    if {len(bad), len(bad_before)} <= {0, runs}:
        return None
    text = f"{len(bad)} of {runs} runs {problem.many}, {len(bad_before)} {then}"
    if sign_test(len(bad - bad_before), len(bad_before - bad)) <= 1.0 - confidence:
        return "worse" if len(bad) > len(bad_before) else "better", text, ""
    return _compare_metrics(before, now, then, confidence)[0], text, _consistent_change_text(before, now)


def _consistent_change_text(before: StateResults, now: StateResults) -> str:
    """Return `fewer answered in time in each of 6 runs` if all runs changed in the same direction, otherwise ""."""
    shares = [[pooled_availability([run]) for run in look.results.runs] for look in (before, now)]
    signs = {(new > old) - (new < old) for old, new in zip(*shares, strict=True)}
    if signs not in ({1}, {-1}):
        return ""
    return (
        f"{'more' if signs == {1} else 'fewer'} answered{_success_criterion_text(now)} in each of {len(shares[0])} runs"
    )


def _success_criterion_text(look: StateResults) -> str:
    return " in time" if look.answer.all_traffic.has_slo else ""


def _compare_metrics(before: StateResults, now: StateResults, then: str, confidence: float) -> tuple[Verdict, str, str]:
    """Compare the metrics of all traffic together, over the classes that both states have."""
    names = [{source.name: None for source in look.sources} for look in (before, now)]
    common = [name for name in names[1] if name in names[0]]
    if not common:
        return "not sure yet", NOTHING_COMMON, ""
    ends = before.estimates(common), now.estimates(common)
    whose = f" (of {listed(common)}, which both have)" if len(common) < len(names[0] | names[1]) else ""
    answered = f"answered{_success_criterion_text(now)}"
    if _runs_are_the_same(before, now):
        return "no difference", f"{format_share_estimate(ends[1]['availability'])} {answered}, as {then}{whose}", ""
    groups = _group_differences(before, now, common, confidence)
    if sides := find_trade_off(groups):
        return "trade-off", winners_and_losers_text(*sides), "; ".join(map(largest_difference, sides))
    done = any(look.results.has_queues for look in (before, now))
    asked = now.results.judged
    judged = [
        entry
        for entry in _metric_differences(*ends, done, asked, confidence)
        if entry.metric != "throughput_per_s" or entry.verdict == "differs"
    ]
    if groups and all(entry.verdict != "differs" for entry in judged):  # the total hides it
        worst = [entry for entry in groups if entry.meaning == "worse"] or groups
        return WORDS.get(worst[0].meaning, "not sure yet"), largest_difference(worst), ""
    if not judged:
        return "not sure yet", "There are too few requests to compare", ""
    main = min(judged, key=lambda entry: (ORDER.index(entry.verdict), headline_shows_no_difference(entry)))
    opposite = [entry for entry in judged if {entry.meaning, main.meaning} == {"better", "worse"}]
    text = ", but ".join(difference_headline(change, answered, then) for change in (main, *opposite[:1]))
    return WORDS.get(main.meaning, "not sure yet"), text + whose, interval_text(main)


def _group_differences(
    before: StateResults, now: StateResults, common: Sequence[str], confidence: float
) -> list[Difference]:
    """Return the statistically significant differences for individual traffic classes and endpoints, as `dsim compare`
    finds them."""
    sides = (before.results, before.variant), (now.results, now.variant)
    runs = len(now.results.runs)
    if runs == 1 or not (len(common) > 1 or endpoint_groups(*sides[1], common[0])):
        return []
    classes = differences([traffic_class_pair(*sides, source) for source in common], runs, confidence=confidence)
    found = (*classes, *endpoint_differences([sides], classes, MARGIN, confidence))
    return [
        entry for entry in found if entry.primary and entry.verdict == "differs" and entry.metric != "throughput_per_s"
    ]


def _runs_are_the_same(before: StateResults, now: StateResults) -> bool:
    """Return whether every request had the same outcome as before, so that the change had no effect at all."""
    outcomes = [
        [
            (scope.name, scope.cohort, scope.latency.mean_s)
            for run in look.results.runs
            for scope in run.scopes
            if scope.kind in ("source", "done")
        ]
        for look in (before, now)
    ]
    return outcomes[0] == outcomes[1]


def _metric_differences(
    before: Estimates, now: Estimates, done: bool, asked: PrimaryMeasure | None, confidence: float
) -> Iterator[Difference]:
    """Yield the difference in each measure that both states have; throughput is omitted if the load differs.

    With a single run, the observed difference is taken at face value.
    """
    measures = [
        measure for measure in measures_of("traffic", "done") if measure.phrase and (done or not measure.of_all_work)
    ]
    metrics = [measure.name for measure in sorted(measures, key=lambda measure: UNIT_ORDER.index(measure.unit))]
    load = [estimates["offered_per_s"].value for estimates in (before, now)]
    if abs(load[1] - load[0]) > SAME_LOAD * load[0]:
        metrics.remove("throughput_per_s")
    metrics = [asked.measure.name] if asked else metrics
    contrasts = {metric: now.samples(metric).difference_from(before.samples(metric)) for metric in metrics}
    known = {metric: contrast for metric, contrast in contrasts.items() if math.isfinite(contrast.value)}
    for entry in differences(
        [VariantPair("now", "", before, now, known, asked)], len(now.seen.runs), confidence=confidence
    ):
        alone = Estimate(entry.difference.value, entry.difference.value, entry.difference.value)
        yield replace(entry, verdict=decide(alone, entry.margin, rejected=True)) if math.isnan(entry.p_value) else entry


def describe_state_change(
    before: State, now: State, knobs: Sequence[Mapping[str, Any]], faults: Collection[str], faults_now: Collection[str]
) -> str:
    """Describe the difference between two states: `Balancing: round robin → best of two`, or `app-2 dies`.

    Args:
        knobs: the knobs of the current state, for their labels.
        faults, faults_now: the names of the faults in the earlier state and in the current one.
    """
    if before == now:
        return "The scenario was edited"
    parts = list(_describe_changes(before, now, knobs))
    if before["variant"] == now["variant"]:  # another variant may have faults of its own
        parts += [name for name in faults_now if name not in faults]
        parts += [f"without “{name}”" for name in faults if name not in faults_now]
    return ", ".join(truncate_names(parts, MAX_LISTED_CHANGES))


def _describe_changes(before: State, now: State, knobs: Sequence[Mapping[str, Any]]) -> Iterator[str]:
    if before["variant"] != now["variant"]:
        yield " → ".join(str(state["variant"]).replace("_", " ") for state in (before, now))
    known = {knob["key"]: knob for knob in knobs}
    ends = before.get("set", {}), now.get("set", {})
    for key in dict.fromkeys([*ends[0], *ends[1]]):
        old, new = (_position_label(key, known.get(key), end.get(key, AS_IT_IS)) for end in ends)
        if old != new:
            yield f"{known[key]['label'] if key in known else key_display_label(key)}: {old} → {new}"


def _position_label(key: str, knob: Mapping[str, Any] | None, value: str) -> str:
    """Return the label of a page control's current position. A key that the user has not changed shows the scenario
    file's value."""
    if knob is None:
        return "as in the file" if value == AS_IT_IS else value_label(key, value)
    positions = knob["positions"]
    own = positions[knob["at"]] if value == AS_IT_IS else {"label": value_label(key, value)}
    return str(next((position for position in positions if position["value"] == value), own)["label"])
