"""Resolve nodes and networks, and place the instances."""
