"""Read the traces of real systems into tables of spans, and export simulated requests as traces."""
