"""The system as dsim has understood it, with which `dsim explain` opens. It states facts, and diagnoses nothing.

`sim.scenario.analysis.system_summary` has the result types, and `sim.scenario.analysis.system_text` prints them.

- `context`: what all sections read: a variant's model, its document and its solved traffic equations.
- `parts`: the copies of each part and where they run, and where the users are.
- `crossings`: the calls that cross regions.
- `scopes`: what one lock excludes, and who shares a cache.
- `limits`: the timeouts and retries of calls and queues, with their `origins`.
- `probes`: the probes of each service, and which of them are defaults.
- `describe`: all of these together.
"""
