"""Convert spans into a recording: identify each handler's endpoint, each call's target, and the entry points."""

import re
from collections import Counter, defaultdict
from collections.abc import Mapping
from functools import cache

import numpy as np

from sim.core.errors import DsimError
from sim.core.names import unique_name
from sim.core.words import listed, service_name_stem, truncate_names
from sim.importers.fitting.from_traces.functions import find_functions
from sim.importers.fitting.spans import clocks
from sim.importers.fitting.spans.missing_handlers import missing_handler_notes
from sim.importers.fitting.spans.probes import find_probes
from sim.importers.fitting.spans.recording import Attempts, RecordedEndpoint, Recording, Role, Visits, group_rows
from sim.importers.fitting.spans.roles import classify_spans
from sim.importers.fitting.spans.splitting import split_by_shape
from sim.importers.fitting.spans.untagged_stores import connection_wait_notes, untagged_store_notes
from sim.importers.fitting.writing import names
from sim.importers.fitting.writing.yaml_text import count_with_noun
from sim.importers.telemetry.labels import CLIENT, CONSUMER, PRODUCER, SERVER, SpanLabel
from sim.importers.telemetry.processes import TracedProcess
from sim.importers.telemetry.spans import NONE, SpanTable

FROM_OUTSIDE = 0.2
"""Share of an endpoint's requests with missing parents above which they are attributed to an untraced caller."""
MAX_ENDPOINTS = 40
"""Maximum number of endpoints per service. The rarest of any further ones are merged."""
LINKED = 0.8
"""Share of sends that must be linked to a consumer's span for the links to determine where each message goes."""
ROLES: dict[int, Role] = {SERVER: "serves", CONSUMER: "consumes"}
EndpointKey = tuple[str, Role, str, str]
"""The identity of an endpoint: service, role, method, operation."""


def build_recording(spans: SpanTable, same: Mapping[str, str]) -> Recording:
    """Build a recording from spans. `same` renames services. Raises: DsimError if no span is a request handler."""
    return _RecordingBuilder(spans, same).build_recording()


