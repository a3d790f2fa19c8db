"""Lint rules for row locks and mutexes, which admit one request at a time however many instances there are.

A lock that is held for H seconds saturates at 1 / H requests a second. If it is held across a call to another service,
H includes that service's latency, so a small delay there lowers the capacity here.
"""

from collections import defaultdict
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any

from sim.core.names import Endpoint
from sim.core.numbers import format_configured_duration, format_quantity
from sim.core.units import ascii_duration
from sim.model.forms.scalar import to_inline_yaml
from sim.model.steps.mutex import Mutex
from sim.model.steps.process import declared_calls_in
from sim.model.steps.transaction import Transaction
from sim.scenario.yaml.tree import YamlList, YamlMapping
from sim.search.linting.figures import AVAILABILITY, P99
from sim.search.linting.rule import LintFix, LintSuspicion, LintTrial, Urgency, rule
from sim.search.linting.steps import StepLoad, added_step_overrides, hottest_key_share, step_loads, steps_in_file
from sim.search.linting.trials import (
    BUSY_DAY_FACTOR,
    OVERLOAD_LENGTH_S,
    baseline_changes,
    busy_day_trial,
    unmodified_scenario_trial,
)
from sim.search.system import LintedSystem

CONTENDED, OVERLOADED = 0.5, 1.1
"""The utilization from which a lock is tried at the scenario's own load, and the one to which a busy day takes it."""
SLOW_CALLEE_UTILIZATION = 1.2
"""The utilization to which the delay of a callee takes a lock."""
MAX_CALLEE_DELAY_S = 1.0
"""A lock is not suspected if its callee must be delayed by more than this to overload it."""
SPREAD_FACTOR = 8


@dataclass(frozen=True)
class _Lock:
    """One mutex of a service or one table of a database, with the steps that lock it exclusively."""

    owner: str
    name: str
    uses: tuple[StepLoad[Mutex] | StepLoad[Transaction], ...]
    rate_per_s: float
    """The acquisitions per second of the hottest row, or of the mutex of one instance."""
    utilization: float

    @property
    def is_mutex(self) -> bool:
        return isinstance(self.uses[0].step, Mutex)

    @property
    def label(self) -> str:
        if self.is_mutex:
            return f"The mutex {self.name} of {self.owner}"
        return f"The lock on {self.name} in {self.owner}"


@rule
def hot_lock(system: LintedSystem) -> Iterator[LintSuspicion]:
    """Flag locks that are contended now, or that saturate before any other resource on a busy day."""
    busiest_other = max(
        (station.utilization for station in system.loads.stations if station.kind != "lock"), default=0.0
    )
    for lock in _exclusive_locks(system):
        trials: list[LintTrial] = []
        if lock.utilization >= CONTENDED:
            trials += [unmodified_scenario_trial(system), unmodified_scenario_trial(system, P99)]
        if max(OVERLOADED / BUSY_DAY_FACTOR, OVERLOADED * busiest_other) <= lock.utilization < 1.0:
            trials += [busy_day_trial(system, OVERLOADED / lock.utilization, figure) for figure in (AVAILABILITY, P99)]
        if trials and (cures := tuple(_contention_fixes(system, lock))):
            held = format_quantity(lock.utilization / lock.rate_per_s, "time", 2)
            yield LintSuspicion(
                lock.owner,
                f"{lock.label} is {'overloaded' if lock.utilization >= 1.0 else 'near saturation'}",
                f"{'Each mutex' if lock.is_mutex else 'The hottest lock'} is taken "
                f"{format_quantity(lock.rate_per_s, digits=2)} times a second and held for at least {held}, which is "
                f"{format_quantity(lock.utilization, 'share', 2)} of its capacity.",
                _first_location(system, lock),
                tuple(trials),
                cures,
                system.dependent_request_share(lock.uses[0].service),
            )


@rule
def call_under_lock(system: LintedSystem) -> Iterator[LintSuspicion]:
    """Flag locks that are held across a call to another service, if a moderate delay there would overload them."""
    for lock in _exclusive_locks(system):
        delay_s = float(f"{(SLOW_CALLEE_UTILIZATION - lock.utilization) / lock.rate_per_s:.2g}")
        if lock.utilization >= 1.0 or delay_s > MAX_CALLEE_DELAY_S:
            continue
        calls = {
            call.service: (use.service, call.endpoint)
            for use in lock.uses
            for call in declared_calls_in(use.step.steps)
        }
        for callee, (caller, endpoint) in calls.items():
            if callee not in system.form.services or callee == caller:
                continue
            changes = _hoisting_overrides(system, lock, _calls_service(callee), may_remove_lock=True)
            slower = added_step_overrides(system, callee, endpoint, {"io": ascii_duration(delay_s)})
            if not changes or not slower:
                continue
            text = f"{callee} responds {format_configured_duration(delay_s)} later"
            delayed = baseline_changes(system, OVERLOAD_LENGTH_S) | slower
            yield LintSuspicion(
                f"{caller} → {callee}",
                f"{lock.label} is held while {caller} calls {callee}",
                f"Any delay of {callee} is added to the time for which all other requests wait for the lock.",
                _first_location(system, lock),
                tuple(LintTrial(text, delayed, Urgency.TROUBLE, figure) for figure in (AVAILABILITY, P99)),
                (LintFix(f"the call to {callee} before the lock", changes),),
                system.dependent_request_share(caller),
            )


