"""Instance rows that are not services: disks, and noisy neighbours that take cores away.

A device is an instance without a service, so the same processor code serves it. A disk has its own node row, with the
disk's speed. A neighbour is on the node whose cores it takes, and always has more bursts than cores.
"""

from collections.abc import Iterable, Sequence
from math import inf
from typing import Any

import numpy as np

from sim.core.distributions import DistributionTable
from sim.core.errors import DsimError
from sim.kernel.state.codes import EVENT_LOOP, GOROUTINES, NONE, THREADS
from sim.kernel.state.tables import CAPACITY, annex
from sim.model import Concurrency, EventLoop, Instance, Memory, Node, Threads

ENDLESS = 1 << 30
"""Number of CPU bursts (pieces of CPU work) given to a noisy neighbour: so many that it always uses all the cores that
it may."""


def check_table_capacity(table: str, count: int) -> None:
    """Raise DsimError if a table has fewer than `count` rows."""
    if count > CAPACITY[table]:
        raise DsimError(f"the model needs {count:,} rows of the kernel's table `{table}`; at most {CAPACITY[table]:,}")


def add_node(S: Any, cores: float) -> int:
    """Add a node row on which no service runs, and return its index."""
    row = int(S.node_rows)
    check_table_capacity("node", row + 1)
    S.node_rows = row + 1
    node = S.node[row]
    node.first_instance = node.disk = NONE
    node.cores, node.speed, node.memory = cores, 1.0, inf
    return row


def add_device(S: Any, node_row: int, model: int, cores: float) -> int:
    """Add an instance row without a service to a node, and return its index."""
    row = int(S.instance_rows)
    check_table_capacity("instance", row + 1)
    S.instance_rows = row + 1
    device, node = S.instance[row], S.node[node_row]
    device.service, device.node, device.model, device.zone = NONE, node_row, model, node.zone
    device.top = device.queue_head = device.queue_tail = device.queue_bound = S.position[row] = NONE
    device.loop_head = device.loop_tail = NONE
    device.first_resident = device.last_resident = device.limit = NONE
    device.cores = device.own_cores = cores
    device.burst_slots, device.weight = model == EVENT_LOOP, 1.0
    device.own_speed, device.pace, device.speed, device.memory_limit = 1.0, 1.0, node.speed, inf
    device.settled = S.now
    device.node_next, node.first_instance = node.first_instance, row
    return row


def add_cpu_scheduling(S: Any, row: int, instance: Instance, node: Node, phase: float) -> None:
    """Set the CPU weight, quota and time slice of an instance. `phase` is the fraction of the first CPU quota period
    that remains."""
    own, scheduler, cgroup = S["instance"][row], S["scheduler"][row], instance.cgroup
    if instance.scheduler is not None:
        own["scheduled"], own["burst_slots"], scheduler["slice"] = (
            1,
            instance.scheduler.at_once,
            instance.scheduler.slice_s,
        )
        scheduler["tick"] = instance.scheduler.tick_s
    if cgroup is not None:
        own["weight"] = cgroup.requested_cores
        width = min(1.0, node.cores) if own["model"] == EVENT_LOOP else node.cores
        if instance.cores < width:
            own["scheduled"], own["cores"], scheduler["width"] = 1, width, width
            scheduler["quota"], scheduler["period"] = instance.cores * cgroup.period_s, cgroup.period_s
            scheduler["period_end"] = phase * cgroup.period_s


def add_noisy_neighbour(S: Any, node_row: int) -> int:
    """Add a noisy neighbour to a node, initially without cores."""
    row = add_device(S, node_row, GOROUTINES, 0.0)
    S.instance[row].running = ENDLESS
    return row


def add_disks(S: Any, nodes: Iterable[Node], distributions: DistributionTable) -> dict[str, int]:
    """Add the disks of all nodes, and return their instance rows by node name."""
    rows = {}
    for number, node in enumerate(nodes):
        if node.disk is None:
            continue
        rows[node.name] = add_device(S, add_node(S, 1.0), EVENT_LOOP, 1.0)
        to = S.node[number]
        to.disk = rows[node.name]
        to.disk_access, to.disk_fsync = distributions.add(node.disk.access), distributions.add(node.disk.fsync)
        to.disk_byte = 0.0 if node.disk.bytes_per_s is None else 1.0 / node.disk.bytes_per_s
        to.disk_operation = 0.0 if node.disk.iops is None else 1.0 / node.disk.iops
    S.instances += len(rows)
    return rows


def store_in_arena(S: Any, words: np.ndarray) -> int:
    """Copy 64-bit values into the arena (the kernel's pool for variable-length data), and return their start index."""
    start = max(int(S.arena_used), 1)
    check_table_capacity("arena", start + words.size)
    S.arena[start : start + words.size] = words
    S.arena_used = start + words.size
    return start


def memory_fields(memory: Memory | None, node: Node) -> dict[str, float]:
    """Return the fields of an instance's row for its memory use and limit."""
    found = {"memory_limit": inf}
    if memory is not None:
        if memory.limit_bytes is not None:
            found["memory_limit"] = memory.limit_bytes
        found |= {"memory_base": memory.base_bytes, "memory_task": memory.task_bytes}
    return found | {"weighed": found["memory_limit"] < inf or node.memory_bytes is not None}


def concurrency_fields(model: Concurrency, cores: float) -> dict[str, float]:
    """Return the fields of an instance's row for its workers and cores, before `add_cpu_scheduling`."""
    own_cores = min(1.0, cores) if isinstance(model, EventLoop) else cores
    return {
        "queue_bound": model.queue if isinstance(model, Threads) and model.queue is not None else NONE,
        "model": EVENT_LOOP if isinstance(model, EventLoop) else THREADS if isinstance(model, Threads) else GOROUTINES,
        "workers": model.workers if isinstance(model, Threads) else 0,
        "own_cores": own_cores,
        "cores": own_cores,
        "burst_slots": isinstance(model, EventLoop),
        "weight": 1.0,
    }


def set_handlers(S: Any, row: int, entries: Sequence[int]) -> None:
    """Set the program row at which each endpoint of an instance starts."""
    first = int(S["instance"]["stats"][row])
    check_table_capacity("handler_entry", first + len(entries))
    annex(S)["handler_entry"][first : first + len(entries)] = entries
