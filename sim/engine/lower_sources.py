"""Lower a model's traffic sources into the kernel's tables."""

from __future__ import annotations

import numpy as np

from sim.core.compiled.draws import stream_key
from sim.core.errors import DsimError
from sim.core.names import CallerName
from sim.core.traffic import Closed, Trace, lower_arrivals
from sim.core.traffic.keys import bits_of_labels
from sim.engine.devices import check_room as _check
from sim.engine.lower_state import LoweringState
from sim.engine.lowered import Edge
from sim.kernel.state.codes import NONE
from sim.model import ClientGroup, Source


class SourceLowering(LoweringState):
    """Fills the rows of traffic sources and their client groups."""

    def _sources(self) -> None:
        crowds = self.model.client_groups
        _check("source", len(crowds))
        users = 0
        for row, source in enumerate(self.model.sources):
            users += self._source(row, source, users)
        for row, (crowd, number) in enumerate(crowds):
            self._crowd(row, crowd, number)
        _check("branch", len(self.program.branches))
        for row, (pc, cumulative) in enumerate(self.program.branches):
            self.state.branch[row] = (pc, cumulative)

    def _source(self, row: int, source: Source, first_user: int) -> int:
        """Fill one source's row; returns its number of closed users."""
        to = self.state.source[row]
        to.key = stream_key(self.model.run.seed, self.replication, f"source:{source.name}")
        to.scripted = self._script(source)
        to.key_start, to.key_count = self._keys(source)
        to.key_stay, to.key_step, to.key_space = (0, 0, 0) if source.keys is None else source.keys.moves()
        to.sizes = NONE
        if isinstance(source.arrivals, Trace) and source.arrivals.sizes_bytes is not None:
            to.sizes = self.laws.append(source.arrivals.sizes_bytes)
        to.priority_start, to.priority_count = self._priorities(source)
        bits = bits_of_labels(label for each in self.model.sources for label in each.labels)
        to.labels = sum(bits[label] for label in source.labels)
        to.first_user = first_user
        lower_arrivals(to.arrival, source.arrivals, to.key, self.laws)
        if isinstance(source.arrivals, Closed):
            to.users = source.arrivals.users
            _check("user", first_user + source.arrivals.users)
            for user in range(first_user, first_user + source.arrivals.users):
                self.state.user[user].source = row
        if source.regions:
            crowds = source.client_groups
            to.client_groups, to.other_groups = len(crowds), self.other_groups
            self.other_groups += len(crowds) - 1
            to.group_shares_start = self.laws.append(np.cumsum([crowd.share for crowd in crowds]))
        return int(to.users)

    def _crowd(self, row: int, crowd: ClientGroup, number: int) -> None:
        """Some clients of a source: what is their own, beside what its row says of all."""
        S, source = self.state, self.model.sources[number]
        to, caller = S.source[row], CallerName(source.name, region=crowd.region or "")
        if row != number:
            S.source[row] = S.source[number]
        to.zone = NONE if crowd.site is None else self.zone[crowd.site]
        to.targets, to.target_count = len(self.program.branches), len(source.targets)
        slo_s = float("inf") if source.slo_latency_s is None else source.slo_latency_s
        self.program.reserve_branches([target.weight for target in source.targets])
        for place, target in enumerate(source.targets):
            edge = Edge(caller, target.service, target.endpoint, source.policy, "", NONE, slo_s, True)
            self.program.set_branch(int(to.targets) + place, self._edge(edge, f"source:{source.name}"))

    def _keys(self, source: Source) -> tuple[int, int]:
        """Where in the data it stands what requests are about; see `key_of`."""
        if source.keys is not None:
            ranges = source.keys.ranges()
            ranges[:, 0] = np.cumsum(ranges[:, 0])
            ranges[-1, 0] = 1.0
            return self.laws.append(ranges.ravel()), len(ranges)
        if isinstance(source.arrivals, Trace) and source.arrivals.keys is not None:
            return self.laws.append(source.arrivals.keys.view(np.float64)), -1
        return 0, 0

    def _priorities(self, source: Source) -> tuple[int, int]:
        """Where in the data its requests' priorities stand, each behind the share of requests up to it."""
        if source.priorities == ((0, 1.0),):
            return 0, 0
        values, shares = zip(*source.priorities, strict=True)
        sums = [*np.cumsum(shares)[:-1], 1.0]
        return self.laws.append(np.column_stack([sums, values]).ravel()), len(values)

    def _script(self, source: Source) -> int:
        """Where in the data the targets of a trace's requests stand; -1 without such a trace."""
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
        return self.laws.append(numbers[source.arrivals.endpoints])
