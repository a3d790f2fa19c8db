"""One search: pilot runs, then hostile runs in generations, until a violation is confirmed and shrunk."""

import time
from collections.abc import Collection, Iterator, Mapping, Sequence

from sim.core.user_random import seeded_random
from sim.engine import simulate
from sim.engine.observed.workloads import LIVE
from sim.search.budget import RunBudget
from sim.search.counterexamples.batches import Batches
from sim.search.counterexamples.confirmation import Confirmer, Doubt, FalseAlarm
from sim.search.counterexamples.exploration import FEWEST_DECIDED, Exploration
from sim.search.counterexamples.pilots import FIRST_LIVE_WITHIN_S, run_pilots, time_rollouts
from sim.search.counterexamples.plans import Plan, Planner
from sim.search.counterexamples.result import Counterexample, Counterexamples
from sim.search.counterexamples.runs import Runs
from sim.search.counterexamples.schedules import FEW_OPERATIONS
from sim.search.counterexamples.shrinking import Shrinker
from sim.search.counterexamples.trials import Trial
from sim.search.interim import report_interim

SMALLEST_GENERATION, LARGEST_GENERATION, GENERATION_SHARE = 8, 256, 0.25
"""The runs that are drawn together, and their share of those so far. They do not depend on the workers, and so neither
does the result."""
RUNS_FOR_A_SMALLER_ONE = 500
REJECTED = "operations are rejected for good even without faults, so only those that hang violate live"


