"""Describe what changed between two page states and its effect, by comparing paired runs on the same random numbers."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from sim.core.statistics.means import CONFIDENCE
from sim.core.words import truncate_names
from sim.experiment.long_run.estimates import LongRuns
from sim.experiment.verdicts.scorecard.readings import read_variant
from sim.experiment.verdicts.scorecard.verdict import judge
from sim.ui.page.content.headline import StateResults
from sim.ui.page.content.long_run import NOT_ESTIMATED, is_pending
from sim.ui.page.controls.labels import AS_IT_IS, key_display_label, value_label

MAX_LISTED_CHANGES, MAX_FURTHER_CHANGES = 3, 2
BOTH_STOP = "Both runs stop early, so they cannot be compared"
NOTHING_COMMON = "The two scenarios have no traffic source in common"

State = Mapping[str, Any]


def change_verdict(
    before: StateResults, now: StateResults, description: str, then: str = "before", confidence: float = CONFIDENCE
) -> dict[str, Any]:
    """Return whether a change made things better or worse, as JSON for the page.

    Both states must have the same replications. `then` names the earlier one, such as `in the file`.
    """
    is_first = len(now.results.runs) == 1
    sides = [before.results, now.results]
    if is_waiting := any(map(is_pending, sides)):  # a long run cannot be compared with runs that miss their faults
        sides = [replace(results, _long_runs=LongRuns()) for results in sides]
    old, new = (read_variant(results, results.variants[0]) for results in sides)
    verdict = judge(old, new, confidence=None if is_first else confidence)
    text = verdict.text if verdict.leading_cells else _obstacle(before, now) or verdict.text
    others = (one.text for one in (*verdict.losses[1:], *verdict.gains[1:]) if one.text not in text)
    further = [*_bad_run_counts(before, now, then), *others]
    return {
        "what": description,
        "verdict": "first look" if is_first else "undecided" if is_waiting else verdict.word,
        "text": text,
        "interval": NOT_ESTIMATED if is_waiting else "; ".join(further[:MAX_FURTHER_CHANGES]),
    }


def is_undecided(change: Mapping[str, Any]) -> bool:
    """Return whether more runs could bring a verdict."""
    if change["interval"] == NOT_ESTIMATED:
        return False
    return change["verdict"] in ("undecided", "first look") and change["text"] not in (BOTH_STOP, NOTHING_COMMON)


def _obstacle(before: StateResults, now: StateResults) -> str:
    """Return why two states cannot be compared, or ""."""
    if before.results.unstable() and now.results.unstable():
        return BOTH_STOP
    return NOTHING_COMMON if set(before.results.sources).isdisjoint(now.results.sources) else ""


def _bad_run_counts(before: StateResults, now: StateResults, then: str) -> Iterator[str]:
    """Yield `3 of 5 runs do not recover, 0 before` if only some runs went badly, since no mean describes them."""
    if problem := now.bad_runs or before.bad_runs:
        old, new = (
            len(state.bad_runs.runs) if state.bad_runs and state.bad_runs.many == problem.many else 0
            for state in (before, now)
        )
        if not {old, new} <= {0, len(now.results.runs)}:
            yield f"{new} of {len(now.results.runs)} runs {problem.many}, {old} {then}"


def describe_state_change(
    before: State, now: State, knobs: Sequence[Mapping[str, Any]], faults: Collection[str], faults_now: Collection[str]
) -> str:
    """Describe the difference between two states: `Balancing: round robin → power of two`, or `app-2 dies`.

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
