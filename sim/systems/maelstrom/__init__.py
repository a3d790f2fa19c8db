"""Runs unmodified Python and Go nodes for Maelstrom in simulated time, after Maelstrom cb7f072 and Jepsen 0.3.7.

Messages do not pass through the kernel: Maelstrom's network has no cores or links, and its own order of delivery.
"""
