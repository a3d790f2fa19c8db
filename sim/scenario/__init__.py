"""Scenario files: YAML goes in, and one `Model` per variant comes out.

`loader` takes a file through the folders below. `analysis` computes what is known without simulating, such as the
saturation load. `diagnostics` lists settings that have no effect.
"""

from sim.scenario.loader import Scenario, ScenarioLike, load, load_text, scenario_of
from sim.scenario.schema import schema

__all__ = ["Scenario", "ScenarioLike", "load", "load_text", "scenario_of", "schema"]
