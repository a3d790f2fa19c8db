"""What can be known without simulating: demands, utilizations, the bottleneck and the load at which it is full."""

from sim.scenario.analysis.explain import explain_scenario
from sim.scenario.analysis.explanation import Explanation
from sim.scenario.analysis.operational import explain
from sim.scenario.analysis.ranges import SaturationRange, saturation_range

__all__ = ["Explanation", "SaturationRange", "explain", "explain_scenario", "saturation_range"]