class _RecordingBuilder:
    def __init__(self, spans: SpanTable, same: Mapping[str, str]) -> None:
        self.spans, self.labels, self.notes = spans, spans.labels, list(spans.notes)
        self.named = names.service_names(self.labels, np.bincount(spans.label, minlength=len(self.labels)), same)
        self.bare = {service_name_stem(raw): name for raw, name in self.named.items()}
        service = np.unique([self.named[label.service] for label in self.labels], return_inverse=True)[1][spans.label]
        self.roles = roles = classify_spans(spans, service)
        self.keys: dict[EndpointKey, int] = {}
        self.stores: dict[str, str] = {}
        self._guessed_callees: set[str] = set()
        self.consistency_levels: dict[tuple[str, str], Counter[str]] = defaultdict(Counter)
        probes = find_probes(spans, roles.is_handler & (roles.owner == NONE), roles.kind)
        self.wanted, self.warnings = ~probes.is_left_out, probes.warnings
        self.notes += [*probes.notes, *untagged_store_notes(spans, roles), *connection_wait_notes(spans, roles)]
        self.handlers = np.flatnonzero(roles.is_handler & self.wanted)
        if not len(self.handlers):
            raise DsimError(self._no_handlers_message())
        self.visit = np.full(len(spans) + 1, NONE)
        """For each span, the index of its visit (one request handled by one service), with an extra entry for the index
        NONE."""
        self.visit[self.handlers] = np.arange(len(self.handlers))
        self.endpoint = self._assign_endpoints()
        """The endpoint index of each handler span."""

    def _no_handlers_message(self) -> str:
        kinds = "only spans of clients" if (self.roles.kind == CLIENT).all() else "no span of a server"
        return (
            f"got {len(self.spans):,} spans of {listed(truncate_names(sorted(self.named), 3))}, but {kinds}; the "
            "spans of the called services are needed too; enable tracing in their servers, or add their files"
        )

    def _endpoint_index(self, key: EndpointKey) -> int:
        return self.keys.setdefault(key, len(self.keys))

    def _assign_endpoints(self) -> np.ndarray:
        spans, rows = self.spans, self.handlers
        sender = np.where(self.roles.kind[rows] == CONSUMER, self.roles.via[rows], NONE)
        found = np.zeros(len(rows), np.int64)
        by_key: dict[EndpointKey, list[np.ndarray]] = defaultdict(list)
        paths: dict[tuple[str, str], set[str]] = defaultdict(set)
        sent_by = np.where(sender >= 0, spans.label[sender], NONE)
        for (number, kind, sent), part in group_rows(spans.label[rows], self.roles.kind[rows], sent_by):
            label = self.labels[number]
            service, role = self.named[label.service], ROLES.get(kind, "job")
            if role == "consumes":
                by_key[service, role, "", label.queue or _queue_name(self.labels[sent] if sent >= 0 else label)].append(
                    part
                )
                continue
            by_key[service, role, label.method, label.operation].append(part)
            if role == "serves" and not label.is_route:
                paths[service, label.method].add(label.operation)
        split = self._split_endpoints_by_shape(by_key, rows)
        visits = {key: np.concatenate(parts) for key, parts in split.items()}
        merged: dict[EndpointKey, EndpointKey] = {}
        for (service, method), operations in paths.items():
            behaviour = cache(lambda path, s=service, m=method: self._path_behaviour(visits[s, "serves", m, path]))
            for path, route in names.group_paths_into_routes(sorted(operations), behaviour).items():
                merged[service, "serves", method, path] = service, "serves", method, route
        counts: Counter[EndpointKey] = Counter()
        for key, part in visits.items():
            counts[merged.get(key, key)] += len(part)
        common = _merge_rare_endpoints(counts)
        for key, part in visits.items():
            found[part] = self._endpoint_index(common[merged.get(key, key)])
        return found

    def _split_endpoints_by_shape(
        self, endpoints: Mapping[EndpointKey, list[np.ndarray]], rows: np.ndarray
    ) -> dict[EndpointKey, list[np.ndarray]]:
        """Split endpoints by the shapes of their SQL statements or URL paths. Each resulting part indexes `rows` and
        has one label."""
        length_s = self.spans.end_s[rows] - self.spans.start_s[rows]
        label = self.spans.label[rows]
        found: dict[EndpointKey, list[np.ndarray]] = defaultdict(list)
        for key, parts in endpoints.items():
            labelled = [(self.labels[label[part[0]]], part) for part in parts]
            is_fixed = key[1] == "consumes" or key in self.keys
            for suffix, members in ({"": parts} if is_fixed else split_by_shape(labelled, length_s)).items():
                found[*key[:3], key[3] + suffix] += members
        return found

    @cache  # noqa: B019  # the cache lives as long as the single builder does
    def _calls_by_visit(self) -> tuple[np.ndarray, np.ndarray]:
        calls = np.flatnonzero(self.roles.is_call)
        calls = calls[np.argsort(self.visit[self.roles.owner[calls]], kind="stable")]
        return self.visit[self.roles.owner[calls]], self.spans.label[calls]

    def _path_behaviour(self, visits: np.ndarray) -> names.PathBehaviour:
        owners, labels = self._calls_by_visit()
        some = visits[:50]
        ends = zip(np.searchsorted(owners, some), np.searchsorted(owners, some, "right"), strict=True)
        called = Counter(
            callee
            for a, b in ends
            for callee in {_approximate_callee_name(self.labels[number]) for number in labels[a:b]}
        )
        lengths = self.spans.end_s[self.handlers[visits]] - self.spans.start_s[self.handlers[visits]]
        return np.log(lengths + 1e-5), frozenset(callee for callee, count in called.items() if count > 0.8 * len(some))

    def build_recording(self) -> Recording:
        spans, roles, rows = self.spans, self.roles, self.handlers
        failed = spans.column("failed")
        processes, process_of_label = self._traced_processes()
        instance = process_of_label[spans.label[rows]]
        nothing = np.zeros(len(rows))
        visits = Visits(
            spans.start_s[rows], spans.end_s[rows], failed[rows], self.endpoint, instance, nothing > 0, nothing
        )
        calls, callee, served = self._resolve_call_targets()
        owner = self.visit[roles.owner[calls]]
        attempts = Attempts(spans.start_s[calls], spans.end_s[calls], failed[calls], owner, callee, served, 0.0 * calls)
        attempts.has_error_response = spans.column("has_error_response")[calls]
        messages = self._message_attempts()
        clocks.remove_rounding_overlaps(visits, attempts := attempts.concatenated_with(messages))
        entries, headless = self._entry_visits(visits, np.unique(messages.callee))
        unseen = self._untraced_visits(visits, attempts, calls)
        attempts = attempts.concatenated_with(self._calls_without_client_span(visits))
        self._add_naming_notes()
        first = rows[entries]
        kept = np.maximum(spans.column("kept")[first], spans.column("kept")[roles.via[first]] * (roles.via[first] >= 0))
        found = visits.concatenated_with(unseen), attempts, entries, spans.trace[first], kept
        addresses = sorted({label.address for label in self.labels})
        upper = spans.upper_bits(spans.trace[first])
        recording = Recording(
            self._named_endpoints(), *found, headless, self.notes, processes, addresses, spans.epoch_s, upper
        )
        recording.stores, recording.nameless = self.stores, self._services_without_instance_ids()
        recording.guessed_stores = {names.peer_name(one, self.bare) for one in self.labels if one.has_inferred_kind}
        recording.split_from = {
            endpoint.service: key[0]
            for key, endpoint in zip(self.keys, recording.endpoints, strict=True)
            if endpoint.service != key[0] and endpoint.role != "untraced"
        }
        recording.brokers = {label.store.lower() for label in self.labels if label.store and label.queue}
        recording.consistency_levels, recording.warnings = self.consistency_levels, self.warnings
        if any(label.is_function for label in self.labels):
            find_functions(recording, spans.column("is_function")[rows], spans.column("is_cold_start")[rows])
        return recording

    def _traced_processes(self) -> tuple[list[TracedProcess], np.ndarray]:
        """Return the processes, and the index of each label's process. No two services share a process."""
        keys = [(label.instance, self.named[label.service]) for label in self.labels]
        found: dict[tuple[str, str], TracedProcess] = {}
        for key, label in zip(keys, self.labels, strict=True):
            if key not in found or not found[key].language:
                found[key] = self.spans.processes[label.service, label.instance]
        index = {key: number for number, key in enumerate(sorted(found))}
        return [found[key] for key in index], np.array([index[key] for key in keys])

    def _services_without_instance_ids(self) -> set[str]:
        return self._traced_services() - {self.named[label.service] for label in self.labels if label.instance}

    def _add_naming_notes(self) -> None:
        if guessed := truncate_names(sorted(self._guessed_callees - self._traced_services()), 3):
            self.notes.append(f"These services were guessed from span names: {listed(guessed)}. Record server.address.")
        for name in sorted({*self.named.values()}):
            if len(raw := sorted(raw for raw, service in self.named.items() if service == name)) > 1:
                self.notes.append(f"{listed(raw)} were taken as one service, {name}.")
        if nameless := sorted(self._services_without_instance_ids()):
            self.notes.append(
                f"The spans of {listed(truncate_names(nameless, 3))} do not say which instance wrote them, "
                f"so all count as "
                "one; set service.instance.id."
            )

    def _resolve_call_targets(self) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
        """Return the spans of all calls, their target endpoints, and the visits that serve them.

        A call without a server span gets the target of similar calls, but never its own endpoint, which could recurse
        forever.
        """
        spans, roles = self.spans, self.roles
        answer = np.full(len(spans), NONE)
        direct = (roles.via[self.handlers] >= 0) & (roles.kind[self.handlers] != CONSUMER)
        answer[roles.via[self.handlers[direct]]] = np.flatnonzero(direct)
        is_made = (roles.owner >= 0) | (answer >= 0)
        calls = np.flatnonzero(roles.is_call & self.wanted & is_made & ~self._producer_span_mask())
        served, label = answer[calls], spans.label[calls]
        callee = np.where(served >= 0, self.endpoint[served], NONE)
        targets: dict[tuple[str, ...], Counter[int]] = defaultdict(Counter)
        for (number, endpoint), part in group_rows(label, callee, among=served >= 0):
            for signature in _similarity_keys(self.labels[number]):
                targets[signature][endpoint] += len(part)
        unknown: dict[EndpointKey, list[np.ndarray]] = defaultdict(list)
        for (number,), part in group_rows(label, among=served < 0):
            call_label = self.labels[number]
            like = next(
                (targets[key].most_common(1)[0][0] for key in _similarity_keys(call_label) if key in targets), NONE
            )
            owners = roles.owner[calls[part]]
            if like != NONE and like not in self.endpoint[self.visit[owners]]:
                callee[part] = like
            else:
                key = self._untraced_endpoint(call_label)
                unknown[key].append(part)
                self.consistency_levels[key[0], key[3]][call_label.consistency] += len(part)
        unknown = self._split_endpoints_by_shape(unknown, calls)
        common = _merge_rare_endpoints(
            Counter({key: sum(map(len, parts)) for key, parts in self._merge_paths_into_routes(unknown, calls).items()})
        )
        for key, parts in unknown.items():
            callee[np.concatenate(parts)] = self._endpoint_index(common[key])
        return calls, callee, served

    def _merge_paths_into_routes(
        self, unknown: dict[EndpointKey, list[np.ndarray]], calls: np.ndarray
    ) -> dict[EndpointKey, list[np.ndarray]]:
        """Merge the URL paths of untraced services into routes. `unknown` is modified in place and returned."""
        lengths = np.log(self.spans.end_s[calls] - self.spans.start_s[calls] + 1e-5)
        for service, role, method in sorted({key[:3] for key in unknown if key[2]}):
            by_path = {key[3]: unknown.pop(key) for key in list(unknown) if key[:3] == (service, role, method)}
            found = names.group_paths_into_routes(
                sorted(by_path),
                lambda path, by_path=by_path: (lengths[np.concatenate(by_path[path])], frozenset()),  # type: ignore[misc]
            )
            for path, route in found.items():
                unknown[service, role, method, route] += by_path[path]
        return unknown

    def _untraced_endpoint(self, label: SpanLabel) -> EndpointKey:
        service = names.peer_name(label, self.bare)
        if (
            not (label.peer or label.address or label.store)
            and self.named[label.service] not in self._traced_services()
        ):
            service = self.named[label.service]  # a library that names its spans after the server
        if (service, "serves", label.method, label.operation) in self.keys:
            return service, "serves", label.method, label.operation
        if label.store and not label.queue:
            self.stores[service] = label.store.lower()
        if not (label.peer or label.address or label.store or label.queue) and service != self.named[label.service]:
            self._guessed_callees.add(service)
        return service, "untraced", label.method, label.operation

    def _traced_services(self) -> set[str]:
        return {key[0] for key in self.keys if key[1] != "untraced"}

    @cache  # noqa: B019
    def _queue_consumers(self) -> dict[str, set[int]]:
        """Return the endpoints that consume each queue."""
        found: dict[str, set[int]] = defaultdict(set)
        via = self.roles.via[self.handlers]
        reads = (self.roles.kind[self.handlers] == CONSUMER) & (via >= 0)
        for (sender, endpoint), _ in group_rows(self.spans.label[via], self.endpoint, among=reads):
            found[_queue_name(self.labels[sender])].add(endpoint)
        for key, number in self.keys.items():
            if key[1] == "consumes":
                found[key[3]].add(number)
        return dict(found)

    def _producer_span_mask(self) -> np.ndarray:
        """Return a mask of the spans that send a message to a traced consumer."""
        is_read = [
            (label.kind == PRODUCER or bool(label.queue)) and _queue_name(label) in self._queue_consumers()
            for label in self.labels
        ]
        return np.asarray(self.roles.is_call & np.array(is_read)[self.spans.label])

    def _message_attempts(self) -> Attempts:
        """Return one attempt per message and consumer. They take no time: sending counts as the sender's self time."""
        spans, roles = self.spans, self.roles
        senders, readers = [np.zeros(0, np.int64)], [np.zeros(0, np.int64)]
        for (number,), part in group_rows(
            spans.label, among=self._producer_span_mask() & self.wanted & (roles.owner >= 0)
        ):
            for reader, sends in self._sends_by_consumer(self.labels[number], part).items():
                senders.append(sends)
                readers.append(np.full(len(sends), reader))
        rows = self.handlers
        follows = (
            (roles.kind[rows] == CONSUMER)
            & (roles.owner[rows] >= 0)
            & ~np.append(self._producer_span_mask(), False)[roles.via[rows]]
        )
        sent = np.concatenate([*senders, rows[follows]])
        owner = roles.owner[sent]
        at_s = np.clip(spans.start_s[sent], spans.start_s[owner], spans.end_s[owner])
        callee, nobody = np.concatenate([*readers, self.endpoint[follows]]), np.full(len(sent), NONE)
        return Attempts(at_s, at_s, nobody > 0, self.visit[owner], callee, nobody, 0.0 * at_s)

    def _sends_by_consumer(self, label: SpanLabel, sends: np.ndarray) -> dict[int, np.ndarray]:
        """Return the sends that reach each consuming endpoint.

        Every consumer of a named queue gets every message. Sends that name no queue may go to different ones, so each
        reaches only the consumers that were seen to handle it, provided that the traces link nearly all of them.
        """
        readers = sorted(self._queue_consumers()[_queue_name(label)])
        via = self.roles.via[self.handlers]
        if label.queue or len(readers) < 2 or np.isin(sends, via).mean() < LINKED:
            return dict.fromkeys(readers, sends)
        return {reader: sends[np.isin(sends, via[self.endpoint == reader])] for reader in readers}

    def _calls_without_client_span(self, visits: Visits) -> Attempts:
        """Return the calls that have a server span but no client span.

        All calls between one pair of instances are shifted by the same offset, so that most lie within their callers
        despite clock skew.
        """
        rows = self.handlers
        owner = self.visit[self.roles.owner[rows]]
        served = np.flatnonzero((owner >= 0) & (self.roles.via[rows] == NONE) & (self.roles.kind[rows] != CONSUMER))
        owner, start_s, end_s = owner[served], visits.start_s[served], visits.end_s[served]
        for _, part in group_rows(visits.instance[owner], visits.instance[served]):
            early_s = float(np.quantile(visits.start_s[owner[part]] - start_s[part], 0.9))
            late_s = float(np.quantile(end_s[part] - visits.end_s[owner[part]], 0.9))
            shift_s = early_s if early_s > 0.0 else -min(max(late_s, 0.0), -early_s)
            start_s[part] += shift_s
            end_s[part] += shift_s
        return Attempts(start_s, end_s, visits.failed[served], owner, self.endpoint[served], served, 0.0 * start_s)

    def _untraced_visits(self, visits: Visits, attempts: Attempts, calls: np.ndarray) -> Visits:
        """Return the visits (requests handled by a service) that have no server span: calls to untraced services, and
        calls that failed before reaching a server."""
        is_untraced = np.array([key[1] == "untraced" for key in self.keys])[attempts.callee]
        rows = np.flatnonzero((attempts.served == NONE) & (is_untraced | attempts.failed))
        attempts.served[rows] = len(visits) + np.arange(len(rows))
        address = np.unique([label.address for label in self.labels], return_inverse=True)[1][
            self.spans.label[calls[rows]]
        ]
        times = attempts.start_s[rows], attempts.end_s[rows], attempts.failed[rows], attempts.callee[rows]
        is_whole = visits.is_whole[attempts.visit[rows]]
        return Visits(*times, np.where(is_untraced[rows], address, NONE), is_whole, np.zeros(len(rows)))

    def _entry_visits(self, visits: Visits, fed: np.ndarray) -> tuple[np.ndarray, int]:
        """Return the requests that start each trace and the number of traces without one. Also mark complete traces.

        `fed` holds the endpoints that receive messages from traced senders.
        """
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
                f"Spans are missing in {count_with_noun(len(broken), 'trace')}, so no steps were taken from them."
            )
        self.notes += missing_handler_notes(self.spans, self.roles, self.wanted)
        return entries, len(np.setdiff1d(broken, trace[entries]))

    def _named_endpoints(self) -> list[RecordedEndpoint]:
        """Name the endpoints. The consumers and jobs of a service that has other work become separate services."""
        parts: dict[str, dict[tuple[str, str], str]] = defaultdict(dict)
        order = ("serves", "job", "consumes", "untraced")
        taken: set[str] = {key[0] for key in self.keys}
        found: dict[EndpointKey, RecordedEndpoint] = {}
        used: dict[str, set[str]] = defaultdict(set)
        for key in sorted(self.keys, key=lambda key: (key[0], order.index(key[1]), key[2:])):
            service, role, method, operation = key
            part = role, operation if role == "consumes" else ""
            if part not in parts[service]:
                more = {"job": "jobs", "untraced": "untraced"}.get(role, operation)
                parts[service][part] = (
                    unique_name(names.to_valid_identifier(f"{service}-{more}"), taken) if parts[service] else service
                )
                taken.add(parts[service][part])
            service = parts[service][part]
            name = "main" if role == "consumes" else unique_name(names.endpoint_name(method, operation), used[service])
            used[service].add(name)
            found[key] = RecordedEndpoint(service, name, f"{method} {operation}".strip(), role)
        return [found[key] for key in self.keys]


