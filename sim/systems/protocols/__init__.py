"""Protocols as pure state machines: a message in, messages out; no clock, no sockets, and injected randomness.

They are independent of the transport. Tests drive them directly; `sim.systems.registries` runs them over the simulated
network.
"""
