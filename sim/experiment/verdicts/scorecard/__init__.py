"""The scorecard: the one table from which every verdict follows. docs/reference/scorecard.md explains it.

- `readings`: Read the figures of one variant that a scorecard can compare: its flows, harm to data, and cost.
- `shared_work`: Find the work that two variants share, and the work that only one of them has.
- `rows`: Pair the figures of two variants into the rows of their scorecard.
- `evidence`: The one test of a difference between two variants.
- `cells`: Judge each row: better, worse, the same, or open.
- `verdict`: The verdict on a variant, as a function of its cells.
- `harm`: The harm in one variant's flows and data, as the clauses of the line `Outcome`.
"""
