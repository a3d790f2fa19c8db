"""What is measured and judged in a model: flows, waits, claims and cost."""