def _exclusive_locks(system: LintedSystem) -> Iterator[_Lock]:
    """Yield the mutexes and tables that steps lock exclusively. An optimistic transaction counts, since only one of
    those that overlap can commit."""
    groups: dict[tuple[str, str], list[tuple[Any, float]]] = defaultdict(list)
    for mutex in (use for use in step_loads(system, Mutex) if use.step.is_exclusive):
        groups[mutex.service, mutex.step.key].append((mutex, 1.0 / system.services[mutex.service].most))
    for use in (use for use in step_loads(system, Transaction) if use.step.mode != "shared"):
        share = 1.0 / use.step.rows if use.step.rows else hottest_key_share(system, use.endpoint, without_keys=1.0)
        groups[use.step.store, use.step.table].append((use, 1.0 if use.step.mode == "exclusive" else share))
    duration_s = system.loads.times.mean_steps_duration_s
    for (owner, name), uses in groups.items():
        rate_per_s = sum(use.rate_per_s * share for use, share in uses)
        utilization = sum(use.rate_per_s * share * duration_s(use.service, use.step.steps) for use, share in uses)
        if 0.0 < utilization < float("inf"):
            yield _Lock(owner, name, tuple(use for use, _ in uses), rate_per_s, utilization)


def _definitions(system: LintedSystem, lock: _Lock) -> Iterator[tuple[str, YamlMapping]]:
    """Yield the dotted key and the settings of each step in the file that takes a lock exclusively."""
    for service in dict.fromkeys(use.service for use in lock.uses):
        for key, settings in steps_in_file(system, f"services.{service}", "mutex" if lock.is_mutex else "lock"):
            is_same = (settings.get("store", service), settings["key"]) == (lock.owner, lock.name)
            if is_same and settings.get("mode") != "shared":
                yield key, settings


def _first_location(system: LintedSystem, lock: _Lock) -> str:
    return system.source_location(next((key for key, _ in _definitions(system, lock)), f"services.{lock.owner}"))


def _contention_fixes(system: LintedSystem, lock: _Lock) -> Iterator[LintFix]:
    """Yield the fixes that shorten the hold time, then those that spread the requests over more locks."""

    def is_waiting(step: YamlMapping) -> bool:
        return "io" in step or ("call" in step and not _calls_service(lock.owner)(step))

    if changes := _hoisting_overrides(system, lock, is_waiting, may_remove_lock=False):
        yield LintFix("the calls and waits before the lock", changes)
    if lock.is_mutex:
        count, key = SPREAD_FACTOR * system.services[lock.owner].most, f"services.{lock.owner}"
        if system.form.services[lock.owner].autoscale is None:
            yield LintFix(f"{count:,} instances, each with its own mutex", {f"{key}.instances": str(count)})
        else:
            bound = system.services[lock.owner].autoscaler_bound(count)
            changes = system.component_overrides(f"{key}.autoscale", min=bound, max=bound)
            yield LintFix(f"{count:,} instances, each with its own mutex", changes | {f"{key}.instances": str(count)})
        return
    rows = round(SPREAD_FACTOR * sum(use.rate_per_s for use in lock.uses) / lock.rate_per_s)
    changes = {}
    for key, settings in _definitions(system, lock):
        changes |= {f"{key}.mode": "row"} if settings.get("mode") == "exclusive" else {}
        changes[f"{key}.rows"] = str(rows)
    if changes:
        yield LintFix(f"the requests spread evenly over {rows:,} rows", changes)


def _calls_service(service: str) -> Callable[[YamlMapping], bool]:
    """Return a test of whether a step in the file is a call to `service`."""
    return lambda step: isinstance(step.get("call"), str) and Endpoint.parse(step["call"]).service == service


def _hoisting_overrides(
    system: LintedSystem, lock: _Lock, is_moved: Callable[[YamlMapping], bool], *, may_remove_lock: bool
) -> dict[str, str]:
    """Return overrides that run some of a lock's steps before the lock is taken. A lock that would be left without
    steps is removed if `may_remove_lock` is set, and otherwise left as it is."""
    changes: dict[str, list[Any]] = {}
    for key, settings in reversed(list(_definitions(system, lock))):  # later steps first, as the indexes shift
        moved = [step for step in settings["steps"] if isinstance(step, YamlMapping) and is_moved(step)]
        kept = [step for step in settings["steps"] if step not in moved]
        list_key, index, kind = key.rsplit(".", 2)
        siblings = system.value_in_file(list_key)
        if not moved or not (kept or may_remove_lock) or not isinstance(siblings, YamlList):
            continue
        steps: list[Any] = [*moved, *([{kind: {**settings, "steps": kept}}] if kept else [])]
        is_branch = list_key.endswith((".parallel", ".of"))
        changes.setdefault(list_key, list(siblings))[int(index) : int(index) + 1] = [steps] if is_branch else steps
    return {key: to_inline_yaml(steps) for key, steps in changes.items()}
