"""Simulate a finished run again, for its event log."""
