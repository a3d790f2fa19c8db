"""Turn a run's event log (journal) into timelines: each instance's true state, and which instances each client knew.

In the journal (`Run.control`), the component `truth` records what happened to an instance, the event `view` what a
client balances over from then on, and each registry its own decisions. Spans are half-open.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from sim.engine.observed.journal import TRUTH, VIEW, JournalEntry
from sim.engine.observed.outline import SourceOutline
from sim.engine.observed.run import CALLS, Run
from sim.model import RESOLVERS, client_group_names

REGISTERED, HEALTHY, UNHEALTHY = "registered", "healthy", "unhealthy"
OUT = (UNHEALTHY, "expired", "evicted", "deregistered")
"""The service registry events that remove an instance from the registry's list of healthy instances."""
IN = (REGISTERED, HEALTHY)

Span = tuple[float, float]


@dataclass(slots=True)
class InstanceHistory:
    """The true state of an instance: the spans in which it was down, paused or stopping."""

    down: list[Span] = field(default_factory=list)
    paused: list[Span] = field(default_factory=list)
    stopping: list[Span] = field(default_factory=list)
    """Periods from a stop request until the process was down (or up again)."""

    def is_live(self, at_s: float) -> bool:
        """Return whether the process is up at `at_s`, and neither paused nor stopping."""
        return not any(start <= at_s < end for spans in (self.down, self.paused, self.stopping) for start, end in spans)


@dataclass(slots=True)
class ViewHistory:
    """The periods in which each instance of a service was missing from one client's list of servers (its view)."""

    client: str
    service: str
    absent: dict[str, list[Span]] = field(default_factory=dict)
    removals: list[tuple[float, str]] = field(default_factory=list)
    """The time and the instance of each removal from the client's list of servers."""

    def spans_in_view(self, instance: str, end_s: float) -> list[Span]:
        return complement_spans(self.absent.get(instance, ()), end_s)


@dataclass(frozen=True, slots=True)
class Journal:
    """The control-plane events of one run up to `end_s`, as timelines of instance states and of the clients' server
    lists."""

    lines: Sequence[JournalEntry]
    fates: Mapping[str, InstanceHistory]
    views: Sequence[ViewHistory]
    instances: Mapping[str, Sequence[str]]
    """The instances of each service for which some client keeps a list of servers."""
    end_s: float

    def history(self, name: str) -> InstanceHistory:
        """Return the periods in which an instance was down, paused or stopping; an empty history if `name` is a traffic
        class."""
        return self.fates.get(name) or InstanceHistory()

    def registry_entries(self) -> Iterator[JournalEntry]:
        return (line for line in self.lines if line.component != TRUTH and line.event != VIEW)


def read_journal(run: Run, instances: Mapping[str, Sequence[str]], sources: Sequence[SourceOutline] = ()) -> Journal:
    """Convert a run's control-plane events into timelines. `instances` has the instance names of each service.

    The clients of a service are the instances that call it, and sources as `source:NAME`. A client's view is complete
    until an entry says otherwise. A source that is not among `sources` has the usual number of groups in each region.
    """
    end_s = run.end_s
    lines = [line for line in run.journal if line.time_s <= end_s]
    views = _view_histories(lines, _client_service_pairs(run, instances, sources), instances, end_s)
    seen = {view.service for view in views}
    return Journal(
        lines,
        _instance_histories(lines, end_s),
        views,
        {s: tuple(names) for s, names in instances.items() if s in seen},
        end_s,
    )


def complement_spans(spans: Iterable[Span], end_s: float) -> list[Span]:
    """Return the parts of [0, end_s) outside these sorted, disjoint spans."""
    left, since_s = [], 0.0
    for start_s, until_s in spans:
        if start_s > since_s:
            left.append((since_s, start_s))
        since_s = until_s
    return [*left, (since_s, end_s)] if since_s < end_s else left


def intersect_spans(one: Iterable[Span], other: Sequence[Span]) -> list[Span]:
    """Return the intersections of two lists of spans."""
    found = []
    for start_s, end_s in one:
        for from_s, until_s in other:
            if max(start_s, from_s) < min(end_s, until_s):
                found.append((max(start_s, from_s), min(end_s, until_s)))
    return found


