"""Scenario files: YAML goes in, and one `Model` per variant comes out.

`loader` takes a file through the folders below. `analysis` computes what is known without simulating, such as the
saturation load. `diagnostics` lists settings that have no effect.

- `yaml`: Read and write YAML, with the line of every key.
- `sections`: The keys of each section of a scenario file.
- `variants`: Derive documents from a file: includes, variants, overrides and ranges.
- `profiles`: The defaults of products, and how they are merged under a service's own keys.
- `infrastructure`: Resolve nodes and networks, and place the instances.
- `calls`: Resolve what services do: steps, calls and queues.
- `resolution`: Validate a variant and assemble its `Model`.
- `builder`: Build scenarios in Python.
- `editing`: Compare and rewrite loaded scenarios.
- `choices`: Which keys are design choices, and which are facts of the world.
- `collection`: Collect the scenarios of a project that have an `expect` section.
- `defaults`: What applies if a key is left out, in words: for the reference, and in the schema for the page's forms.
- `description`, `description_names`: Describe a model to the readers of its results, under stored names.
- `findings`: Collect the errors and notes of a scenario, each with its location and reported once.
- `gallery`: The gallery: scenarios that come with dsim.
- `links`: The encoding of links: gzipped JSON in URL-safe base64, in the fragment of a URL. `link.ts` is its
  counterpart.
- `notes`: Notes on settings that are valid but have no effect in this scenario.
- `resolved`: Export the resolved model as plain data, the stable format that `dsim explain --resolved` prints.
- `schema`: Generate the JSON schema of scenario files, for editors, from the forms and the registries.
"""

from sim.scenario.loader import Scenario, ScenarioLike, load, load_text, scenario_of
from sim.scenario.schema import schema

__all__ = ["Scenario", "ScenarioLike", "load", "load_text", "scenario_of", "schema"]
