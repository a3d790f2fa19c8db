"""What was changed between two states, and what that did: both on the same random numbers, compared run by run."""

from __future__ import annotations

import math
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any, Literal

from sim.answer.verdicts import interval_text, largest_difference, reads_alike, short_text, winners_and_losers
from sim.core.numbers import in_percent
from sim.core.statistics import Estimate, decide
from sim.core.statistics import Verdict as Judgement
from sim.core.statistics.means import CONFIDENCE
from sim.core.statistics.paired import sign_test
from sim.core.words import first_few, listed
from sim.engine.measures import measures_of
from sim.engine.measures.availability import good_share
from sim.engine.measures.measure import MARGIN
from sim.experiment.differences import (
    Difference,
    Meaning,
    Pair,
    class_pair,
    differences,
    endpoint_differences,
    trade_off,
)
from sim.experiment.estimates import Estimates
from sim.experiment.groups import endpoint_groups
from sim.experiment.replications import PrimaryMeasure
from sim.ui.page.headline import Look
from sim.ui.page.labels import AS_IT_IS, label_of, value_label

Verdict = Literal["better", "worse", "trade-off", "no difference", "not sure yet", "first look"]
WORDS: dict[Meaning, Verdict] = {"better": "better", "worse": "worse", "equal": "no difference"}
TELLING = ("share", "time", "rate", "count")
"""Measures are looked at in the order of their units."""
ORDER: tuple[Judgement, ...] = ("differs", "undecided", "equal")
"""The first metric that differs is told; without one, the first of which nothing can be said yet."""
SAME_LOAD = 0.01
"""Where loads differ by more than this share, more answers are not better."""
MOST_TOLD = 3
BOTH_STOP = "Both stop at a limit, so they cannot be compared"
NOTHING_COMMON = "The two have no traffic in common"

State = Mapping[str, Any]


def changed(before: Look, now: Look, what: str, then: str = "before", confidence: float = CONFIDENCE) -> dict[str, Any]:
    """Did it get better or worse? Both have the same replications; `then` says which the other is: `in the file`."""
    verdict, text, interval = _troubles(before, now, then, confidence) or _numbers(before, now, then, confidence)
    interval = "; ".join(filter(None, [interval, *_besides(before, now)]))
    first = len(now.results.runs) == 1
    return {"what": what, "verdict": "first look" if first else verdict, "text": text, "interval": interval}


def is_open(change: Mapping[str, Any]) -> bool:
    """Could more runs bring a verdict?"""
    return change["verdict"] in ("not sure yet", "first look") and change["text"] not in (BOTH_STOP, NOTHING_COMMON)


def _besides(before: Look, now: Look) -> Iterator[str]:
    """What else a change costs or saves: `33 % fewer instance-hours`, `1,869 acknowledged writes lost instead of 0`."""
    ends = [look.results.measured(look.variant) for look in (before, now)]
    for measure in measures_of("extra"):
        is_told = any(measure.name in look.answer.extras for look in (before, now))
        if is_told and (text := measure.aside(*(of.samples(measure.name) for of in ends))):
            yield text
    base, own = (sum(len(run.violations) for run in look.results.runs) for look in (before, now))
    if (base > 0) != (own > 0):
        yield f"a rule broken {own} times instead of {base}"


def _troubles(before: Look, now: Look, then: str, confidence: float) -> tuple[Verdict, str, str] | None:
    """Where some runs went another way than others, their number tells more than any mean."""
    stops = [any(run.stopped is not None for run in look.results.runs) for look in (before, now)]
    if all(stops):
        return "not sure yet", BOTH_STOP, ""
    if any(stops):
        return (
            ("worse", "It stops at a limit", "") if stops[1] else ("better", "It does not stop at a limit any more", "")
        )
    told = now.trouble or before.trouble
    runs = len(now.results.runs)
    if told is None:
        return None
    bad, bad_before = (
        of.trouble.runs if of.trouble and of.trouble.many == told.many else frozenset[int]() for of in (now, before)
    )
    if {len(bad), len(bad_before)} <= {0, runs}:  # all runs of a state went the same way: their numbers tell more
        return None
    text = f"{len(bad)} of {runs} runs {told.many}, {len(bad_before)} {then}"
    if sign_test(len(bad - bad_before), len(bad_before - bad)) <= 1.0 - confidence:
        return "worse" if len(bad) > len(bad_before) else "better", text, ""
    return _numbers(before, now, then, confidence)[0], text, _in_every_run(before, now)


def _in_every_run(before: Look, now: Look) -> str:
    """Where all runs fare worse, and some of them much worse: `fewer answered in time in each of 6 runs`."""
    shares = [[good_share([run]) for run in look.results.runs] for look in (before, now)]
    signs = {(new > old) - (new < old) for old, new in zip(*shares, strict=True)}
    if signs not in ({1}, {-1}):
        return ""
    return f"{'more' if signs == {1} else 'fewer'} answered{_in_time(now)} in each of {len(shares[0])} runs"


def _in_time(look: Look) -> str:
    return " in time" if look.answer.all_traffic.has_slo else ""


