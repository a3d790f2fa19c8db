"""The scorecard: the one table from which every verdict follows. docs/reference/scorecard.md explains it."""
