"""The results of the checks of workloads, which a run keeps in its journal."""

import json
from collections.abc import Sequence
from typing import NamedTuple

from sim.core.stored_names import StoredRecord, stored_names
from sim.engine.observed.run import Run

COMPONENT, CHECKED, STATISTICS = "workload", "history_checked", "history_statistics"
LIVE, LIVE_WITHIN_S = "live", 60.0
"""The guarantee that any workload can check, and the default time in which operations must succeed again."""


class Witness(NamedTuple):
    """An operation that shows a violation."""

    session: str
    text: str
    called_s: float
    returned_s: float


class StoreRead(NamedTuple):
    """A call of `Workload.stored` by a check."""

    store: str
    table: str | None
    servers: Sequence[str]
    """None are named if it has read the newest value of any replica."""
    time_s: float
    keys: Sequence[str] = ()
    """The `repr` of each key that it has looked up, unless it has read them all."""
    ttls_s: Sequence[tuple[str, float | None]] = ()
    """The times to live that it has read, by the `repr` of their keys; None if a key never expires."""


class CheckOutcome(NamedTuple):
    """The result of one check or invariant for one service."""

    guarantee: str
    violations: int
    text: str = ""
    """The first violation; without one, the reason why the check is undecided, if it is."""
    time_s: float = 0.0
    witnesses: Sequence[Witness] = ()
    reads: Sequence[StoreRead] = ()


CHECK_OUTCOME = StoredRecord(CheckOutcome, stored_names("guarantee violations text time_s witnesses reads"))


def check_outcomes(run: Run, guarantee: str | None = None) -> list[CheckOutcome]:
    found = (CHECK_OUTCOME.from_json(line.detail) for line in run.logged(CHECKED))
    return [
        outcome._replace(
            witnesses=[Witness(*witness) for witness in outcome.witnesses],
            reads=[StoreRead(*read) for read in outcome.reads],
        )
        for outcome in found
        if guarantee in (None, outcome.guarantee)
    ]


def first_violation(runs: Sequence[Run], guarantee: str | None = None) -> tuple[Run, CheckOutcome] | None:
    for run in runs:
        if found := [outcome for outcome in check_outcomes(run, guarantee) if outcome.violations]:
            return run, min(found, key=lambda outcome: outcome.time_s)
    return None


def workload_statistics(run: Run, name: str) -> list[float]:
    """Return a statistic of each service whose workload has it."""
    return [values[name] for line in run.logged(STATISTICS) if name in (values := json.loads(line.detail))]
