"""Read and write YAML, with the line of every key."""
