"""Fit a scenario to the data of a real system.

`fit` is the entry point. `description` builds the system, `merging` adds the settings of manifests, and
`assumptions` lists the open questions. `agreement` and `backtest` check the result by simulation.
"""