class Campaign:
    def __init__(
        self,
        planner: Planner,
        guarantees: Sequence[str],
        kinds: Sequence[str],
        spared: Collection[str],
        seed: int,
        budget: RunBudget,
        most_cost: float,
        outage_limits_s: Mapping[str, float] | None = None,
    ) -> None:
        exempt = {store.name for store in planner.system.model.directories if set(store.members) <= set(spared)}
        self._outage_limits_s = {name: one for name, one in (outage_limits_s or {}).items() if name not in exempt}
        self._planner, self._guarantees, self._kinds, self._seed = planner, guarantees, kinds, seed
        self._budget, self.most_runs, self._most_cost = budget, budget.limit, most_cost
        self._batches = Batches(planner, guarantees, spared, budget.workers)
        self._runs = Runs(planner, self._batches, self._report)
        self._confirmer = Confirmer(self._runs, guarantees)
        self._exploration: Exploration | None = None
        self._activity = "searching"
        self._latency_s = 0.0
        self._found: list[Counterexample] = []
        self._undecided: list[str] = []
        self._injected: set[str] = set()
        self._recovered_after_s: dict[str, float] = {}
        """The longest settling time that each guarantee has needed beyond the workload's own."""
        self._is_rejected_anyway = False
        self._doubt = ""

    def run(self) -> Counterexamples:
        ends_s, is_interrupted = time.perf_counter() + self._budget.seconds, False
        try:
            for trial in self._explore():
                self._examine(trial)
                if self._runs.count >= self.most_runs or time.perf_counter() > ends_s:
                    break
        except KeyboardInterrupt:
            is_interrupted = True
        return self._result(is_interrupted)

    def _report(self) -> None:
        report_interim(self._found[-1].text.partition("\n")[0] if self._found else "no violation was found")
        self._budget.progress(f"{self._activity}: run {self._runs.count + 1:,}")

    def _explore(self) -> Iterator[Trial]:
        runs, confirmer = self._runs, self._confirmer
        started_s = time.perf_counter()
        pilots = run_pilots(runs, self._seed)
        self._latency_s = pilots.latency_s
        random = seeded_random(self._seed, 0, "counterexamples")
        explored = Exploration(self._planner, random, self._kinds, pilots, self.most_runs, self._outage_limits_s)
        self._exploration = explored
        explored.settle_s = min(explored.settle_s, confirmer.settle_s)
        explored.live_within_s = min(FIRST_LIVE_WITHIN_S, confirmer.live_within_s) if confirmer.checks_liveness else 0.0
        confirmer.longest_timer_s = explored.longest_timer_s
        yield from pilots.trials
        if "rollout" in self._kinds and self._planner.system.form.rollouts:
            explored.add_rollouts(*time_rollouts(runs, pilots))
        while runs.cost < self._most_cost:
            spent_s = time.perf_counter() - started_s
            explored.note_spent(max(spent_s / self._budget.seconds, runs.cost / self._most_cost))
            size = min(max(int(GENERATION_SHARE * explored.runs), SMALLEST_GENERATION), LARGEST_GENERATION)
            size = max(min(size, self.most_runs - runs.count), 1)
            drawn = [explored.next_job(can_script=runs.can_script) for _ in range(size)]
            for (run_class, _), trial in zip(drawn, runs.explore([job for _, job in drawn]), strict=True):
                explored.learn(run_class, trial)
                confirmer.longest_timer_s = explored.longest_timer_s
                yield trial

    # Violations

    def _examine(self, trial: Trial) -> None:
        self._injected.update(trial.kinds, ["rollout"] if trial.plan.rollouts_at_s else ())
        violations = sorted((one for one in trial.outcomes if one.violations), key=lambda one: one.time_s)
        if not violations:
            self._undecided += [outcome.text for outcome in trial.outcomes if outcome.text][:1]
        for guarantee in dict.fromkeys(violation.guarantee for violation in violations):
            if guarantee == LIVE and trial.is_rejected:
                self._is_rejected_anyway = self._is_rejected_anyway or self._confirmer.is_rejected_without_faults(trial)
                if self._is_rejected_anyway:
                    continue
            verdict = self._confirmer.confirm(trial, guarantee)
            if isinstance(verdict, Doubt):
                self._doubt = self._doubt or verdict.reason
            elif isinstance(verdict, FalseAlarm):
                self._after_false_alarm(guarantee, trial.plan, verdict.plan)
            else:
                self._shrink(verdict, trial, guarantee)
                return

    def _after_false_alarm(self, guarantee: str, failing: Plan, passing: Plan) -> None:
        """Double the time that was too short, up to the workload's own."""
        explored, confirmer = self._exploration, self._confirmer
        assert explored
        explored.decided[guarantee] += 1
        if guarantee == LIVE and passing.live_within_s > failing.live_within_s:
            explored.live_within_s = min(max(2 * failing.live_within_s, explored.live_within_s), passing.live_within_s)
            return
        needed_s = confirmer.settling_time_s(passing)
        if explored.runs:
            explored.settle_s = max(explored.settle_s, min(2 * confirmer.settling_time_s(failing), confirmer.settle_s))
        else:  # a pilot has no faults, so every run will need this time
            explored.settle_s = max(explored.settle_s, needed_s)
        if needed_s > self._recovered_after_s.get(guarantee, confirmer.settle_s):
            self._recovered_after_s[guarantee] = needed_s

    def _shrink(self, found: Counterexample, trial: Trial, guarantee: str) -> None:
        """Shrink with the short times of the search. If that ends in a false alarm, start again with longer ones."""
        self._found.append(found)
        self._activity = "shrinking"
        start: Trial | None = trial
        while start and (violation := start.violation(guarantee)):
            shrinker = Shrinker(self._runs, start, violation, self._latency_s)
            try:
                shrinker.shrink()
            finally:  # an interruption keeps what has been achieved
                verdict = self._confirmer.confirm(shrinker.best, guarantee)
                if isinstance(verdict, Counterexample):
                    self._found.append(verdict)
            if not (isinstance(verdict, FalseAlarm) and self._confirmer.gives_more_time(verdict.plan, start.plan)):
                break
            longer = trial.plan._replace(settle_s=verdict.plan.settle_s, live_within_s=verdict.plan.live_within_s)
            start = self._runs.attempt(longer)
        is_small = len(self._found[-1].operations) <= FEW_OPERATIONS or not self._runs.can_script
        self.most_runs = min(self.most_runs, self._runs.count + (0 if is_small else RUNS_FOR_A_SMALLER_ONE))
        self._activity = "searching for a smaller counterexample"

    # The result

    def _result(self, is_interrupted: bool) -> Counterexamples:
        kinds = [kind for kind in self._kinds if kind in self._injected]
        facts = self._runs.count, self._undecided, kinds, is_interrupted
        shared = sorted(self._batches.local.runner.sharing_warnings)
        if self._found:
            smallest = min(reversed(self._found), key=lambda one: (len(one.operations), len(one.faults)))
            if smallest.guarantee:
                simulate(smallest._model)  # raises an error if the protocol does not repeat
            return Counterexamples(self._guarantees, (smallest,), *facts, _notes=shared)
        if self._kinds and not kinds and not self._doubt:
            self._doubt = "no fault was injected; name kinds that apply to this scenario, or raise the budget"
        missed = self._batches.local.probes.missed_lines(self._exploration.hits) if self._exploration else []
        undecided = [name for name in self._guarantees if self._doubt or self._is_rarely_decided(name)]
        notes = [REJECTED] if self._is_rejected_anyway else []
        notes += [self._doubt] if self._doubt else []
        notes += shared
        caveats = self._recovered_after_s, list(self._outage_limits_s)
        return Counterexamples(self._guarantees, (), *facts, missed, undecided, notes, *caveats)

    def _is_rarely_decided(self, guarantee: str) -> bool:
        if not self._exploration:
            return False
        if guarantee == LIVE:
            return not (self._exploration.decided[LIVE] or self._is_rejected_anyway)
        return self._exploration.decided[guarantee] < FEWEST_DECIDED * self._runs.count
