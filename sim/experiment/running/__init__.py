"""Execute replications in parallel, and reuse stored ones."""
