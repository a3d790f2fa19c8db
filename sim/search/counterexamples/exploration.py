"""Choose the next runs from what the earlier ones have shown: time scales, and rare blocks and messages."""

import math
from collections import Counter
from collections.abc import Hashable, Mapping, Sequence
from random import Random

from sim.search.counterexamples import weights
from sim.search.counterexamples.pilots import Pilots
from sim.search.counterexamples.plans import SEEDS_OF_RANDOM_SYSTEMS, Plan, Planner
from sim.search.counterexamples.rules import RuleDrawer, Traits
from sim.search.counterexamples.run_classes import Origin, RunClass, RunClasses
from sim.search.counterexamples.schedules import ANY_MESSAGE, ROUND, FaultSchedule, Rule
from sim.search.counterexamples.timeouts import LONGEST_TIMER_S, longest_awaited_s, process_durations_s, store_timeouts
from sim.search.counterexamples.trials import Job, Trial, time_scale_s
from sim.search.counterexamples.weights import weighted

RUNS_WITH_SOUND_STORES, BUDGET_SHARE_WITH_SOUND_STORES = 100, 0.2
"""A store that loses data breaks most applications, so their other bugs are sought first."""
RUNS_THAT_ADD_SCALES = 100
"""Longer faults cause longer backoffs, which would add ever longer scales."""
RUNS_THAT_ALL_CHECK_LIVENESS = 20
FEWEST_DECIDED = 0.1
"""The share of the runs in which a check must be decided."""
TOLERATED_SHORTFALL = 2
"""By so many runs, scripts may fall short of that share by chance, if the pilot has decided the check."""
LARGEST_SEED = 10**6


