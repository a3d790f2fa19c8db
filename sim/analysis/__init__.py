"""What can be known without simulating: demands, utilizations, the bottleneck and the load at which it is full."""

from sim.analysis.explain import explain_scenario
from sim.analysis.explanation import Explanation
from sim.analysis.operational import explain
from sim.analysis.ranges import SaturationRange, saturation_range

__all__ = ["Explanation", "SaturationRange", "explain", "explain_scenario", "saturation_range"]
