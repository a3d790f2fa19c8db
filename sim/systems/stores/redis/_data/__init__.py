"""The values of Redis."""
