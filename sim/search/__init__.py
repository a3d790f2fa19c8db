"""Searches: questions that are answered by simulating many variations of a scenario.

All share one core: `trials` builds a variation, `budget` runs and counts it, `objectives` reads and measures claims,
and `confirmation` rechecks a result on fresh seeds. `system` and `disturbances` say what can be changed or broken.
`capacity`, `decisions` (advise, break, rank), `linting` and `challenges` choose the variations to try, and report
their answers so far to `interim`.
"""
