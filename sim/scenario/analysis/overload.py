"""Say before a simulation which resources are overloaded even without faults, by operational analysis."""

__lazy_modules__ = ["sim.scenario.analysis.sentences"]

from collections.abc import Iterable
from typing import TYPE_CHECKING

import numpy as np

from sim.core.numbers import format_percentage
from sim.core.words import listed, truncate_names
from sim.model import Model
from sim.model.steps.cached import Cached
from sim.model.steps.cached_block import CachedBlock
from sim.scenario.analysis.operational import OperationalAnalysis, analyse_model
from sim.scenario.analysis.sentences import lower_first, name_stations
from sim.scenario.sections.document import TEXTS

if TYPE_CHECKING:
    from sim.scenario import Scenario

OVERLOADED = 1.001
"""The utilization above which a resource is reported. It leaves room for rounding at exactly 100 %."""
MOST_VARIANTS = 5
WITHOUT_EFFECT = ("failures", "chaos", *TEXTS)
"""Variants that differ only in these sections are analysed once."""


def overload_sentences(scenario: Scenario, variants: Iterable[str]) -> list[str]:
    """Return a sentence for each overload among some variants. Unknown variants are left for the run to report."""
    variants_by_overload: dict[str, list[str]] = {}
    analysed: list[tuple[dict[str, object], str]] = []
    for variant in (variant for variant in dict.fromkeys(variants) if variant in scenario.models):
        design = {key: value for key, value in scenario.forms[variant].given.items() if key not in WITHOUT_EFFECT}
        overload = next((text for other, text in analysed if other == design), None)
        if overload is None:
            overload = _describe_overload(scenario.models[variant])
            analysed.append((design, overload))
        if overload:
            variants_by_overload.setdefault(overload, []).append(variant)
    sentences = []
    for overload, names in variants_by_overload.items():
        where = f" in {listed(truncate_names(names, MOST_VARIANTS))}" if len(scenario.variants) > 1 else ""
        sentences.append(f"Overloaded even without faults{where} (calculated, not simulated): {overload}.")
    return sentences


def _describe_overload(model: Model) -> str:
    """Name the bottleneck and its load if the mean rates exceed it, even with the best balancing and autoscaling."""
    with np.errstate(invalid="ignore", over="ignore"):
        analysis = analyse_model(model)
        if not analysis.saturation_factor() * OVERLOADED < 1.0:
            return ""
        factor = max(analysis.saturation_factor(), analysis.optimistic_saturation_factor())
        stations = analysis.station_loads()
    # Closed-loop users slow down, so their stations stay at 100 %.
    overloaded = [station for station in stations if station.limits and station.utilization > OVERLOADED]
    if not overloaded or not factor * OVERLOADED < 1.0:
        return ""
    subject = lower_first(name_stations(overloaded))
    if factor == 0.0:
        return f"the mean demand on {subject} is infinite"
    demand = format_percentage(min(overloaded[0].utilization, 1.0 / factor))
    condition = ", if the caches whose hit ratio is unknown always miss" if _has_unknown_hit_ratio(analysis) else ""
    return f"the declared load demands {demand} of {subject}{condition}"


def _has_unknown_hit_ratio(analysis: OperationalAnalysis) -> bool:
    """Return whether the analysis has counted all lookups of some cache as misses."""
    lookups = [(edge.caller, edge.callee) for edge in analysis.traffic.edges if "cache" in edge.policy.filters]
    for handler in analysis.handlers.values():
        for _, step in handler.executions:
            if isinstance(step, Cached):
                lookups.append((handler.text, step.call.callee))
            elif isinstance(step, CachedBlock) and step.hits is None:
                lookups.append((handler.text, step.entries))
    return any(lookup not in analysis.hits for lookup in lookups)
