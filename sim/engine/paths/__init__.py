"""The waits that Python adds to critical paths (`sim.kernel.paths`)."""
