"""The parts of a results folder that selections and replays need.

- `periods`: The measurements by period that selections read.
- `recipe`: Describe a scenario as plain data and files, and build it again from them.
- `records`: The stored names of the objects in `manifest.json`, `periods.zip` and `sweep.json`.
- `saved_scenario`: The scenario of loaded results, built on first use.
"""
