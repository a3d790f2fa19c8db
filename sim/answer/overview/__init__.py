"""The default output of `run` and `compare`. It says which design is better, why, and when.

- `overview`: Assemble the blocks. The terminal, notebooks and Markdown comments render them.
- `blocks`: What a block is: labelled lines, or a table.
- `headline`: The alerts, the verdicts, and the harm of each variant.
- `budget_table`: Lay out the error budget, whose rows are from `sim.answer.budget`.
- `flow_rows`, `flow_table`: Choose the flows and measures of the first table, and lay them out.
- `why`: Where these flows fail or spend their time.
- `resources`: The resources that were saturated, or else the busiest one.
- `remarks`: The lines that limit what the figures mean.
- `events`: One timeline for all variants, from `waves`: the events of one run, with those that belong together merged.
- `acted_timers`: The timers and limits that are named beside the events and the rows of *Why*.
- `server_lists`: Which instances each caller listed at each time.

The tables of incidents and of the time axis are in `sim.answer.tables`, because JSON and the page have them too.
"""
