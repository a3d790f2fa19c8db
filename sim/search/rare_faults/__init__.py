"""How searches treat faults that are too rare for their runs.

The results of a trial never simulate a long run by themselves. A search that judges availability under the scenario's
own faults asks its `RunBudget` for one, which counts it and reports its progress.
"""
