"""Operational analysis without simulation: demands, utilizations, the bottleneck and the saturation load."""

__lazy_modules__ = [
    "sim.scenario.analysis.explanation",
    "sim.scenario.analysis.ranges",
    "sim.scenario.analysis.variants",
]

from sim.scenario.analysis.explanation import Explanation
from sim.scenario.analysis.operational import explain
from sim.scenario.analysis.ranges import saturation_range
from sim.scenario.analysis.variants import explain_scenario

__all__ = ["Explanation", "explain", "explain_scenario", "saturation_range"]
