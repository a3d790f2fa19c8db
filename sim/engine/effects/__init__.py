"""The control plane's side of `sim.kernel.effects`: its `tables`, the `recorder` of a run, and `timelines`.

`processes` and `code_calls` cover what only Python code decides.
"""
