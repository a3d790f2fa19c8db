"""`sim.rank`: order the numbers of a scenario by their effect on a metric.

Morris screening (SALib) varies all numbers together and picks the candidates. Each candidate is then varied alone,
on fresh requests, which gives its effect at the file's values with a confidence interval.
"""

import math
import re
import warnings
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import Executor
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import timedelta
from functools import partial
from typing import Any

import numpy as np

from sim.core.errors import DsimError, ScenarioErrors
from sim.core.statistics import Estimate, mean_estimate
from sim.engine.measures import Measure
from sim.engine.observed.run import Run
from sim.experiment.long_run.budget import SHARES
from sim.experiment.metrics.estimates import Estimates
from sim.experiment.running.execution import check_plan, check_workers
from sim.experiment.verdicts.judging import claim_estimate
from sim.model import Model
from sim.scenario import Scenario, scenario_of
from sim.scenario.loader import ScenarioLike
from sim.scenario.variants.unknowns import Corner
from sim.scenario.yaml.tree import YamlList, YamlMapping
from sim.search.budget import BudgetSpentError, RunBudget
from sim.search.confirmation import fresh_seed
from sim.search.decisions.ranking import STEP, NumberEffect, Ranking
from sim.search.interim import report_interim
from sim.search.objectives import measure_input, read_metric
from sim.search.rare_faults.claims import sees_too_few_faults
from sim.search.system import LintedSystem
from sim.search.trials import outline_of, trial_model, with_plan

DEFAULT_BUDGET = 240
SECTIONS = ("traffic", "services", "stores", "nodes", "network", "defaults", "registry", "failures")
NOT_NUMBERS = frozenset({"slo", "to", "zones", "zone", "seed", "labels", "currency", "at"})
"""Keys below which numbers are objectives, names, moments, or shares that must add up."""
FRACTIONAL_KEYS = frozenset({"cores", "request", "limit", "speed", "factor"})
PAIRED_RUNS = 4
MIN_CANDIDATES = 5
MAX_TRAJECTORIES = 10
MIN_ALIKE = 4
"""From this many parts with the same setting on, one resolved model checks the changed values of all of them."""
NUMBER = re.compile(r"(?<![\w.@-])[0-9]+(?:\.[0-9]+)?(?=[a-zA-Zµ%/]*(?:[\s,)/]|$))")


@dataclass(frozen=True, slots=True)
class Factor:
    """A number of the file, with a lower and a higher value. One of them is the file's own if the other is invalid."""

    key: str
    own: str
    low: str
    high: str
    log_span: float
    """The logarithm of the ratio between the higher and the lower number."""


def rank_numbers(
    scenario: ScenarioLike,
    metric: str,
    *,
    variant: str | None = None,
    budget: int | str | timedelta = DEFAULT_BUDGET,
    seed: int | None = None,
    workers: int | None = None,
    executor: Executor | None = None,
    progress: Callable[[str], None] = lambda text: None,
) -> Ranking:
    """Order the numbers of a scenario by their effect on a metric, and its unknowns by the value of measuring them.

    An effect is the change of the metric when one number rises by 10 %. Ctrl-C returns what is known so far.

    Args:
        metric: a metric of claims, optionally of one traffic class: `p99`, `shoppers.availability`.
        variant: by default the baseline.
        budget: runs (`200` or `200runs`), a wall time (`60s`) or a multiple (`5x`). More narrows the intervals.
        seed, workers, executor: as for `sim.run`.
        progress: called repeatedly with a line about the state of the search.
    Raises: DsimError if the metric is unknown, or cannot be measured in this scenario.
    """
    _, seed = check_plan(None, seed)
    runs = RunBudget.parse(budget, DEFAULT_BUDGET, check_workers(workers, executor), progress)
    runs.activity = "measuring the file's design"
    scenario = scenario_of(scenario)
    name = variant or scenario.baseline
    model = trial_model(scenario, name, seed=seed)
    measure, source = read_metric(metric, [entry.name for entry in model.sources], model.consumers)
    if runs.limit < 3 * PAIRED_RUNS:
        raise DsimError(f"budget: got {budget}; must be at least {3 * PAIRED_RUNS} runs")
    study = _SensitivityStudy(scenario, name, runs.settle_warmup(model), measure, source, runs)
    (values,) = study.values([study.model], range(PAIRED_RUNS))
    if not np.isfinite(values).all():
        reason = measure.infinite if np.isinf(values).any() else "not measured in this scenario"
        raise DsimError(f"{metric}: is {reason}, so no effect on it can be measured; rank by availability instead")
    runs.start_pacing()
    report_interim(f"{metric} is {measure.text(mean_estimate(values.tolist()))}; no number has been varied")
    factors = list(study.factors())
    ranking = Ranking(scenario.name, metric, measure, mean_estimate(values.tolist()), len(factors), runs.limit)
    ranking = replace(ranking, has_rare_faults=study.has_rare_faults)
    try:
        ranking = replace(ranking, unknowns=study.unknown_effects())
        screening = study.screen(factors)
        ranking = replace(ranking, screening=screening)
        if screening is not None:
            factors.sort(key=lambda factor: -screening[factor.key])
        if screening is not None or 2 * PAIRED_RUNS * len(factors) <= runs.left:
            ranking = replace(ranking, effects=study.effects(factors))
    except BudgetSpentError:
        pass  # the wall time is over; the ranking says that it is incomplete
    except KeyboardInterrupt:
        screened = ranking.screening or study.elementary_effects or None
        ranking = replace(ranking, is_interrupted=True, effects=study.measured, screening=screened)
    return replace(ranking, runs=runs.spent)


