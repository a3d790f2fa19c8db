"""The error budget as the terminal, notebooks, the page, reports and JSON show it.

`sim.answer.overview.budget_table` lays out the table.
"""
