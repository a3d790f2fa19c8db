"""The default output of `run` and `compare`. It says which design is better, why, and when.

The tables of incidents and of the time axis are in `sim.answer.tables`, because JSON and the page have them too.
"""