@dataclass
class _SensitivityStudy:
    scenario: Scenario
    variant: str
    model: Model
    measure: Measure
    source: str | None
    budget: RunBudget
    measured: tuple[NumberEffect, ...] = ()
    """The effects that have been measured so far, the largest first."""
    elementary_effects: dict[str, float] = field(default_factory=dict)
    """The latest absolute change per 10 % of each number that the screening has reached."""
    has_rare_faults: bool = False
    """Whether the metric is an availability, and the runs of the file's design see too few faults to measure it."""
    _valid_together: set[tuple[str, str]] = field(default_factory=set)
    """The keys and changed values that are valid beside the same change of all other such parts."""

    def values(
        self,
        models: Sequence[Model],
        replications: range,
        seed: int | None = None,
        on_row: Callable[[int, np.ndarray], None] = lambda index, row: None,
    ) -> np.ndarray:
        """Return the metric of each run, with shape (models, replications). A run that stopped is infinitely bad.

        `on_row` receives the index and the values of each model as soon as its runs have finished.
        """
        plan, found = self.model.run, np.full((len(models), len(replications)), np.nan)
        seed = plan.seed if seed is None else seed
        planned = [with_plan(model, seed=seed, warmup_s=plan.warmup_s, spans=()) for model in models]

        def take(index: int, runs: list[Run]) -> None:
            facts = outline_of(planned[index])
            for column, run in enumerate(runs):
                value = claim_estimate(self.measure, Estimates(measure_input([run], facts, self.source))).value
                found[index, column] = math.inf if run.stopped and self.measure.unit == "time" else value
            if models[index] is self.model and self.measure.name in SHARES:
                self.has_rare_faults = sees_too_few_faults(self.model, runs)
            on_row(index, found[index])

        self.budget.run(planned, replications, take)
        return found

    def factors(self) -> Iterator[Factor]:
        """Yield each number of the file that has a valid neighbour."""
        tree = LintedSystem(self.scenario, self.variant, "").yaml_tree
        sections = (*SECTIONS, "prices") if self.measure.is_cost else SECTIONS
        scalars = [pair for name in sections if name in tree for pair in _scalars(tree[name], name)]
        self._check_together(scalars)
        for key, text in scalars:
            self.budget.progress(f"checking {key}")
            yield from self._factor_of(key, text)

    def _check_together(self, scalars: Sequence[tuple[str, str]]) -> None:
        """Check the same step of the same setting in many parts at once. A model for each would take quadratic time."""
        alike: dict[tuple[int | str, ...], dict[str, str]] = {}
        for key, text in scalars:
            if match := NUMBER.search(text):
                section, *path = key.split(".")
                for side, amount in enumerate(_neighbours(key, match)):
                    if changed := _with_amount(match, amount):
                        alike.setdefault((side, section, *path[1:]), {})[key] = changed
        for overrides in alike.values():
            if len(overrides) >= MIN_ALIKE and self._resolve(overrides) is not None:
                self._valid_together.update(overrides.items())

    def _factor_of(self, key: str, text: str) -> Iterator[Factor]:
        if not (match := NUMBER.search(text)):
            return
        ends = [self._valid_end(key, match, amount) for amount in _neighbours(key, match)]
        if _is_count(match) and ends[0] == ends[1]:
            ends[0] = self._valid_end(key, match, float(match[0]) - 1)
        if ends[0] != ends[1]:
            yield Factor(key, text, ends[0][1], ends[1][1], math.log(ends[1][0] / ends[0][0]))

    def _valid_end(self, key: str, match: re.Match[str], amount: float) -> tuple[float, str]:
        """Return an amount and the text that has it in place of the file's number; if invalid, the file's own."""
        changed = _with_amount(match, amount)
        is_valid = changed and ((key, changed) in self._valid_together or self._resolve({key: changed}) is not None)
        return (amount, changed) if is_valid else (float(match[0]), match.string)

    def _resolve(self, overrides: Mapping[str, str]) -> Model | None:
        with suppress(ScenarioErrors):
            return self.scenario.resolve(self.variant, overrides)
        return None

    def screen(self, factors: Sequence[Factor]) -> dict[str, float] | None:
        """Return Morris's μ* of each factor per 10 %, or None if screening is unnecessary or unaffordable."""
        affordable = (self.budget.left - 2 * PAIRED_RUNS * MIN_CANDIDATES) // (len(factors) + 1)
        if affordable < 1 or 2 * PAIRED_RUNS * len(factors) <= self.budget.left:
            return None
        from SALib.analyze import morris as analysis
        from SALib.sample import morris as sampling

        count = min(max(self.budget.left // 2 // (len(factors) + 1), min(affordable, 2)), MAX_TRAJECTORIES)
        problem = {"num_vars": len(factors), "names": [f.key for f in factors], "bounds": [[0, 1]] * len(factors)}
        points = sampling.sample(problem, count, num_levels=2, seed=self.model.run.seed)
        results = []
        for number, trajectory in enumerate(np.split(points, count)):  # each trajectory has its own requests
            self.budget.activity = f"screening {len(factors)} numbers ({number + 1} of {count})"
            models = [self._screening_model(factors, point) for point in trajectory]
            on_row = partial(self._record_step, factors, trajectory, {})
            results.append(self.values(models, range(number, number + 1), on_row=on_row)[:, 0])
        values = np.concatenate(results)
        worst = 2.0 * np.max(values, where=np.isfinite(values), initial=0.0)
        with np.errstate(all="ignore"), warnings.catch_warnings(action="ignore"):  # one trajectory has no variance
            found = analysis.analyze(
                problem, points, np.nan_to_num(values, nan=0.0, posinf=worst), num_levels=2, seed=1
            )
        return {f.key: _per_step(f, float(mu)) for f, mu in zip(factors, found["mu_star"], strict=True)}

    def _record_step(
        self, factors: Sequence[Factor], trajectory: np.ndarray, known: dict[int, float], index: int, row: np.ndarray
    ) -> None:
        """Compare a point of a trajectory with its finished neighbours, each of which differs in one factor."""
        known[index] = float(row[0])
        for other in (index - 1, index + 1):
            if (change := abs(known[index] - known.get(other, math.nan))) >= 0.0:
                factor = factors[int(np.argmax(trajectory[index] != trajectory[other]))]
                self.elementary_effects[factor.key] = _per_step(factor, change)
        if any((effects := self.elementary_effects).values()):
            report_interim(f"screening suggests {max(effects, key=effects.__getitem__)}")

    def _screening_model(self, factors: Sequence[Factor], point: np.ndarray) -> Model:
        """Return the model at a point of the screening. A value that contradicts another keeps the file's value."""
        self.budget.progress(self.budget.activity)
        overrides = {f.key: _screening_end(f) for f, level in zip(factors, point, strict=True) if level > 0.5}
        while True:
            try:
                return self.scenario.resolve(self.variant, overrides)
            except ScenarioErrors as error:
                del overrides[next((key for key in overrides if key in error.messages[0]), next(iter(overrides)))]

    def effects(self, factors: Sequence[Factor]) -> tuple[NumberEffect, ...]:
        """Return the effects of as many of the first factors as the budget allows, the largest first."""
        factors = factors[: self.budget.left // (2 * PAIRED_RUNS)]
        if self._valid_together:  # these values are now applied alone
            self._valid_together.clear()
            factors = [checked for factor in factors for checked in self._factor_of(factor.key, factor.own)]
        self.budget.activity = f"measuring {len(factors)} numbers"
        models = [self.scenario.resolve(self.variant, {f.key: text}) for f in factors for text in (f.low, f.high)]
        rows: dict[int, np.ndarray] = {}
        found: dict[int, NumberEffect] = {}

        def on_row(index: int, row: np.ndarray) -> None:
            rows[index], number = row, index // 2
            if 2 * number in rows and 2 * number + 1 in rows:
                factor = factors[number]
                change = _paired_change(rows[2 * number], rows[2 * number + 1], math.log1p(STEP) / factor.log_span)
                found[number] = NumberEffect(factor.key, factor.own, factor.low, factor.high, change)
                self.measured = tuple(found[at] for at in sorted(found, key=lambda at: (-found[at].size, at)))
                if first := next((effect for effect in self.measured if effect.is_significant), None):
                    report_interim(f"of the numbers measured, {first.key} matters most")

        self.values(
            models, range(self.budget.left // max(len(models), 1))[:40], fresh_seed(self.model.run.seed), on_row
        )
        return self.measured

    def unknown_effects(self) -> tuple[NumberEffect, ...]:
        """Return the change from the optimistic to the pessimistic value of each unknown, the largest first."""
        unknowns = self.scenario.unknowns_in(self.variant)
        count = min(PAIRED_RUNS, self.budget.left * 2 // 3 // max(2 * len(unknowns), 1))
        if unknowns and count < 2:
            needed = 6 * len(unknowns) + PAIRED_RUNS
            if math.isfinite(self.budget.seconds):
                raise BudgetSpentError
            raise DsimError(f"budget: got {self.budget.limit}; {len(unknowns)} unknowns need at least {needed} runs")
        self.budget.activity = f"measuring {len(unknowns)} unknowns"
        corners: tuple[Corner, ...] = ("optimistic", "pessimistic")
        models = [self.scenario.assigned(self.variant, {u: corner}).model for u in unknowns for corner in corners]
        values = self.values(models, range(count))
        found = [
            NumberEffect(
                u.key, "", u.optimistic or "as written", u.pessimistic or "as written", _paired_change(a, b), u
            )
            for u, a, b in zip(unknowns, values[::2], values[1::2], strict=True)
        ]
        return tuple(sorted(found, key=lambda effect: -effect.size))


def _per_step(factor: Factor, change: float) -> float:
    """Scale a change between a factor's two screening values to a change per 10 %."""
    return change * math.log1p(STEP) / abs(math.log(_amount(_screening_end(factor)) / _amount(factor.own)))


def _screening_end(factor: Factor) -> str:
    """Return the value that the screening alternates with the file's: the higher one, if that is valid."""
    return factor.low if factor.high == factor.own else factor.high


def _amount(text: str) -> float:
    return float(NUMBER.findall(text)[0])


def _paired_change(low: np.ndarray, high: np.ndarray, scale: float = 1.0) -> Estimate:
    """Return the mean of the scaled differences of paired runs; infinite if the metric is infinite on one side."""
    if np.isinf(low).any() or np.isinf(high).any():
        sign = 1.0 if np.isinf(high).sum() >= np.isinf(low).sum() else -1.0
        return Estimate(sign * math.inf, reason="the metric is infinite in some runs")
    return mean_estimate((scale * (high - low)).tolist())


def _is_count(number: re.Match[str]) -> bool:
    return "." not in number[0] and not re.match(r"[a-zA-Zµ%/]", number.string[number.end() :])


def _neighbours(key: str, number: re.Match[str]) -> tuple[float, float]:
    """Return the amounts one step below and above a number. One less of a small count is no small step."""
    own = float(number[0])
    low, high = own * (1.0 - STEP), own * (1.0 + STEP)
    if _is_count(number) and key.rpartition(".")[2] not in FRACTIONAL_KEYS:
        return math.ceil(low - 1e-9), max(math.floor(high + 1e-9), own + 1)
    return low, high


def _with_amount(number: re.Match[str], amount: float) -> str:
    """Return a number's text with another amount, or "" unless the two differ and are positive."""
    own, text = float(number[0]), number.string
    changed = f"{text[: number.start()]}{amount:.9f}".rstrip("0").rstrip(".") + text[number.end() :]
    return changed if own > 0.0 and amount > 0.0 and amount != own else ""


def _scalars(node: Any, key: str) -> Iterator[tuple[str, str]]:
    """Yield the dotted key and the text of each scalar below a node."""
    if isinstance(node, YamlMapping | YamlList):
        for part, below in node.entries():
            if part not in NOT_NUMBERS or key.count(".") == 0:
                yield from _scalars(below, f"{key}.{part}")
    elif not isinstance(node, bool | None):
        yield key, str(node)
