"""How instances start, stop and fail."""
