"""Runs the code of `sim.Process` objects in simulated time."""
