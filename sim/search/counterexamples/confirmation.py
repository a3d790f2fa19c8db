"""Decide whether a violation is real, or whether the system only needed more time.

The runs of the search end early. A violation must recur with the workload's own settling time, and again after each
longer timeout of the scenario. One long wait would not do: a message may be delivered late, and its effect expire.
"""

import math
from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

from sim.core.errors import ScenarioErrors
from sim.engine.observed.workloads import LIVE, LIVE_WITHIN_S
from sim.model import Model
from sim.model.reporting.claims import Expectation
from sim.scenario.sections.expectations import parse_claims
from sim.search.counterexamples.plans import Plan, workloads_of
from sim.search.counterexamples.result import Counterexample
from sim.search.counterexamples.runs import Runs
from sim.search.counterexamples.timeouts import LONGEST_TIMER_S, longest_awaited_s, store_timeouts, stores_of
from sim.search.counterexamples.trials import Trial
from sim.systems.workloads.base import Workload

NEED_NO_SETTLING = frozenset({"linearizable", "read_your_writes", "monotonic_reads", "unique"})
TIMEOUT_MARGIN = 1.2
"""A factor on a timeout, for the election or the rebalancing that follows it."""
RECOVERY_ROUNDS = 3
"""A recovery may take several timeouts in a row, as when a first attempt fails."""


class FalseAlarm(NamedTuple):
    """A violation that does not recur with more time."""

    plan: Plan
    """The plan with the times that were enough."""


class Doubt(NamedTuple):
    """A violation that can be neither confirmed nor explained."""

    reason: str


