"""Build scenarios in Python.

`system` has `sim.System`, and `arguments` turns the arguments of a call into scenario keys. `make reference` generates
`methods`, `types` and `sim.build` from the schema.
"""
