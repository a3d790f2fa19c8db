"""Grade a solution: simulate it on fresh seeds, without faults and under each fault of its challenge."""

import math
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any, Literal

from sim.answer import Overview
from sim.answer.judgements.claims import claim_sentence
from sim.answer.why.violations import timeline_sentence
from sim.core.errors import ScenarioErrors
from sim.core.grid import TextTable
from sim.core.shell import join_command
from sim.core.words import capitalized, truncate_names
from sim.engine import prepare
from sim.experiment.display import NotebookDisplay
from sim.experiment.results import Results
from sim.experiment.running.jobs import Workers
from sim.experiment.storage.tables import make_data_frame
from sim.experiment.verdicts.judging import ClaimJudgement, judge_claim
from sim.model.forms.scalar import to_inline_yaml
from sim.model.reporting.claims import Claim
from sim.scenario.editing.overrides import set_options
from sim.search.budget import EventLimitError, RunBudget
from sim.search.challenges.control_limit import MAX_CONTROL_EVENTS, ControlLimitError, check_control_events
from sim.search.challenges.definition import ChallengeDefinition
from sim.search.challenges.memory import MAX_MEMORY_BYTES, MemoryWatch
from sim.search.challenges.over_months import TEST_NAME, causes_text, claims_over_months
from sim.search.challenges.submissions import load_submission
from sim.search.challenges.test_tables import failure_tables
from sim.search.confirmation import fresh_seed
from sim.search.decisions.fault_trials import FaultTrial, FaultTrials, Timeline, describe_plan
from sim.search.disturbances import KINDS
from sim.search.objectives import claim_holds
from sim.search.rare_faults.results import with_long_run
from sim.search.system import LintedSystem
from sim.search.trials import trial_model

if TYPE_CHECKING:
    import pandas as pd

FIRST_RUNS, FURTHER_RUNS = 4, 8
"""The runs of each test, and those that are added if a claim is undecided. After that, its estimate decides."""
FAULT_AFTER_SHARE = 0.25
"""The share of the measured time after which a fault begins."""
MAX_EVENTS_PER_RUN = 3_000_000
MAX_PROBLEMS = 5
_EFFECT_METRICS = frozenset({"duplicates", "partial", "violations"})


@dataclass(frozen=True, slots=True)
class GradedTest:
    """One test of a solution: its budget, or its goal without faults, under one fault, or over months."""

    name: str
    """`budget`, or a clause such as `zone a is down for 20 s`."""
    is_passed: bool
    measured: str
    """The values of the claims; if the test failed, of those that failed."""
    runs: int
    cause: str = ""
    """What was measured or logged about the harmed requests, if the test failed. No rerun has tested it."""
    command: str = ""
    """The command that repeats the runs of the test."""
    _overrides: tuple[str, ...] = ()
    """The changes of the solution that repeat the test, if it failed."""
    worst_run: int = 0
    _steps: tuple[str, ...] = ()
    """The faults and operations of a shrunk counterexample, in the order of time."""
    _tables: tuple[TextTable, ...] = field(default=(), compare=False, repr=False)
    """The tables When and Resources, and the breakdown, if the test failed."""
    over_months: tuple[ClaimJudgement, ...] = field(default=(), compare=False, repr=False)


OnTest = Callable[[GradedTest], None]
"""Is called with each test as soon as it has ended."""


@dataclass(frozen=True, repr=False)
class Grade(NotebookDisplay):
    """The result of grading one solution. It is `rejected`, with `problems`, if it could not be simulated."""

    challenge: str
    submission: str
    seed: int
    tests: tuple[GradedTest, ...] = ()
    problems: tuple[str, ...] = ()
    _explanation: str = ""

    def __repr__(self) -> str:
        return f"<Grade of {self.submission}: {self.sentences[0]}>"

    @property
    def status(self) -> Literal["passed", "failed", "rejected"]:
        return "rejected" if self.problems else "failed" if self.failed_tests else "passed"

    @property
    def is_passed(self) -> bool:
        return self.status == "passed"

    @property
    def failed_tests(self) -> list[GradedTest]:
        return [test for test in self.tests if not test.is_passed]

    @property
    def explanation(self) -> str:
        """Return the challenge's explanation of its solution if this grade is a pass, and otherwise ""."""
        return self._explanation if self.is_passed else ""

    @property
    def sentences(self) -> list[str]:
        """Return the verdict, and for a failure its cause."""
        if self.problems:
            return [f"Rejected: {self.problems[0]}", *truncate_names(self.problems[1:], MAX_PROBLEMS)]
        if not self.failed_tests:
            return [f"Passed {len(self.tests)} of {len(self.tests)} tests, on fresh runs (--seed {self.seed})"]
        first = self.failed_tests[0]
        subject = "The design is over budget" if first.name == "budget" else f"When {first.name}"
        verdict = f"Failed {len(self.failed_tests)} of {len(self.tests)} tests. {subject}: {first.measured}"
        return [verdict, *filter(None, [first.cause]), *first._steps]

    @property
    def repeat_command(self) -> str:
        """Return the command that repeats the first failed test of the goal, or ""."""
        return next((test.command for test in self.failed_tests if test.command), "")

    def test_rows(self) -> list[dict[str, Any]]:
        """Return the rows of `to_frame` as plain data."""
        return [{"test": t.name, "passed": t.is_passed, "measured": t.measured, "runs": t.runs} for t in self.tests]

    def to_frame(self) -> "pd.DataFrame":
        """Return one row per test, with whether it `passed` and what was `measured`."""
        return make_data_frame(self.test_rows())


