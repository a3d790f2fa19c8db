"""Fit a scenario to the data of a real system. The entry point is `sim.importers.fitting.fit`."""