def _merge_rare_endpoints(counts: Counter[EndpointKey]) -> dict[EndpointKey, EndpointKey]:
    """Map each endpoint to itself, or to `other` if it is among the rarest of a service with too many."""
    ranks: Counter[tuple[str, Role]] = Counter()
    found = {}
    for key in sorted(counts, key=lambda key: (-counts[key], key)):
        ranks[key[:2]] += 1
        found[key] = key if ranks[key[:2]] < MAX_ENDPOINTS or key[1] == "consumes" else (*key[:2], "", "other")
    return found


def _queue_name(label: SpanLabel) -> str:
    return (
        label.queue or re.sub(r"\b(publish|send|process|receive|deliver)\b", "", label.operation).strip() or "messages"
    )


def _approximate_callee_name(label: SpanLabel) -> str:
    """Return an approximate name for the target of a client span."""
    return label.peer or label.store or (label.operation.split("/")[1:2] or [label.operation])[0]


def _similarity_keys(label: SpanLabel) -> list[tuple[str, ...]]:
    """Return the keys by which two calls count as similar, the most specific first."""
    where, path = (label.service, label.peer, label.address, label.store), (label.method, label.operation)
    return [
        (*where, *path),
        *([(*where, label.method, label.operation.rpartition("/")[0])] if label.operation.count("/") > 1 else []),
    ]
