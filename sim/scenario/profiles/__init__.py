"""Profiles: the defaults of a product, as ordinary scenario keys."""
