"""Scenario files: YAML goes in, and one `Model` per variant comes out.

`loader` takes a file through the folders below. `analysis` computes what is known without simulating, such as the
saturation load. `diagnostics` lists settings that have no effect.

- `_yaml`: Read and write YAML, with the line of every key.
- `_sections`: The keys of each section of a scenario file.
- `_variants`: Derive documents from a file: includes, variants, overrides and ranges.
- `_infrastructure`: Resolve nodes and networks, and place the instances.
- `_calls`: Resolve what services do: steps, calls and queues.
- `_resolution`: Validate a variant and assemble its `Model`.
- `_builder`: Build scenarios in Python.
- `_editing`: Compare and rewrite loaded scenarios.
"""

from sim.scenario.loader import Scenario, ScenarioLike, load, load_text, scenario_of
from sim.scenario.schema import schema

__all__ = ["Scenario", "ScenarioLike", "load", "load_text", "scenario_of", "schema"]
