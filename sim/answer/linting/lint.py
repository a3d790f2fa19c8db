"""`sim.lint`: try the suspicions about a scenario within a budget, and rank what was confirmed."""

from __future__ import annotations

import math
from collections.abc import Callable, Sequence
from concurrent.futures import Executor
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from sim.answer.linting.budget import Budget
from sim.answer.linting.proof import Dropped, Finding, Prover
from sim.answer.linting.rule import RULES
from sim.answer.linting.suspects import command, suspicions
from sim.answer.linting.system import System
from sim.core.errors import DsimError
from sim.core.plugins import PLUGIN_OPTION, loaded_plugins
from sim.experiment.display import NotebookDisplay
from sim.experiment.execution import check_plan, check_workers
from sim.model.forms import unknown
from sim.scenario import Scenario, scenario_of

OBVIOUS_RULE = "single_replica"
"""The file shows these findings at a glance, so they are tried last, ranked last and printed as one line."""


@dataclass(frozen=True, repr=False)
class Lint(NotebookDisplay):
    """`findings` has the worst first: what hurts soonest, and of those what hurts most. Single instances are last."""

    system: System
    findings: tuple[Finding, ...]
    dropped: tuple[Dropped, ...]
    budget: Budget
    availability: float
    """Of the file as it is; nan where there was no time to run it."""
    options: tuple[str, ...] = ()
    """What `dsim run` needs beside the changes, to give the same figures."""

    def __repr__(self) -> str:
        return f"<Lint of {self.system.scenario.name}: {[of.suspicion.title for of in self.findings]}>"

    @property
    def budget_s(self) -> float:
        """Return the limit on wall time; it is infinite if the budget counts simulated work."""
        return self.budget.seconds

    @property
    def not_tried(self) -> list[Dropped]:
        return [of for of in self.dropped if of.outcome == "not_tried"]

    def command(self, finding: Finding) -> str:
        """Runs its trial."""
        return command(self.system, finding.trial, self.options)


def lint_scenario(
    scenario: Scenario | str | Path,
    *,
    variant: str | None = None,
    rules: Sequence[str] | None = None,
    budget_s: float | None = None,
    work: float = 1.0,
    seed: int | None = None,
    workers: int | None = None,
    executor: Executor | None = None,
    progress: Callable[[str], None] = lambda doing: None,
    file: str | None = None,
) -> Lint:
    """Find what is likely to hurt a system first, each with a simulated proof.

    Args:
        scenario: or the path of its file, or a name of the gallery.
        variant: by default the baseline.
        rules: only these; by default all.
        budget_s: a limit on wall time in seconds, instead of the limit on work.
        work: how much may be simulated, as a multiple of 100 million events. What is left is in `not_tried`.
        progress: called again and again with the suspicion that is being tried.
        file: what commands and lines call the scenario.
    Raises: DsimError for what cannot be run.
    """
    from sim.engine import prepare

    _check(rules or (), budget_s, work)
    check_plan(None, seed)
    check_workers(workers, executor)
    read = scenario_of(scenario)
    assert read.file is not None
    name = file or (read.file.name if isinstance(scenario, Scenario) else str(scenario))
    system = System(read, variant or read.baseline, name)
    suspected = [of for of in suspicions(system) if not rules or of.rule in rules]
    suspected.sort(key=lambda suspicion: suspicion.rule == OBVIOUS_RULE)
    prepare()  # compiling is not paid from the budget
    budget = Budget(work=work) if budget_s is None else Budget(budget_s, math.inf)
    prover = Prover(system, budget, {"seed": seed, "workers": workers, "executor": executor})
    judged = [
        prover.judge(of, partial(progress, f"{number} of {len(suspected)}: {of.title}"))
        for number, of in enumerate(suspected, 1)
    ]
    findings = sorted((of for of in judged if isinstance(of, Finding)), key=_rank)
    dropped = tuple(of for of in judged if isinstance(of, Dropped))
    return Lint(system, tuple(findings), dropped, budget, prover.availability(), _options(seed))


def _rank(finding: Finding) -> tuple[bool, int, bool, float]:
    return finding.suspicion.rule == OBVIOUS_RULE, finding.trial.when, finding.suspicion.is_symptom, -finding.harm


def _options(seed: int | None) -> tuple[str, ...]:
    plugins = [part for plugin in loaded_plugins() for part in (PLUGIN_OPTION, str(plugin.path))]
    return (*plugins, *(() if seed is None else ("--seed", str(seed))))


def _check(rules: Sequence[str], budget_s: float | None, work: float) -> None:
    if wrong := next((name for name in rules if name not in RULES), None):
        raise DsimError(f"--rule: {unknown('rule', wrong, RULES)}")
    if not work > 0.0:
        raise DsimError(f"work: got {work:g}; must be above 0")
    if budget_s is not None and not budget_s > 0.0:
        raise DsimError(f"budget: got {budget_s:g} s; must be above 0 s")
