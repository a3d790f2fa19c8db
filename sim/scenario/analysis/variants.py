"""Explain a scenario without simulating: its operational analysis, and its outlook across unknowns and contention.

Sources: Denning & Buzen, "The Operational Analysis of Queueing Network Models", ACM Computing Surveys 10(3), 1978;
Lazowska, Zahorjan, Graham & Sevcik, Quantitative System Performance, 1984, chapters 3 and 5.
"""

from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from sim.scenario.analysis import words
from sim.scenario.analysis.explanation import (
    Explanation,
)
from sim.scenario.analysis.operational import analyse_model, explain  # noqa: F401 (re-exported)

if TYPE_CHECKING:
    from sim.scenario import ScenarioLike

NOTICEABLE = 0.05
"""Threshold for mentioning CPU contention in the output of `dsim explain`: the fraction by which contention must lower
the saturation load."""


def explain_scenario(scenario: "ScenarioLike", variant: str | None = None) -> Explanation:
    """Explain one variant of a scenario, by default its baseline. Raises: DsimError for an unknown variant."""
    from sim.scenario import scenario_of
    from sim.scenario.analysis.outlook import outlook
    from sim.scenario.analysis.system.describe import describe_system

    scenario = scenario_of(scenario)
    variant = variant or scenario.baseline
    model = scenario.resolve(variant)
    with np.errstate(invalid="ignore", over="ignore"):  # means may be infinite
        analysis = analyse_model(model)
        found = replace(analysis.explanation(), system=describe_system(model, scenario.forms[variant], analysis))
    limit = outlook(scenario, variant)
    sentences = limit.sentences(sum(source.rate_per_s for source in found.sources))
    rates = {"value": limit.saturation.value, "low": limit.saturation.low, "high": limit.saturation.high}
    if limit.is_contended and rates["value"] < (1.0 - NOTICEABLE) * sum(s.saturation_per_s for s in found.sources):
        sentences.append(
            f"Under contention, workers are held longer and run out at {words.format_rate(rates['value'])}. "
            f"The figures below "
            "ignore that, and are upper bounds."
        )
    return replace(found, outlook=tuple(sentences), saturation_per_s=rates)
