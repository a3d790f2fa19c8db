"""Compare the results before and after a change, as if they were two variants."""

from dataclasses import replace
from pathlib import Path

from sim.core.errors import DsimError
from sim.core.words import listed
from sim.experiment.results import Results
from sim.experiment.runner import run_scenario
from sim.experiment.store import is_results_folder, load_results
from sim.experiment.verdicts.comparison import Comparison, compare
from sim.scenario import Scenario, scenario_of
from sim.scenario.editing.pairing import BEFORE, NOW, pair_scenarios
from sim.scenario.loader import ScenarioLike

type Compared = Results | ScenarioLike


def compare_results(before: Compared, now: Compared | None = None, variant: str | None = None) -> Comparison:
    """Compare the results before and after a change, in pairs on common random numbers, like `Results.compare`.

    Without `now`, compare the variants of `before` with each other.

    Args:
        before, now: results with the same seed; replications that only one of them has are ignored. A scenario,
            its path or a gallery name is simulated first, and a results folder is loaded. Two scenarios both run with
            the seed, replications and run times of `now`, and by default their baselines are compared.
        variant: the variant to compare, if the results have several.

    Returns: a comparison of two variants named `before` (the baseline) and `now`.
    Raises: DsimError if the results cannot be compared.
    """
    if now is not None and (old := _to_scenario(before)) and (new := _to_scenario(now)):
        return compare(run_scenario(pair_scenarios(old, new, variant)), BEFORE)
    before = _to_results(before)
    if now is None:
        return before.compare(variant)
    now = _to_results(now)
    sides = {BEFORE: _single_variant(before, variant), NOW: _single_variant(now, variant)}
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
    together._long_runs.known = {name: results._long_run(results.variants[0]) for name, results in sides.items()}
    return compare(together, BEFORE)


def _to_scenario(given: Compared) -> Scenario | None:
    """Return the scenario that was given or named, or None for results and their folders."""
    if isinstance(given, Results) or (isinstance(given, str | Path) and is_results_folder(Path(given))):
        return None
    return scenario_of(given)


def _to_results(given: Compared) -> Results:
    if isinstance(given, Results):
        return given
    if isinstance(given, str | Path) and is_results_folder(Path(given)):
        return load_results(given)
    return run_scenario(given)


def _single_variant(results: Results, variant: str | None) -> Results:
    if variant is not None:
        return results.only([variant])
    if len(results.variants) > 1:
        names = results.variants
        raise DsimError(f"compare: got results of {listed(names)}; must be of one; write e.g. variant={names[0]!r}")
    return results
