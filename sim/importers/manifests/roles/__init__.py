"""Describe one container: its role, its concurrency and its limits."""
