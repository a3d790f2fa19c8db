"""Run one plan, and keep only what the search needs."""

from collections.abc import Collection, Hashable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from sim.core.errors import PluginError
from sim.engine import Simulation
from sim.engine.observed.workloads import CheckOutcome
from sim.engine.processes.key_expiries import KeyExpiries
from sim.model import Model
from sim.search.counterexamples.nemesis import Nemesis
from sim.search.counterexamples.plans import Plan, PlannedOperation, workloads_of
from sim.search.counterexamples.schedules import WALL_CLOCK, Call, FaultSchedule
from sim.search.counterexamples.timeouts import longest_awaited_s
from sim.systems.workloads.clients import WorkloadRun
from sim.systems.workloads.history import Operation

EXCEPTION = "an exception: "
"""With its type, this stands for the guarantee if the user's code has raised one."""

BACKLOG_SHARE = 0.25
"""The share of the time after the traffic in which a system is taken to work off its backlog."""

# The cost of a run, in turns of processes
LEAST_SET_UP_COST, SET_UP_COST_PER_SERVICE = 100, 10
PYTHON_EVENTS_PER_TURN, KERNEL_EVENTS_PER_TURN = 4, 200


def time_scale_s(length_s: float) -> float:
    """Round the length of a timer to two digits."""
    return float(f"{length_s:.2g}")


def _late_phase_s(traffic_end_s: float, end_s: float, longest_timer_s: float) -> float:
    """Return the time from which code that reads a key may be waiting for it, and read it again after the run."""
    backlog_end_s = traffic_end_s + BACKLOG_SHARE * (end_s - traffic_end_s)
    return max(traffic_end_s, min(backlog_end_s, end_s - longest_timer_s))


class Job(NamedTuple):
    plan: Plan
    schedule: FaultSchedule


@dataclass
class Trial:
    plan: Plan
    outcomes: Sequence[CheckOutcome]
    sent: Sequence[tuple[PlannedOperation, Operation]]
    cost: float
    """An estimate of the work that is the same on every machine, in turns of processes."""
    set_up_cost: float
    is_rejected: bool = False
    """Whether `live` has failed only by errors that the user's code returned."""
    live_at_s: float = 0.0
    """When the first probe for liveness succeeded."""
    changed_at_s: float = 0.0
    """When the last instance started or stopped."""
    kinds: Collection[str] = ()
    counts: Mapping[Hashable, int] = field(default_factory=dict)
    delays_s: Collection[float] = ()
    """The lengths of the timers and leases of the user's code."""
    expiries_s: Collection[float] = ()
    """The times to live of the keys that it has written to caches."""
    awaited_expiries_s: Collection[float] = ()
    """Those of the keys that were still read late in the run."""
    calls: Sequence[Call] = ()
    """The operations of the workloads' mixes."""
    reads: Collection[str] = ()
    """The endpoints of its final reads."""
    inspects_stores: bool = False
    """Whether a workload has read a store directly."""
    turns_s: Sequence[float] = ()
    """The times at which processes ran. They are recorded only without a nemesis."""

    def has_turns_between(self, start_s: float, end_s: float) -> bool:
        return any(start_s < turn_s < end_s for turn_s in self.turns_s)

    def violation(self, guarantee: str | None = None) -> CheckOutcome | None:
        found = (one for one in self.outcomes if one.violations and guarantee in (None, one.guarantee))
        return min(found, key=lambda one: one.time_s, default=None)


