"""Sequential testing: add replications until every claim is decided or the budget is spent.

Testing repeatedly and stopping at the first decisive result inflates the error rate. So there are few looks (interim
analyses), each with twice as many replications as the one before, and they split the 5 % error rate in proportion to
their replications (docs/reference/statistics.md).
"""

import time
from collections.abc import Callable, Collection, Sequence
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass

from sim.experiment.display import _PrintsAnswer
from sim.experiment.long_run.questions import is_about_long_run
from sim.experiment.metrics.replications import Replications
from sim.experiment.results import Results
from sim.experiment.running import budget as budget_module
from sim.experiment.running.execution import without_recording
from sim.experiment.running.jobs import Workers
from sim.experiment.verdicts.comparison import compare
from sim.experiment.verdicts.judging import (
    UNSEEN_FAULTS,
    ClaimJudgement,
    Status,
    claim_variant_pairs,
    judge_claim,
    unless_faults_are_unseen,
)
from sim.model.reporting.claims import Claim
from sim.scenario import Scenario

Run = Callable[[Scenario, Sequence[str], int], Results]
"""A function that runs the given variants of a scenario, with the given number of replications each."""
_LongRunContext = Callable[[], AbstractContextManager[tuple[Callable[[str], None], Workers]]]
"""A function that provides the progress callback and the workers for long runs. It is called only if one is needed."""


@dataclass(frozen=True, slots=True, repr=False)
class CheckResult(_PrintsAnswer):
    """The judgements of a scenario's claims, and the wall time that they took."""

    scenario: Scenario
    judged: Sequence[ClaimJudgement]
    wall_s: float

    @property
    def status(self) -> Status:
        """`fails` if any claim fails, `holds` if all hold, and otherwise `undecided`."""
        statuses = {judgement.status for judgement in self.judged}
        return "fails" if "fails" in statuses else "holds" if statuses == {"holds"} else "undecided"


def check_scenario(
    scenario: Scenario,
    run: Run,
    budget: budget_module.Budget,
    long_run_context: _LongRunContext = lambda: nullcontext((lambda text: None, None)),
) -> CheckResult:
    """Judge each claim for each variant that it applies to. A decided claim is not simulated again.

    Long runs belong to the first look, which always finishes. Their time counts against the budget of further looks.
    """
    lines = claim_variant_pairs(scenario.expectations, scenario.variants)
    judged: dict[tuple[Claim, str], ClaimJudgement] = {}
    started_s = time.perf_counter()
    long_runs_s, without_faults = list[float](), set[str]()
    for replications, confidence in budget.interim_analyses(lambda: sum(long_runs_s)):
        left = [line for line in lines if line not in judged or _may_be_decided(judged[line], without_faults)]
        if not left:
            break
        needed = {name for claim, variant in left for name in (variant, claim.of)}
        results = run(without_recording(scenario), [name for name in scenario.variants if name in needed], replications)
        without_faults = {name for name in results.variants if not _met_random_faults(results, name)}
        long_runs_s.append(_estimate_long_runs(results, left, long_run_context))
        judged |= {
            line: unless_faults_are_unseen(results, judge_claim(results, *line, confidence=confidence)) for line in left
        }
    return CheckResult(scenario, [judged[line] for line in lines], time.perf_counter() - started_s)


def _estimate_long_runs(results: Results, lines: Sequence[tuple[Claim, str]], context: _LongRunContext) -> float:
    """Simulate the long runs that these claims need, and return the wall time that this took."""
    started_s, estimates = time.perf_counter(), results._long_runs
    claimed = {name for claim, variant in lines if is_about_long_run(claim) for name in (variant, claim.of)}
    if needed := [name for name in results.variants if name in claimed and estimates.is_needed(name, results.of(name))]:
        with context() as (progress, workers):
            estimates.estimate({name: results.of(name) for name in needed}, progress, workers)
    return time.perf_counter() - started_s


def _met_random_faults(results: Results, variant: str) -> bool:
    random = {fault.name for fault in results.models[variant].faults if fault.at_random}
    return any(name in random for run in results.of(variant) for name, _, _ in run.faults)


def _may_be_decided(judged: ClaimJudgement, without_faults: Collection[str]) -> bool:
    """Return whether more replications may decide an open claim. They would not meet faults that none has met yet."""
    needs_faults = judged.reason == UNSEEN_FAULTS and judged.variant in without_faults
    return judged.status == "undecided" and not (judged.is_long_run or needs_faults)


def replications_to_decide(
    run: Callable[..., Replications], margin: float, budget: budget_module.Budget
) -> tuple[int, float]:
    """Return the number of replications that decides every verdict of a comparison, and the confidence level to use.

    `run(replications=…)` must run all variants, the baseline first.
    """
    for replications, confidence in budget.interim_analyses():
        results = run(replications=replications)
        comparison = compare(results, margin=margin, confidence=confidence)
        if not any(verdict.needs_more_runs for verdict in comparison.overall.values()):
            break
    return replications, confidence
