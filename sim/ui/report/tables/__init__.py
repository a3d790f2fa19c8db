"""The tables of results, for a terminal and for notebooks."""
