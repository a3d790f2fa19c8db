"""Check whether a comparison's verdict also holds with all uncertain parameters pessimistic, and with all
optimistic."""

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING

from sim.experiment.verdicts.corner_verdicts import VerdictRobustness
from sim.scenario.variants.unknowns import CORNERS, Corner, Unknown

if TYPE_CHECKING:
    from sim.experiment.metrics.replications import Replications
    from sim.experiment.verdicts.comparison import Comparison
    from sim.scenario import Scenario

MOST_REPLICATIONS = 5
MOST_SUSPECTS = 3
"""Maximum number of uncertain parameters that are varied one by one to find out which of them changes a comparison's
verdict."""
CompareAgain = Callable[["Scenario", int], "Comparison"]
"""A function that runs a scenario's variants with the given replications, and compares them like the original runs."""


def check_verdict_robustness(
    results: Replications, comparison: Comparison, again: CompareAgain
) -> tuple[VerdictRobustness, ...]:
    """Repeat a comparison with pessimistic and with optimistic values of the uncertain parameters. Return one result
    for each variant that such a parameter affects; none for results loaded from a folder."""
    scenario, baseline = results.scenario, comparison.baseline
    if scenario is None or comparison.replications == 1:
        return ()
    others = [name for name in results.variants if name != baseline]
    affected = [name for name in others if scenario.unknowns_in(name) or scenario.unknowns_in(baseline)]
    if not affected:
        return ()
    replications = min(comparison.replications, MOST_REPLICATIONS)
    corners = {corner: again(scenario.corner(corner, results.variants), replications) for corner in CORNERS}

    def culprits(variant: str, corner: Corner) -> tuple[Unknown, ...]:
        suspects, verdict = _candidate_unknowns(results, (variant, baseline)), overall_verdict(comparison, variant)
        if len(suspects) == 1:
            return suspects
        tried = suspects[:MOST_SUSPECTS]
        alone = (scenario.corner(corner, results.variants, only=[unknown]) for unknown in tried)
        changes = [overall_verdict(again(changed, replications), variant) != verdict for changed in alone]
        return tuple(unknown for unknown, changed in zip(tried, changes, strict=True) if changed) or suspects

    found = []
    for variant in affected:
        verdict = overall_verdict(comparison, variant)
        ends = {corner: overall_verdict(corners[corner], variant) for corner in CORNERS}
        differing = [corner for corner in CORNERS if ends[corner] != verdict]
        causes = dict.fromkeys(unknown for corner in differing for unknown in culprits(variant, corner))
        found.append(VerdictRobustness(variant, verdict, ends, tuple(causes)))
    return tuple(found)


def overall_verdict(comparison: Comparison, variant: str) -> str:
    """Return the overall verdict on a variant in one word."""
    return comparison.overall[variant].word if variant in comparison.overall else "undecided"


def _candidate_unknowns(results: Replications, variants: Sequence[str]) -> tuple[Unknown, ...]:
    """Return the uncertain parameters of these variants, starting with those that their saturation loads depend on."""
    assert results.scenario is not None
    outlooks = filter(None, map(results.outlook, variants))
    influential = [unknown for outlook in outlooks for unknown in outlook.saturation.depends_on]
    return tuple(dict.fromkeys([*influential, *(u for name in variants for u in results.scenario.unknowns_in(name))]))
