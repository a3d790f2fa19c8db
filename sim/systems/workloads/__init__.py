"""The implementation of `sim.workloads`."""

from sim.systems.workloads import applications, broadcast, counter, key_value, labs, list_append, unique_ids

__all__ = ["applications", "broadcast", "counter", "key_value", "labs", "list_append", "unique_ids"]
