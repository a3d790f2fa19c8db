"""`dsim break` for a workload: search seeds and faults for a violation of a guarantee, and shrink it.

- `trials`: a plan of faults and operations, as overrides of the scenario, and its run.
- `mutations`: random faults, aimed at the messages of the previous run. `shrinking`: delta debugging.
- `search`: the main loop, and `sim.break_`. `result`: what it returns.
"""
