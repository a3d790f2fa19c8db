"""The system as dsim has understood it, with which `dsim explain` opens. It states facts, and diagnoses nothing.

`sim.scenario.analysis.system_summary` has the result types, and `sim.scenario.analysis.system_text` prints them.
"""
