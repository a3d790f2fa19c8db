"""Capacity search (`dsim capacity`): find the highest load at which a claim holds."""

import math
from collections.abc import Callable, Sequence
from concurrent.futures import Executor
from dataclasses import replace
from datetime import timedelta
from functools import partial

import numpy as np

from sim.answer.judgements.claims import claim_sentence
from sim.core.address_space.limits import MemoryLimitError
from sim.core.errors import DsimError, ScenarioErrors, UndecidedError
from sim.core.statistics import Estimate
from sim.core.statistics.crossing import STEEP, ObjectiveExcess, interpolate_crossing_load
from sim.core.traffic import Closed
from sim.core.traffic.simple import Renewal, SteadyArrivals
from sim.engine.observed.run import Run
from sim.experiment.running.execution import check_plan, check_workers
from sim.experiment.selection.variant_resources import VariantResources
from sim.experiment.verdicts.judging import judge_claim
from sim.model import Model
from sim.model.reporting.claims import Claim
from sim.scenario import Scenario, scenario_of
from sim.scenario.analysis import Explanation, explain, words
from sim.scenario.analysis.outlook import Outlook, outlook
from sim.scenario.analysis.ranges import saturation_point
from sim.scenario.calls.jobs import flows_in
from sim.scenario.loader import ScenarioLike
from sim.scenario.variants.unknowns import CORNERS, Corner
from sim.search.budget import LONG_RUN_COST, EventLimitError, RunBudget
from sim.search.capacity.first_range import bracket, probe_loads
from sim.search.capacity.goals import CapacityGoal, read_goals
from sim.search.capacity.load_search import (
    LEAST,
    NEAR,
    SCOUT_REPLICATIONS,
    ClaimAlwaysHoldsError,
    ClaimNeverHoldsError,
    LoadSearch,
    LoadTrial,
)
from sim.search.capacity.long_run_loads import goal_budgets, goal_values, proven_load
from sim.search.capacity.results import Capacities, Capacity, LoadPoint, SearchProgress, load_factor
from sim.search.capacity.unknowns import CORNER_EXECUTIONS, POINT_EXECUTIONS, CapacityRange, limit_search_effort
from sim.search.confirmation import ClaimTrials, JudgedTrial, fresh_seed, runs_to_confirm
from sim.search.interim import report_interim
from sim.search.rare_faults.claims import long_run_claims
from sim.search.stability import NoBacklogGrowthGoal
from sim.search.trials import with_plan
from sim.search.work import is_large_system

REPLICATIONS = 5
"""Minimum initial number of replications, enough for a confidence interval."""
STEP_BACK = 0.02
"""Share by which the load is first reduced when confirmation runs refute the capacity found. Each further reduction is
twice as large, up to a half."""
_DEFAULT_RUNS, _LARGE_RUNS = 1000, 9
"""The default budget for a variant, and that for a large system, whose loads get one run each."""
_LARGE_MEASURED_S, _LARGE_START = 20.0, 0.6
"""The measured time of a large, steady system's runs, and its first load as a share of the saturation load."""
_PROBE_EVENTS = 4.0
"""A run for the first range is aborted beyond this multiple of the first run's events per request."""


class UnfinishedSearchError(ScenarioErrors, UndecidedError):
    """No capacity was found, because the budget ended first, or because the long run proves no load."""


