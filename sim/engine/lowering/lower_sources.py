"""Write a model's traffic classes (sources of requests) into the kernel's tables."""

from typing import Any

import numpy as np

from sim.core.compiled.draws import name_hash, stream_key
from sim.core.errors import DsimError
from sim.core.names import CallerName
from sim.core.traffic import Closed, Keys, Trace, lower_arrivals
from sim.core.traffic.keys import assign_label_bits
from sim.engine.lowering.lower_state import TableBuilderState
from sim.engine.tables.devices import check_table_capacity as _check
from sim.engine.tables.lowered import CallEdge
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import annex
from sim.model import ClientGroup, Source


class SourceTableBuilder(TableBuilderState):
    """Fills the kernel's table rows for traffic classes and their client groups."""

    def _fill_source_rows(self) -> None:
        groups = self.model.client_groups
        _check("source", len(groups))
        users, bits = 0, assign_label_bits(label for source in self.model.sources for label in source.labels)
        for row, source in enumerate(self.model.sources):
            users += self._fill_source_row(row, source, users, bits)
        for row, (group, number) in enumerate(groups):
            self._fill_client_group_row(row, group, number)
        _check("branch", len(self.program.branches))
        for row, (pc, cumulative) in enumerate(self.program.branches):
            self.state.branch[row] = (pc, cumulative)

    def _fill_source_row(self, row: int, source: Source, first_user: int, label_bits: dict[str, int]) -> int:
        """Fill the table row of one traffic class, and return its number of closed-loop users."""
        to = self.state.source[row]
        to.key = stream_key(self.model.run.seed, self.replication, f"source:{source.name}")
        to.scripted = self._store_trace_targets(source)
        self._fill_keys(to, source)
        to.sizes = NONE
        if isinstance(source.arrivals, Trace) and source.arrivals.sizes_bytes is not None:
            to.sizes = self.distributions.append(source.arrivals.sizes_bytes)
        to.priority_start, to.priority_count = self._store_priorities(source)
        to.labels = sum(label_bits[label] for label in source.labels)
        to.first_user = first_user
        lower_arrivals(to.arrival, source.arrivals, to.key, self.distributions)
        if isinstance(source.arrivals, Closed):
            to.users = source.arrivals.users
            _check("user", first_user + source.arrivals.users)
            self.state.user["source"][first_user : first_user + source.arrivals.users] = row
        if source.regions:
            groups = source.client_groups
            to.client_groups, to.other_groups = len(groups), self.other_groups
            self.other_groups += len(groups) - 1
            to.group_shares_start = self.distributions.append(np.cumsum([group.share for group in groups]))
        return int(to.users)

    def _fill_client_group_row(self, row: int, group: ClientGroup, number: int) -> None:
        """Fill the table row of one client group: a copy of its traffic class's row, with its own location and call
        edges."""
        S, source = self.state, self.model.sources[number]
        to, caller = S.source[row], CallerName(source.name, region=group.region or "")
        if row != number:
            S.source[row] = S.source[number]
        to.zone = NONE if group.site is None else self.zone[group.site]
        to.targets, to.target_count = len(self.program.branches), len(source.targets)
        slo_s = float("inf") if source.slo_latency_s is None else source.slo_latency_s
        self.program.reserve_branches(source.target_weights(group.region))
        for place, target in enumerate(source.targets):
            edge = CallEdge(caller, target.service, target.endpoint, source.policy, "", NONE, slo_s, True)
            self.program.set_branch(int(to.targets) + place, self._edge_row(edge, f"source:{source.name}"))

    def _fill_keys(self, to: Any, source: Source) -> None:
        """Store the distributions of a traffic class's main key and of its named keys."""
        if source.keys is not None:
            self._fill_key_distribution(to, source.keys)
        elif isinstance(source.arrivals, Trace) and source.arrivals.keys is not None:
            to.key_start, to.key_count = self.distributions.append(source.arrivals.keys.view(np.float64)), -1
        to.named_keys, to.named_key_count = self.named_keys, len(source.named_keys)
        for name, keys in source.named_keys:
            _check("named_key", self.named_keys + 1)
            row = annex(self.state).named_key[self.named_keys]
            row["name"], row["is_main"] = name_hash(name), name == source.main_key
            self._fill_key_distribution(row, keys)
            self.named_keys += 1

    def _fill_key_distribution(self, to: Any, keys: Keys) -> None:
        ranges = keys.initial_ranges()
        ranges[:, 0] = np.cumsum(ranges[:, 0])
        ranges[-1, 0] = 1.0
        to.key_start, to.key_count = self.distributions.append(ranges.ravel()), len(ranges)
        to.key_stay, to.key_step, to.key_space = keys.moves()

    def _store_priorities(self, source: Source) -> tuple[int, int]:
        """Store a traffic class's request priorities with their cumulative probabilities, and return their start index
        and count."""
        if source.priorities == ((0, 1.0),):
            return 0, 0
        values, shares = zip(*source.priorities, strict=True)
        sums = [*np.cumsum(shares)[:-1], 1.0]
        return self.distributions.append(np.column_stack([sums, values]).ravel()), len(values)

    def _store_trace_targets(self, source: Source) -> int:
        """Store the target endpoint of each request in a replayed trace, and return their start index; -1 if the trace
        names none."""
        if not isinstance(source.arrivals, Trace) or source.arrivals.endpoints is None:
            return NONE
        targets = [f"{target.service}.{target.endpoint}" for target in source.targets]
        for name in source.arrivals.endpoint_names:
            if name not in targets:
                raise DsimError(
                    f"traffic.{source.name}.arrivals: {source.arrivals.origin} holds requests to {name!r}; `to:` lists "
                    f"{', '.join(targets)}; add it there"
                )
        numbers = np.array([targets.index(name) for name in source.arrivals.endpoint_names], np.float64)
        return self.distributions.append(numbers[source.arrivals.endpoints])
