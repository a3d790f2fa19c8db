"""Confirm a search result with random numbers that the search did not use.

A search picks the value that only just passed, so its own runs are biased in that value's favour, and a few runs can
miss a rare collapse.
"""

import math
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from typing import Any

from sim.answer.judgements.claims import claim_sentence
from sim.core.numbers import format_configured_duration
from sim.core.statistics import mean_estimate
from sim.core.statistics.samples import FEW_OUTAGES
from sim.core.words import listed
from sim.engine.observed.collapse import find_final_failure, has_collapsed
from sim.engine.observed.effects import violations_text
from sim.engine.observed.run import Run
from sim.experiment.long_run.questions import is_about_long_run
from sim.experiment.results import Results
from sim.experiment.running.work import run_work
from sim.experiment.verdicts.judging import UNSEEN_FAULTS, ClaimJudgement, judge_claim, unless_faults_are_unseen
from sim.experiment.verdicts.scorecard.harm import harm_clauses
from sim.model import Model
from sim.model.forms.fields import LARGEST_SEED
from sim.model.reporting.claims import Claim
from sim.scenario import Scenario
from sim.search.budget import RunBudget
from sim.search.objectives import claim_holds
from sim.search.rare_faults.claims import is_undisturbed, long_run_claims, unproven
from sim.search.rare_faults.results import with_long_run
from sim.search.stability import Instability, StabilityCheck
from sim.search.trials import with_plan

FEWEST_RUNS, MOST_RUNS = 10, 60
"""Minimum and maximum number of runs that confirm a search result. If none of 60 runs collapses, the probability of a
collapse is below 5 % with 95 % confidence."""
EVENTS = 50_000_000
"""Budget of simulated events for confirming one search result; it is exceeded only to reach `FEWEST_RUNS` runs."""
SEED_OFFSET = 1_000_003
RISK = 0.05
EARLY_RISK = 0.001
"""The error probability of each test that may refute a claim before the last run. Such a test accepts nothing, so it
takes no part of `RISK`."""


@dataclass(frozen=True, slots=True)
class Confirmation:
    """The outcome of `runs` fresh runs of `duration_s` each; `dsim run --seed SEED` repeats them."""

    runs: int
    collapsed: int
    seed: int
    duration_s: float
    risk: float = RISK
    """The probability that `collapse_probability_high` is too low. A search that confirms repeatedly uses less than
    `RISK` each time, so that 95 % confidence holds for all its attempts together."""
    still_failing: int = 0
    """The number of other runs that failed at their end, under an active fault or with a backlog that was draining."""
    violations: str = ""
    """The violations of the rules for effects per run, such as `288 duplicated effects`; empty if there are none."""
    harms: tuple[str, ...] = ()
    """Further harm that a claim about requests does not see, such as `12 % of the reads are stale`."""
    long_run: tuple[ClaimJudgement, ...] = ()
    """The claims that rest on the estimate over months of faults, because the fresh runs see too few of those."""
    unproven: tuple[str, ...] = ()
    """The claims that have no such estimate, as with `run.long_run: none`, and that unseen outages could violate."""

    @property
    def collapse_probability_high(self) -> float:
        """Return the one-sided 95 % Clopper-Pearson bound on the probability that a run collapses."""
        from sim.core.scipy import special  # slow to import

        survived = self.runs - self.collapsed
        return float(special.betaincinv(self.collapsed + 1, survived, 1.0 - self.risk)) if survived else 1.0

    @property
    def sentence(self) -> str:
        """Return on how many runs the result rests, and how likely a collapse can still be."""
        notes = [f"each run has {self.violations}"] if self.violations else []
        notes += self.harms
        return self._collapse_text + (f". Note that {'; '.join(notes)}" if notes else "")

    @property
    def _collapse_text(self) -> str:
        runs = f"{self.runs} fresh runs of {format_configured_duration(self.duration_s)}"
        chance = f"{math.ceil(100.0 * self.collapse_probability_high - 1e-6)} % per run (95 % confidence)"
        if self.long_run:
            return f"{self._long_run_text}. In {runs}, which see too few faults to confirm that, {self._ends(chance)}"
        if self.unproven:
            doubt = f"Not proven, because the runs see too few faults: {listed(self.unproven)}"
            return f"{doubt}. In {runs}, {self._ends(chance)}"
        if self.collapsed:
            return (
                f"The claim held over {runs}, but {self.collapsed} collapsed; the risk of a collapse may be up to "
                f"{chance}"
            )
        if self.still_failing:
            return (
                f"The claim held over {runs}, but {self.still_failing} were still failing at the end, during a fault "
                "or its aftermath, so a collapse is not ruled out"
            )
        return f"Confirmed on {runs}: none collapsed, so the risk of a collapse is below {chance}"

    @property
    def _long_run_text(self) -> str:
        return f"Estimated over months of faults: {'; '.join(map(claim_sentence, self.long_run))}"

    def _ends(self, chance: str) -> str:
        """Return a clause on how the runs ended. `chance` is the bound on the probability of a collapse."""
        if self.collapsed:
            return f"{self.collapsed} collapsed; the risk of a collapse may be up to {chance}"
        if self.still_failing:
            return f"{self.still_failing} were still failing at the end, so a collapse is not ruled out"
        return f"none collapsed, so the risk of a collapse is below {chance}"

    def to_json_data(self) -> dict[str, Any]:
        """Return the figures for JSON."""
        counts = {
            "runs": self.runs,
            "collapsed": self.collapsed,
            "still_failing": self.still_failing,
            "seed": self.seed,
        }
        long_run = [
            {"claim": one.claim.text, "value": one.value.value, "low": one.value.low, "high": one.value.high}
            for one in self.long_run
        ]
        figures = {**counts, "collapse_probability_high": self.collapse_probability_high}
        return {**figures, "long_run": long_run} if long_run else figures