def find_capacity(
    scenario: ScenarioLike,
    claim: str,
    *,
    variants: Sequence[str] | None = None,
    replications: int | None = None,
    seed: int | None = None,
    workers: int | None = None,
    executor: Executor | None = None,
    progress: Callable[[SearchProgress], None] = lambda attempt: None,
    budget: int | str | timedelta | None = None,
) -> Capacities:
    """Find the highest load at which a claim holds, for each variant.

    If the runs see too few faults, a claim must hold in the long run, with its whole interval.

    Args:
        scenario: a scenario, the path of its file, or the name of a gallery scenario.
        claim: `[source.]metric < quantity`, several joined by `and`.
        variants: the names of the variants to search; by default all.
        replications: the initial number of runs per load, instead of the scenario's own. More are added, up to
            four times as many, until the capacity is known to 2 %. It is then confirmed on fresh seeds.
        seed, workers, executor: see `run_scenario`.
        progress: called repeatedly with the state of the search.
        budget: `200runs`, `60s` or `5x` for each variant. If it ends first, or after Ctrl-C, the answer is the range
            known so far. By default 1,000 runs; for a large system, 9 short ones.
    Raises: DsimError for a claim that cannot be searched for, or if no variant has a capacity.
    """
    replications, seed = check_plan(replications, seed)
    runners = check_workers(workers, executor)
    scenario = scenario_of(scenario)
    variants = [variants] if isinstance(variants, str) else variants
    names = list(dict.fromkeys(variants or scenario.variants))
    models = {name: scenario.resolve(name) for name in names}
    if not all(model.sources for model in models.values()):
        raise DsimError(
            "traffic: is missing, so there is no load to raise; add traffic, or sweep a process's parameter"
        )
    goals = {
        name: read_goals(
            claim,
            [s.name for s in model.sources],
            scenario.variants,
            model.consumers,
            flows_in(model),
            model.regional_users,
        )
        for name, model in models.items()
    }
    found, without, is_interrupted, is_unfinished = [], {}, False, False
    for name, model in models.items():
        first = replications or max(model.run.replications, REPLICATIONS)
        if is_interrupted:
            without[name] = f"{name}: not searched, because of the interrupt"
            continue
        runs = RunBudget.parse(
            max(_DEFAULT_RUNS, 100 * first) if budget is None else budget, _DEFAULT_RUNS, runners, lambda _: None
        )
        search = partial(_CapacitySearch, scenario, goals[name], seed, runs, progress)
        limit = outlook(scenario, name) if scenario.unknowns_in(name) or scenario.recorded else None
        try:
            if limit and limit.unknowns:
                capacity = _search_across_unknowns(scenario, name, search, first, limit)
            else:
                capacity = search(model).find_capacity(first, may_economize=budget is None and replications is None)
            found.append(replace(capacity, outlook=limit))
        except MemoryLimitError:
            raise
        except DsimError as error:
            without[name] = str(error)
            is_unfinished |= runs.left <= 0 or isinstance(error, UndecidedError)
            if not runs.is_interrupted:
                report_interim(f"no capacity was found for {name}", name)
        is_interrupted = runs.is_interrupted
    if is_interrupted and not found:
        raise KeyboardInterrupt
    if not found:
        raise (UnfinishedSearchError if is_unfinished else ScenarioErrors)(list(without.values()))
    found.sort(key=lambda one: (one.values == "pessimistic", one.amount, one.users.value), reverse=True)
    return Capacities(scenario.name, claim, tuple(found), without, is_interrupted, _variant_order=scenario.variants)


def _search_across_unknowns(
    scenario: Scenario, variant: str, search: Callable[..., _CapacitySearch], replications: int, limit: Outlook
) -> Capacity:
    """Search for the capacity with the most plausible values of the uncertain parameters, and then more coarsely with
    all of them pessimistic and with all optimistic. Raises: DsimError as `find_capacity` does."""
    model = scenario.resolve(variant)
    try:
        point = search(model, POINT_EXECUTIONS if math.isfinite(limit.saturation.value) else CORNER_EXECUTIONS)
        found = point.find_capacity(replications)
    except DsimError as error:
        raise DsimError(f"{error} (with the most plausible values of the unknowns)") from None
    runs = {"pessimistic": min(replications, REPLICATIONS), "optimistic": min(replications, SCOUT_REPLICATIONS)}
    corners: dict[Corner, Capacity | None] = {}
    for corner in CORNERS:
        other = scenario.at_corner(variant, corner).model
        try:
            is_same = other == model
            corners[corner] = (
                found if is_same else search(other, CORNER_EXECUTIONS, is_coarse=True).find_capacity(runs[corner])
            )
        except MemoryLimitError:
            raise
        except DsimError:
            if point.trials.budget.left <= 0:
                return replace(
                    found, values="most plausible", stopped_after=point.trials.budget.spent, confirmation=None
                )
            corners[corner] = None  # no load meets the claim
    ends = [found, *filter(None, corners.values())]
    limits = [end.amount for end in ends if end.is_limit]
    low = 0.0 if None in corners.values() else min(limits or [end.amount for end in ends])
    high = max(limits) if len(limits) == len(ends) else math.inf
    if found.declared_per_s and all(end.is_limit or end.amount < limit.saturation.high for end in ends):
        # The analysis bounds what a coarse search overshoots, and what was too much work to simulate.
        high = max(min(high, limit.saturation.high), found.amount, low)
    causes = limit.saturation.depends_on or scenario.unknowns_in(variant)
    unit = "/s" if found.declared_per_s else " users"
    across = CapacityRange(found.amount if found.is_limit else math.inf, low, high, unit, causes)
    if not found.is_limit and corners["pessimistic"] is not None:
        return replace(corners["pessimistic"], across=across, values="pessimistic")
    return replace(found, across=across, values="most plausible")


