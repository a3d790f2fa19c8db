"""Resolve what services do: steps, calls and queues."""
