"""Classify and join the inputs."""
