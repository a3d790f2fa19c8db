"""Workloads: clients that send operations with data to a `sim.Process`, and check what it returns."""

from sim.systems.workloads.applications import Bank, Delivery, Mutex, Stock
from sim.systems.workloads.base import Workload
from sim.systems.workloads.broadcast import Broadcast
from sim.systems.workloads.counter import Counter
from sim.systems.workloads.history import Operation, Violation, check_linearizable
from sim.systems.workloads.key_value import KeyValue
from sim.systems.workloads.list_append import ListAppend
from sim.systems.workloads.unique_ids import UniqueIds

__all__ = [
    "Bank",
    "Broadcast",
    "Counter",
    "Delivery",
    "KeyValue",
    "ListAppend",
    "Mutex",
    "Operation",
    "Stock",
    "UniqueIds",
    "Violation",
    "Workload",
    "check_linearizable",
]
