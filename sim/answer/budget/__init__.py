"""The error budget as the terminal, notebooks, the page, reports and JSON show it.

- `rows`: Choose the traffic classes, and the regions and flows that differ from them.
- `causes`: Fold small causes, and find those that differ between variants.
- `wording`: The figures and phrases that tables, plots and the page share.
- `json_data`: The budgets of `--json`.

`sim.answer.overview.budget_table` lays out the table.
"""
