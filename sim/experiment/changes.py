"""What a change did: the results before it and those now, compared like two variants."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import TypeAlias

from sim.core.errors import DsimError
from sim.core.words import listed
from sim.experiment.comparison import Comparison, compare
from sim.experiment.results import Results
from sim.experiment.runner import run_scenario
from sim.experiment.store import is_results, load_results
from sim.scenario import Scenario

BEFORE, NOW = "before", "now"
Compared: TypeAlias = "Results | Scenario | str | Path"


def compare_results(before: Compared, now: Compared | None = None, variant: str | None = None) -> Comparison:
    """The difference that a change of a scenario makes, in pairs on common random numbers, as `Results.compare` has it.
    Without `now`, the difference between the variants of `before`.

    Args:
        before, now: results with one seed. Replications that only one of them has are left out. A scenario, the path
            of its file or a name of the gallery is run first; a folder of results is read.
        variant: which one to compare, where the results have several.
    Returns: the comparison of two variants that are called `before`, which is the baseline, and `now`.
    Raises: DsimError for what cannot be compared.
    """
    before = _results(before)
    if now is None:
        return before.compare(variant)
    now = _results(now)
    sides = {BEFORE: _of_one_variant(before, variant), NOW: _of_one_variant(now, variant)}
    seeds = [results.runs[0].seed for results in sides.values()]
    if seeds[0] != seeds[1]:
        raise DsimError(
            f"compare: got results with seed {seeds[0]} and with seed {seeds[1]}; must have the same seed, since runs "
            "are compared in pairs; run one of the two again"
        )
    numbers = set.intersection(*({run.replication for run in results.runs} for results in sides.values()))
    models = {name: model for name, results in sides.items() for model in results.models.values()}
    runs = [
        replace(run, variant=name)
        for name, results in sides.items()
        for run in results.runs
        if run.replication in numbers
    ]
    warmup = now.warmup if now.caveat else before.warmup
    known = {name: results.outlook(results.variants[0], only_if_shown=True) for name, results in sides.items()}
    outlooks = {name: found for name, found in known.items() if found}
    together = Results(models, runs, before.wall_s + now.wall_s, warmup=warmup, outlooks=outlooks)
    return compare(together, BEFORE)


def _results(given: Compared) -> Results:
    if isinstance(given, Results):
        return given
    if isinstance(given, str | Path) and is_results(Path(given)):
        return load_results(given)
    return run_scenario(given)


def _of_one_variant(results: Results, variant: str | None) -> Results:
    if variant is not None:
        return results.only([variant])
    if len(results.variants) > 1:
        names = results.variants
        raise DsimError(f"compare: got results of {listed(names)}; must be of one; write e.g. variant={names[0]!r}")
    return results