def grading_seed(challenge: ChallengeDefinition, seed: int | None) -> int:
    """Return the given seed, or one that differs from that of the challenge's scenario."""
    return fresh_seed(challenge.start.model.run.seed) if seed is None else seed


def grade_text(
    challenge: ChallengeDefinition,
    text: str,
    name: str,
    seed: int,
    workers: Workers,
    progress: Callable[[str], None],
    on_test: OnTest = lambda test: None,
) -> Grade:
    """Grade the text of a solution. One that is invalid or exceeds a limit is rejected; no error is raised for it."""
    grade = Grade(challenge.name, name, seed, _explanation=challenge.explanation)
    try:
        system = load_submission(text, name, challenge.start, challenge.may_change)
        prepare()  # compile time does not count against the limit
        budget = RunBudget(workers=workers, progress=lambda _: progress(f"grading {name}"), watch=MemoryWatch())
        trials = FaultTrials(system, challenge.goal, _grading_timeline(challenge.start), seed, budget)
        tests = []
        for test in _run_tests(challenge, trials):
            tests.append(test)
            on_test(test)
        return replace(grade, tests=tuple(tests))
    except ScenarioErrors as error:
        return replace(grade, problems=tuple(error.messages))
    except ControlLimitError:
        limit = f"{name}: a run needs more than {MAX_CONTROL_EVENTS:,} control-plane events"
        return replace(grade, problems=(f"{limit}; use less frequent checks and heartbeats",))
    except MemoryError:
        limit = f"{name}: its simulation takes more than {MAX_MEMORY_BYTES / 1e9:g} GB of memory"
        return replace(grade, problems=(f"{limit}; use fewer instances or smaller tables",))
    except EventLimitError:
        limit = f"{name}: its runs need more than {MAX_EVENTS_PER_RUN:,} events each"
        return replace(grade, problems=(f"{limit}; use fewer retries, or less frequent checks",))


def _grading_timeline(start: LintedSystem) -> Timeline:
    plan = start.model.run
    fault_at_s = plan.warmup_s + math.ceil(FAULT_AFTER_SHARE * (plan.duration_s - plan.warmup_s))
    return Timeline(plan.warmup_s, fault_at_s, plan.duration_s, plan.window_s)


def _fault_trials(challenge: ChallengeDefinition, trials: FaultTrials) -> Iterator[FaultTrial]:
    """Yield a trial for each fault and target. Raises: ScenarioErrors if the solution has no target for a fault.

    The targets of the unchanged scenario count too, so that no solution escapes a fault by having one instance or zone.
    """
    system = trials.system
    names = {
        "",
        *system.services,
        *system.form.nodes,
        *(n for node in system.model.nodes for n in (node.name, node.zone)),
    }
    for fault in challenge.faults:
        possible = [*KINDS[fault.kind].targets(system), *KINDS[fault.kind].targets(challenge.start)]
        targets = [target for target in dict.fromkeys([fault.target] if fault.target else possible) if target in names]
        if not targets:
            raise ScenarioErrors([f"{system.file}: has nothing that the challenge's {fault.kind} can strike"])
        yield from (trials.prepare_trial((replace(fault, target=target),)) for target in targets)


