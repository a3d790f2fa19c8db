"""Merge consumers and jobs into the service whose processes run them, so that they share its cores and settings.

The recording starts with a separate service for each, because each has its own concurrency limit.
"""

from collections import defaultdict
from dataclasses import replace

import numpy as np

from sim.core.names import unique_name
from sim.core.words import listed, truncate_names
from sim.importers.fitting.from_traces.background_conflicts import MergeConflicts
from sim.importers.fitting.limits.instances import count_instances
from sim.importers.fitting.limits.limits import concurrency_at_starts
from sim.importers.fitting.spans.recording import rows_by_group
from sim.importers.fitting.writing.names import endpoint_name

NOTABLE_RATIO = 1.1
"""The possible overestimate of the capacity from which separate cores get a warning."""


class BackgroundMerger:
    """Merges consumers and jobs into their services, changing the recording and its limits in place."""

    def __init__(self, conflicts: MergeConflicts) -> None:
        self.conflicts, self.rows, self.process = conflicts, conflicts.rows, conflicts.process
        self.recording, self.limits = conflicts.recording, conflicts.limits

    def merge(self) -> None:
        """Merge what shares processes, and report what remains separate."""
        groups = self._group_by_process()
        merged = {owner: self._mergeable(owner, names) for owner, names in groups.items()}
        for owner in filter(merged.get, merged):
            self._merge_into(owner, merged[owner])
        self._note("The request rates of {} include messages and jobs.", list(filter(merged.get, merged)))
        self._note(
            "These consumers and jobs are separate services, assumed to have their own processes: {}.",
            [owner for owner in groups if owner in self.recording.split_from],
        )
        self._note(
            "The consumers and jobs of {} are assumed to share one process with the service's other work.",
            [owner for owner in groups if merged[owner] and owner in self.recording.nameless],
        )

    def _note(self, text: str, names: list[str]) -> None:
        if names:
            self.recording.notes.append(text.format(listed(truncate_names(names, 3))))

    def _group_by_process(self) -> dict[str, list[str]]:
        """Map the first service in each set of processes to the others."""
        groups: dict[str, list[str]] = defaultdict(list)
        owners = {service: [service] for service in self.recording.split_from.values()}
        for name, service in self.recording.split_from.items():
            if owner := next((one for one in owners[service] if self.conflicts.shares_processes(one, name)), None):
                groups[owner].append(name)
            else:
                owners[service].append(name)
                groups[name] = []
        return groups

    def _mergeable(self, owner: str, names: list[str]) -> list[str]:
        """Return the services that can join `owner`, and report the others."""
        waiting = [name for name in names if self.conflicts.differs_in_cpu_share(owner, name)]
        self._note(f"{owner} is modelled separately from {{}}, because their CPU shares may differ.", waiting)
        by_conflict: dict[str, list[str]] = defaultdict(list)
        for name in (name for name in names if name not in waiting):
            conflicts = (key for one in (owner, *by_conflict[""]) for key in self.conflicts.settings(one, name))
            by_conflict[next(conflicts, "")].append(name)
        for setting in filter(None, by_conflict):
            self._report_separate(owner, by_conflict[setting], setting)
        return by_conflict[""]

    def _report_separate(self, owner: str, names: list[str], setting: str) -> None:
        self_s = [self.conflicts.self_time_s(name) for name in (owner, *names)]
        ratio = sum(self_s) / max(*self_s, 1e-9)
        text = f"{owner} is modelled separately from {listed(truncate_names(names, 3))}, to keep their own {setting}."
        if ratio < NOTABLE_RATIO:
            self.recording.notes.append(text)
        else:
            self.recording.warnings.append(
                f"{text} If they are CPU-bound and do not have the same `nodes`, the capacity may be {ratio:.2g} times "
                "too high."
            )

    def _merge_into(self, owner: str, names: list[str]) -> None:
        recording, members = self.recording, (owner, *names)
        taken = {one.name for one in recording.endpoints if one.service == owner and one.role != "consumes"}
        taken |= {"health", "main"}  # Probes and calls go to these by default.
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
            self.limits.pools[owner, callee] = self.limits.pools.pop((caller, callee))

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
