"""Workloads: clients that send operations with data to a `sim.Process`, and check what it returns."""

from sim.systems._workloads.base import Workload
from sim.systems._workloads.broadcast import Broadcast
from sim.systems._workloads.counter import Counter
from sim.systems._workloads.history import Operation, Violation, check_linearizable
from sim.systems._workloads.key_value import KeyValue
from sim.systems._workloads.unique_ids import UniqueIds

__all__ = ["Broadcast", "Counter", "KeyValue", "Operation", "UniqueIds", "Violation", "Workload", "check_linearizable"]
