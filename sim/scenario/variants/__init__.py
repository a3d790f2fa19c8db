"""Derive documents from a file: includes, variants, overrides and ranges."""
