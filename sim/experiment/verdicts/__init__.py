"""Compare variants and judge claims.

- `comparison`: Compare variants with a baseline on common random numbers: differences, confidence intervals and
  verdicts.
- `differences`: One cell of a comparison, as `Comparison.of` and `Comparison.differences` give it.
- `views`: The lists of a comparison, derived from its cells: `differences`, `endpoints` and `changes`.
- `robustness`: Check whether a comparison's verdict also holds with all uncertain parameters pessimistic, and with
  all optimistic.
- `corner_verdicts`: Whether a comparison's verdicts also hold with all uncertain parameters at their pessimistic or
  optimistic values.
- `judging`: Judge a claim by its confidence interval, not by the mean: it holds, fails, or is undecided.
- `concerns`: The one list of what counts as harm in a run.
- `scorecard`: The one table from which every verdict follows.
"""