@dataclass
class Runner:
    guarantees: Collection[str]
    spared: Collection[str]
    """The instances that get no faults."""
    hits: list[int]
    """The list of `coverage.Probes`."""
    sharing_warnings: set[str] = field(default_factory=set)
    """What the instances of hosted applications have shared in any run."""
    _captures: dict[tuple[str, ...], Any] = field(default_factory=dict)

    def run(self, model: Model, plan: Plan, schedule: FaultSchedule | None = None) -> Trial:
        """Simulate the model of a plan. With a schedule, the returned plan has what the nemesis has done."""
        simulation = Simulation(model)
        runtime, cluster = simulation.behaviours.runtime_on_demand(), simulation.cluster
        runtime.network.messages_to_keep, delays_s = 0, list[float]()
        runtime.scheduler.delays_s, runtime.captures = delays_s, self._captures
        expiries = runtime.network.commands.expiries = KeyExpiries()
        turns_s: list[float] = []
        if not schedule:
            runtime.scheduler.after_turn.append(lambda instance: turns_s.append(simulation.env.now))
        try:
            if schedule and schedule.touches_network and not simulation.tables.wires:
                simulation.tables.enable_links()
            simulation._start()
            workloads = [cluster.components[workload.name] for workload in workloads_of(model)]
            nemesis = Nemesis(cluster, workloads, schedule, self.hits, self.spared) if schedule else None
            outcomes = self._simulate(simulation, workloads, plan.operations is not None)
            kernel_events = int(simulation.tables.state["events"])
        finally:
            simulation.tables.release_memory()
        sent = [
            (PlannedOperation(clients.name, line), operation)
            for run in workloads
            for clients in run.clients
            for line, operation in clients.sent
        ]
        sent.sort(key=lambda pair: pair[1].called_s)
        set_up_cost = max(
            LEAST_SET_UP_COST, len(simulation.tables.edges) + SET_UP_COST_PER_SERVICE * len(model.services)
        )
        python_events = simulation.env.next_sequence_number()
        event_cost = python_events / PYTHON_EVENTS_PER_TURN + kernel_events / KERNEL_EVENTS_PER_TURN
        checks = [run.liveness for run in workloads if run.liveness]
        late_s = _late_phase_s(plan.duration_s, simulation.env.now, longest_awaited_s(delays_s))
        trial = Trial(
            plan,
            outcomes,
            sent,
            set_up_cost + runtime.scheduler.turns + event_cost,
            set_up_cost,
            any(check.is_rejected for check in checks),
            max((check.first_success_s for check in checks), default=0.0),
            max((line.time_s for line in cluster.journal if line.event in ("up", "off", "down")), default=0.0),
            delays_s=set(map(time_scale_s, set(delays_s))),
            expiries_s=set(map(time_scale_s, expiries.lengths_s)),
            awaited_expiries_s=set(map(time_scale_s, expiries.awaited_lengths_s(late_s))),
            calls=[(one.name, name) for run in workloads for one in run.clients for name in one.mix if one.mix[name]],
            reads={one.endpoint for run in workloads for one in run.history if one.is_final},
            inspects_stores=any(run.access.cache_info().currsize for run in workloads),
            turns_s=turns_s,
        )
        if nemesis:
            operations = None if plan.operations is None else tuple(one for one, _ in sent)
            trial.plan = plan._replace(faults=nemesis.injector.faults, operations=operations)
            nemesis.counts.update(self.hits)
            nemesis.counts.update(WALL_CLOCK for host in runtime.hosts.values() if host.process_clock.is_wall_read)
            trial.kinds, trial.counts = nemesis.injector.kinds, nemesis.counts
        self.sharing_warnings.update(runtime.network.reports.sharing_warnings())
        self.hits.clear()
        return trial

    def _simulate(
        self, simulation: Simulation, workloads: Sequence[WorkloadRun], is_scripted: bool
    ) -> list[CheckOutcome]:
        env, runtime = simulation.env, simulation.behaviours.runtime_on_demand()

        def stop_if_checked() -> None:
            if all(run.is_finished for run in workloads):
                env.call_later(0.0, env._stop, None)

        def run_and_check() -> Any:
            stopped = simulation._stop_reason(simulation._run_to_end())
            outcomes = [one for run in workloads for one in run.checker.outcomes() if one.guarantee in self.guarantees]
            runtime.kill()
            if runtime.scheduler.error:
                raise runtime.scheduler.error
            return [*outcomes, CheckOutcome("", 0, stopped)] if stopped else outcomes

        for run in workloads:
            run.on_finished = stop_if_checked
        try:
            return list(simulation._advance(run_and_check))
        except PluginError as error:
            history = (one for run in workloads for one in run.history if not one.is_final)
            if is_scripted and str(error).startswith("workload ") and all(one.status != "ok" for one in history):
                return [CheckOutcome("", 0, "no operation succeeded")]  # a user's check may not expect that
            return [CheckOutcome(EXCEPTION + type(error.__cause__).__name__, 1, str(error), env.now)]
