"""`sim.break_`, and its search for a violation of a workload's guarantees."""

from __future__ import annotations

import re
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Executor
from dataclasses import replace

from sim.core._user_random import seeded_random
from sim.core.errors import DsimError
from sim.core.traffic import Closed
from sim.core.words import listed
from sim.engine import simulate
from sim.engine.measures._workloads import guarantees
from sim.experiment._events import claimed_guarantees
from sim.experiment._running.execution import check_plan, check_workers
from sim.model.claims import Expectation
from sim.scenario import scenario_of
from sim.scenario._sections.expectations import parse_claims
from sim.scenario.loader import ScenarioLike
from sim.search._counterexamples.mutations import FAULT_WEIGHTS, Mutator
from sim.search._counterexamples.result import Counterexample, Counterexamples
from sim.search._counterexamples.shrinking import Shrinker
from sim.search._counterexamples.trials import Plan, PlannedOperation, Trial, Trials, workloads_of
from sim.search.budget import RunBudget
from sim.search.decisions import fault_search
from sim.search.decisions.breaking_points import BreakingPoints
from sim.search.system import LintedSystem

DEFAULT_RUNS = 500
FEW_OPERATIONS = 10
"""The search goes on after a counterexample with more operations."""
SHORTEST_RUN_S = 2.0
MOST_EXTENSIONS = 6
SCRIPTED_SHARE = 0.5


def break_(
    scenario: ScenarioLike,
    claim: str | None = None,
    *,
    variant: str | None = None,
    budget: int | str | None = None,
    faults: str | Sequence[str] | None = None,
    replications: int | None = None,
    seed: int | None = None,
    workers: int | None = None,
    executor: Executor | None = None,
    progress: Callable[[str], None] = lambda text: None,
) -> BreakingPoints | Counterexamples:
    """Find the smallest faults that violate a claim. For a claim about a metric, this is `sim.breaking_points`.

    For the guarantees of a workload it searches seeds and faults in this process, and returns `Counterexamples`. The
    scenario's own faults and rollouts are left out. Ctrl-C ends the search and returns what is known.

    Args:
        claim: such as `linearizable and convergent`, or `p99 < 300ms`. By default the guarantees that the scenario
            expects, or else all that its workloads check; without a workload `errors < 1%`.
        budget: runs, a wall time (`60s`) or a multiple (`5x`). For guarantees the default is 500 runs, and shrinking
            may take about 200 more.
        faults: the kinds that a guarantee must survive: crash, partition, pause, loss, latency, clock_jump, duplicate
            and reorder, or `none`; by default all.
        variant, replications, seed, workers, executor, progress: as for `sim.breaking_points`.
    Raises: DsimError if an argument is invalid.
    """
    scenario = scenario_of(scenario)
    system = LintedSystem(scenario, variant or scenario.baseline, scenario.name)
    if not (sought := _read_guarantees(claim, system)):
        if faults is not None:
            raise DsimError("faults: applies only to a workload's guarantees, such as linearizable; remove it")
        return fault_search.find_breaking_points(
            scenario,
            fault_search.DEFAULT_CLAIM if claim is None else claim,
            variant=variant,
            budget=fault_search.DEFAULT_BUDGET if budget is None else budget,
            replications=replications,
            seed=seed,
            workers=workers,
            executor=executor,
            progress=progress,
        )
    if replications is not None or executor is not None:
        raise DsimError("the search for a counterexample takes neither replications nor a cluster; give it a budget")
    check_plan(None, seed)
    limit = RunBudget.parse(
        DEFAULT_RUNS if budget is None else budget, DEFAULT_RUNS, check_workers(workers, None), progress
    )
    return _Search(
        Trials(system, sought, progress), _read_kinds(faults), system.model.run.seed if seed is None else seed
    ).run(limit)


def _read_guarantees(claim: str | None, system: LintedSystem) -> list[str]:
    """Return the guarantees to violate, or nothing if the claim is about metrics."""
    checked = list(dict.fromkeys(name for workload in workloads_of(system.model) for name in workload.guarantees))
    if claim is None:
        names = checked and (claimed_guarantees(system.scenario.expectations, system.variant) or checked)
    elif guarantees().keys().isdisjoint(names := re.split(r"\s+and\s+", claim.strip())):
        return []
    if unchecked := [name for name in names if name not in checked]:
        allowed = f"must be {listed(checked, 'or')}" if checked else "give the traffic a workload"
        raise DsimError(f"claim: got {unchecked[0]}, which no workload of this scenario checks; {allowed}")
    return list(dict.fromkeys(names))


def _read_kinds(faults: str | Sequence[str] | None) -> list[str]:
    if faults is None:
        return list(FAULT_WEIGHTS)
    kinds = [kind.strip() for kind in faults.split(",")] if isinstance(faults, str) else list(faults)
    if kinds != ["none"] and (unknown := [kind for kind in kinds if kind not in FAULT_WEIGHTS]):
        raise DsimError(f"faults: got {unknown[0]!r}; must be none, or some of {', '.join(FAULT_WEIGHTS)}")
    return [kind for kind in FAULT_WEIGHTS if kind in kinds]


