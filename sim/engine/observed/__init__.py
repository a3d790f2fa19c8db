"""The record of a run, and its readers: time windows, the journal, traces, and an outline of the model."""
