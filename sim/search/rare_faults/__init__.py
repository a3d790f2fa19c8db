"""How searches treat faults that are too rare for their runs.

The results of a trial never simulate a long run by themselves. A search that judges availability under the scenario's
own faults asks its `RunBudget` for one, which counts it and reports its progress.

- `results`: The results of a trial, with or without a long-run estimate.
- `claims`: Which claims need a long run, and what the runs can say about them without one.
"""
