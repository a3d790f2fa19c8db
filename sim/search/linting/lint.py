"""`sim.lint`: test suspected problems of a scenario by simulation, within a budget, and rank the confirmed ones."""

import math
from collections.abc import Callable, Sequence
from concurrent.futures import Executor
from dataclasses import dataclass
from datetime import timedelta
from functools import partial
from pathlib import Path

from sim.core.errors import DsimError
from sim.core.plugins import PLUGIN_OPTION, loaded_plugins
from sim.experiment.display import NotebookDisplay
from sim.experiment.running.budget import parse_budget
from sim.experiment.running.execution import check_plan, check_workers
from sim.model.forms import unknown
from sim.scenario import scenario_of
from sim.scenario.analysis.connections import connection_hazards
from sim.scenario.loader import ScenarioLike
from sim.search.linting import causes
from sim.search.linting.budget import LintBudget
from sim.search.linting.proof import DroppedSuspicion, LintFinding, TrialRunner
from sim.search.linting.rule import RULES, Urgency
from sim.search.linting.suspects import collect_suspicions, trial_command
from sim.search.system import LintedSystem

UNEXPLAINED = causes.UNEXPLAINED
OBVIOUS_RULE = "single_replica"
"""The lint rule whose findings are obvious from the scenario file, so that they are tried last, ranked last and printed
as one line."""


@dataclass(frozen=True, repr=False)
class Lint(NotebookDisplay):
    """The result of `sim.lint`: weaknesses that simulation confirmed (`findings`), and those it did not (`dropped`).

    Findings are ordered by how soon they hurt, then by how much. Those about single instances come last.
    """

    system: LintedSystem
    findings: tuple[LintFinding, ...]
    dropped: tuple[DroppedSuspicion, ...]
    budget_s: float
    """Limit on wall time in seconds; infinite if the budget counts simulated work."""
    availability: float
    """Availability of the unmodified scenario, from 0 to 1; nan if the budget did not allow running it."""
    options: tuple[str, ...] = ()
    """Extra options that `dsim run` needs to reproduce the figures."""
    work: float = math.inf
    """Limit on simulated work, as a multiple of the default; infinite if the budget is a wall time."""
    max_runs: float = math.inf
    """Limit on the number of runs; infinite if the budget has another unit."""
    is_interrupted: bool = False
    """Whether Ctrl-C ended the search; the remaining suspicions are in `not_tried`."""
    notes: tuple[str, ...] = ()
    """Warnings that follow from the settings alone, and that no trial has confirmed. They are not findings."""

    def __repr__(self) -> str:
        return f"<Lint of {self.system.scenario.name}: {[finding.suspicion.title for finding in self.findings]}>"

    @property
    def budget(self) -> LintBudget:
        """Return the limits on wall time and on work."""
        return LintBudget(self.budget_s, self.work, runs=self.max_runs)

    @property
    def not_tried(self) -> list[DroppedSuspicion]:
        return [entry for entry in self.dropped if entry.outcome == "not_tried"]

    def command(self, finding: LintFinding) -> str:
        """Return the `dsim run` command that reproduces a finding's trial."""
        return trial_command(self.system, finding.trial, self.options)