class Confirmer:
    def __init__(self, runs: Runs, guarantees: Sequence[str]) -> None:
        self._runs, self._planner, self._guarantees = runs, runs.planner, guarantees
        model = runs.planner.system.model
        self._workloads = workloads_of(model)
        self._timeouts_s = [timeout.length_s for timeout in store_timeouts(model)]
        self._has_sessions = any(store.keeps_alive for store in stores_of(model))
        self._replicas = {name for store in model.directories if len(store.members) > 1 for name in store.members}
        self.checks_liveness = LIVE in guarantees and not any(LIVE in one.guarantees for one in self._workloads)
        self.settle_s = max(workload.settle_s for workload in self._workloads)
        """The workloads' own settling time."""
        self.longest_timer_s = 0.0
        """The longest timer or lease of the user's code that the search has seen."""
        self._longest_expiry_s = 0.0
        """The longest expiry of a cache key for which a violating run may have been waiting."""

    @property
    def live_within_s(self) -> float:
        given_s = max(workload.live_within_s for workload in self._workloads)
        return given_s or max(LIVE_WITHIN_S, self._recovery_s(max(self.longest_timer_s, self._longest_expiry_s)))

    def confirm(self, trial: Trial, guarantee: str) -> Counterexample | FalseAlarm | Doubt:
        """Run the plan of a violating trial with all the time that the system may need.

        Only a longer run shows which cache keys the code keeps reading. If it finds any, their expiry is awaited too.
        """
        if trial.inspects_stores:  # a check may depend on any key
            self._longest_expiry_s = longest_awaited_s([self._longest_expiry_s, *trial.expiries_s])
        while True:
            expiry_s = self._longest_expiry_s
            verdict = self._confirm_with_known_times(trial, guarantee)
            may_recover = guarantee == LIVE or self._depends_on_settling(trial, guarantee)
            needs_more_time = may_recover and self._longest_expiry_s > max(expiry_s, self.longest_timer_s)
            if not (isinstance(verdict, Counterexample) and needs_more_time):
                return verdict

    def _replay(self, plan: Plan, guarantee: str, model: Model | None = None) -> Trial:
        trial = self._runs.replay(plan, model)
        if trial.violation(guarantee):
            self._longest_expiry_s = longest_awaited_s([self._longest_expiry_s, *trial.awaited_expiries_s])
        return trial

    def _confirm_with_known_times(self, trial: Trial, guarantee: str) -> Counterexample | FalseAlarm | Doubt:
        plan = self._with_full_times(trial, guarantee)
        if self._depends_on_settling(trial, guarantee) and self._runs.has_valid_script(plan):
            settled = self._outlast_timeouts(plan, trial, guarantee)
            if isinstance(settled, FalseAlarm):
                return settled
            plan = settled
        try:
            model = self._planner.resolve(plan)
        except ScenarioErrors as error:
            return Doubt(f"a violation of {guarantee} cannot be replayed: {error}")
        replayed = self._replay(plan, guarantee, model)
        violation = replayed.violation(guarantee)
        if violation:
            claimed = [name for name in self._guarantees if name != LIVE or guarantee == LIVE] or self._guarantees
            expected = Expectation(parse_claims(" and ".join(claimed)))
            system = self._planner.system
            scenario = system.scenario.changed(self._planner.overrides(plan), [system.variant])
            return Counterexample(replace(scenario, expectations=(expected,)), replayed, violation, model)
        if self.gives_more_time(plan, trial.plan):
            return FalseAlarm(plan)
        return Doubt(f"a violation ({guarantee}) did not recur in its replay; keep all state on self")

    def is_rejected_without_faults(self, trial: Trial) -> bool:
        """Return whether operations fail for good without the faults too, as when a product is sold out."""
        self._longest_expiry_s = longest_awaited_s([self._longest_expiry_s, *trial.awaited_expiries_s])
        control = self._runs.attempt(self._with_full_times(trial, LIVE)._replace(faults=(), rollouts_at_s=None))
        return control is not None and control.is_rejected

    def settling_time_s(self, plan: Plan) -> float:
        return self.settle_s if plan.settle_s is None else plan.settle_s

    def gives_more_time(self, plan: Plan, other: Plan) -> bool:
        return plan.live_within_s > other.live_within_s or self.settling_time_s(plan) > self.settling_time_s(other)

    def _is_check(self, guarantee: str) -> bool:
        """Return whether a guarantee is checked at the end of a run, unlike an invariant or an exception."""
        return any(guarantee in workload._methods("check_") for workload in self._planner.workload_classes)

    def _depends_on_settling(self, trial: Trial, guarantee: str) -> bool:
        reads_final_state = bool(trial.reads) or trial.inspects_stores
        return reads_final_state and self._is_check(guarantee) and guarantee not in NEED_NO_SETTLING

    def _with_full_times(self, trial: Trial, guarantee: str) -> Plan:
        plan = trial.plan
        if guarantee == LIVE and self.checks_liveness:
            return plan._replace(settle_s=None, live_within_s=self.live_within_s)
        if not self._is_check(guarantee):
            return plan
        if guarantee in NEED_NO_SETTLING:
            return plan._replace(live_within_s=0.0)
        # A workload without final reads settles only if probes for liveness follow.
        needs_probes = trial.inspects_stores and not trial.reads
        return plan._replace(settle_s=None, live_within_s=LIVE_WITHIN_S if needs_probes else 0.0)

    def _recovery_s(self, timer_s: float) -> float:
        """Return a bound on the time to recover, given the longest timer of the user's code."""
        timeout_s = max(self._timeouts_s, default=0.0)
        stores_s = max(TIMEOUT_MARGIN * timeout_s, min(RECOVERY_ROUNDS * timeout_s, LONGEST_TIMER_S))
        return stores_s + RECOVERY_ROUNDS * timer_s

    def _longer_settling_times_s(self, trial: Trial) -> list[float]:
        """Return the times beyond the workload's own after which a violation must recur, from the shortest on."""
        timer_s = longest_awaited_s([self.longest_timer_s, self._longest_expiry_s, *trial.delays_s])
        if self.settle_s != Workload.settle_s and not self._has_sessions:
            timer_s = 0.0  # the user has said how long their own code may take
        waits_s = [*(TIMEOUT_MARGIN * one for one in (*self._timeouts_s, timer_s)), self._recovery_s(timer_s)]
        return sorted({float(math.ceil(wait_s + self.settle_s)) for wait_s in waits_s if wait_s > self.settle_s})

    def _outlast_timeouts(self, plan: Plan, trial: Trial, guarantee: str) -> Plan | FalseAlarm:
        """Return the plan with the settling time to report, unless the system recovers within its timeouts.

        If the violation disappears although nothing was at work, then an entry of a cache has expired. That is no
        recovery: the entry was wrong for all its life.
        """
        times_s = self._longer_settling_times_s(trial)
        is_known_to_fail = self.settling_time_s(trial.plan) == self.settle_s and not self.gives_more_time(
            plan, trial.plan
        )
        if times_s and not is_known_to_fail and not self._runs.replay(plan).violation(guarantee):
            return FalseAlarm(plan)
        is_recovering = self._stores_may_recover(plan)
        longest, passing = plan, None
        for settle_s in times_s:
            longest = plan._replace(settle_s=settle_s)
            later = self._replay(longest, guarantee)
            is_recovering |= later.has_turns_between(plan.duration_s + self.settle_s, plan.duration_s + settle_s)
            if passing is None and not later.violation(guarantee):
                passing = longest
            if passing and is_recovering:
                return FalseAlarm(passing)
        # With the longest time, the finding's scenario passes once the bug is fixed.
        return longest if passing is None and (is_recovering or (plan.faults and self._timeouts_s)) else plan

    def _stores_may_recover(self, plan: Plan) -> bool:
        """Return whether a store may end a session or fail over after these faults, while no process runs."""
        if self._has_sessions:
            return bool(plan.faults)
        return bool(self._replicas) and any(
            fault.affects_links or fault.resolved.target in self._replicas for fault in plan.faults
        )
