"""The first runs of a search. They have no faults, and show when the system serves and what its runs cost."""

from dataclasses import dataclass
from functools import cached_property
from statistics import median

from sim.search.counterexamples import weights
from sim.search.counterexamples.plans import Plan
from sim.search.counterexamples.runs import Runs
from sim.search.counterexamples.schedules import ANY_MESSAGE
from sim.search.counterexamples.trials import Trial
from sim.systems.workloads.history import Operation
from sim.systems.workloads.script import read_script

SHORTEST_PILOT_S = 2.0
SHORTEST_LATENCY_S = 0.001
FIRST_LIVE_WITHIN_S = 3.0
OPERATIONS_BEFORE_ROLLOUTS = 10


@dataclass(frozen=True)
class Pilots:
    traffic: Trial
    """The scenario's own traffic."""
    probed: Trial
    """Only the probes for liveness, from the start on."""
    idle: Trial
    """The same probes after an idle time."""

    @property
    def trials(self) -> tuple[Trial, ...]:
        return self.traffic, self.probed, self.idle

    @cached_property
    def latency_s(self) -> float:
        """The median latency of the slowest endpoint."""
        latencies_s: dict[str, list[float]] = {}
        for operation in _successes(self.traffic):
            latencies_s.setdefault(operation.endpoint, []).append(operation.returned_s - operation.called_s)
        return max([SHORTEST_LATENCY_S, *map(median, latencies_s.values())])

    @cached_property
    def ready_s(self) -> float:
        """When an operation first succeeded, or else an early time."""
        first_s = min((one.returned_s for one in _successes(self.traffic)), default=self.traffic.plan.duration_s / 4)
        return min(self.probed.live_at_s or first_s, first_s)

    @property
    def has_heartbeats(self) -> bool:
        """Whether the processes send each other messages while they are idle."""
        return self.idle.counts.get(ANY_MESSAGE, 0) > self.probed.counts.get(ANY_MESSAGE, 0)

    def estimated_cost(self, duration_s: float) -> float:
        """Return the cost of a run with a few operations, which are taken to cost as much as its set-up."""
        idle_cost = max(self.idle.cost - self.probed.cost, 0.0)
        return 2 * self.traffic.set_up_cost + idle_cost * duration_s / self.idle.plan.duration_s


def run_pilots(runs: Runs, seed: int) -> Pilots:
    """Run the pilots, and set `runs.can_script`."""
    traffic = _run_traffic(runs, seed)
    runs.can_script = _can_script(runs, traffic)
    load = runs.planner.script_load
    probes = Plan(seed, SHORTEST_LATENCY_S, load, operations=(), settle_s=0.0, live_within_s=FIRST_LIVE_WITHIN_S)
    return Pilots(traffic, runs.observe(probes), runs.observe(probes._replace(duration_s=traffic.plan.duration_s)))


def time_rollouts(runs: Runs, pilots: Pilots) -> tuple[float, float]:
    """Return an early start for the scenario's rollouts, and the time at which they then end."""
    start_s = round(pilots.ready_s * weights.START_FACTOR.high + OPERATIONS_BEFORE_ROLLOUTS * pilots.latency_s, 3)
    duration_s = start_s + runs.planner.system.model.run.duration_s
    trial = runs.observe(pilots.idle.plan._replace(duration_s=duration_s, rollouts_at_s=start_s))
    return start_s, max(trial.changed_at_s, start_s)


def _successes(trial: Trial) -> list[Operation]:
    return [operation for _, operation in trial.sent if operation.status == "ok"]


def _run_traffic(runs: Runs, seed: int) -> Trial:
    """Return the shortest run of the scenario's traffic in whose first half an operation succeeds."""
    scripted_s = (line.time_s for one in runs.planner.choices.values() for line in read_script(one.params["script"]))
    duration_s, whole_s = max([SHORTEST_PILOT_S, *scripted_s]), runs.planner.system.model.run.duration_s
    while True:
        trial = runs.observe(Plan(seed, min(duration_s, whole_s)))
        has_served = any(operation.returned_s < duration_s / 2 for operation in _successes(trial))
        if has_served or trial.violation() or duration_s >= whole_s:
            return trial
        duration_s *= 2


def _can_script(runs: Runs, pilot: Trial) -> bool:
    """A script needs literal arguments, and checks that do not rely on what `arguments` has remembered."""
    if all(workload.arguments.__module__.startswith("sim.") for workload in runs.planner.workload_classes):
        return True
    again = runs.attempt(pilot.plan._replace(operations=tuple(planned for planned, _ in pilot.sent)))
    return again is not None and _violation_counts(again) == _violation_counts(pilot)


def _violation_counts(trial: Trial) -> list[tuple[str, int]]:
    return [(outcome.guarantee, outcome.violations) for outcome in trial.outcomes]
