"""Build a scenario from the data of a real system.

The readers are `telemetry` (traces), `monitoring` (metrics and access logs), `manifests` (Compose and Kubernetes) and
`loadtests`. `known` holds the facts that they extract. `fitting` joins the facts, writes the scenario and checks it by
simulation. `calibration` adjusts an existing scenario to load tests.
"""
