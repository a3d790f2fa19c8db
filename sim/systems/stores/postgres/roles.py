"""The role names by which clients address PostgreSQL members."""

from __future__ import annotations

REPLICA = "replica"
"""What clients' lists of those are called."""
