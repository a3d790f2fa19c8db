"""A scenario from the traces of a real system. `sim.importers.fitting.fit` is the way in."""