def risk_of_attempt(attempt: int) -> float:
    """Return the part of `RISK` for the confirmation with this number, from 1. The parts of all attempts add up to
    `RISK` (alpha spending); the first gets most of it, because it is usually the only one."""
    return RISK * (0.8 if attempt == 1 else 0.2 / 2 ** (attempt - 1))


def fresh_seed(seed: int, attempt: int = 1) -> int:
    """Return the seed of the runs that confirm a search with this seed; each attempt gets another."""
    return (seed + attempt * SEED_OFFSET) % (LARGEST_SEED + 1)


def runs_to_confirm(searched: Sequence[Run], asked: int | None) -> int:
    """Return how many confirmation runs fit into the event budget at the cost of the `searched` runs, and at least
    `asked`."""
    affordable = EVENTS // max(1, *(int(run_work(run)) for run in searched))
    return max(min(affordable, MOST_RUNS), FEWEST_RUNS, asked or 0)


def summarize_confirmation_runs(results: Results, variant: str, risk: float = RISK) -> Confirmation:
    """Count the collapses among the runs that confirm a search result."""
    runs, outline = results.of(variant), results.models[variant]
    ends = [failure.may_recover for run in runs if (failure := find_final_failure(run, outline))]
    return Confirmation(
        len(runs),
        ends.count(False),
        outline.run.seed,
        outline.run.duration_s,
        risk,
        ends.count(True),
        violations_text(runs),
        tuple(
            clause
            for metric, clause in harm_clauses(results, variant).items()
            if not metric.endswith(("availability", "_effects"))  # the claim and `violations` cover these
        ),
    )


@dataclass(frozen=True)
class JudgedTrial:
    """The runs of one model, judged by the claims of a search and by their stability."""

    results: Results
    judged: tuple[ClaimJudgement, ...]
    stability: Instability
    confirmation: Confirmation | None = None
    """The summary of the runs, if they are fresh ones."""
    unestimated: tuple[Claim, ...] = ()
    """The claims that need a long run, which was left out because the runs already fail."""

    @property
    def instability(self) -> str:
        """Return a clause such as `it does not recover`, or "" if the runs are stable."""
        return self.stability.text if self.stability.excess >= 1.0 else ""

    @property
    def holds(self) -> bool:
        """Return whether the runs are stable and meet the claims; fresh runs must also confirm them."""
        is_met = not (self.instability or self.unestimated) and all(map(claim_holds, self.judged))
        return is_met and (self.confirmation is None or confirms_claims(self.results, self.judged))


