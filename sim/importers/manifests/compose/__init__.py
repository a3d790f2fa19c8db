"""Read Compose files and Swarm stacks."""