def lint_scenario(
    scenario: ScenarioLike,
    *,
    variant: str | None = None,
    rules: Sequence[str] | None = None,
    budget: str | timedelta | None = None,
    budget_s: float | None = None,
    work: float = 1.0,
    seed: int | None = None,
    workers: int | None = None,
    executor: Executor | None = None,
    progress: Callable[[str], None] = lambda doing: None,
    file: str | None = None,
) -> Lint:
    """Find the weaknesses that are likely to hurt a system first, and confirm each by simulation.

    Args:
        scenario: a scenario, the path of its file, or the name of a gallery scenario.
        variant: the variant to check; by default the baseline.
        rules: the names of the rules to apply; by default all.
        budget: `200runs`, `60s` or `5x`; it replaces `budget_s` and `work`.
        budget_s: a limit on wall time in seconds, instead of the limit on work.
        work: the simulation budget, in units of 100 million events. Suspicions beyond it are in `not_tried`.
        progress: called repeatedly with the suspicion that is being tried.
        file: the scenario's name in printed commands and source locations.

    Raises: DsimError if the scenario cannot be run.
    """
    from sim.engine import prepare

    _check_arguments(rules or (), budget_s, work)
    given = None if budget is None else parse_budget(budget)
    _, seed = check_plan(None, seed)
    check_workers(workers, executor)
    read = scenario_of(scenario)
    assert read.file is not None
    name = file or (str(scenario) if isinstance(scenario, str | Path) else read.file.name)
    system = LintedSystem(read, variant or read.baseline, name)
    suspected = [suspicion for suspicion in collect_suspicions(system) if not rules or suspicion.rule in rules]
    suspected.sort(key=lambda suspicion: suspicion.rule == OBVIOUS_RULE)
    prepare()  # compile time does not count against the budget
    allowed = LintBudget(work=work) if budget_s is None else LintBudget(budget_s, math.inf)
    if given is not None:
        allowed = LintBudget(given.seconds, given.work, runs=given.runs)
    prover = TrialRunner(system, allowed, {"seed": seed, "workers": workers, "executor": executor})
    prover.suspicions = len(suspected)
    if not rules and (cause := prover.proved_cause()):  # present harm gets its runs before the rules spend the budget
        prover.judge_suspicion(cause, partial(progress, cause.title))
    outcomes: dict[int, LintFinding | DroppedSuspicion] = {}
    for skips_large_trials in (True, False):
        prover.skips_large_trials = skips_large_trials
        for number, suspicion in enumerate(suspected, 1):
            earlier = outcomes.get(number)
            if earlier is None or (isinstance(earlier, DroppedSuspicion) and earlier.ran_out_of_budget):
                tick = partial(progress, f"{number} of {len(suspected)}: {suspicion.title}")
                outcomes[number] = prover.judge_suspicion(suspicion, tick)
    judged = list(outcomes.values())
    judged += () if rules else _search_all_mechanisms(prover, judged, progress)
    findings = sorted((result for result in judged if isinstance(result, LintFinding)), key=_finding_sort_key)
    dropped = tuple(result for result in judged if isinstance(result, DroppedSuspicion))
    return Lint(
        system,
        tuple(findings),
        dropped,
        allowed.seconds,
        prover.baseline_availability(),
        _command_options(seed),
        allowed.work,
        allowed.runs,
        prover.is_interrupted,
        _predicted_harms(system, findings) if not rules or "connections" in rules else (),
    )


def _predicted_harms(system: LintedSystem, findings: Sequence[LintFinding]) -> tuple[str, ...]:
    confirmed = tuple(one.suspicion.title for one in findings if one.suspicion.rule == "connections")
    hazards = (one for one in connection_hazards(system.model) if not one.fact.startswith(confirmed))
    return tuple(f"{one.fact}. Remedy: {one.cure[0].lower()}{one.cure[1:]}" for one in hazards)


def _search_all_mechanisms(
    prover: TrialRunner, judged: Sequence[LintFinding | DroppedSuspicion], progress: Callable[[str], None]
) -> list[LintFinding | DroppedSuspicion]:
    """Test the accounting's candidates for all harm that no rule has fixed, in the scenario itself or in a trial."""
    findings = [one for one in judged if isinstance(one, LintFinding)]
    current = [one for one in findings if one.trial.when is Urgency.NOW]
    found: list[LintFinding | DroppedSuspicion] = []
    if all(one.suspicion.is_symptom for one in current) and (
        cause := prover.proved_cause(is_saturation_known=bool(current))
    ):
        found.append(prover.judge_suspicion(cause, partial(progress, cause.title)))
    explained = [one.trial.changes for one in findings]
    for trial in (one.trial for one in judged if isinstance(one, DroppedSuspicion) and one.trial):
        if trial.changes in explained:
            continue
        explained.append(trial.changes)
        if (cause := prover.proved_cause(trial)) and cause.cures:
            cures = (one.cure for one in (*findings, *found) if isinstance(one, LintFinding) and one.cure)
            if not cause.cures[0].changes.keys() <= {key for cure in cures for key in cure.changes}:
                result = prover.judge_suspicion(cause, partial(progress, cause.title))
                found += [result] if isinstance(result, LintFinding) else []
    return found


def _finding_sort_key(finding: LintFinding) -> tuple[bool, int, bool, float]:
    return finding.suspicion.rule == OBVIOUS_RULE, finding.trial.when, finding.suspicion.is_symptom, -finding.harm


def _command_options(seed: int | None) -> tuple[str, ...]:
    plugins = [part for plugin in loaded_plugins() for part in (PLUGIN_OPTION, str(plugin.path))]
    return (*plugins, *(() if seed is None else ("--seed", str(seed))))


def _check_arguments(rules: Sequence[str], budget_s: float | None, work: float) -> None:
    if wrong := next((name for name in rules if name not in RULES), None):
        raise DsimError(f"--rule: {unknown('rule', wrong, RULES)}")
    if not work > 0.0:
        raise DsimError(f"work: got {work:g}; must be above 0")
    if budget_s is not None and not budget_s > 0.0:
        raise DsimError(f"budget: got {budget_s:g} s; must be above 0 s")
