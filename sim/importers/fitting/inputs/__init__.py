"""Classify and join the inputs.

- `sources`: Classify the inputs of `dsim fit` by their content, and read all but the traces.
- `calibration_input`: Detect whether `dsim fit` is asked to calibrate: a scenario with load tests, or load tests
  alone.
- `corrections`: Parse, apply and save the user's corrections.
- `pools`: Merge the services of a manifest that are replicas.
- `joining`: Merge the facts from several inputs (manifests, metrics, logs) into one `SystemFacts`, under the
  services' scenario names.
- `reconciliation`: Compare the measurements of one quantity from several inputs, and choose one.
- `runtimes`: Give services the runtime that their metrics show, where neither manifests nor traces name one.
"""
