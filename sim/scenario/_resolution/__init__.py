"""Validate a variant and assemble its `Model`.

- `validation`: Validate the document of one variant, and return its form, its model and all its errors.
- `resolver`: Resolve the validated form of one variant into a `Model`: check names, apply defaults and place
  instances.
- `plan`: Resolve the `run` section: duration, warm-up and time windows, with their defaults and checks.
- `default_drain`: Lengthen the default `run.drain` for slow work, so that the end of a run does not turn it into
  failures.
- `registries`: Resolve service discovery and built-in stores: `registry`, `stores`, `invariants` and `health`.
- `store_users`: Index the users of all stores in one pass, so that resolving a store does not search every service.
- `faults`: Resolve `failures` and `chaos` into injected faults with their times and targets.
- `versions`: Resolve the new versions of services that rollouts release: their behaviour, and the placement of their
  instances.
- `unused`: Find the settings that have no effect, such as a policy for a service that is never called, or unused
  nodes.
- `custom_code`: Detect users' code, so that no note claims to know what it does.
- `corners`: Resolve a variant with some of its uncertain values (`unknowns`) set to their pessimistic or optimistic
  extremes.
- `play`: Read `play:`, the settings that can be changed on the interactive page.
"""