class _Search:
    def __init__(self, trials: Trials, kinds: Sequence[str], seed: int) -> None:
        self._trials, self._kinds, self._seed, self._model = trials, kinds, seed, trials.system.model
        self._random = seeded_random(seed, 0, "counterexamples")
        self._shrinkers: list[Shrinker] = []
        self._undecided: list[str] = []
        self._injected: set[str] = set()

    def run(self, budget: RunBudget) -> Counterexamples:
        trials, ends_s, is_interrupted = self._trials, time.perf_counter() + budget.seconds, False
        try:
            for trial in self._explore():
                if self._examine(trial) or trials.runs >= budget.limit or time.perf_counter() > ends_s:
                    break
        except KeyboardInterrupt:
            is_interrupted = True
        findings = tuple(map(self._counterexample, sorted(self._shrinkers, key=lambda shrinker: shrinker.size)[:1]))
        kinds = [kind for kind in self._kinds if kind in self._injected]
        return Counterexamples(trials.guarantees, findings, trials.runs, self._undecided, kinds, is_interrupted)

    def _examine(self, trial: Trial) -> bool:
        """Shrink the trial's violation, and return whether that gave a small counterexample."""
        self._injected.update(key for fault in trial.plan.faults for key in fault.entry)
        if not (violation := trial.violation()):
            self._undecided += [outcome.text for outcome in trial.outcomes if outcome.text][:1]
            return False
        self._shrinkers.append(shrinker := Shrinker(self._trials, trial, violation))
        self._trials.activity = "shrinking"
        shrinker.shrink()
        self._trials.activity = "searching for a smaller counterexample"
        return len(shrinker.best.sent) <= FEW_OPERATIONS or shrinker.best.plan.operations is None

    def _counterexample(self, shrinker: Shrinker) -> Counterexample:
        system = self._trials.system
        scenario = system.scenario.changed(self._trials.overrides(shrinker.best.plan), [system.variant])
        expected = Expectation(parse_claims(" and ".join(self._trials.guarantees)))
        found = Counterexample(replace(scenario, expectations=(expected,)), shrinker.best, shrinker.violation)
        if found.guarantee:
            simulate(shrinker.best.model)  # raises an error if the protocol does not repeat
        return found

    def _explore(self) -> Iterator[Trial]:
        """Yield trials without end: for each seed one without faults, and then its extensions."""
        yield (pilot := self._pilot())
        random = self._random
        while True:
            # Leaving out some kinds lets the others occur more often, and undisturbed.
            kinds = [kind for kind in self._kinds if random.random() < 0.7] or self._kinds
            mutator, spare, plan = Mutator(self._model, kinds, random), self._spare_operations(pilot), self._plan(pilot)
            if self._shrinkers or random.random() < SCRIPTED_SHARE:
                plan = mutator.with_operations(plan, random.uniform(0.1, 0.3) * plan.duration_s, spare)
            trial = self._trials.attempt(plan, traces=True) or self._trials.run(
                pilot.plan._replace(seed=plan.seed), traces=True
            )
            yield trial
            for _ in range(MOST_EXTENSIONS):
                plan = mutator.extend(trial, spare)
                if (
                    not trial.violation()
                    and plan != trial.plan
                    and (extended := self._trials.attempt(plan, traces=True))
                ):
                    yield (trial := extended)

    def _pilot(self) -> Trial:
        """Return the shortest run in whose first quarter an operation succeeds. It sets the time scale."""
        duration_s = SHORTEST_RUN_S
        while duration_s < self._model.run.duration_s:
            trial = self._trials.attempt(Plan(self._seed, duration_s))
            if trial and (
                trial.violation()
                or any(one.status == "ok" and one.returned_s < duration_s / 4 for _, one in trial.sent)
            ):
                return trial
            duration_s *= 2
        return self._trials.run(Plan(self._seed, self._model.run.duration_s))

    def _plan(self, pilot: Trial) -> Plan:
        """Draw a seed, a duration and a load. Each doubling of the duration is a quarter as likely."""
        random, duration_s = self._random, pilot.plan.duration_s
        while random.random() < 0.25:
            duration_s = min(2 * duration_s, self._model.run.duration_s)
        usual = max(len(pilot.sent), 1) * duration_s / pilot.plan.duration_s
        [wanted] = random.choices((30, 100, min(usual, 1000)), (5, 4, 1))
        is_closed = any(isinstance(source.arrivals, Closed) for source in self._model.sources)
        return Plan(random.randrange(1, 10**6), duration_s, 1.0 if is_closed else min(wanted / usual, 10.0))

    def _spare_operations(self, pilot: Trial) -> Iterator[PlannedOperation]:
        """Yield the pilot's operations, with each endpoint equally likely, and those on one key first."""
        random, operations = self._random, [one for one, _ in pilot.sent]
        random.shuffle(operations)
        key = operations[0].line.args[:1] if operations else ()
        queues: dict[str, list[PlannedOperation]] = {}
        for one in sorted(operations, key=lambda one: one.line.args[:1] == key):
            queues.setdefault(one.line.endpoint, []).append(one)
        while left := [queue for queue in queues.values() if queue]:
            yield random.choice(left).pop()
