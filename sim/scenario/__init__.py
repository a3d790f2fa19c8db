"""Scenario files: YAML goes in, and one `Model` per variant comes out.

`loader` reads a file (`reader`), applies variants and overrides (`patch`), validates the result against the schema
(`document`) and resolves names and defaults (`resolver`). `analysis` computes what is known without simulating, such as
utilization and the saturation load. `diagnostics` lists settings that have no effect.
"""

from sim.scenario.loader import Scenario, load, load_text, scenario_of
from sim.scenario.schema import schema

__all__ = ["Scenario", "load", "load_text", "scenario_of", "schema"]
