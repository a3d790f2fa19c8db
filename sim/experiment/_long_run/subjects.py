"""The traffic classes and flows whose availability is estimated, and their counts in a run."""

from __future__ import annotations

from collections.abc import Iterator
from functools import cache

import numpy as np

from sim.core.traffic import Closed
from sim.engine.observed._flow_scopes import flows_of_run
from sim.engine.observed._period_table import (
    CLIENT_OUTCOMES,
    CLIENT_TIME,
    COUNTS,
    DISCONNECTED_TIME,
    UNSENT,
    FlowPeriods,
    SeriesKey,
)
from sim.engine.observed.run import Run
from sim.experiment._long_run.budget import Subject
from sim.experiment._long_run.load import Loads
from sim.model import Model, Source

OFFERED, BAD, FAILED, LATENCY = COLUMNS = range(4)
"""All items, those that failed or were late, those that failed, and the total latency of the others in seconds."""
ITEMS, HARMS = slice(OFFERED, FAILED + 1), slice(BAD, FAILED + 1)
LEAST_RATE_PER_S = 1e-12
_OFFERED_COLUMNS = [COUNTS.index(name) for name in (*CLIENT_OUTCOMES, "unfinished")]


class Subjects:
    """The subjects of one model. A long-lived client counts each of its seconds as an item, bad if disconnected."""

    def __init__(self, model: Model, pilot: Run, loads: Loads, pilot_load_s: np.ndarray) -> None:
        """`pilot_load_s` is the load in the measured time of the pilot run, as `Loads.between` gives it."""
        self._sources = {source.name: source for source in model.sources}
        self._owners: dict[Subject, Source | None] = dict(self._listed(pilot))
        self.all = list(self._owners)
        self._membership = cache(self._members)
        self.is_open = np.array([self._is_open(subject) for subject in self.all])
        """Whether the faults cannot change the number of a subject's items."""
        self.is_class = np.array([subject.kind != "flow" and not subject.region for subject in self.all])
        self.are_requests = np.array([one.kind != "done" and bool(self.sources_of(one)) for one in self.all])
        self.rates_per_s = self._rates(pilot, loads, pilot_load_s)
        """The items per second without faults that follow each load curve; shape (1 + curves, subjects)."""

    def __len__(self) -> int:
        return len(self.all)

    def sources_of(self, subject: Subject) -> list[Source]:
        """Return the traffic classes that send a subject's requests; none for jobs."""
        if subject.name:
            return list(filter(None, [self._owners[subject]]))
        # Like a claim about all traffic, this leaves out the long-lived clients, unless there are no others.
        return [one for one in self._sources.values() if not one.long_lived] or list(self._sources.values())

    def _listed(self, pilot: Run) -> Iterator[tuple[Subject, Source | None]]:
        yield Subject("source"), None
        yield from ((Subject("source", name), source) for name, source in self._sources.items())
        if pilot.all_work == "done":
            yield Subject("done"), None
            yield from ((Subject("done", name), source) for name, source in self._sources.items())
        for name, source in self._sources.items():
            if not source.long_lived:  # clients are counted only for their whole class
                yield from ((Subject("source", name, region), source) for region, _ in source.regions)
        for flow, scope in flows_of_run(pilot).items():
            owner = self._sources[flow.origin] if scope.kind == "request" else None
            if not (owner and owner.long_lived):
                regions = [region for region, _ in owner.regions] if owner else []
                yield from ((Subject("flow", str(flow), region), owner) for region in ("", *regions))

    def _is_open(self, subject: Subject) -> bool:
        sources = self.sources_of(subject)
        return bool(sources) and not any(isinstance(one.arrivals, Closed) and not one.long_lived for one in sources)

    def _members(self, key: SeriesKey) -> np.ndarray:
        """Return for each subject whether it includes a series of items."""

        def includes(subject: Subject) -> bool:
            if subject.region not in ("", key.region):
                return False
            if subject.kind == "flow":
                return key.kind != "done" and subject.name == str(key.flow)
            is_own = any(source.name == key.source for source in self.sources_of(subject))
            return is_own and key.kind == ("request" if subject.kind == "source" else "done")

        return np.array(list(map(includes, self.all)), float)

    def counts(self, table: FlowPeriods) -> np.ndarray:
        """Return the items that began in each period of a run; shape (periods, subjects, `COLUMNS`)."""
        counts = np.zeros((len(table.lengths_s), len(self), len(COLUMNS)))
        for key, own in self._series(table):
            counts[:, self._membership(key) > 0] += own[:, None]
        return counts

    def _series(self, table: FlowPeriods) -> Iterator[tuple[SeriesKey, np.ndarray]]:
        """Yield each series with its counts, of shape (periods, `COLUMNS`)."""
        offered = table.counts[:, _OFFERED_COLUMNS].sum(axis=1)
        bad, failed = (offered - table.counts[:, COUNTS.index(name)] for name in ("good", "ok"))
        cells = np.column_stack([offered, bad, failed, table.latency_total_s])
        for key, first, stop in zip(table.keys, table.first_cell, table.first_cell[1:], strict=False):
            source = self._sources.get(key.source)
            if key.kind == "flow" or not (source and source.long_lived):
                own = np.zeros((len(table.lengths_s), len(COLUMNS)))
                np.add.at(own, table.period[first:stop], cells[first:stop])
                yield key, own
        nothing = np.zeros((len(table.lengths_s), len(table.work_keys)))
        unsent, client_s, lost_s = (table.work.get(name, nothing) for name in (UNSENT, CLIENT_TIME, DISCONNECTED_TIME))
        for column, key in enumerate(table.work_keys):
            if key.kind == "request":
                items, lost = (client_s, lost_s) if self._sources[key.source].long_lived else (unsent, unsent)
                own = np.column_stack([items[:, column], lost[:, column], lost[:, column], nothing[:, column]])
                yield from ((key, own), (SeriesKey("done", None, key.source, key.region), own))

    def _rates(self, pilot: Run, loads: Loads, pilot_load_s: np.ndarray) -> np.ndarray:
        """Return `rates_per_s`. The estimates depend only on their proportions, so a pilot is enough."""
        rates_per_s = np.zeros((1 + len(loads.curves), len(self)))
        for key, own in self._series(pilot._flow_periods) if pilot._flow_periods else ():
            if (load_s := pilot_load_s[column := loads.columns.get(key.source, 0)]) > 0.0:
                rates_per_s[column] += self._membership(key) * own[:, OFFERED].sum() / load_s
        for number, subject in enumerate(self.all):
            sources = self.sources_of(subject)
            for name in (source.name for source in sources if source.name in loads.curves):
                if self.is_class[number] or not rates_per_s[loads.columns[name], number]:
                    rates_per_s[loads.columns[name], number] = loads.curves[name].mean_per_s
        rates_per_s[0, ~rates_per_s.any(axis=0)] = LEAST_RATE_PER_S
        return rates_per_s
