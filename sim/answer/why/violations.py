"""The timeline of the first request that violates a rule for its business effects."""

__lazy_modules__ = ["sim.answer.causes.link"]

import json
from collections.abc import Sequence
from typing import NamedTuple

from sim.answer.causes.link import Link
from sim.answer.judgements.claims import space_before_unit
from sim.core.stored_names import StoredRecord, stored_names
from sim.core.units import format_duration
from sim.core.words import listed
from sim.engine.observed.effects import TIMELINE
from sim.engine.observed.run import Run

FIRST_EVENTS, LAST_EVENTS = 7, 4


class Timeline(NamedTuple):
    """The first offending request of a run. `events` has the time and the text of each."""

    run: Run
    request: str
    started_s: float
    violation: str
    events: list[tuple[float, str]]
    missing: list[str]

    @property
    def links(self) -> list[Link]:
        """The timeline as lines of `Why`."""
        links = [Link(text, at_s, TIMELINE, self.request) for at_s, text in self.events]
        if len(links) > FIRST_EVENTS + LAST_EVENTS + 1:
            links[FIRST_EVENTS:-LAST_EVENTS] = [Link(f"{len(links) - FIRST_EVENTS - LAST_EVENTS} more events")]
        return [Link(f"Timeline of {self.request}, which has {self.violation}"), *links]


_TIMELINE = StoredRecord(Timeline, stored_names("started_s violation events missing"))


def first_timeline(runs: Sequence[Run]) -> Timeline | None:
    lines = ((run, line) for run in runs for line in run.logged(TIMELINE))
    return next((_TIMELINE.read(json.loads(line.detail), run=run, request=line.subject) for run, line in lines), None)


def timeline_sentence(runs: Sequence[Run]) -> str:
    """Return the events of the first offending request, with their times since its start; "" if there is none."""
    if (timeline := first_timeline(runs)) is None:
        return ""
    started_s = timeline.started_s
    events = [
        one.text
        if one.time_s is None
        else f"+{space_before_unit(format_duration(one.time_s - started_s, 3))} {one.text}"
        for one in timeline.links[1:]
    ]
    missing = f". Missing at the end: {listed(timeline.missing)}" if timeline.missing else ""
    request = f"{timeline.request}, sent at {started_s:.3f} s of run {timeline.run.replication + 1}"
    return f"{request}, has {timeline.violation}: {'; '.join(events)}{missing}"
