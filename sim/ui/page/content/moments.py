"""The moments of a run to which the page can jump, and the network faults that it draws."""

import json
import re
from collections.abc import Iterator
from typing import Any, NamedTuple

from sim.core.names import fault_of_episode
from sim.engine.observed.effects import TIMELINE
from sim.engine.observed.processes import RAISED
from sim.engine.observed.run import Run
from sim.engine.observed.workloads import check_outcomes
from sim.model import Model
from sim.systems.failures.impairment import Impairment
from sim.ui.page.content.incidents import DECISIONS, INSTANCE_EVENTS
from sim.ui.page.content.inside import DECIMALS

MAX_MOMENTS = 40
"""The limit for faults, and that for the reactions to them."""
SENTENCES = {event: text for event, text in (DECISIONS | INSTANCE_EVENTS).items() if event != "unwritable"} | {
    "elected": "{subject} wins the election"
}
"""`unwritable` is left out, because it is dated back to the last write that could have succeeded."""
LOCK_SENTENCES = {
    "expired": "the lease of {subject} on lock {key} expires",
    "fenced": "{component} rejects a late write of {subject}",
}


class Moment(NamedTuple):
    at_s: float
    kind: str
    text: str
    place: str = ""


def moments(run: Run) -> list[dict[str, Any]]:
    """Return the first faults, the control plane's first reactions and the first violations, in time order."""
    found = sorted(set(_faults(run)))[:MAX_MOMENTS] + sorted(set(_reactions(run)))[:MAX_MOMENTS]
    found += sorted(_violations(run))[:1]
    found += _later_violations(run, found[-1].at_s) if found else ()
    found += (Moment(line.time_s, "violation", line.detail) for line in run.logged(RAISED))
    return [moment._replace(at_s=round(moment.at_s, DECIMALS))._asdict() for moment in sorted(found)]


def _faults(run: Run) -> Iterator[Moment]:
    for name, start_s, end_s in run.faults:
        yield Moment(start_s, "fault", fault_of_episode(name))
        if end_s < run.end_s:
            yield Moment(end_s, "repair", f"end of “{fault_of_episode(name)}”")


def _reactions(run: Run) -> Iterator[Moment]:
    for line in run.journal:
        text = (
            LOCK_SENTENCES.get(line.event)
            if line.is_lock_event and line.event != "elected"
            else SENTENCES.get(line.event)
        )
        if text and 0.0 < line.time_s <= run.end_s:
            text = text.format(**line._asdict(), who=line.decided_by, key=line.key).strip()
            yield Moment(line.time_s, "reaction", text, line.subject)


def _violations(run: Run) -> Iterator[Moment]:
    found = [
        (outcome.time_s, outcome.guarantee.replace("_", " ")) for outcome in check_outcomes(run) if outcome.violations
    ]
    for line in run.logged(TIMELINE):
        timeline = json.loads(line.detail)
        found.append((timeline["started_s"], f"{line.subject} begins ({timeline['violation']})"))
    for sentence in run.violations:  # checkers report only sentences
        if timed := re.search(r" at ([\d.]+) s: (.*)", sentence):
            found.append((float(timed[1]), timed[2]))
    return (Moment(time_s, "violation", f"first violation: {text}") for time_s, text in found)


def _later_violations(run: Run, after_s: float) -> Iterator[Moment]:
    """Yield the violations of further guarantees, since a search may have looked for any of them."""
    for outcome in check_outcomes(run):
        if outcome.violations and outcome.time_s > after_s:
            yield Moment(outcome.time_s, "violation", f"violation: {outcome.guarantee.replace('_', ' ')}")


def network_faults(run: Run, model: Model) -> list[dict[str, Any]]:
    """Return each network fault with its periods, and the instances and clients whose messages it affects."""
    hosted: dict[str, list[str]] = {node.name: [] for node in model.nodes}
    for instance in (instance for service in model.services for instance in service.all_instances):
        hosted[instance.node].append(instance.name)

    def places(ends: tuple[str, ...]) -> list[str]:
        return [place for end in ends for place in hosted.get(end, [end])]

    def entry(fault: Impairment, periods: list[tuple[float, float]]) -> dict[str, Any]:
        directions = fault.directions_in(run, periods[0][0]) if periods else fault.ways
        return {
            "condition": fault.condition,
            "periods": periods,
            "directions": [(places(direction.senders), places(direction.receivers)) for direction in directions],
        }

    entries = []
    for fault in (fault for fault in model.faults if isinstance(fault, Impairment)):
        periods = [(start_s, min(end_s, run.end_s)) for name, start_s, end_s in run.faults if name == fault.name]
        # A role may belong to another node in each period.
        entries += [entry(fault, [period]) for period in periods] if fault.roles else [entry(fault, periods)]
    return entries