def merge_spans(spans: Iterable[Span], gap_s: float = 0.0) -> list[Span]:
    """Sort spans, and merge those that overlap or are at most `gap_s` apart."""
    found: list[Span] = []
    for start_s, end_s in sorted(spans):
        if found and start_s <= found[-1][1] + gap_s:
            found[-1] = (found[-1][0], max(found[-1][1], end_s))
        else:
            found.append((start_s, end_s))
    return found


def total_span_length_s(spans: Iterable[Span]) -> float:
    return sum(end_s - start_s for start_s, end_s in spans)


def _client_service_pairs(
    run: Run, instances: Mapping[str, Sequence[str]], sources: Sequence[SourceOutline]
) -> list[tuple[str, str]]:
    """Return the (client, called service) pairs of a run, derived from the names of its measured calls and
    instances."""
    found: dict[tuple[str, str], None] = {}
    groups = {source.name: source.groups_per_region for source in sources}
    for scope in run.scopes:
        if scope.kind in CALLS and not (caller := scope.call.caller).probe:
            clients = instances.get(caller.client, ())
            if scope.kind == "request":
                clients = client_group_names(caller.client, caller.region, groups.get(caller.client, RESOLVERS))
            found |= dict.fromkeys((client, scope.call.to.service) for client in clients)
    return list(found)


def _instance_histories(lines: Sequence[JournalEntry], end_s: float) -> dict[str, InstanceHistory]:
    histories = {line.subject: InstanceHistory() for line in lines if line.component == TRUTH}
    begins = {"down": "down", "paused": "paused", "stopping": "stopping", "off": "stopping"}  # until started again
    ends = {"down": ("paused", "stopping"), "up": ("down", "stopping"), "resumed": ("paused",)}
    for instance, kind, span, _ in state_spans(lines, begins, ends, end_s):
        getattr(histories[instance], kind).append(span)
    return histories


def state_spans(
    lines: Iterable[JournalEntry], begins: Mapping[str, str], ends: Mapping[str, Sequence[str]], end_s: float
) -> Iterator[tuple[str, str, Span, str]]:
    """Yield the periods that instances spent in each state, as (instance, state, period, detail of the first event).
    `begins` maps a logged event to the state that it starts, and `ends` to the states that it ends. A period that is
    still open ends with the run."""
    since: dict[tuple[str, str], JournalEntry] = {}
    for line in lines:
        if line.component == TRUTH:
            for state in ends.get(line.event, ()):
                began = since.pop((line.subject, state), None)
                if began is not None and began.time_s < line.time_s:
                    yield line.subject, state, (began.time_s, line.time_s), began.detail
            if line.event in begins:
                since.setdefault((line.subject, begins[line.event]), line)
    for (instance, state), began in since.items():
        if began.time_s < end_s:
            yield instance, state, (began.time_s, end_s), began.detail


def _view_histories(
    lines: Iterable[JournalEntry],
    clients: Iterable[tuple[str, str]],
    instances: Mapping[str, Sequence[str]],
    end_s: float,
) -> list[ViewHistory]:
    views = {key: _ViewBuilder(*key, set(instances.get(key[1], ()))) for key in clients}
    for line in lines:
        if line.event == VIEW:
            service, members = line.view
            key = line.subject, service
            if key not in views:
                views[key] = _ViewBuilder(*key, set(instances.get(service, members)))
            views[key].record_view_change(line.time_s, set(members))
    return [watched.build_history(end_s) for watched in views.values()]


class _ViewBuilder:
    """Builds the history of one client's list of servers for one service from the logged changes to that list."""

    def __init__(self, client: str, service: str, listed: set[str]) -> None:
        self._view = ViewHistory(client, service)
        self._listed = listed
        self._gone_s: dict[str, float] = {}

    def record_view_change(self, at_s: float, members: set[str]) -> None:
        for instance in sorted(self._listed - members):
            self._gone_s[instance] = at_s
            if at_s > 0.0:
                self._view.removals.append((at_s, instance))
        for instance in members - self._listed:
            self._add_missing_span(instance, self._gone_s.pop(instance, 0.0), at_s)
        self._listed = members

    def build_history(self, end_s: float) -> ViewHistory:
        for instance, start_s in self._gone_s.items():
            self._add_missing_span(instance, start_s, end_s)
        return self._view

    def _add_missing_span(self, instance: str, start_s: float, end_s: float) -> None:
        if start_s < end_s:
            self._view.absent.setdefault(instance, []).append((start_s, end_s))
