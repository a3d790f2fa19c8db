"""Merge consumers and jobs into the service whose processes run them, so that they share its cores and settings.

The recording starts with a separate service for each, because each has its own concurrency limit.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping
from dataclasses import replace
from functools import cached_property

import numpy as np

from sim.core.words import listed, truncate_names
from sim.importers.fitting._cpu.replicas import ReplicaPlacement
from sim.importers.fitting._cpu.segments import SelfTimeSegments
from sim.importers.fitting._limits.capacities import ObservedLimits
from sim.importers.fitting._limits.instances import count_instances
from sim.importers.fitting._limits.limits import concurrency_at_starts
from sim.importers.fitting._spans.recording import Recording, group_rows, rows_by_group
from sim.importers.fitting._writing.names import endpoint_name, unique_name
from sim.importers.known import SystemFacts, SystemPart

LOW_CPU_SHARE = 0.1
"""A thread pool is ample if the cores would saturate first even with this CPU share of the self time."""
NOTABLE_RATIO = 1.1
"""The possible overestimate of the capacity from which separate cores get a warning."""


class BackgroundMerger:
    """Changes a recording and its limits in place. `replicas` and `process` are the results of `group_processes`."""

    def __init__(
        self,
        recording: Recording,
        limits: ObservedLimits,
        known: SystemFacts,
        replicas: Mapping[str, ReplicaPlacement],
        process: np.ndarray,
    ) -> None:
        self.recording, self.limits, self.known = recording, limits, known
        self.replicas, self.process = replicas, process
        names, service_of = recording.service_names_and_indices()
        groups = group_rows(service_of[recording.visits.endpoint], among=recording.visits.instance >= 0)
        self.rows = {names[number]: rows for (number,), rows in groups}
        self.roles = {endpoint.service: endpoint.role for endpoint in recording.endpoints}
        self.called = {names[number] for number in np.unique(service_of[recording.attempts.callee])}

    def merge(self) -> None:
        """Merge what shares processes, and report what remains separate."""
        local: dict[str, list[str]] = defaultdict(list)
        remote: list[str] = []
        for name, owner in self.recording.split_from.items():
            (local[owner] if self._shares_processes(name, owner) else remote).append(name)
        reasons = {owner: self._why_separate(owner, names) for owner, names in local.items()}
        for owner, reason in reasons.items():
            if reason:
                self._report_separate(owner, local[owner], reason)
        merged = [owner for owner, reason in reasons.items() if not reason]
        for owner in merged:
            self._merge_into(owner, local[owner])
        notes = {
            "These consumers and jobs are separate services, assumed to have their own processes: {}.": remote,
            "The consumers and jobs of {} are assumed to share one process with the service's other work.": [
                owner for owner in merged if owner in self.recording.nameless
            ],
        }
        self.recording.notes += [text.format(listed(truncate_names(some, 3))) for text, some in notes.items() if some]

    def _shares_processes(self, name: str, owner: str) -> bool:
        if name in self.known.parts:
            return False
        if owner in self.recording.nameless and (part := self.known.parts.get(owner)) and part.program:
            others = (other for other in self.known.parts.values() if other.name not in self.rows)
            return not any(other.program == part.program and other.consumer for other in others)
        return bool(np.isin(self.process[self.rows[name]], self.process[self.rows[owner]]).any())

    def _why_separate(self, owner: str, names: list[str]) -> str:
        """Return why one service cannot model this work, or "". All endpoints of a service share its threads."""
        if owner in self.recording.functions:
            return "it is a serverless function"
        if f"{owner}-slow" in self.rows:
            return "its instances differ in speed"
        for name in (owner, *names):
            has_prefetch = self.roles[name] == "consumes" and name in self.called
            if self.limits.capacities[name].workers and not has_prefetch:
                return f"{name} has its own threads"
        if self.roles[owner] == "serves" and not self._has_ample_threads(owner, names):
            return f"{owner} has its own threads"
        return ""

    def _has_ample_threads(self, owner: str, names: list[str]) -> bool:
        part, replicas = self.known.parts.get(owner, SystemPart(owner, "")), self.replicas[owner]
        server, configured = replicas.server, part.keys.get("concurrency")
        if configured and isinstance(configured.value, dict):
            threads = configured.value["threads"]["workers"]
        elif not server.is_event_loop and (server.threads or replicas.is_synchronous):
            threads = np.prod([fact.value for fact in (server.processes, server.threads) if fact])
        else:
            return True
        rows = np.concatenate([self.rows[name] for name in (owner, *names)])
        cores = part.cpu_limit.value if part.cpu_limit else 1.0
        held_s = self.recording.visits.duration_s[rows].sum()
        return bool(threads * LOW_CPU_SHARE * self._self_s[rows].sum() >= cores * held_s)

    @cached_property
    def _self_s(self) -> np.ndarray:
        segments = SelfTimeSegments(self.recording)
        return np.bincount(segments.visit, segments.intervals.duration_s, len(self.recording.visits))

    def _report_separate(self, owner: str, names: list[str], reason: str) -> None:
        self_s = [float(self._self_s[self.rows[name]].sum()) for name in (owner, *names)]
        ratio = sum(self_s) / max(*self_s, 1e-9)
        text = f"Modelled separately from {owner}, because {reason}: {listed(truncate_names(names, 3))}."
        if ratio < NOTABLE_RATIO:
            self.recording.notes.append(text)
        else:
            self.recording.warnings.append(
                f"{text} If they are CPU-bound, separate cores overstate the capacity by a factor of about "
                f"{ratio:.2g}; give them the same `nodes`."
            )

    def _merge_into(self, owner: str, names: list[str]) -> None:
        recording, members = self.recording, (owner, *names)
        taken = {one.name for one in recording.endpoints if one.service == owner and one.role != "consumes"}
        for number, endpoint in enumerate(recording.endpoints):
            is_consumer = endpoint.role == "consumes"
            if endpoint.service in (members if is_consumer else names):
                name = unique_name(endpoint_name("", endpoint.shown) if is_consumer else endpoint.name, taken)
                taken.add(name)
                recording.endpoints[number] = endpoint._replace(service=owner, name=name)
                recording.merged_from[number] = endpoint.service
                self.limits.by_endpoint[number] = self.limits.capacities[endpoint.service]
        self._merge_instances(owner, np.concatenate([self.rows[name] for name in members]))
        for caller, callee in [pair for pair in self.limits.pools if pair[0] in names]:
            pool = self.limits.pools.pop((caller, callee))
            other = self.limits.pools.get((owner, callee), replace(pool, mean=0.0))
            self.limits.pools[owner, callee] = replace(
                pool, size=max(pool.size, other.size), mean=pool.mean + other.mean
            )

    def _merge_instances(self, owner: str, rows: np.ndarray) -> None:
        """Put each process into one replica, that of its first visit in `rows`, and count the concurrency again."""
        visits = self.recording.visits
        _, first, process = np.unique(self.process[rows], return_index=True, return_inverse=True)
        visits.instance[rows] = visits.instance[rows][first][process]
        rows = rows[np.argsort(visits.start_s[rows], kind="stable")]
        parts = rows_by_group(visits.instance[rows])
        count = count_instances(self.recording, [rows[part] for part in parts])
        levels = concurrency_at_starts(visits.start_s[rows], visits.end_s[rows], parts, self.limits.slacks_s[owner])[0]
        self.limits.capacities[owner] = replace(
            self.limits.capacities[owner],
            instances=count,
            most=int(levels.max()),
            mean=float(visits.duration_s[rows].sum()) / self.limits.length_s / count,
            workers=None,
        )
