"""The event log of a window of a run."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any

from sim.core.errors import DsimError
from sim.engine._event_log import Event, Windows, record_events
from sim.engine.measures._workloads import guarantees
from sim.engine.observed._workloads import CheckOutcome, first_violation
from sim.engine.observed.run import Run
from sim.experiment._metrics.replications import Replications
from sim.experiment.display import NotebookDisplay
from sim.model import Model
from sim.model.claims import Expectation

if TYPE_CHECKING:
    import pandas as pd

DEFAULT_WINDOW_S = 1.0
AFTERMATH_S = 0.1
"""The time after an operation in which its asynchronous effects are recorded."""


@dataclass(frozen=True, repr=False)
class EventLog(NotebookDisplay):
    """The messages, state changes and faults in a window of a run. A notebook shows it as a space-time diagram."""

    events: Sequence[Event]
    title: str
    _violation: CheckOutcome | None = None
    _is_shrunk: bool = False
    """Whether every operation is needed for the violation."""

    def __repr__(self) -> str:
        return f"<EventLog of {len(self.events):,} events: {self.title}>"

    def table(self) -> pd.DataFrame:
        """Return one row for each event, in time order."""
        import pandas as pd

        return pd.DataFrame(list(self.events), columns=list(Event._fields))

    def plot(self, *, ax: Any = None) -> Any:
        """Draw the space-time diagram. Of many messages, it shows those that concern the violation, or the first."""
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
    return EventLog(_rerun(model, run, [(from_s, until_s)], detailed), f"Events from {from_s:g} s to {until_s:g} s")


def violation_log(model: Model, run: Run, violation: CheckOutcome, detailed: bool = False) -> EventLog:
    windows = [(one.called_s, min(one.returned_s + AFTERMATH_S, run.stopped_at_s)) for one in violation.witnesses]
    events = _rerun(
        model, run, windows or [(max(violation.time_s - DEFAULT_WINDOW_S, 0.0), violation.time_s)], detailed
    )
    return EventLog(events, f"{violation.guarantee} fails: {violation.text}", violation)


def _rerun(model: Model, run: Run, windows: Windows, detailed: bool) -> list[Event]:
    if run.sampled:
        raise DsimError("events: this run has skipped steady periods; run it with run.sampling: none")
    plan = replace(model.run, seed=run.seed, warmup_s=run.warmup_s, duration_s=run.duration_s, warmup_auto=False)
    return record_events(replace(model, run=plan), run.replication, windows, detailed=detailed)
