"""Validate a variant and assemble its `Model`."""
