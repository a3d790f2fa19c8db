"""Searches: questions that are answered by simulating many variations of a scenario.

All share one core: `trials` builds a variation, `budget` runs and counts it, `objectives` reads and measures claims,
and `confirmation` rechecks a result on fresh seeds. `system` and `disturbances` say what can be changed or broken.
`capacity`, `decisions` (advise, break, rank), `linting` and `challenges` choose the variations to try, and report
their answers so far to `interim`.

The other modules:

- `causes`: Test causes by counterfactual reruns: the same requests again, with a suspected resource relaxed.
- `counterexamples`: `dsim break` for a workload: search many short, hostile runs for a violation of a guarantee, and
  shrink it.
- `latency_ranges`: Ranges of latency percentiles across the unknowns of a scenario, widened by the error of the
  model itself.
- `rare_faults`: How searches treat faults that are too rare for their runs.
- `stability`: The condition that every claim of a search implies: the system recovers, no backlog grows without
  bound, and no consumer keeps up only by dropping messages.
- `step_limit`: Limit the work of a lab's code by counting, so that it ends at the same point on every machine.
- `work`: The work of a run, in kernel events.
"""
