"""Collect and order the weaknesses that lint rules suspect, and build the commands that reproduce them. Nothing is
simulated."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace

import sim.search.linting.rules  # noqa: F401 — registers the rules
from sim.core.overrides import to_option
from sim.core.shell import join_command
from sim.scenario.editing.overrides import set_options
from sim.scenario.variants.patch import override_texts
from sim.search.linting.rule import RULES, Changes, LintSuspicion, LintTrial
from sim.search.system import LintedSystem
from sim.systems.sharding.router import maps_by_shard


def collect_suspicions(system: LintedSystem) -> list[LintSuspicion]:
    """Return all suspected weaknesses, taking one from each lint rule in turn, so that a small budget reaches every
    rule."""
    found = [replace(suspicion, rule=name) for name, suspect in RULES.items() for suspicion in suspect(system)]
    found.sort(key=lambda suspicion: (suspicion.primary_trial.when, -suspicion.weight))
    found = _one_shard_each(found, system)
    counts = Counter[str]()
    ranks = []
    for suspicion in found:
        counts[suspicion.rule] += 1
        ranks.append(counts[suspicion.rule])
    return [suspicion for _, suspicion in sorted(zip(ranks, found, strict=True), key=lambda pair: pair[0])]


def likeliest_suspicions(system: LintedSystem, most: int) -> list[tuple[LintSuspicion, list[str]]]:
    """Return the first suspected weakness of each of up to `most` lint rules, together with the other services or calls
    that the same rule flags."""
    rules: dict[str, list[LintSuspicion]] = {}
    for suspicion in collect_suspicions(system):
        rules.setdefault(suspicion.rule, []).append(suspicion)
    return [(first, [suspicion.subject for suspicion in others]) for first, *others in rules.values()][:most]


def trial_command(system: LintedSystem, trial: LintTrial, more: Sequence[str] = ()) -> str:
    """Return the `dsim run` shell command for a trial, with the extra options in `more`."""
    variant = ["--variant", system.variant] if len(system.scenario.variants) > 1 else []
    given = set_options(system.scenario, [*system.scenario.overrides, *override_texts(trial.changes)])
    details = ["--full", "--no-reruns"] if trial.figure.is_a_detail else []
    options = [*variant, *more, *details, "--replications", str(trial.runs), *given]
    return join_command(["dsim", "run", system.file, *options])


def format_set_options(changes: Changes) -> str:
    """Return the options that make some changes, whatever options come before them."""
    return join_command(part for key, value in changes.items() for part in ("--set", to_option(f"{key}={value}")))


def _one_shard_each(suspicions: Sequence[LintSuspicion], system: LintedSystem) -> list[LintSuspicion]:
    """Keep the first of the suspicions that differ only in their shard."""
    maps, kept = maps_by_shard(system.model), dict[object, LintSuspicion]()
    for one in suspicions:
        subject = " ".join(maps[word].name if word in maps else word for word in one.subject.split(" "))
        kept.setdefault(id(one) if subject == one.subject else (one.rule, one.place, subject), one)
    return list(kept.values())
