"""Find the followed requests of a selection: in the sample that its runs have kept, or by simulating them again."""

__lazy_modules__ = ["sim.experiment.replays.replay"]

from collections.abc import Iterator, Sequence
from functools import cached_property
from typing import NamedTuple

import numpy as np

from sim.core.errors import DsimError
from sim.engine.observed.path_totals import PathFocus, PathTotals, Watched
from sim.engine.observed.run import Run
from sim.engine.observed.subjects import Flow, Instance, Queue, Resource, Service, TrafficClass
from sim.engine.observed.traces import Tracing
from sim.experiment.metrics.replications import Replications
from sim.experiment.replays.replay import check_same_run, replay_model
from sim.experiment.selection.breakdown.population import RunSample
from sim.experiment.selection.flows import FlowInRun, Users, flows_of, period_edges_s
from sim.experiment.selection.periods import Timing
from sim.experiment.selection.readers import FlowReader, SubjectReader

ALL_USERS = Users()
Followed = TrafficClass | Flow | Watched


class Part(NamedTuple):
    """The requests, jobs or calls of one subject in one variant."""

    name: str
    variant: str
    subject: Followed
    users: Users = ALL_USERS

    @property
    def noun(self) -> str:
        if isinstance(self.subject, Flow) and self.subject.is_job:
            return "job"
        return "call" if self.subject.keyword == "call" else "request"


def parts_of(reader: SubjectReader) -> Iterator[Part]:
    """Yield what a breakdown follows for a selected subject. A queue or a resource has no latency of its own."""
    subject = reader.subject
    if isinstance(subject, Queue | Resource):
        yield from (Part(str(one), reader.variant, one) for one in _users_of(subject, reader))
    else:
        yield Part(reader.name, reader.variant, subject, reader.users if isinstance(reader, FlowReader) else ALL_USERS)


def _users_of(subject: Queue | Resource, reader: SubjectReader) -> Sequence[Followed]:
    """Return the service, the instance or the jobs to which a subject belongs, or else all flows."""
    outline, flows = reader.results.models[reader.variant], flows_of(reader.runs[0])
    owner = subject.owner if isinstance(subject, Resource) else str(subject)
    for service in outline.services:
        if owner == service.name or owner in service.all_instances:
            return [Service(owner) if owner == service.name else Instance(owner, service.name)]
    queue = str(subject.name.queue) if isinstance(subject, Queue) else owner
    return [flow for flow in flows if flow.is_job and flow.name.origin == queue] or flows


def replay(results: Replications, run: Run, tracing: Tracing, action: str) -> Run:
    """Simulate a run again with other tracing. Raises: DsimError if that is impossible, or gives another run."""
    from sim.engine import simulate

    again = simulate(replay_model(results, run, action), run.replication, tracing=tracing)
    check_same_run(results, run, again, action)
    return again


class PathSource:
    """The followed items of the selected time. Each run is replayed at most once."""

    def __init__(
        self, results: Replications, timing: Timing | None = None, parts: Sequence[Part] = (), users: Users = ALL_USERS
    ) -> None:
        self.users = users
        self.results, self.parts, self._timing = results, parts, timing
        self._watched = [part.subject for part in parts if isinstance(part.subject, Watched)]
        self._replayed: dict[tuple[str, int], PathTotals] = {}

    def periods(self, run: Run) -> np.ndarray:
        edges_s = period_edges_s(run)
        return (
            self._timing.mask(edges_s, run.replication, run.variant)
            if self._timing
            else np.ones(len(edges_s) - 1, bool)
        )

    def runs(self, variant: str) -> list[Run]:
        return [run for run in self.results.of(variant) if self.periods(run).any()]

    @cached_property
    def reason_to_replay(self) -> str:
        """Why the saved sample cannot answer, or ""."""
        if any(run._path_totals is None for run in self.results.runs):
            return "these results were saved without a breakdown"
        if self._watched:
            return "the saved breakdown has only requests and jobs"
        is_whole = all(self.periods(run).all() for run in self.results.runs)
        return "" if is_whole else "the saved breakdown is of whole runs"

    def sample(self, part: Part, run: Run, *, replays: bool) -> RunSample:
        """Raises: DsimError if a replay is needed, but impossible."""
        if not replays and (reason := self.reason_to_replay):
            raise DsimError(f"breakdown: needs a replay, because {reason}; leave out replay=False")
        totals = self._replay(run) if replays else run._path_totals
        assert totals is not None
        if isinstance(part.subject, Watched):
            return RunSample(totals, [part.subject in subjects for subjects in totals.watched], None, run.replication)
        flow = FlowInRun(run, part.subject, part.users)
        is_own = [key is not None and flow.has(key) and part.users.have(key) for key in totals.keys]
        return RunSample(totals, is_own, flow.scope(self.periods(run)), run.replication)

    def _replay(self, run: Run) -> PathTotals:
        if (run.variant, run.replication) not in self._replayed:
            periods = self.periods(run)
            bounds_s = period_edges_s(run)[np.flatnonzero(np.diff(periods, prepend=False, append=False))].tolist()
            ranges = [] if periods.all() else list(zip(bounds_s[::2], bounds_s[1::2], strict=True))
            without_spans = Tracing(to_s=0.0, _focus=PathFocus(ranges, self._watched))
            totals = replay(self.results, run, without_spans, "breakdown")._path_totals
            assert totals is not None
            self._replayed[run.variant, run.replication] = totals
        return self._replayed[run.variant, run.replication]
