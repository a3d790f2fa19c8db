"""Rows of the tables that are no process of the model: disks, and neighbours that take cores away.

A device is an instance without a service, so that the same processors serve it. A disk stands on a node row of its own,
whose speed is the disk's; a neighbour stands on the node whose cores it wants, and always has more bursts than cores.
"""

from __future__ import annotations

from collections.abc import Iterable
from math import inf
from typing import Any

import numpy as np

from sim.core.distributions import DistributionTable
from sim.core.errors import DsimError
from sim.kernel.state.codes import EVENT_LOOP, GOROUTINES, NONE
from sim.kernel.state.tables import CAPACITY
from sim.model import Instance, Memory, Node

ENDLESS = 1 << 30
"""Bursts of a neighbour: it asks for as many cores as it may."""


def check_room(table: str, count: int) -> None:
    """Raises DsimError where a table has fewer rows than so many."""
    if count > CAPACITY[table]:
        raise DsimError(f"the model needs {count:,} rows of the kernel's table `{table}`; at most {CAPACITY[table]:,}")


def add_node(S: Any, cores: float) -> int:
    """A row of the node table on which no service runs."""
    row = int(S.node_rows)
    check_room("node", row + 1)
    S.node_rows = row + 1
    node = S.node[row]
    node.first_instance = node.disk = NONE
    node.cores, node.speed, node.memory = cores, 1.0, inf
    return row


def add_device(S: Any, node_row: int, model: int, cores: float) -> int:
    """An instance row without a service on a row of the node table."""
    row = int(S.instance_rows)
    check_room("instance", row + 1)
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


def add_turns(S: Any, row: int, instance: Instance, node: Node, phase: float) -> None:
    """Give an instance its weight, its quota and its slice. `phase` is the share of the first period that is left."""
    own, turns, cgroup = S["instance"][row], S["scheduler"][row], instance.cgroup
    if instance.scheduler is not None:
        own["scheduled"], own["burst_slots"], turns["slice"] = 1, instance.scheduler.at_once, instance.scheduler.slice_s
        turns["tick"] = instance.scheduler.tick_s
    if cgroup is not None:
        own["weight"] = cgroup.requested
        width = min(1.0, node.cores) if own["model"] == EVENT_LOOP else node.cores
        if instance.cores < width:
            own["scheduled"], own["cores"], turns["width"] = 1, width, width
            turns["quota"], turns["period"] = instance.cores * cgroup.period_s, cgroup.period_s
            turns["period_end"] = phase * cgroup.period_s


def add_neighbour(S: Any, node_row: int) -> int:
    """Somebody on a node who wants none of its cores yet."""
    row = add_device(S, node_row, GOROUTINES, 0.0)
    S.instance[row].running = ENDLESS
    return row


def add_disks(S: Any, nodes: Iterable[Node], laws: DistributionTable) -> dict[str, int]:
    """The disks of the nodes that have one; instance rows by the node's name."""
    rows = {}
    for number, node in enumerate(nodes):
        if node.disk is None:
            continue
        rows[node.name] = add_device(S, add_node(S, 1.0), EVENT_LOOP, 1.0)
        to = S.node[number]
        to.disk = rows[node.name]
        to.disk_access, to.disk_fsync = laws.add(node.disk.access), laws.add(node.disk.fsync)
        to.disk_byte = 0.0 if node.disk.bytes_per_s is None else 1.0 / node.disk.bytes_per_s
    S.instances += len(rows)
    return rows


def store(S: Any, words: np.ndarray) -> int:
    """Put words into the arena; returns where they begin."""
    start = max(int(S.arena_used), 1)
    check_room("arena", start + words.size)
    S.arena[start : start + words.size] = words
    S.arena_used = start + words.size
    return start


def memory_of(memory: Memory | None, node: Node) -> dict[str, float]:
    """What an instance holds, and how much it may: fields of its row."""
    found = {"memory_limit": inf}
    if memory is not None:
        if memory.limit_bytes is not None:
            found["memory_limit"] = memory.limit_bytes
        found |= {"memory_base": memory.base_bytes, "memory_task": memory.task_bytes}
    return found | {"weighed": found["memory_limit"] < inf or node.memory_bytes is not None}
