"""The event log of a window of a run."""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from math import isfinite
from typing import TYPE_CHECKING, Any

from sim.core.errors import DsimError
from sim.core.names import SOURCE, strip_source_prefix
from sim.core.words import listed
from sim.engine.control.log_entries import Event
from sim.engine.inspection.data_uses import DataUse
from sim.engine.inspection.event_log import record_events, record_run
from sim.engine.inspection.message_fates import Fate
from sim.engine.measures.workloads import guarantees
from sim.engine.observed.run import Run
from sim.engine.observed.workloads import LIVE, CheckOutcome, first_violation
from sim.experiment.display import NotebookDisplay
from sim.experiment.metrics.replications import Replications
from sim.model import Model
from sim.model.reporting.claims import Expectation
from sim.systems.data.value_store import ValueStore
from sim.systems.failures.impairment import Impairment
from sim.systems.failures.intercept import Intercept
from sim.systems.workloads.clients import ServiceWorkload

if TYPE_CHECKING:
    import pandas as pd

DEFAULT_WINDOW_S = 1.0
MOST_OPERATIONS = 20
"""The diagram of a script that is no longer shows all its operations."""
AFTERMATH_S = 0.1
"""The time after an operation in which its asynchronous effects are recorded."""


@dataclass(frozen=True, repr=False)
class EventLog(NotebookDisplay):
    """The messages, state changes and faults in a window of a run. A notebook shows it as a space-time diagram."""

    events: Sequence[Event]
    title: str
    violation: CheckOutcome | None = None
    is_shrunk: bool = False
    """Whether the operations are a short script."""
    causes: Mapping[int, int] = field(default_factory=dict)
    fates: Mapping[int, Fate] = field(default_factory=dict)
    fault_labels: Mapping[str, str] = field(default_factory=dict)
    """The text of each network fault in terms of instances, by its text in the log."""
    uses: Mapping[int, DataUse] = field(default_factory=dict)
    store_kinds: Mapping[str, str] = field(default_factory=dict)
    is_minimal: bool = False
    """Whether a search has found every operation to be needed for the violation."""

    def __repr__(self) -> str:
        return f"<EventLog of {len(self.events):,} events: {self.title}>"

    def table(self) -> pd.DataFrame:
        """Return one row for each event, in time order."""
        import pandas as pd

        return pd.DataFrame(list(self.events), columns=list(Event._fields))

    def plot(self, *, ax: Any = None) -> Any:
        """Draw the space-time diagram. Of many messages, it shows those that led to the violation, or the first."""
        return self._figure(ax)


def claimed_guarantees(expectations: Sequence[Expectation], variant: str) -> list[str]:
    """Return the guarantees that a scenario expects of a variant."""
    names = {measure.claim: name for name, measure in guarantees().items()}
    claims = (claim for one in expectations if one.variant in (None, variant) for claim in one.claims)
    return [names[claim.metric] for claim in claims if claim.metric in names and (claim.op, claim.limit) == ("<=", 0)]


def violation_to_show(results: Replications, runs: Sequence[Run]) -> tuple[Run, CheckOutcome] | None:
    """Return the first violation of a claimed guarantee, or else of any."""
    claimed = ((run, name) for run in runs for name in claimed_guarantees(results.origin.expectations, run.variant))
    return next(filter(None, (first_violation([run], name) for run, name in claimed)), None) or first_violation(runs)


def window_log(model: Model, run: Run, from_s: float | None, until_s: float | None, detailed: bool = False) -> EventLog:
    if from_s is None:
        from_s = run.warmup_s if until_s is None else max(until_s - DEFAULT_WINDOW_S, 0.0)
    until_s = from_s + DEFAULT_WINDOW_S if until_s is None else until_s
    if not 0.0 <= from_s <= min(until_s, run.stopped_at_s):
        allowed = f"must be a window that begins between 0 and {run.stopped_at_s:g} s"
        raise DsimError(f"events: got from_s={from_s:g} and until_s={until_s:g}; {allowed}")
    events = record_events(model, run.replication, [(from_s, until_s)], detailed=detailed)
    return EventLog(events, f"Events from {from_s:g} s to {until_s:g} s", fault_labels=dict(_fault_labels(model)))


def violation_log(model: Model, run: Run, violation: CheckOutcome, detailed: bool = False) -> EventLog:
    title = f"{violation.guarantee} fails: {violation.text}"
    return replay_violation(model, run.replication, violation, title, detailed=detailed)


def replay_violation(
    model: Model,
    replication: int,
    violation: CheckOutcome,
    title: str,
    *,
    detailed: bool = False,
    from_start: bool = False,
) -> EventLog:
    """Record what led to a violation. The log of a short script or of stored data begins with the run."""
    settings = _workload_settings(model)
    is_short = all(one["script"] and len(re.findall("[;\n]", one["script"])) < MOST_OPERATIONS for one in settings)
    until_s = shown_until_s(violation)
    windows = [(one.called_s, min(one.returned_s, until_s) + AFTERMATH_S) for one in violation.witnesses]
    windows = windows or [(max(until_s - DEFAULT_WINDOW_S, 0.0), until_s)]
    has_data = any(
        isinstance(one.settings, ValueStore) or hasattr(one.settings, "consuming") for one in model.directories
    )
    if violation.guarantee == LIVE and not detailed:  # between the first probes and the last, the run only repeats
        windows.append((0.0, settled_at_s(model) + DEFAULT_WINDOW_S))
    elif not detailed and (
        from_start or is_short or has_data or any(isinstance(one, Intercept) for one in model.faults)
    ):
        windows = [(0.0, until_s + AFTERMATH_S)]
    found = record_run(
        model, replication, windows, may_fail=True, detailed=detailed, violation_s=until_s, reads=violation.reads
    )
    kinds = {one.name: one.kind for one in model.directories}
    labels, is_minimal = dict(_fault_labels(model)), from_start and is_short
    return EventLog(
        found.events, title, violation, is_short, found.causes, found.fates, labels, found.uses, kinds, is_minimal
    )


def _workload_settings(model: Model) -> list[Mapping[str, Any]]:
    workloads = (part for part in model.components if isinstance(part, ServiceWorkload))
    return [choice.params for workload in workloads for choice in workload.sources.values()]


def settled_at_s(model: Model) -> float:
    """Return the time at which the last final reads begin."""
    return float(model.run.duration_s + max(one["settle"] for one in _workload_settings(model)))


def shown_until_s(violation: CheckOutcome) -> float:
    """Return the time by which a violation has happened, its operations have returned and its check has read."""
    returns_s = [one.returned_s for one in violation.witnesses if isfinite(one.returned_s)]
    return max([violation.time_s, *returns_s, *(read.time_s for read in violation.reads)])


def _fault_labels(model: Model) -> Iterator[tuple[str, str]]:
    instances = [one for service in model.services for one in service.instances]

    def names(ends: Sequence[str]) -> str:
        clients = [strip_source_prefix(end) for end in ends if end.startswith(SOURCE)]
        found = [one.name for one in instances if one.node in ends]
        return "anywhere" if len(found) == len(instances) else listed(found + clients or ends)

    for fault in model.faults:
        if isinstance(fault, Impairment) and not fault.roles:
            sides = [(names(direction.senders), names(direction.receivers)) for direction in fault.ways]
            route = " → ".join(sides[0]) if len(sides) == 1 else " ↔ ".join(senders for senders, _ in sides)
            yield f"{fault.subject}: {fault.condition}", f"traffic {route}: {fault.condition}"
