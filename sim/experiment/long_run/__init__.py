"""Estimate availability over months, for faults that are too rare for the runs of an experiment.

The faults of many years are drawn without requests, which is cheap. That timeline falls into segments, each with one
set of active faults. Segments that begin with the same kind of change form a stratum. Short excerpts of the timeline
are simulated with requests, and the failures of each stratum are weighted by its share of the requests. No module here
knows a kind of fault. docs/guide/downtime.md describes the method and its limits.
"""
