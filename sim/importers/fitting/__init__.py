"""Fit a scenario to the data of a real system.

`fit` is the entry point. `description` builds the system, `merging` adds the settings of manifests, and
`assumptions` lists the open questions. `agreement` and `backtest` check the result by simulation.

- `_writing`: Express names, values and whole systems in the scenario language.
- `_inputs`: Classify and join the inputs.
- `_spans`: The recorded requests and their traffic.
- `_limits`: Detect instances, pools and call policies in traces.
- `_cpu`: Estimate CPU demand.
- `_from_traces`: Describe a system from its traces.
- `_from_metrics`: Describe a system from manifests and metrics.
- `_products`: Add the profiles of worker programs, and the service registry.
- `_profiles`: Reconcile a fitted service with the defaults of its profile.
- `_corrected_values`: Write the scenario keys that the user corrected into a fitted scenario.
"""
