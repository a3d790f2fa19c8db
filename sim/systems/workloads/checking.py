"""Run the checks and the invariants of a workload, and log their results."""

import json
import traceback
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from math import inf
from typing import TYPE_CHECKING, Any

from sim.core.errors import DsimError
from sim.core.user_files import user_error
from sim.engine.observed.workloads import (
    CHECK_OUTCOME,
    CHECKED,
    COMPONENT,
    STATISTICS,
    CheckOutcome,
    StoreRead,
    Witness,
)
from sim.model import Model
from sim.model.steps.effects.reach import handlers_of, reachable_steps
from sim.model.steps.process import RunProcess
from sim.systems.workloads.base import Workload
from sim.systems.workloads.history import Operation, Violation

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster

MOST_WITNESSES = 10


@contextmanager
def user_code(workload: Workload) -> Iterator[None]:
    try:
        yield
    except Exception as error:
        raise user_error(f"workload {type(workload).__name__}", error, workload.now) from error


class Checker:
    def __init__(self, cluster: Cluster, service: str, workload: Workload, history: Sequence[Operation]) -> None:
        self._cluster, self._service, self._workload, self._history = cluster, service, workload, history
        self._runtime = cluster.components["processes"]
        self._invariants = {name: CheckOutcome(name, 0) for name in workload._methods("invariant_")}
        self._methods = {name: getattr(workload, f"invariant_{name}") for name in self._invariants}
        self.broken: set[str] = set()
        """The invariants that are false now."""
        self.liveness: CheckOutcome | None = None
        self._checked: list[CheckOutcome] | None = None
        cluster.on_run_end.append(self._log)
        if self._invariants:
            self._runtime.scheduler.after_turn.append(self._check_invariants)

    def _check_invariants(self, instance: str) -> None:
        """Count each change of an invariant from true to false."""
        processes = self._runtime.processes
        try:  # not `user_code`, which would double the cost of this frequent call
            for name, known in self._invariants.items():
                if not (reason := self._failure(name, processes)):
                    self.broken.discard(name)
                elif name not in self.broken:
                    self.broken.add(name)
                    text = f"{reason}, after {instance} ran"
                    first = (
                        known
                        if known.violations
                        else CheckOutcome(name, 0, text, self._cluster.env.now, (), self._store_reads())
                    )
                    self._invariants[name] = first._replace(violations=known.violations + 1)
        except Exception as error:
            raise user_error(f"workload {type(self._workload).__name__}", error, self._workload.now) from error

    def _failure(self, name: str, processes: dict[str, Any]) -> str:
        self._workload._store_lookups.clear()
        try:
            holds = self._methods[name](processes)
        except AssertionError as error:
            line = traceback.extract_tb(error.__traceback__)[-1].line
            return str(error).partition("\n")[0] or f"{line or 'an assertion'} failed"
        if holds not in (None, True, False):
            raise DsimError(f"invariant_{name} returned {holds!r:.40}; must use assert, or return True or False")
        return "" if holds is None or holds else f"invariant_{name} returned False"

    def _store_reads(self) -> list[StoreRead]:
        """Return what the current check has read from stores."""
        return [
            StoreRead(
                store,
                table,
                self._workload._access(store).servers(instance),
                self._cluster.env.now,
                lookups.texts(),
                lookups.ttls_by_text(),
            )
            for (store, table, instance), lookups in self._workload._store_lookups.items()
        ]

    def _check(self, name: str) -> CheckOutcome:
        self._workload._store_lookups.clear()
        returned = getattr(self._workload, f"check_{name}")(self._history)
        if isinstance(returned, bool | str | Violation):
            raise DsimError(f"check_{name} returned {returned!r:.40}; must yield each violation")
        found = [one if isinstance(one, Violation) else Violation(str(one)) for one in returned or ()]
        if certain := [violation for violation in found if not violation.is_undecided]:
            first = min(certain, key=self.time_s)
            witnesses = [
                Witness(one.session, str(one), one.called_s, _last_seen_s(one))
                for one in first.operations[-MOST_WITNESSES:]
            ]
            return CheckOutcome(name, len(certain), first.text, self.time_s(first), witnesses, self._store_reads())
        if not any(one.status == "ok" and not one.is_final for one in self._history):
            return CheckOutcome(name, 0, "no operation succeeded")
        return CheckOutcome(name, 0, found[0].text if found else "")

    def time_s(self, violation: Violation) -> float:
        return _last_seen_s(violation.operations[-1]) if violation.operations else self._cluster.env.now

    def outcomes(self) -> list[CheckOutcome]:
        """Return the results of all guarantees. The history is checked only at the first call."""
        if self._checked is None:
            with user_code(self._workload):
                self._checked = list(map(self._check, self._workload._methods("check_")))
        return [*self._checked, *self._invariants.values(), *filter(None, [self.liveness])]

    def _log(self) -> None:
        outcomes = self.outcomes()
        with user_code(self._workload):
            statistics = self._workload._statistics(self._history)
        warmup_s = self._cluster.env.tables.model.run.warmup_s
        statistics["operations"] = sum(one.called_s >= warmup_s and not one.is_final for one in self._history)
        statistics["messages"] = self._runtime.network.measured_messages
        if plain_traffic_reaches_code(self._cluster.env.tables.model):
            statistics["plain_traffic"] = 1
        self._cluster.record(COMPONENT, STATISTICS, self._service, json.dumps(statistics))
        for outcome in outcomes:
            fields = {name: value for name, value in CHECK_OUTCOME.write(outcome).items() if value or name != "reads"}
            self._cluster.record(COMPONENT, CHECKED, self._service, json.dumps(fields))
            for check in self._cluster.checks:  # those under `invariants:`
                if check.name == outcome.guarantee and outcome.violations:
                    more = f", and {outcome.violations - 1:,} more violations" if outcome.violations > 1 else ""
                    check.found.append(f"{self._service} at {outcome.time_s:.6g} s: {outcome.text}{more}")


def plain_traffic_reaches_code(model: Model) -> bool:
    handlers = handlers_of(model.services)
    targets = (target for source in model.sources if not source.has_workload for target in source.targets)
    steps = [step for target in targets for step in handlers.get((target.service, target.endpoint), ())]
    return any(isinstance(step, RunProcess) for step in reachable_steps(steps, handlers, through_code=False))


def _last_seen_s(operation: Operation) -> float:
    return operation.returned_s if operation.returned_s < inf else operation.called_s
