"""The role names by which clients address PostgreSQL members."""

from __future__ import annotations

REPLICA = "replica"
"""Role name under which clients list the replicas."""
