"""`dsim break` for a workload: search many short, hostile runs for a violation of a guarantee, and shrink it.

`internals/counterexample-search.md` gives the reasons and the measurements.
"""