class Exploration:
    def __init__(
        self,
        planner: Planner,
        random: Random,
        kinds: Sequence[str],
        pilots: Pilots,
        most_runs: int,
        outage_limits_s: Mapping[str, float],
    ) -> None:
        self._planner, self._random, self._kinds, self._pilots = planner, random, kinds, pilots
        sources = [name for name, one in planner.choices.items() if not one.params["script"]] or list(planner.choices)
        self._calls = [(source, endpoint) for source, endpoint in pilots.traffic.calls if source in sources]
        self._outage_limits_s = tuple(outage_limits_s.items())
        timeouts = [one for one in store_timeouts(planner.system.model) if one.store not in outage_limits_s]
        self.classes = RunClasses(pilots, timeouts, random)
        pilot, parameters_s = pilots.traffic, process_durations_s(planner.system.model)
        self.classes.add_timers([*pilot.delays_s, *pilot.expiries_s, *parameters_s])
        timers_s = [length_s for length_s in parameters_s if time_scale_s(length_s) not in pilot.expiries_s]
        self.longest_timer_s = longest_awaited_s([*pilot.delays_s, *timers_s])
        """The longest timer or lease of the user's code. The expiries of cache keys do not count."""
        self.settle_s, self.live_within_s = pilots.latency_s, 0.0
        """The times with which runs end. A violation is confirmed with the full times, and a false one raises these."""
        self.runs = 0
        self.decided = Counter[str]()
        """The number of runs that have decided each guarantee."""
        self.hits = Counter[Hashable]()
        """How often each trigger has occurred."""
        self._runs_with = Counter[Hashable]()
        self._decided_by_scripts = Counter[str]()
        self._sound_runs = min(RUNS_WITH_SOUND_STORES, int(BUDGET_SHARE_WITH_SOUND_STORES * most_runs))
        self._rollouts_s = 0.0, 0.0
        for trial in pilots.trials:
            self._count(trial)

    def add_rollouts(self, start_s: float, end_s: float) -> None:
        self._rollouts_s = start_s, end_s
        self.classes.add_rollouts(end_s)

    def learn(self, run_class: RunClass, trial: Trial) -> None:
        self.runs += 1
        self._count(trial)
        run_class.runs += 1
        run_class.cost += trial.cost
        if self.runs < RUNS_THAT_ADD_SCALES:
            self.classes.add_timers([*trial.delays_s, *trial.expiries_s])
            self.longest_timer_s = longest_awaited_s([self.longest_timer_s, *trial.delays_s])

    def _count(self, trial: Trial) -> None:
        self.hits.update(trial.counts)
        self._runs_with.update(trial.counts.keys())
        decided = {outcome.guarantee for outcome in trial.outcomes if not outcome.text}
        self.decided.update(decided)
        if trial.plan.operations is not None:
            self._decided_by_scripts.update(decided)

    def note_spent(self, share: float) -> None:
        """Let stores fail once enough of a budget of time or work is spent, however few runs that was."""
        if share >= BUDGET_SHARE_WITH_SOUND_STORES:
            self._sound_runs = 0

    def next_job(self, *, can_script: bool) -> tuple[RunClass, Job]:
        random, kinds = self._random, self._useful_kinds()
        if not can_script or (self._needs_more_operations() and random.random() < weights.UNDECIDED_TRAFFIC_CHANCE):
            run_class = self.classes.traffic
        else:
            run_class = self.classes.draw(kinds)
        job = self._scripted_job(run_class if run_class.scale_s else self.classes.draw(kinds, needs_scale=True), kinds)
        if run_class.origin is Origin.TRAFFIC:
            job = self._with_traffic(job)
        elif run_class.origin is Origin.ROLLOUTS:
            job = self._with_rollouts(job)
        checks_liveness = self.runs < RUNS_THAT_ALL_CHECK_LIVENESS or random.random() < weights.LIVENESS_CHANCE
        live_within_s = self.live_within_s if checks_liveness else 0.0
        plan = job.plan._replace(settle_s=round(self.settle_s, 6), live_within_s=live_within_s)
        return run_class, Job(plan, job.schedule)

    def _useful_kinds(self) -> Sequence[str]:
        spares_stores = not self._planner.system.model.directories or (self.hits and self.runs < self._sound_runs)
        is_useless = {"failover": spares_stores, "duplicate": ANY_MESSAGE not in self.hits}
        return [kind for kind in self._kinds if not is_useless.get(kind)] or self._kinds

    def _needs_more_operations(self) -> bool:
        """Return whether scripts are too short to decide some check, such as that of a large stock."""
        wanted = FEWEST_DECIDED * self.runs
        return any(
            self._decided_by_scripts[outcome.guarantee] < wanted - (0 if outcome.text else TOLERATED_SHORTFALL)
            for outcome in self._pilots.traffic.outcomes
        )

    def _scripted_job(self, run_class: RunClass, kinds: Sequence[str]) -> Job:
        random = self._random
        scale_s, length = self._draw_times(run_class)
        schedule = self._draw_schedule(scale_s, kinds, run_class.origin)
        seed = random.randint(1, SEEDS_OF_RANDOM_SYSTEMS if self._planner.is_random else LARGEST_SEED)
        duration_s = max(schedule.ready_s, schedule.faults_from_s) + 2 * schedule.latency_s + length * scale_s
        return Job(Plan(seed, round(duration_s, 4), self._planner.script_load, operations=()), schedule)

    def _draw_times(self, run_class: RunClass) -> tuple[float, float]:
        """Return the time scale of a run in seconds, and its length as a multiple of that."""
        factor: weights.Uniform = weights.SCALE_FACTOR
        length: weights.Uniform = weights.RUN_LENGTH
        if run_class.origin in (Origin.CLIENT_TIMEOUT, Origin.FAILOVER_TIMEOUT):
            factor, length = weights.TIMEOUT_SCALE_FACTOR, weights.TIMEOUT_RUN_LENGTH
        if run_class.scale_s > LONGEST_TIMER_S:
            # Outlast this timeout only narrowly. In a run of hours, keys would expire that are meant to outlive it.
            return run_class.scale_s * factor.low, length.low
        return run_class.scale_s * factor.draw(self._random), length.draw(self._random)

    def _with_traffic(self, job: Job) -> Job:
        random = self._random
        is_whole = self._needs_more_operations() or random.random() < weights.WHOLE_TRAFFIC_CHANCE
        duration_s = self._planner.system.model.run.duration_s if is_whole else self._pilots.traffic.plan.duration_s
        schedule = job.schedule._replace(
            most_operations=0,
            faults_from_s=weights.TRAFFIC_FAULTS_START.draw(random) * duration_s,
            scale_s=random.choice((job.schedule.scale_s, weights.TRAFFIC_SCALE * duration_s)),
        )
        return Job(Plan(job.plan.seed, duration_s), schedule)

    def _with_rollouts(self, job: Job) -> Job:
        start_s, end_s = self._rollouts_s
        duration_s = round(weights.ROLLOUT_LENGTH_FACTOR * end_s + job.plan.duration_s, 4)
        schedule = job.schedule._replace(
            bursts=weights.ROLLOUT_BURSTS,
            first_call=None,
            rules=job.schedule.rules[: weighted(self._random, weights.ROLLOUT_RULE_COUNTS)],
            faults_from_s=self._random.uniform(0.0, end_s),
        )
        return Job(job.plan._replace(duration_s=duration_s, rollouts_at_s=start_s), schedule)

    def _draw_schedule(self, scale_s: float, kinds: Sequence[str], origin: Origin) -> FaultSchedule:
        random, pilots = self._random, self._pilots
        call_weights = {call: weighted(random, weights.ENDPOINT_WEIGHTS) for call in self._calls}
        rarity = {trigger: math.sqrt(self._runs_with[trigger] / count) for trigger, count in self.hits.items()}
        drawer = RuleDrawer(random, kinds, call_weights, Traits(rarity, pilots.traffic.reads, pilots.has_heartbeats))
        rules = self._draw_rules(drawer, origin)
        schedule = FaultSchedule(
            seed=random.getrandbits(32),
            scale_s=scale_s,
            latency_s=pilots.latency_s,
            ready_s=pilots.ready_s * weights.START_FACTOR.draw(random),
            rules=rules,
            bursts=self._draw_bursts(rules),
            call_weights=tuple(call_weights.items()),
            has_one_key=random.random() < weights.ONE_KEY_CHANCE,
            outage_limits_s=self._outage_limits_s,
        )
        if random.random() < weights.FIRST_WRITE_CHANCE:
            written_s = schedule.ready_s + 2 * pilots.latency_s
            schedule = schedule._replace(faults_from_s=written_s, first_call=random.choice(drawer.writes))
        if random.random() < weights.BUSY_RUN_CHANCE:
            schedule = schedule._replace(bursts=weights.BUSY_RUN_BURSTS, most_operations=weights.BUSY_RUN_OPERATIONS)
        return schedule

    def _draw_rules(self, drawer: RuleDrawer, origin: Origin) -> tuple[Rule, ...]:
        if origin is Origin.FAILOVER_TIMEOUT:
            return drawer.rules(first_kind="failover")
        may_elect = origin is Origin.TIMER and self._pilots.has_heartbeats
        if may_elect and self._random.random() < weights.CHURN_CHANCE:
            return drawer.leader_churn() or drawer.rules()
        may_be_lease = origin is not Origin.LATENCY and self._planner.system.model.directories
        if may_be_lease and self._random.random() < weights.STALL_CHANCE:
            return drawer.stall() or drawer.rules()
        return drawer.rules()

    def _draw_bursts(self, rules: Sequence[Rule]) -> int:
        triggers = [rule.trigger for rule in rules if rule.visits]
        bursts = weighted(self._random, weights.BURST_COUNTS_WITH_VISITS if triggers else weights.BURST_COUNTS)
        return bursts if ROUND in triggers else max(bursts, 1)  # other triggers may need an operation to occur
