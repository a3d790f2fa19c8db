"""From spans to a recording: which endpoint each handler is, whom each call asks, and where requests begin."""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Mapping
from functools import cache

import numpy as np

from sim.core.errors import DsimError
from sim.core.words import bare, first_few, listed
from sim.importers.fitting import clocks, names
from sim.importers.fitting.recording import Attempts, Endpoint, Recording, Role, Visits, groups
from sim.importers.fitting.roles import roles_of
from sim.importers.fitting.splitting import split_by_shape
from sim.importers.fitting.yaml_text import so_many
from sim.importers.telemetry.labels import CLIENT, CONSUMER, PRODUCER, SERVER, Label
from sim.importers.telemetry.processes import Process
from sim.importers.telemetry.spans import NONE, Spans

PROBE = re.compile(r"(^|/|\.)_?(health\w*|ready[z]?|readiness|live[z]?|liveness|ping|metrics|prometheus)(/|$)", re.I)
FROM_OUTSIDE = 0.2
"""Share of an endpoint's requests whose parents are missing, from which on they come from a caller without traces."""
MOST_ENDPOINTS = 40
"""Of a service. The rarest of more become one."""
LINKED = 0.8
"""Share of sends that must have a consumer's span for these links to tell where each message goes."""
ROLES: dict[int, Role] = {SERVER: "serves", CONSUMER: "consumes"}
Key = tuple[str, Role, str, str]
"""Of an endpoint: service, role, method, operation."""


def gather(spans: Spans, same: Mapping[str, str]) -> Recording:
    """`same`: services that are to have another one's name. Raises: DsimError where no span is a handler's."""
    return _Gathering(spans, same).recording()


