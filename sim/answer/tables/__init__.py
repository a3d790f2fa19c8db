"""The tables of incidents, *Over time* and *Resources*. Their figures are those of `Results.select`."""

from sim.answer.tables.tables import Tables

__all__ = ["Tables"]
