"""All suspicions about a system, the likeliest first, and the commands that show them. Nothing is simulated."""

from __future__ import annotations

import shlex
from collections import Counter
from collections.abc import Sequence
from dataclasses import replace

import sim.answer.linting.rules  # noqa: F401 — registers the rules
from sim.answer.linting.rule import RULES, Changes, Suspicion, Trial
from sim.answer.linting.system import System


def suspicions(system: System) -> list[Suspicion]:
    """The first of each rule come before the second of any, so that a short budget reaches every rule."""
    found = [replace(of, rule=name) for name, suspect in RULES.items() for of in suspect(system)]
    found.sort(key=lambda of: (of.likely.when, -of.weight))
    seen = Counter[str]()
    turns = []
    for of in found:
        seen[of.rule] += 1
        turns.append(seen[of.rule])
    return [of for _, of in sorted(zip(turns, found, strict=True), key=lambda pair: pair[0])]


def likeliest(system: System, most: int) -> list[tuple[Suspicion, list[str]]]:
    """The first suspicion of so many rules, each with the other subjects of its rule."""
    rules: dict[str, list[Suspicion]] = {}
    for of in suspicions(system):
        rules.setdefault(of.rule, []).append(of)
    return [(first, [of.subject for of in others]) for first, *others in rules.values()][:most]


def command(system: System, trial: Trial, more: Sequence[str] = ()) -> str:
    """The `dsim run` of a trial, for a shell. `more`: further options."""
    variant = ["--variant", system.variant] if len(system.scenario.variants) > 1 else []
    given = [part for change in system.scenario.overrides for part in ("--set", change)]
    start = shlex.join(["dsim", "run", system.file, *variant, *more, "--replications", str(trial.runs), *given])
    return f"{start} {options(trial.changes)}".rstrip()


def options(changes: Changes) -> str:
    return shlex.join(part for key, value in changes.items() for part in ("--set", f"{key}={value}"))