class _CapacitySearch:
    """The capacity search for one variant."""

    def __init__(
        self,
        scenario: Scenario,
        goals: tuple[CapacityGoal, ...],
        seed: int | None,
        budget: RunBudget,
        progress: Callable[[SearchProgress], None],
        model: Model,
        executions: int | None = None,
        *,
        is_coarse: bool = False,
    ) -> None:
        """Set up the search. With `executions`, runs are limited to about that many handler executions, and finding no
        limit is not an error."""
        self.model, self.goals, self.progress = with_plan(model, seed=seed), goals, progress
        self.trials = ClaimTrials(scenario, [goal.claim for goal in goals], budget)
        self.explained: Explanation = explain(model)
        opened = [source for source in self.explained.sources if source.users is None]
        self.declared_per_s = sum(source.rate_per_s for source in opened)
        self.declared_users = sum(source.users or 0 for source in self.explained.sources)
        self.points: dict[float, LoadPoint] = {}
        self.unstable: dict[float, str] = {}
        """For each load, the traffic class or queue whose backlog grew most."""
        self.only_unstable: set[float] = set()
        """The loads that fail although the claim is met."""
        self.fresh_runs: dict[float, int] = {}
        """For each load, the number of confirmation runs that the budget allows."""
        self.probes: dict[float, tuple[LoadTrial, JudgedTrial]] = {}
        """The single runs that give the first range, by load."""
        self.runs: dict[float, Sequence[Run]] = {}
        """The runs of each load so far, to which further replications are added."""
        self.may_need_long_runs = bool(long_run_claims(self.trials.claims, self.model))
        self.is_corner = is_coarse
        self.is_open = bool(opened)
        self.is_coarse, self.ceiling, self.most = is_coarse, math.inf, self.explained.factor
        if executions is not None:
            self.model, self.ceiling = limit_search_effort(self.model, self.explained, executions)
            if (point := saturation_point(model)).is_contended:
                self.most = point.rate_per_s / sum(source.rate_per_s for source in self.explained.sources)

    def find_capacity(self, replications: int, *, may_economize: bool = False) -> Capacity:
        """Return the capacity or, if the budget ends first, what is known of it."""
        start = 0.0
        if is_rough := may_economize and is_large_system(sum(one.rate_per_s for one in self.explained.endpoints)):
            self.model, self.is_coarse, replications = _shortened(self.model), True, 1
            self.trials.budget.limit = _LARGE_RUNS * (1 + LONG_RUN_COST if self.may_need_long_runs else 1)
            start = _LARGE_START * self.most if math.isfinite(self.most) else 1.0
        ending = "the time ran out" if math.isfinite(self.trials.budget.seconds) else "the budget ended"
        if self.may_need_long_runs:  # even the first long run may take minutes
            self.trials.budget.start_pacing()
        with self.trials.budget.until_stopped():
            found = self._search(replications, start)
            if not is_rough:
                return found
        return self._partial_capacity(ending)

    def _partial_capacity(self, ending: str) -> Capacity:
        """Return the range that is known. Raises: DsimError, which starts with `ending`, if no load has passed."""
        self.search.replications, spent = 1, self.trials.budget.spent
        for load in self._known_range():
            if load is not None and load not in self.search.trials:
                self.search.trials[load], self.points[load] = self._evaluate_load(load, self.probes[load][1])
        below, above = self.search.bracketing_trials()
        if below is None:
            known = ", before any load was decided"
            if above:
                verb = "is undecided" if self.points[above.load]._is_undecided else "fails"
                known = f"; the claim {verb} at {words.format_percentage(above.load)} of the file's load"
            if self.trials.budget.is_interrupted:
                raise DsimError(f"{self.model.variant}: interrupted after {spent} runs{known}")
            raise DsimError(f"{self.model.variant}: {ending} after {spent} runs{known}; raise --budget")
        self.search.trials = {trial.load: trial for trial in (below, above) if trial}
        found = self._capacity(Estimate(below.load, below.load, (above or below).load), is_limit=above is not None)
        return replace(found, replications=below.replications, stopped_after=spent)

    def _known_range(self) -> tuple[float | None, float | None]:
        """Return the loads that enclose the capacity. Single runs count only where the search has not been yet."""
        outcomes = {load: trial.worst_log_excess < 0.0 for load, trial in self.search.trials.items()}
        holds, fails = bracket(outcomes)
        for load, (trial, _) in self.probes.items():
            if (holds or 0.0) * NEAR < load < (fails or math.inf) / NEAR:
                outcomes[load] = trial.worst_log_excess < 0.0
        return bracket(outcomes)

    def _report_range(self, holds: float | None, fails: float | None) -> None:
        def amount(load: float) -> str:
            rate = [words.format_rate(load * self.declared_per_s)] if self.is_open else []
            users = [f"{load * self.declared_users:,.0f} users"] if self.declared_users else []
            return " plus ".join(rate + users)

        above = "is undecided" if fails in self.points and self.points[fails]._is_undecided else "fails"
        if fails in self.only_unstable:
            above = "the system is unstable"
        known = [f"{verb} at {amount(load)}" for verb, load in (("holds", holds), (above, fails)) if load]
        if known and not self.is_corner:
            name, claim = self.model.variant, " and ".join(goal.claim.text for goal in self.goals)
            values = " with the most plausible values" if self.trials.scenario.unknowns_in(name) else ""
            report_interim(f"in {name}{values}, {claim} {' and '.join(known)}", name)

    def _probe(self, load: float) -> bool:
        """Return whether the claim holds in one run. A run that explodes, as in a retry storm, is discarded."""
        budget = self.trials.budget
        if self.probes and load > (lowest := min(self.probes)):
            budget.events_per_run = _PROBE_EVENTS * self.probes[lowest][1].results.runs[0].events * load / lowest
        try:
            judged = self.trials.judge(with_plan(self._start_load(load), replications=1))
        except EventLimitError:
            return False
        finally:
            budget.events_per_run = math.inf
        self.probes[load] = (trial := self._load_trial(load, judged, math.nan)), judged
        self.runs[load] = judged.results.runs
        budget.start_pacing()
        return trial.worst_log_excess < 0.0

    def _search(self, replications: int, start: float) -> Capacity:
        users = None if self.is_open else self.declared_users
        self.search = LoadSearch(
            self._try_load,
            self.most,
            replications,
            users,
            not self.is_open,
            ceiling=self.ceiling,
            is_coarse=self.is_coarse,
            _start=start,
        )
        if not (self.is_coarse or self.may_need_long_runs):  # a long run is too slow for a first range
            probe_loads(self.search, self._probe)
        is_limit = True
        try:
            load = self.search.find_highest_load()
        except ClaimNeverHoldsError:
            error = UndecidedError if self.points[min(self.search.trials)]._is_undecided else DsimError
            raise error(self._fails_at_all_loads_message()) from None
        except ClaimAlwaysHoldsError:
            if math.isinf(self.ceiling):
                raise DsimError(self._holds_at_all_loads_message()) from None
            highest = max(self.points)
            load, is_limit = Estimate(highest, highest, highest), False
        self.runs.clear()
        found = self._capacity(load, is_limit=is_limit)
        if is_limit and found.is_long_run(found.binding):
            found = replace(found, load=proven_load(found.curve))
        return self._confirm_capacity(found, replications) if is_limit and not self.is_coarse else found

    def _capacity(self, load: Estimate, *, is_limit: bool) -> Capacity:
        curve = tuple(self.points[at] for at in sorted(self.points))
        return Capacity(
            self.model.variant,
            load,
            self.declared_per_s,
            self.declared_users,
            self.goals,
            self._first_failing_goal(self.search.bracketing_trials()[1]) if is_limit else self.goals[0],
            curve,
            self.search.replications,
            self.explained,
            tuple(service.name for service in self.model.services if service.most > len(service.instances)),
            is_limit=is_limit,
        )

    def _confirm_capacity(self, found: Capacity, replications: int) -> Capacity:
        """Rerun the load that was found on fresh seeds, and lower it until the claim is not refuted.

        At the limit itself the claim is undecided, so only a clear failure or instability counts against a load. A
        long-run claim must hold, because these runs add no evidence for it.
        """
        runs = max(self.fresh_runs[found.at.load], replications)
        load, step, refuted = self._whole_users(found.load.value), STEP_BACK, list[LoadPoint]()
        while True:
            fresh = self.trials.confirm(self._start_load(load), runs)
            trial, point = self._evaluate_load(load, fresh)
            is_refuted = fresh.instability or fresh.unestimated or any(one.status == "fails" for one in fresh.judged)
            if point.holds or not (is_refuted or point._is_undecided):
                break
            refuted.append(point)
            found = replace(found, binding=self._first_failing_goal(trial))
            self.search.trials[load], self.points[load] = trial, point  # for a partial answer
            load, step = self._whole_users(load * (1.0 - step)), min(2.0 * step, 0.5)
            if load < LEAST:
                raise DsimError(
                    f"{self.model.variant}: no load was confirmed: "
                    f"even at {words.format_percentage(point.load)} of the "
                    f"file's load, {point.instability or 'the claim fails'} "
                    f"over {point.replications} fresh runs (--seed {fresh_seed(self.model.run.seed)})"
                )
        if not refuted:
            return replace(found, confirmation=fresh.confirmation)
        kept = [old for old in found.curve if (old.load < load if old.holds else old.load > load)]
        curve = {one.load: one for one in (*kept, *refuted, replace(point, holds=True))}
        return replace(
            found,
            load=Estimate(load, min(load, found.load.low), refuted[-1].load),
            curve=tuple(sorted(curve.values(), key=load_factor)),
            confirmation=fresh.confirmation,
            refuted_load=found.load.value,
        )

    def _whole_users(self, load: float) -> float:
        """Round a load factor down so that it gives a whole number of users, if all traffic is closed-loop."""
        return load if self.is_open else math.floor(load * self.declared_users + 1e-9) / self.declared_users

    def _try_load(self, load: float, replications: int) -> LoadTrial:
        """Simulate one load of the capacity search, with the same random numbers as every other load."""
        model = with_plan(self._start_load(load), replications=replications)
        judged = self.trials.judge(model, self.runs.get(load, ()), partial(self._fails_by_far, load, replications))
        self.runs[load] = judged.results.runs
        trial, self.points[load] = self._evaluate_load(load, judged)
        self.search.has_long_runs |= bool(self.points[load].long_run)
        self.fresh_runs[load] = runs_to_confirm(judged.results.runs, None)
        self.trials.budget.start_pacing()
        return trial.extended_to(replications)

    def _fails_by_far(self, load: float, replications: int, so_far: JudgedTrial) -> bool:
        """Return whether a load fails even if its other runs are flawless, and is too far from the limit to locate it
        by interpolation."""
        trial = self._load_trial(load, so_far, math.nan)
        is_decided_by_runs = [*(goal.claim not in so_far.unestimated for goal in self.goals), True]
        log_excess = replace(trial, excess=trial.excess[is_decided_by_runs]).worst_log_excess
        return log_excess > max(STEEP, math.log(replications / trial.replications))

    def _start_load(self, load: float) -> Model:
        """Return the model at a load, and report the progress of the next runs under that load."""
        name, (holds, fails) = self.model.variant, self._known_range()
        self._report_range(holds, fails)
        self.trials.budget.watch = lambda reached: self.progress(SearchProgress(name, load, holds, fails, reached))
        return scenario_at_load(self.trials.scenario, self.model, load).models[name]

    def _load_trial(self, load: float, judged: JudgedTrial, throughput_per_s: float) -> LoadTrial:
        measured = goal_budgets(self.goals, judged)
        self.only_unstable.discard(load)
        if judged.instability and not any(one.status == "fails" for one in judged.judged):
            self.only_unstable.add(load)
        return LoadTrial(load, np.array([*measured, judged.stability.budgets]).transpose(0, 2, 1), throughput_per_s)

    def _evaluate_load(self, load: float, judged: JudgedTrial) -> tuple[LoadTrial, LoadPoint]:
        results, self.unstable[load] = judged.results, judged.stability.subject
        offered_per_s, throughput_per_s = (
            judge_claim(results, Claim("", rate, ">", 0.0), self.model.variant).value.value
            for rate in ("offered", "throughput")
        )
        trial = self._load_trial(load, judged, throughput_per_s)
        return trial, LoadPoint(
            load,
            offered_per_s,
            throughput_per_s,
            goal_values(judged),
            trial.worst_log_excess < 0.0,
            len(results.runs),
            VariantResources(results, self.model.variant).busiest,
            results.fates(),
            judged.instability,
            tuple(one for one in judged.judged if one.is_long_run),
            judged.stability.is_collapse,
        )

    def _first_failing_goal(self, failed: LoadTrial | None) -> CapacityGoal | NoBacklogGrowthGoal:
        """Return the goal that fails at the lowest load, or the stability condition if only that `failed`."""
        if failed and replace(failed, excess=failed.excess[:-1]).worst_log_excess < 0.0:
            return NoBacklogGrowthGoal(self.unstable[failed.load])
        known = self.search.completed_trials()
        loads, arrays = np.array([t.load for t in known]), np.stack([t.excess.sum(axis=2) for t in known], axis=2)
        at = [interpolate_crossing_load(loads, ObjectiveExcess(*excess[:, :, None]).log_excess()) for excess in arrays]
        return self.goals[int(np.argmin(at[:-1]))]

    def _fails_at_all_loads_message(self) -> str:
        trial = min(self.search.trials.values(), key=load_factor)
        excess = [sums[0].sum() / max(sums[1].sum(), 1.0) for sums in trial.excess[: len(self.goals)]]
        number = int(np.argmax(excess))
        goal, value = self.goals[number], self.points[trial.load].values[number]
        for judged in self.points[trial.load].long_run:
            if judged.claim == goal.claim and excess[number] >= 1.0:
                verb = "meets" if judged.status == "fails" else "is proven to meet"
                return (
                    f"{self.model.variant}: no load {verb} {goal.claim.text}: even at "
                    f"{words.format_percentage(trial.load)} of the file's load, {claim_sentence(judged)}; "
                    "dsim run gives the downtime by cause"
                )
        reason = "the work alone takes that long" if goal.is_latency else "the load is not the cause"
        if goal.is_latency and math.isinf(value.value):
            reason = "too many requests fail whatever the load; ask for errors, or for a lower percentile"
        if self.model.faults:
            reason = (
                "the scenario's faults occur at every load; --set failures=null leaves them out, "
                "and dsim run shows where requests fail"
            )
        if excess[number] < 1.0:
            reason = f"that meets the claim, but {self.points[trial.load].instability}"
        return (
            f"{self.model.variant}: no load meets {goal.claim.text}: "
            f"even at {words.format_percentage(trial.load)} of the "
            f"file's load, {goal.metric} is {goal.format_value(value.value)}; {reason}"
        )

    def _holds_at_all_loads_message(self) -> str:
        most = max(self.points.values(), key=load_factor)
        text = " and ".join(goal.claim.text for goal in self.goals)
        return (
            f"{self.model.variant}: {text} holds at every load that was tried, up to "
            f"{words.format_rate(most.offered_per_s)}, of which {words.format_rate(most.throughput_per_s)} "
            f"succeed; ask for "
            "something that overload breaks, e.g. 'availability >= 99%'"
        )


def _shortened(model: Model) -> Model:
    """Return a model with a short measured time, unless something happens in it."""
    plan = model.run
    is_steady = all(isinstance(source.arrivals, SteadyArrivals | Renewal | Closed) for source in model.sources)
    if not is_steady or plan.warmup_auto or model.faults or any(one.is_disturbance for one in model.components):
        return model
    duration_s = min(plan.duration_s, plan.warmup_s + max(_LARGE_MEASURED_S, 10 * plan.window_s))
    return with_plan(model, duration_s=duration_s, spans=())


def scenario_at_load(scenario: Scenario, model: Model, load: float) -> Scenario:
    """Return one variant with its arrival rates multiplied by `load`, the same random numbers, and recording off."""
    sources = tuple(replace(source, arrivals=source.arrivals.scaled(load)) for source in model.sources)
    changed = with_plan(replace(model, sources=sources))
    return replace(scenario, variants=(model.variant,), models={model.variant: changed})