class _Gathering:
    def __init__(self, spans: Spans, same: Mapping[str, str]) -> None:
        self.spans, self.labels, self.notes = spans, spans.labels, list(spans.notes)
        self.named = names.service_names(self.labels, np.bincount(spans.label, minlength=len(self.labels)), same)
        self.bare = {bare(raw): name for raw, name in self.named.items()}
        service = np.unique([self.named[label.service] for label in self.labels], return_inverse=True)[1][spans.label]
        self.roles = roles = roles_of(spans, service)
        self.keys: dict[Key, int] = {}
        self.stores: dict[str, str] = {}
        self.wanted = ~self._probes()
        self.handlers = np.flatnonzero(roles.is_handler & self.wanted)
        if not len(self.handlers):
            raise DsimError(self._no_handlers())
        self.visit = np.full(len(spans) + 1, NONE)
        """Of each span; of NONE too."""
        self.visit[self.handlers] = np.arange(len(self.handlers))
        self.endpoint = self._endpoints()
        """Of each handler."""

    def _probes(self) -> np.ndarray:
        """Spans of traces that are health checks, or scrapes of metrics."""
        is_probe = np.array([of.is_probe or bool(PROBE.search(of.operation)) for of in self.labels])[self.spans.label]
        first = self.roles.is_handler & (self.roles.owner == NONE) & (self.roles.kind == SERVER)
        if not (is_probe & first).any() or is_probe[first].all():
            return np.zeros(len(self.spans), bool)
        what = sorted({self.labels[of].operation for of in np.unique(self.spans.label[is_probe & first])})
        self.notes.append(
            f"Left out: {so_many((is_probe & first).sum(), 'health check')} ({listed(first_few(what, 3))})."
        )
        return np.isin(self.spans.trace, self.spans.trace[is_probe & first])

    def _no_handlers(self) -> str:
        kinds = "only spans of clients" if (self.roles.kind == CLIENT).all() else "no span of a server"
        return (
            f"got {len(self.spans):,} spans of {listed(first_few(sorted(self.named), 3))}, but {kinds}; must have the "
            "spans of the services that answer, too; switch on the tracing of their servers, or add their files"
        )

    def _number(self, key: Key) -> int:
        return self.keys.setdefault(key, len(self.keys))

    def _endpoints(self) -> np.ndarray:
        spans, rows = self.spans, self.handlers
        sender = np.where(self.roles.kind[rows] == CONSUMER, self.roles.via[rows], NONE)
        found = np.zeros(len(rows), np.int64)
        of_key: dict[Key, list[np.ndarray]] = defaultdict(list)
        paths: dict[tuple[str, str], set[str]] = defaultdict(set)
        sent_by = np.where(sender >= 0, spans.label[sender], NONE)
        for (number, kind, sent), part in groups(spans.label[rows], self.roles.kind[rows], sent_by):
            label = self.labels[number]
            service, role = self.named[label.service], ROLES.get(kind, "job")
            if role == "consumes":
                of_key[service, role, "", label.queue or _queue(self.labels[sent] if sent >= 0 else label)].append(part)
                continue
            of_key[service, role, label.method, label.operation].append(part)
            if role == "serves" and not label.is_route:
                paths[service, label.method].add(label.operation)
        split = self._split(of_key, rows)
        visits = {key: np.concatenate(parts) for key, parts in split.items()}
        merged: dict[Key, Key] = {}
        for (service, method), of in paths.items():
            behaviour = cache(lambda path, s=service, m=method: self._behaviour(visits[s, "serves", m, path]))
            for path, route in names.routes(sorted(of), behaviour).items():
                merged[service, "serves", method, path] = service, "serves", method, route
        counts: Counter[Key] = Counter()
        for key, part in visits.items():
            counts[merged.get(key, key)] += len(part)
        common = _common(counts)
        for key, part in visits.items():
            found[part] = self._number(common[merged.get(key, key)])
        return found

    def _split(self, endpoints: Mapping[Key, list[np.ndarray]], rows: np.ndarray) -> dict[Key, list[np.ndarray]]:
        """Split endpoints by the shapes of their statements or paths. Each part indexes `rows` and has one label."""
        length_s = self.spans.end_s[rows] - self.spans.start_s[rows]
        found: dict[Key, list[np.ndarray]] = defaultdict(list)
        for key, parts in endpoints.items():
            labelled = [(self.labels[self.spans.label[rows[part[0]]]], part) for part in parts]
            is_fixed = key[1] == "consumes" or key in self.keys
            for suffix, members in ({"": parts} if is_fixed else split_by_shape(labelled, length_s)).items():
                found[*key[:3], key[3] + suffix] += members
        return found

    @cache  # noqa: B019 - it lives as long as the one gathering does
    def _calls_by_visit(self) -> tuple[np.ndarray, np.ndarray]:
        calls = np.flatnonzero(self.roles.is_call)
        calls = calls[np.argsort(self.visit[self.roles.owner[calls]], kind="stable")]
        return self.visit[self.roles.owner[calls]], self.spans.label[calls]

    def _behaviour(self, visits: np.ndarray) -> names.Behaviour:
        owners, labels = self._calls_by_visit()
        some = visits[:50]
        ends = zip(np.searchsorted(owners, some), np.searchsorted(owners, some, "right"), strict=True)
        called = Counter(what for a, b in ends for what in {_what(self.labels[of]) for of in labels[a:b]})
        lengths = self.spans.end_s[self.handlers[visits]] - self.spans.start_s[self.handlers[visits]]
        return np.log(lengths + 1e-5), frozenset(what for what, count in called.items() if count > 0.8 * len(some))

    def recording(self) -> Recording:
        spans, roles, rows = self.spans, self.roles, self.handlers
        failed = spans.column("failed")
        processes, process_of_label = self._processes()
        instance = process_of_label[spans.label[rows]]
        nothing = np.zeros(len(rows))
        visits = Visits(
            spans.start_s[rows], spans.end_s[rows], failed[rows], self.endpoint, instance, nothing > 0, nothing
        )
        calls, callee, served = self._calls()
        owner = self.visit[roles.owner[calls]]
        attempts = Attempts(spans.start_s[calls], spans.end_s[calls], failed[calls], owner, callee, served, 0.0 * calls)
        messages = self._messages()
        clocks.remove_rounding_overlaps(visits, attempts := attempts.joined(messages))
        entries, headless = self._entries(visits, np.unique(messages.callee))
        unseen = self._unseen(visits, attempts, calls)
        attempts = attempts.joined(self._without_client(visits))
        self._note_names()
        first = rows[entries]
        kept = np.maximum(spans.column("kept")[first], spans.column("kept")[roles.via[first]] * (roles.via[first] >= 0))
        found = visits.joined(unseen), attempts, entries, spans.trace[first], kept
        addresses = sorted({label.address for label in self.labels})
        upper = spans.upper_bits(spans.trace[first])
        recording = Recording(self._named(), *found, headless, self.notes, processes, addresses, spans.epoch_s, upper)
        recording.stores, recording.nameless = self.stores, self._nameless()
        return recording

    def _processes(self) -> tuple[list[Process], np.ndarray]:
        """Return the processes, and the index of each label's process. No two services share a process."""
        keys = [(label.instance, self.named[label.service]) for label in self.labels]
        found: dict[tuple[str, str], Process] = {}
        for key, label in zip(keys, self.labels, strict=True):
            if key not in found or not found[key].language:
                found[key] = self.spans.processes[label.service, label.instance]
        index = {key: number for number, key in enumerate(sorted(found))}
        return [found[key] for key in index], np.array([index[key] for key in keys])

    def _nameless(self) -> set[str]:
        return self._handling() - {self.named[label.service] for label in self.labels if label.instance}

    def _note_names(self) -> None:
        for name in sorted({*self.named.values()}):
            if len(raw := sorted(raw for raw, of in self.named.items() if of == name)) > 1:
                self.notes.append(f"{listed(raw)} were taken as one service, {name}.")
        if nameless := sorted(self._nameless()):
            self.notes.append(
                f"The spans of {listed(first_few(nameless, 3))} do not say which instance wrote them, so all count as "
                "one; set service.instance.id."
            )

    def _calls(self) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
        """Their spans, the endpoints that they ask, and the visits that answer. A call without an answer in the traces
        asks what others like it did, but never its own endpoint: that might never end."""
        spans, roles = self.spans, self.roles
        answer = np.full(len(spans), NONE)
        direct = (roles.via[self.handlers] >= 0) & (roles.kind[self.handlers] != CONSUMER)
        answer[roles.via[self.handlers[direct]]] = np.flatnonzero(direct)
        is_made = (roles.owner >= 0) | (answer >= 0)
        calls = np.flatnonzero(roles.is_call & self.wanted & is_made & ~self._sends())
        served, label = answer[calls], spans.label[calls]
        callee = np.where(served >= 0, self.endpoint[served], NONE)
        seen: dict[tuple[str, ...], Counter[int]] = defaultdict(Counter)
        for (number, endpoint), part in groups(label, callee, among=served >= 0):
            for signature in _signatures(self.labels[number]):
                seen[signature][endpoint] += len(part)
        unknown: dict[Key, list[np.ndarray]] = defaultdict(list)
        for (number,), part in groups(label, among=served < 0):
            of = self.labels[number]
            like = next((seen[key].most_common(1)[0][0] for key in _signatures(of) if key in seen), NONE)
            if like != NONE and like not in self.endpoint[self.visit[roles.owner[calls[part]]]]:
                callee[part] = like
            else:
                unknown[self._untraced(of)].append(part)
        unknown = self._split(unknown, calls)
        common = _common(Counter({key: sum(map(len, parts)) for key, parts in self._by_route(unknown, calls).items()}))
        for key, parts in unknown.items():
            callee[np.concatenate(parts)] = self._number(common[key])
        return calls, callee, served

    def _by_route(self, unknown: dict[Key, list[np.ndarray]], calls: np.ndarray) -> dict[Key, list[np.ndarray]]:
        """Join the paths of services without spans, in place."""
        lengths = np.log(self.spans.end_s[calls] - self.spans.start_s[calls] + 1e-5)
        for service, role, method in sorted({key[:3] for key in unknown if key[2]}):
            of = {key[3]: unknown.pop(key) for key in list(unknown) if key[:3] == (service, role, method)}
            found = names.routes(sorted(of), lambda path, of=of: (lengths[np.concatenate(of[path])], frozenset()))  # type: ignore[misc]
            for path, route in found.items():
                unknown[service, role, method, route] += of[path]
        return unknown

    def _untraced(self, label: Label) -> Key:
        service = names.peer_name(label, self.bare)
        if not (label.peer or label.address or label.store) and self.named[label.service] not in self._handling():
            service = self.named[label.service]  # a library that names its spans after the server
        if (service, "serves", label.method, label.operation) in self.keys:
            return service, "serves", label.method, label.operation
        if label.store and not label.queue:
            self.stores[service] = label.store.lower()
        return service, "untraced", label.method, label.operation

    def _handling(self) -> set[str]:
        return {key[0] for key in self.keys if key[1] != "untraced"}

    @cache  # noqa: B019
    def _readers(self) -> dict[str, set[int]]:
        """Endpoints that consume each queue."""
        found: dict[str, set[int]] = defaultdict(set)
        via = self.roles.via[self.handlers]
        reads = (self.roles.kind[self.handlers] == CONSUMER) & (via >= 0)
        for (sender, endpoint), _ in groups(self.spans.label[via], self.endpoint, among=reads):
            found[_queue(self.labels[sender])].add(endpoint)
        for key, number in self.keys.items():
            if key[1] == "consumes":
                found[key[3]].add(number)
        return dict(found)

    def _sends(self) -> np.ndarray:
        """Spans that send a message which somebody in the traces reads."""
        is_read = [(of.kind == PRODUCER or bool(of.queue)) and _queue(of) in self._readers() for of in self.labels]
        return np.asarray(self.roles.is_call & np.array(is_read)[self.spans.label])

    def _messages(self) -> Attempts:
        """One for each reader. They take no time: that of sending is the sender's own."""
        spans, roles = self.spans, self.roles
        senders, readers = [np.zeros(0, np.int64)], [np.zeros(0, np.int64)]
        for (number,), part in groups(spans.label, among=self._sends() & self.wanted & (roles.owner >= 0)):
            for reader, sends in self._deliveries(self.labels[number], part).items():
                senders.append(sends)
                readers.append(np.full(len(sends), reader))
        rows = self.handlers
        follows = (
            (roles.kind[rows] == CONSUMER)
            & (roles.owner[rows] >= 0)
            & ~np.append(self._sends(), False)[roles.via[rows]]
        )
        sent = np.concatenate([*senders, rows[follows]])
        owner = roles.owner[sent]
        at_s = np.clip(spans.start_s[sent], spans.start_s[owner], spans.end_s[owner])
        callee, nobody = np.concatenate([*readers, self.endpoint[follows]]), np.full(len(sent), NONE)
        return Attempts(at_s, at_s, nobody > 0, self.visit[owner], callee, nobody, 0.0 * at_s)

    def _deliveries(self, label: Label, sends: np.ndarray) -> dict[int, np.ndarray]:
        """Return the sends that reach each consuming endpoint.

        Every consumer of a named queue gets every message. Sends that name no queue may go to different ones, so each
        reaches only the consumers that were seen to handle it, provided that the traces link nearly all of them.
        """
        readers = sorted(self._readers()[_queue(label)])
        via = self.roles.via[self.handlers]
        if label.queue or len(readers) < 2 or np.isin(sends, via).mean() < LINKED:
            return dict.fromkeys(readers, sends)
        return {reader: sends[np.isin(sends, via[self.endpoint == reader])] for reader in readers}

    def _without_client(self, visits: Visits) -> Attempts:
        """Calls that only their servers wrote down. All of one pair of instances move by the same time, so that most
        lie within their callers whatever the clocks say."""
        rows = self.handlers
        owner = self.visit[self.roles.owner[rows]]
        served = np.flatnonzero((owner >= 0) & (self.roles.via[rows] == NONE) & (self.roles.kind[rows] != CONSUMER))
        owner, start_s, end_s = owner[served], visits.start_s[served], visits.end_s[served]
        for _, part in groups(visits.instance[owner], visits.instance[served]):
            early_s = float(np.quantile(visits.start_s[owner[part]] - start_s[part], 0.9))
            late_s = float(np.quantile(end_s[part] - visits.end_s[owner[part]], 0.9))
            shift_s = early_s if early_s > 0.0 else -min(max(late_s, 0.0), -early_s)
            start_s[part] += shift_s
            end_s[part] += shift_s
        return Attempts(start_s, end_s, visits.failed[served], owner, self.endpoint[served], served, 0.0 * start_s)

    def _unseen(self, visits: Visits, attempts: Attempts, calls: np.ndarray) -> Visits:
        """Visits for calls to services without spans, and for those that failed before a server saw them."""
        is_untraced = np.array([key[1] == "untraced" for key in self.keys])[attempts.callee]
        rows = np.flatnonzero((attempts.served == NONE) & (is_untraced | attempts.failed))
        attempts.served[rows] = len(visits) + np.arange(len(rows))
        address = np.unique([of.address for of in self.labels], return_inverse=True)[1][self.spans.label[calls[rows]]]
        times = attempts.start_s[rows], attempts.end_s[rows], attempts.failed[rows], attempts.callee[rows]
        is_whole = visits.is_whole[attempts.visit[rows]]
        return Visits(*times, np.where(is_untraced[rows], address, NONE), is_whole, np.zeros(len(rows)))

    def _entries(self, visits: Visits, fed: np.ndarray) -> tuple[np.ndarray, int]:
        """Also marks the visits that are whole. `fed`: endpoints that get messages from senders in the traces."""
        rows = self.handlers
        is_first = (self.roles.owner[rows] == NONE) & ~np.isin(self.endpoint, fed)
        is_cut = is_first & self.roles.is_cut[rows]
        share = np.bincount(self.endpoint, is_cut) / np.maximum(np.bincount(self.endpoint), 1)
        is_stray = is_cut & (share[self.endpoint] < FROM_OUTSIDE)
        entries, trace = np.flatnonzero(is_first & ~is_stray), self.spans.trace[rows]
        lost_calls = self.roles.is_call & self.roles.is_cut & (self.roles.owner == NONE) & self.wanted
        lost_calls[self.roles.via[rows[entries]][self.roles.via[rows[entries]] >= 0]] = False
        broken = np.union1d(trace[is_stray], self.spans.trace[lost_calls])
        visits.is_whole[:] = ~np.isin(trace, broken)
        if len(rows) >= 100:  # calls are missing that ended before the recording, or after it
            longest_s = float(np.max(self.spans.end_s - self.spans.start_s))
            until_s = max(float(self.spans.end_s.max()) - longest_s, float(np.quantile(visits.end_s, 0.95)))
            visits.is_whole &= (visits.start_s >= self.spans.end_s.min()) & (visits.end_s <= until_s)
        if len(broken):
            self.notes.append(
                f"Spans are missing in {so_many(len(broken), 'trace')}, so no steps were taken from them."
            )
        return entries, len(np.setdiff1d(broken, trace[entries]))

    def _named(self) -> list[Endpoint]:
        """A service's consumers and jobs are services of their own, if it does anything else."""
        parts: dict[str, dict[tuple[str, str], str]] = defaultdict(dict)
        order = ("serves", "job", "consumes", "untraced")
        taken: set[str] = {key[0] for key in self.keys}
        found: dict[Key, Endpoint] = {}
        used: dict[str, set[str]] = defaultdict(set)
        for key in sorted(self.keys, key=lambda key: (key[0], order.index(key[1]), key[2:])):
            service, role, method, operation = key
            part = role, operation if role == "consumes" else ""
            if part not in parts[service]:
                more = {"job": "jobs", "untraced": "untraced"}.get(role, operation)
                parts[service][part] = (
                    names.unique(names.identifier(f"{service}-{more}"), taken) if parts[service] else service
                )
                taken.add(parts[service][part])
            service = parts[service][part]
            name = "main" if role == "consumes" else names.unique(names.endpoint_name(method, operation), used[service])
            used[service].add(name)
            found[key] = Endpoint(service, name, f"{method} {operation}".strip(), role)
        return [found[key] for key in self.keys]


def _common(counts: Counter[Key]) -> dict[Key, Key]:
    """Each key, or one for the rarest of a service that has too many."""
    ranks: Counter[tuple[str, Role]] = Counter()
    found = {}
    for key in sorted(counts, key=lambda key: (-counts[key], key)):
        ranks[key[:2]] += 1
        found[key] = key if ranks[key[:2]] < MOST_ENDPOINTS or key[1] == "consumes" else (*key[:2], "", "other")
    return found


def _queue(label: Label) -> str:
    return (
        label.queue or re.sub(r"\b(publish|send|process|receive|deliver)\b", "", label.operation).strip() or "messages"
    )


def _what(label: Label) -> str:
    """Roughly whom a client asks."""
    return label.peer or label.store or (label.operation.split("/")[1:2] or [label.operation])[0]


def _signatures(label: Label) -> list[tuple[str, ...]]:
    """What makes two calls alike, the most exact first."""
    where, path = (label.service, label.peer, label.address, label.store), (label.method, label.operation)
    return [
        (*where, *path),
        *([(*where, label.method, label.operation.rpartition("/")[0])] if label.operation.count("/") > 1 else []),
    ]
