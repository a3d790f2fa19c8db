"""Read the results of load tests as stages: one steady load each, with what was measured under it."""