def _run_tests(challenge: ChallengeDefinition, trials: FaultTrials) -> Iterator[GradedTest]:
    calm = trials.prepare_trial(())
    every = [calm, *_fault_trials(challenge, trials)]
    events_left = MAX_EVENTS_PER_RUN * FIRST_RUNS * len(every)  # the first runs of all tests share one limit
    if not challenge.code:  # a lab's code has its own limits
        check_control_events(every[-1].model, events_left, MemoryWatch())
    for trial in every:
        trials.budget.events_per_run = events_left / FIRST_RUNS
        trials.simulate([trial], FIRST_RUNS, keep_runs=True)
        events_left -= sum(run.events for run in trial.runs)
        if trial is calm and challenge.budget:
            judged = _judge_claims(trials.results_of(calm), challenge.budget)
            yield GradedTest("budget", all(map(claim_holds, judged)), _measured_text(judged), len(calm.runs))
        claims = [claim for claim in challenge.goal if trial.plan or claim.metric != "recovery"]
        statuses = {one.status for one in _judge_claims(trials.results_of(trial), claims)}
        if "undecided" in statuses and "fails" not in statuses and not trial.collapsed_runs:
            trials.budget.events_per_run = MAX_EVENTS_PER_RUN
            trials.simulate([trial], FURTHER_RUNS, keep_runs=True)
        yield _graded_test(trial, trials, claims)
    if claims_over_months(challenge):
        yield _test_over_months(challenge, trials, calm)


def _test_over_months(challenge: ChallengeDefinition, trials: FaultTrials, calm: FaultTrial) -> GradedTest:
    """Judge the goal under the random faults of the challenge's scenario, whatever faults the solution has."""
    system = trials.system
    faults = {"failures": to_inline_yaml(challenge.start.value_in_file("failures"))}
    claims = claims_over_months(challenge)
    long_run = trials.budget.long_run(trial_model(system.scenario, system.variant, faults, seed=trials.seed), claims)
    judged = _judge_claims(with_long_run(trials.results_of(calm), long_run), claims)
    is_passed = all(map(claim_holds, judged))
    test = GradedTest(TEST_NAME, is_passed, _measured_text(judged), long_run.simulations, over_months=tuple(judged))
    return test if is_passed else replace(test, cause=causes_text(long_run), command=join_command(_run_command(trials)))


def _run_command(trials: FaultTrials) -> list[str]:
    system = trials.system
    variant = ["--variant", system.variant] if len(system.scenario.variants) > 1 else []
    return ["dsim", "run", system.file, *variant, "--seed", str(trials.seed)]


def _judge_claims(results: Results, claims: Sequence[Claim]) -> list[ClaimJudgement]:
    return [judge_claim(results, claim, results.variants[0]) for claim in claims]


def _measured_text(judged: Sequence[ClaimJudgement]) -> str:
    """Return the sentences of the claims that fail, or of all if none does. An undecided one goes by its estimate."""
    decided = [replace(one, status="holds" if claim_holds(one) else "fails") for one in judged]
    return "; ".join(map(claim_sentence, [one for one in decided if one.status == "fails"] or decided))


def _failure_cause(overview: Overview, failed: Sequence[Claim]) -> str:
    """Return what the runs of a failed test show. Wrong effects are not explained by errors or latency."""
    timeline = timeline_sentence(overview.results.runs)
    if timeline and any(claim.metric in _EFFECT_METRICS for claim in failed):
        return timeline
    return ". ".join(map(capitalized, filter(None, [overview.headline.text, overview.main_reason])))


def _graded_test(trial: FaultTrial, trials: FaultTrials, claims: Sequence[Claim]) -> GradedTest:
    system, results, runs = trials.system, trials.results_of(trial), len(trial.runs)
    judged, name = _judge_claims(results, claims), describe_plan(system, trial.plan)
    if all(map(claim_holds, judged)) and not trial.collapsed_runs:
        return GradedTest(name, True, _measured_text(judged), runs)
    collapse = f"; {trial.collapsed_runs} of {runs} runs are still failing at the end" if trial.collapsed_runs else ""
    overview, failed = Overview(results), [one.claim for one in judged if not claim_holds(one)]
    cause = _failure_cause(overview, failed)
    start = join_command([*_run_command(trials), "--replications", str(runs)])
    changes = {"failures": "null"} | trial.changes
    command = f"{start} {join_command(set_options(system.scenario, changes))}"
    changes |= {"run.seed": str(trials.seed), "run.replications": str(runs)}
    overrides = tuple(f"{key}={value}" for key, value in changes.items())
    worst = max(range(runs), key=lambda run: (trial.outcomes[run].is_collapsed, trial.outcomes[run].excess))
    tables = failure_tables(overview, failed)
    measured = _measured_text(judged) + collapse
    return GradedTest(name, False, measured, runs, cause, command, overrides, worst, _tables=tables)
