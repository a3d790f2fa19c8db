"""Traces of real systems as tables of spans, and simulated requests as traces."""
