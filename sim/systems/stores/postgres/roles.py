"""The role names by which clients address PostgreSQL members."""

REPLICA = "replica"
"""Role name under which clients list the replicas."""