@dataclass(frozen=True)
class ClaimTrials:
    """Runs variations of a scenario within a budget, and judges them by the same claims.

    A variation gets no further runs once it is rejected: at its first collapse, or when it clearly fails after 1, 2, 4,
    8, … runs. One that passes always has all its runs.

    If the runs see too few faults, a variation that they do not refute gets one long run, which judges the claims that
    have a long-run value. That estimate also serves its confirmation.
    """

    scenario: Scenario
    claims: Sequence[Claim]
    budget: RunBudget

    def judge(
        self, model: Model, known: Sequence[Run] = (), fails_clearly: Callable[[JudgedTrial], bool] | None = None
    ) -> JudgedTrial:
        """Judge a model on its own seed and replications. Raises: BudgetSpentError.

        Args:
            known: the model's first runs, if they have been simulated.
            fails_clearly: decides from the first runs whether the others are needless, instead of a significance test.
        """
        return self._judge(model, model, RISK, known, fails_clearly)

    def confirm(self, model: Model, runs: int, attempt: int = 1, risk: float = RISK) -> JudgedTrial:
        """Judge a model on up to `runs` runs with a fresh seed. Raises: BudgetSpentError."""
        trial = self._judge(model, with_plan(model, seed=fresh_seed(model.run.seed, attempt), replications=runs), risk)
        summary = summarize_confirmation_runs(trial.results, model.variant, risk)
        long_run = tuple(one for one in trial.judged if one.is_long_run)
        doubted = (one for one in trial.judged if _is_unproven(one))
        summary = replace(summary, long_run=long_run, unproven=tuple(one.claim.text for one in doubted))
        return replace(trial, confirmation=summary)

    def _judge(
        self,
        model: Model,
        planned: Model,
        risk: float,
        known: Sequence[Run] = (),
        fails_clearly: Callable[[JudgedTrial], bool] | None = None,
    ) -> JudgedTrial:
        """Judge a model on the runs of `planned`, which may have another seed."""
        check: StabilityCheck | None = None

        def judge_runs(results: Results, risk: float) -> JudgedTrial:
            nonlocal check
            check = check or StabilityCheck(planned, results.models[model.variant])
            return JudgedTrial(results, self._judgements(results, risk), check.worst(results.runs))

        def is_rejected(results: Results) -> bool:
            count, last = len(results.runs), results.runs[-1]
            is_due = count.bit_count() == 1 or count == len(known)
            if not (is_due or last.stopped or has_collapsed(last, results.models[model.variant])):
                return False
            so_far = judge_runs(results, EARLY_RISK)
            so_far = replace(so_far, unestimated=tuple(long_run_claims(self.claims, model)))
            return so_far.stability.is_collapse or (fails_clearly or _fails_significantly)(so_far)

        results = self.budget.results_until(self.scenario, planned, is_rejected, known)
        trial, outline = judge_runs(results, risk), results.models[model.variant]
        if not self.budget.known_long_run(model):
            if not (beyond_runs := long_run_claims(self.claims, model, results.runs)):
                return trial
            if self._is_refuted(trial, model, risk):
                judged = tuple(unproven(one) if one.claim in beyond_runs else one for one in trial.judged)
                return replace(trial, judged=judged, unestimated=tuple(beyond_runs))
        results = with_long_run(results, self.budget.long_run(model, self.claims, outline.run.warmup_s))
        return replace(trial, results=results, judged=self._judgements(results, risk))

    def _judgements(self, results: Results, risk: float) -> tuple[ClaimJudgement, ...]:
        judged = (judge_claim(results, claim, results.variants[0], confidence=1.0 - risk) for claim in self.claims)
        return tuple(unless_faults_are_unseen(results, one) for one in judged)

    def _is_refuted(self, trial: JudgedTrial, model: Model, risk: float) -> bool:
        """Return whether the runs show that a trial fails, whatever its long run would give."""
        if trial.instability or any(one.status == "fails" for one in trial.judged if not is_about_long_run(one.claim)):
            return True
        outline = trial.results.models[model.variant]
        runs = [run for run in trial.results.runs if is_undisturbed(run, model, outline)]
        judged = self._judgements(replace(trial.results, runs=runs), risk) if runs else ()
        return any(one.status == "fails" for one in judged if is_about_long_run(one.claim))


def _fails_significantly(trial: JudgedTrial) -> bool:
    """Return whether a backlog grows significantly, or a claim fails that needs no long run.

    The test of a backlog need not be strict, because after the last run any growth beyond the allowance rejects.
    """
    amounts, allowances = trial.stability.budgets.T
    is_growing = trial.instability and mean_estimate((amounts - allowances).tolist()).low > 0.0
    return bool(is_growing) or any(one.status == "fails" and one.claim not in trial.unestimated for one in trial.judged)


def _is_unproven(judged: ClaimJudgement) -> bool:
    return judged.status == "undecided" and judged.reason in (FEW_OUTAGES, UNSEEN_FAULTS)


def confirms_claims(results: Results, judged: Sequence[ClaimJudgement]) -> bool:
    """Return whether fresh runs confirm their claims. An undecided claim must hold in every single run."""
    undecided = [one for one in judged if one.status == "undecided" and one.reason != UNSEEN_FAULTS]
    singles = (replace(results, runs=[run]) for run in results.runs)
    return all(map(claim_holds, judged)) and all(
        claim_holds(judge_claim(single, one.claim, one.variant)) for single in singles for one in undecided
    )
