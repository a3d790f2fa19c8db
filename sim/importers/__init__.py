"""Build a scenario from the data of a real system.

The readers are `telemetry` (traces), `monitoring` (metrics and access logs), `manifests` (Compose and Kubernetes) and
`loadtests`. `known` holds the facts that they extract. `fitting` joins the facts, writes the scenario and checks it by
simulation. `calibration` adjusts an existing scenario to load tests.

- `command_lines`: Infer a server's language, worker processes and threads from its command line, variables and image.
- `formats`: The input formats of `dsim fit`.
- `gunicorn_file`: Read the worker settings of a `gunicorn.conf.py` without running it.
- `input_limits`: The limits of the input of `dsim fit`, and the errors that name them.
- `plausibility`: The check for values in a wrong unit, which all readers share.
- `products`: Load `products.toml`, the one list of the images, programs and naming conventions that the importers
  recognize.
- `verification`: Compare a scenario's forecast with later measurements.
"""
