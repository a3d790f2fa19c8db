"""The event log of a part of a run, from which the page shows what happens inside a system."""

import math
import re
from collections.abc import Callable, Iterator, Sequence
from typing import Any, NamedTuple

from sim.core.errors import DsimError
from sim.engine.control.log_entries import Countdown, Event, LogTail, Value
from sim.engine.inspection.event_log import TooManyEvents, record_events
from sim.engine.inspection.inspector import view_label
from sim.engine.inspection.labels import ALERTS
from sim.engine.inspection.replicated_logs import COMMIT_INDEX
from sim.engine.observed.flows import call_flows
from sim.engine.observed.journal import TRUTH, VIEW
from sim.engine.observed.processes import RAISED
from sim.engine.observed.run import Run
from sim.engine.observed.traces import FAILED_OUTCOMES
from sim.engine.observed.workloads import Witness, check_outcomes, first_violation
from sim.experiment.running.pool import JobCancelled
from sim.model import Model

LIVE_EVENTS, STORED_EVENTS = 30_000, 6000
"""The most events in a window that the page asks for, and in one that a report stores."""
EVENTS_PER_CALL = 8
"""Two messages and up to four waits, with a reserve."""
LONGEST_S = 60.0
BEFORE = 0.2
"""The share of a window that precedes the requested time."""
LEAD_S = 0.5
"""Recording begins up to this long before a window, to include the messages that are then in flight."""
ATTEMPTS = 4
DECIMALS = 9
ROLE_TONES = {"leader": "leading", "primary": "leading", "candidate": "changing", "pre-candidate": "changing"}
"""The values of a field `role` that the page highlights."""
STATISTICS = re.compile(r'[a-z ]+ \[?\{"')
"""The start of a journal entry that carries a run's statistics as JSON."""
VIOLATION = "violation"
TONES = ROLE_TONES | dict.fromkeys(FAILED_OUTCOMES, "failed") | dict.fromkeys((*ALERTS, VIOLATION), "wrong")


class LogWindow(NamedTuple):
    """A request for at most `max_events` events in `length_s` seconds around a time."""

    at_s: float
    length_s: float
    max_events: int
    end_s: float = 0.0
    """Lets the window reach beyond `run.duration`, for a violation in the final reads or probes."""
    witnesses: tuple[Witness, ...] = ()
    """The operations whose responses are marked: for each violated guarantee, the one that revealed it."""


def window_around(run: Run, window_s: float, at_s: float, max_events: int = LIVE_EVENTS) -> LogWindow:
    """Choose the window's length from the run's peak rate of calls. Raises: DsimError if it cannot be replayed."""
    if run.sampled:
        raise DsimError("This run is sampled, so it has no single messages. Switch run.sampling off to see them.")
    rate = sum(float(flow.calls.max(initial=0)) for flow in call_flows(run)) / window_s
    length_s = min(LONGEST_S, max_events / EVENTS_PER_CALL / max(rate, 1e-9))
    is_violated = run.violations or run.logged(RAISED) or first_violation([run])
    end_s = run.stopped_at_s + 10**-DECIMALS if is_violated and at_s >= run.duration_s else 0.0
    witnesses = (outcome.witnesses[-1] for outcome in check_outcomes(run) if outcome.witnesses)
    return LogWindow(max(at_s, 0.0), length_s, max_events, end_s, tuple(witnesses))


def event_log_json(
    model: Model, replication: int, window: LogWindow, is_wanted: Callable[[], bool] = lambda: True
) -> dict[str, Any]:
    """Simulate the run again, and return `StoredLog` of `protocol.ts`. A window with too many events is shortened."""

    def check_cancelled() -> None:
        if not is_wanted():
            raise JobCancelled

    length_s, end_s = window.length_s, max(model.run.duration_s, window.end_s)
    sources = {source.name for source in model.sources}
    for _ in range(ATTEMPTS):
        from_s = max(min(window.at_s - BEFORE * length_s, end_s - length_s), 0.0)
        first_s, until_s = max(from_s - min(LEAD_S, BEFORE * length_s), 0.0), min(from_s + length_s, end_s)
        try:
            events = record_events(
                model,
                replication,
                [(first_s, until_s)],
                may_fail=True,
                detailed=True,
                with_waits=True,
                max_events=window.max_events,
                poll=check_cancelled,
            )
        except TooManyEvents as error:
            length_s = max(min(error.time_s - first_s, length_s) / 2, length_s / 50)
        else:
            rows = [_row(_marked(event, window.witnesses), sources) for event in _informative(events, model)]
            return {"from_s": from_s, "until_s": until_s, "events": rows, "tones": TONES}
    raise DsimError("This system has too many messages at a time to show them one by one.")


def _informative(events: Sequence[Event], model: Model) -> Iterator[Event]:
    """Leave out statistics, notes that repeat a state, fixed lists of servers, and the consensus of a single member."""
    discovered = {name for directory in model.directories for name in directory.services}
    members = {view_label(one.name): {i.name for i in one.instances} for one in model.services}
    varying = {view_label(name) for name in discovered} | {
        label
        for event in events
        if event.topic == VIEW and event.state
        for label, known in event.state.items()
        if isinstance(known, tuple) and set(known) != members.get(label)
    }
    alone = {f"{one.name}.{part}" for one in model.services if len(one.all_instances) == 1 for part in ("raft", "log")}
    for event in events:
        if event.kind == "state" and not event.state and STATISTICS.match(event.text):
            continue
        if event.topic == VIEW and event.state:
            if state := {label: known for label, known in event.state.items() if label in varying}:
                yield event._replace(state=state)
        elif event.topic not in alone and (event.state or event.topic not in (TRUTH, "views")):
            yield event


def _marked(event: Event, witnesses: Sequence[Witness]) -> Event:
    for witness in witnesses:
        if event.kind == "message" and (event.to, event.end_s) == (witness.session, witness.returned_s):
            return event._replace(text=f"{VIOLATION}: {event.text}")
    return event


def _row(event: Event, sources: set[str]) -> list[Any]:
    def place_of(name: str) -> str:
        """Return the source for a workload's session, such as `clients.c1`."""
        return next((f"source:{source}" for source in sources if name.startswith(f"{source}.")), name)

    state = event.state and {label: _value_json(value) for label, value in event.state.items()}
    text = "" if state else event.text
    return [
        _time_json(event.time_s),
        event.kind,
        place_of(event.place),
        text,
        event.to and place_of(event.to),
        _time_json(event.end_s),
        event.topic,
        state,
    ]


def _time_json(time_s: float | None) -> float | None:
    return round(time_s, DECIMALS) if time_s is not None and math.isfinite(time_s) else None


def _value_json(value: Value) -> Any:
    if isinstance(value, LogTail):
        return {"segments": value.segments, "commit": COMMIT_INDEX, "text": ", ".join(value)}
    if not isinstance(value, Countdown):
        return value
    return {"ends_s": _time_json(value.ends_s), "text": value.text} if math.isfinite(value.ends_s) else value.text
