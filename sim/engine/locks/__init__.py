"""Locks that requests wait for."""
