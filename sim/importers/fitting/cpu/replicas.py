"""Group processes into replicas. Each forked worker has its own instance id, but they share one listening socket.

In order of precedence: the container in the resource attributes; the numbers of replicas and processes in a manifest or
command line; and, for runtimes that fork workers, whether the processes behave like workers of one server.
"""

import math
from dataclasses import dataclass, replace
from functools import cache

import numpy as np

from sim.importers.fitting.cpu.contention import shares_cores
from sim.importers.fitting.cpu.segments import SelfTimeSegments
from sim.importers.fitting.limits import limits
from sim.importers.fitting.limits.instances import count_instances
from sim.importers.fitting.spans import clocks
from sim.importers.fitting.spans.recording import Recording, group_rows, rows_by_group
from sim.importers.known import Basis, Fact, ServerRuntime, SystemFacts, SystemPart


@dataclass(frozen=True)
class ReplicaPlacement:
    """The runtime and placement of a traced service's replicas."""

    server: ServerRuntime
    host: str = ""
    """The host on which all processes of the service run; empty if they run on several hosts, or the spans do not name
    one."""
    is_synchronous: bool = False
    """Whether each process served one request at a time."""


def group_processes(
    recording: Recording, known: SystemFacts, is_sampled: bool
) -> tuple[dict[str, ReplicaPlacement], np.ndarray]:
    """Renumber `visits.instance` from processes to replicas.

    Returns: how each traced service runs, and the process of each visit.
    """
    visits, found = recording.visits, {}
    process, (names, service_of) = visits.instance.copy(), recording.service_names_and_indices()
    is_traced = np.array([endpoint.role != "untraced" for endpoint in recording.endpoints])[visits.endpoint]
    segments = cache(lambda: SelfTimeSegments(replace(recording, visits=replace(visits, instance=process))))
    for (number,), rows in group_rows(service_of[visits.endpoint], among=is_traced & (process >= 0)):
        name, parts = names[number], rows_by_group(process[rows])
        first_rows = rows[[part[0] for part in parts]]
        part_processes = process[first_rows]
        members = [recording.processes[member] for member in part_processes]
        part, count = (
            known.parts.get(name, SystemPart(name, "")),
            count_instances(recording, [rows[part] for part in parts]),
        )
        server = _merge_runtimes(part.server, members[0].server)
        levels = limits.concurrency_at_starts(visits.start_s[rows], visits.end_s[rows], parts, clocks.COARSE_S)[0]
        is_synchronous = not server.is_event_loop and bool(np.mean(levels > 1) < 0.002)
        hosts = {member.host for member in members}
        replica = _replica_numbers([member.container for member in members], [m.host for m in members], part, server)
        if replica is None and count > 1 and server.is_interpreted:
            is_one_server = is_synchronous or (not is_sampled and _processes_contend_for_cpu(segments(), name))
            replica = np.unique([member.host for member in members], return_inverse=True)[1] if is_one_server else None
        if replica is not None:
            first = part_processes[np.unique(replica, return_index=True)[1]]
            for members_rows, number_of_replica in zip(parts, replica, strict=True):
                visits.instance[rows[members_rows]] = first[number_of_replica]
        each = math.ceil(
            count / count_instances(recording, [rows[part] for part in rows_by_group(visits.instance[rows])])
        )
        if each > 1 or members[0].pid or len(parts) > 1 or name not in recording.nameless:
            seen = Fact(each, f"{each} process{'es' if each > 1 else ''} wrote spans", Basis.OBSERVED)
            is_more = server.processes is None or each > server.processes.value
            server = replace(server, processes=seen) if is_more else server
        is_proven = is_synchronous and not is_sampled and each > 1 and len(rows) >= 200
        found[name] = ReplicaPlacement(server, hosts.pop() if len(hosts) == 1 else "", is_proven)
    return found, process


def _merge_runtimes(configured: ServerRuntime, traced: ServerRuntime) -> ServerRuntime:
    return ServerRuntime(
        traced.language or configured.language,
        configured.processes or traced.processes,
        configured.threads or traced.threads,
        configured.is_event_loop or traced.is_event_loop,
    )


def _replica_numbers(
    containers: list[str], hosts: list[str], part: SystemPart, server: ServerRuntime
) -> np.ndarray | None:
    """Return the replica of each process, numbered from 0; None if neither attributes nor settings say."""
    if all(containers):
        return np.asarray(np.unique(containers, return_inverse=True)[1])
    configured = part.keys.get("instances")
    replicas = configured.value if configured and configured.basis >= Basis.CONFIGURED else 0
    if replicas >= len(hosts):
        return np.arange(len(hosts))
    if server.processes is None or server.processes.value < 2:
        return None
    if all(hosts) and len(set(hosts)) > 1:
        return np.asarray(np.unique(hosts, return_inverse=True)[1])
    return np.arange(len(hosts)) % (replicas or math.ceil(len(hosts) / server.processes.value))


def _processes_contend_for_cpu(segments: SelfTimeSegments, name: str) -> bool:
    if name not in segments.rows:
        return False
    intervals = segments.service_intervals(name)
    is_first = np.unique(intervals.machine, return_inverse=True)[1] % 2 == 0
    return shares_cores(intervals.select_rows(is_first), intervals.select_rows(~is_first))