def _numbers(before: Look, now: Look, then: str, confidence: float) -> tuple[Verdict, str, str]:
    """All traffic together, of the classes that both have."""
    names = [{source.name: None for source in of.sources} for of in (before, now)]
    common = [name for name in names[1] if name in names[0]]
    if not common:
        return "not sure yet", NOTHING_COMMON, ""
    ends = before.estimates(common), now.estimates(common)
    whose = f" (of {listed(common)}, which both have)" if len(common) < len(names[0] | names[1]) else ""
    answered = f"answered{_in_time(now)}"
    if _runs_are_the_same(before, now):
        return "no difference", f"{in_percent(ends[1]['availability'])} {answered}, as {then}{whose}", ""
    groups = _group_differences(before, now, common, confidence)
    if sides := trade_off(groups):
        return "trade-off", winners_and_losers(*sides), "; ".join(map(largest_difference, sides))
    done = any(look.results.has_queues for look in (before, now))
    asked = now.results.judged
    judged = [
        of
        for of in _judged(*ends, done, asked, confidence)
        if of.metric != "throughput_per_s" or of.verdict == "differs"
    ]
    if groups and all(entry.verdict != "differs" for entry in judged):  # the total hides it
        worst = [entry for entry in groups if entry.meaning == "worse"] or groups
        return WORDS.get(worst[0].meaning, "not sure yet"), largest_difference(worst), ""
    if not judged:
        return "not sure yet", "There are too few requests to compare", ""
    telling = min(judged, key=lambda of: (ORDER.index(of.verdict), reads_alike(of)))
    opposite = [of for of in judged if {of.meaning, telling.meaning} == {"better", "worse"}]
    text = ", but ".join(short_text(change, answered, then) for change in (telling, *opposite[:1]))
    return WORDS.get(telling.meaning, "not sure yet"), text + whose, interval_text(telling)


def _group_differences(before: Look, now: Look, common: Sequence[str], confidence: float) -> list[Difference]:
    """Return the decided differences of single traffic classes and endpoints, as `dsim compare` finds them."""
    sides = (before.results, before.variant), (now.results, now.variant)
    runs = len(now.results.runs)
    if runs == 1 or not (len(common) > 1 or endpoint_groups(*sides[1], common[0])):
        return []
    classes = differences([class_pair(*sides, source) for source in common], runs, confidence=confidence)
    found = (*classes, *endpoint_differences([sides], classes, MARGIN, confidence))
    return [
        entry for entry in found if entry.primary and entry.verdict == "differs" and entry.metric != "throughput_per_s"
    ]


def _runs_are_the_same(before: Look, now: Look) -> bool:
    """Did every request fare as before? Then the change had no effect, however few requests there were."""
    fared = [
        [
            (scope.name, scope.cohort, scope.latency.mean_s)
            for run in look.results.runs
            for scope in run.scopes
            if scope.kind in ("source", "done")
        ]
        for look in (before, now)
    ]
    return fared[0] == fared[1]


def _judged(
    before: Estimates, now: Estimates, done: bool, asked: PrimaryMeasure | None, confidence: float
) -> Iterator[Difference]:
    """Measure by measure. What has no value in one of the two is left out, and so is throughput where the load differs.
    After one run, its difference stands for itself."""
    measures = [of for of in measures_of("traffic", "done") if of.phrase and (done or not of.of_all_work)]
    metrics = [of.name for of in sorted(measures, key=lambda of: TELLING.index(of.unit))]
    load = [of["offered_per_s"].value for of in (before, now)]
    if abs(load[1] - load[0]) > SAME_LOAD * load[0]:
        metrics.remove("throughput_per_s")
    metrics = [asked.measure.name] if asked else metrics
    contrasts = {metric: now.samples(metric).minus(before.samples(metric)) for metric in metrics}
    known = {metric: contrast for metric, contrast in contrasts.items() if math.isfinite(contrast.value)}
    for of in differences([Pair("now", "", before, now, known, asked)], len(now.seen.runs), confidence=confidence):
        alone = Estimate(of.difference.value, of.difference.value, of.difference.value)
        yield replace(of, verdict=decide(alone, of.margin, rejected=True)) if math.isnan(of.p_value) else of


def what_changed(
    before: State, now: State, knobs: Sequence[Mapping[str, Any]], faults: Collection[str], faults_now: Collection[str]
) -> str:
    """`Balancing: round robin → best of two`; `app-2 dies`.

    Args:
        knobs: of the state now, for their labels.
        faults: names of what breaks in the state before, and `faults_now` in this one.
    """
    if before == now:
        return "The file was edited"
    told = list(_changes(before, now, knobs))
    if before["variant"] == now["variant"]:  # another variant may have faults of its own
        told += [name for name in faults_now if name not in faults]
        told += [f"without “{name}”" for name in faults if name not in faults_now]
    return ", ".join(first_few(told, MOST_TOLD))


def _changes(before: State, now: State, knobs: Sequence[Mapping[str, Any]]) -> Iterator[str]:
    if before["variant"] != now["variant"]:
        yield " → ".join(str(state["variant"]).replace("_", " ") for state in (before, now))
    known = {knob["key"]: knob for knob in knobs}
    ends = before.get("set", {}), now.get("set", {})
    for key in dict.fromkeys([*ends[0], *ends[1]]):
        old, new = (_position(key, known.get(key), end.get(key, AS_IT_IS)) for end in ends)
        if old != new:
            yield f"{known[key]['label'] if key in known else label_of(key)}: {old} → {new}"


def _position(key: str, knob: Mapping[str, Any] | None, value: str) -> str:
    """In words. A key that was not changed stands where the file has it."""
    if knob is None:
        return "as in the file" if value == AS_IT_IS else value_label(key, value)
    positions = knob["positions"]
    own = positions[knob["at"]] if value == AS_IT_IS else {"label": value_label(key, value)}
    return str(next((of for of in positions if of["value"] == value), own)["label"])
