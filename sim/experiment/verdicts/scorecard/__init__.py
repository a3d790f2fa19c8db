"""The scorecard: the one table from which every verdict follows. docs/reference/statistics.md explains it."""
