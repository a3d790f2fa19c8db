"""Describe a system from its traces."""
