"""The rows of PostgreSQL."""
