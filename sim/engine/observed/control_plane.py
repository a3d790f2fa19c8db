"""The control plane's journal read as courses: what each instance was, and what each client's view said, through time.

The journal (`Run.control`) holds truth and knowledge side by side: component `truth` says what became of an instance,
`view` what a client balances over from then on, and a registry's own words what it decided. Spans are half-open.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from sim.engine.observed.journal import TRUTH, VIEW, Line
from sim.engine.observed.run import CALLS, Run
from sim.model import client_group_names

REGISTERED, HEALTHY, UNHEALTHY = "registered", "healthy", "unhealthy"
OUT = (UNHEALTHY, "expired", "evicted", "deregistered")
"""A registry's words for: it is no longer to be listed."""
IN = (REGISTERED, HEALTHY)

Span = tuple[float, float]


@dataclass(slots=True)
class Fate:
    """What an instance truly was: the spans in which it was not simply up."""

    down: list[Span] = field(default_factory=list)
    paused: list[Span] = field(default_factory=list)
    stopping: list[Span] = field(default_factory=list)
    """From the request to stop until it was down (or up again)."""

    def is_live(self, at_s: float) -> bool:
        """Up, and neither paused nor about to stop."""
        return not any(start <= at_s < end for spans in (self.down, self.paused, self.stopping) for start, end in spans)


@dataclass(slots=True)
class View:
    """What one client's view of one service left out: spans by instance. All else it listed."""

    client: str
    service: str
    absent: dict[str, list[Span]] = field(default_factory=dict)
    removals: list[tuple[float, str]] = field(default_factory=list)
    """Each time that an instance was taken out, with the instance."""

    def listed(self, instance: str, end_s: float) -> list[Span]:
        return outside(self.absent.get(instance, ()), end_s)


@dataclass(frozen=True, slots=True)
class Journal:
    """The control plane's journal of one replication, up to `end_s`."""

    lines: Sequence[Line]
    fates: Mapping[str, Fate]
    views: Sequence[View]
    instances: Mapping[str, Sequence[str]]
    """By service, of the services that some client has a view of."""
    end_s: float

    def fate(self, name: str) -> Fate:
        """Of an instance, or of a client that never crashes (a source of traffic)."""
        return self.fates.get(name) or Fate()

    def of_registries(self) -> Iterator[Line]:
        return (line for line in self.lines if line.component != TRUTH and line.event != VIEW)


def read_journal(run: Run, instances: Mapping[str, Sequence[str]]) -> Journal:
    """Args: instances: of each service, by name.

    Clients of a service are its callers, each of their instances and sources as `source:NAME`; until a line says
    otherwise a client's view is full.
    """
    end_s = run.end_s
    lines = [line for line in run.journal if line.time_s <= end_s]
    views = _views(lines, _clients(run, instances), instances, end_s)
    seen = {view.service for view in views}
    return Journal(
        lines, _fates(lines, end_s), views, {s: tuple(of) for s, of in instances.items() if s in seen}, end_s
    )


def outside(spans: Iterable[Span], end_s: float) -> list[Span]:
    """What of [0, end_s) these spans, in order and apart, leave."""
    left, since_s = [], 0.0
    for start_s, until_s in spans:
        if start_s > since_s:
            left.append((since_s, start_s))
        since_s = until_s
    return [*left, (since_s, end_s)] if since_s < end_s else left


def common(one: Iterable[Span], other: Sequence[Span]) -> list[Span]:
    """The spans in which both are."""
    found = []
    for start_s, end_s in one:
        for from_s, until_s in other:
            if max(start_s, from_s) < min(end_s, until_s):
                found.append((max(start_s, from_s), min(end_s, until_s)))
    return found


def merged(spans: Iterable[Span], gap_s: float = 0.0) -> list[Span]:
    """In order of time; spans that overlap, or are at most `gap_s` apart, are one."""
    found: list[Span] = []
    for start_s, end_s in sorted(spans):
        if found and start_s <= found[-1][1] + gap_s:
            found[-1] = (found[-1][0], max(found[-1][1], end_s))
        else:
            found.append((start_s, end_s))
    return found


def length_s(spans: Iterable[Span]) -> float:
    return sum(end_s - start_s for start_s, end_s in spans)


def _clients(run: Run, instances: Mapping[str, Sequence[str]]) -> list[tuple[str, str]]:
    """Clients and the services that they call, from the names of what was measured."""
    found: dict[tuple[str, str], None] = {}
    for scope in run.scopes:
        if scope.kind in CALLS and not (caller := scope.call.caller).probe:
            is_source = scope.kind == "request"
            clients = (
                client_group_names(caller.client, caller.region) if is_source else instances.get(caller.client, ())
            )
            found |= dict.fromkeys((client, scope.call.to.service) for client in clients)
    return list(found)


def _fates(lines: Sequence[Line], end_s: float) -> dict[str, Fate]:
    fates = {line.subject: Fate() for line in lines if line.component == TRUTH}
    begins = {"down": "down", "paused": "paused", "stopping": "stopping", "off": "stopping"}  # until started again
    ends = {"down": ("paused", "stopping"), "up": ("down", "stopping"), "resumed": ("paused",)}
    for instance, kind, span, _ in states(lines, begins, ends, end_s):
        getattr(fates[instance], kind).append(span)
    return fates


def states(
    lines: Iterable[Line], begins: Mapping[str, str], ends: Mapping[str, Sequence[str]], end_s: float
) -> Iterator[tuple[str, str, Span, str]]:
    """What instances truly were: (instance, state, span, detail of what began it), by the state that an event begins
    and those that it ends. An ending that was not seen is the end of the run."""
    since: dict[tuple[str, str], Line] = {}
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


def _views(
    lines: Iterable[Line], clients: Iterable[tuple[str, str]], instances: Mapping[str, Sequence[str]], end_s: float
) -> list[View]:
    views = {key: _Watched(*key, set(instances.get(key[1], ()))) for key in clients}
    for line in lines:
        if line.event == VIEW:
            service, members = line.view
            key = line.subject, service
            if key not in views:
                views[key] = _Watched(*key, set(instances.get(service, members)))
            views[key].change(line.time_s, set(members))
    return [watched.until(end_s) for watched in views.values()]


class _Watched:
    """A view while its lines are read."""

    def __init__(self, client: str, service: str, listed: set[str]) -> None:
        self._view = View(client, service)
        self._listed = listed
        self._gone_s: dict[str, float] = {}

    def change(self, at_s: float, members: set[str]) -> None:
        for instance in sorted(self._listed - members):
            self._gone_s[instance] = at_s
            if at_s > 0.0:
                self._view.removals.append((at_s, instance))
        for instance in members - self._listed:
            self._add(instance, self._gone_s.pop(instance, 0.0), at_s)
        self._listed = members

    def until(self, end_s: float) -> View:
        for instance, start_s in self._gone_s.items():
            self._add(instance, start_s, end_s)
        return self._view

    def _add(self, instance: str, start_s: float, end_s: float) -> None:
        if start_s < end_s:
            self._view.absent.setdefault(instance, []).append((start_s, end_s))
