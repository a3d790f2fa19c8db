"""Express names, values and whole systems in the scenario language.

- `writer`: Write what is known of a system as a scenario, with the origin of each value and the unknowns.
- `yaml_text`: Format a scenario as readable YAML: short values on one line, and comments beside the numbers.
- `names`: Derive scenario names: merge aliases of services, turn URL paths into routes, and produce valid
  identifiers.
- `distributions`: Fit the simplest distribution that describes a sample of durations.
- `counts`: Fit the counts in a handler: branch weights, loop iterations and fan-out widths.
"""
