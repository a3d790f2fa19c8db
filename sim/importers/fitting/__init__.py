"""Fit a scenario to the data of a real system.

`fit` is the entry point. `description` builds the system, `merging` adds the settings of manifests, and
`assumptions` lists the open questions. `agreement` and `backtest` check the result by simulation.

- `writing`: Express names, values and whole systems in the scenario language.
- `inputs`: Classify and join the inputs.
- `spans`: The recorded requests and their traffic.
- `limits`: Detect instances, pools and call policies in traces.
- `cpu`: Estimate CPU demand.
- `from_traces`: Describe a system from its traces.
- `from_metrics`: Describe a system from manifests and metrics.
- `products`: Add the profiles of worker programs, and the service registry.
- `profiles`: Reconcile a fitted service with the defaults of its profile.
- `corrected_values`: Write the scenario keys that the user corrected into a fitted scenario.
"""
