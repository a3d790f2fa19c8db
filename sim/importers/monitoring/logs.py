"""Read access logs: the arrival time, route, upstream and duration of each request."""

import re
import struct
import unicodedata
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import cache, lru_cache, partial
from math import isinf
from pathlib import Path
from typing import Any

import numpy as np

from sim.core.memory import paused_garbage_collection
from sim.core.units import format_duration
from sim.importers.input_limits import LOG_SIZE, MAX_LINE_LENGTH
from sim.importers.known import (
    Basis,
    Fact,
    LatencySample,
    MeasuredLoad,
    RequestTimes,
    ServiceLink,
    SystemFacts,
    SystemPart,
)
from sim.importers.monitoring.latency import (
    QUICK_S,
    TICK_S,
    FixedRandom,
    downsample,
    latency_from_log_times,
)
from sim.importers.monitoring.lines import LineParser
from sim.importers.monitoring.loads import OTHER, kept_routes
from sim.importers.monitoring.log_entries import AccessLogLine, LineFields
from sim.importers.monitoring.log_format.layout import LogLayout
from sim.importers.monitoring.log_notes import assumption_notes, status_warnings, unit_warnings
from sim.importers.monitoring.queries import QueryShapes
from sim.importers.telemetry.documents import TextLines
from sim.importers.telemetry.labels import METHODS, path_template
from sim.importers.telemetry.redaction import without_credentials

Behaviour = Callable[[str], tuple[np.ndarray, frozenset[str]]]
Router = Callable[[Iterable[str], Behaviour], dict[str, str]]
"""A function that maps each path to its route."""
PAUSE_S = 3600.0
"""A gap longer than this, and than 50 typical gaps, separates two logs."""
MIN_DURATION_S = 1.0
"""Minimum duration of a log for estimating a rate."""
OWN_ROUTE = 0.02
"""Share of all requests at which a path is its own route, if the log has no times to compare paths by."""
_COLUMNS = {"file": "i", "at": "d", "vague": "f", "path": "i", "status": "h", "length": "d", "upstream": "i"}
_COLUMNS |= {"server": "i", "waited": "d", "tries": "H", "query": "i", "is_timeout": "?"}
_ROW = np.dtype(list(_COLUMNS.items()))
_DIGITS = re.compile(r"/[0-9]++(?![^/\s])")
_UUID = re.compile(r"/[0-9a-f]{8}-[0-9a-f-]{27}(?![^/\s])")
_QUERY = re.compile(r"\?.*")
_BATCH_LINES = 400


class _Interner(dict[Any, int]):
    def __missing__(self, key: object) -> int:
        return self.setdefault(key, len(self))


class AccessLogs:
    """Collects access logs. Call `add` for each file, then `known` for the facts."""

    def __init__(self) -> None:
        self.files: list[str] = []
        self.sources: list[TextLines] = []
        self.layouts: list[LogLayout | None] = []
        self.values, self.unread = bytearray(), 0
        self.paths, self.upstreams, self.servers = _Interner(), _Interner(), _Interner()
        self.queries = QueryShapes()

    def add(self, file: Path, where: str, layout: LogLayout | None = None) -> None:
        """Read one log file, by `layout` or the known formats. `where` is its name in messages. Raises: DsimError."""
        number = len(self.files)
        self.files.append(where)
        self.sources.append(lines := TextLines(file, LOG_SIZE, MAX_LINE_LENGTH))
        self.layouts.append(layout)
        parse = (layout or LineParser()).parse_batch
        with paused_garbage_collection():
            for piece in lines:
                texts = list(filter(None, piece.split("\n")))
                for first in range(0, len(texts), _BATCH_LINES):
                    batch = texts[first : first + _BATCH_LINES]
                    parsed = _http_requests(parse(batch))
                    self.unread += len(batch) - len(parsed)
                    self.values += self._rows(parsed, number).tobytes() if parsed else b""

    def _rows(self, lines: list[LineFields], file: int) -> np.ndarray:
        """Convert lines to rows column by column, which is faster than line by line."""
        fields = dict(zip(AccessLogLine._fields, zip(*lines, strict=True), strict=True))
        columns: dict[str, Iterable[Any]] = {name.removesuffix("_s"): values for name, values in fields.items()}
        upstreams = zip(fields["proxy"], fields["upstream"], fields["inbound"], strict=True)
        columns["upstream"] = map(self.upstreams.__getitem__, upstreams)
        columns["server"] = map(self.servers.__getitem__, fields["server"])
        columns |= self._request_columns(fields["request"])
        rows = np.zeros(len(lines), _ROW)
        rows["file"] = file
        for name, code in _COLUMNS.items():
            if name in columns:  # struct converts Python's numbers twice as fast as NumPy does.
                rows[name] = np.frombuffer(struct.pack(f"{len(lines)}{code}", *columns[name]), code)
        return rows

    def _request_columns(self, requests: Sequence[str]) -> dict[str, Iterable[int]]:
        """Return the number of each request's path, and that of its query if any request has one."""
        text = "\n".join(requests)
        if len(targets := _without_values(text)) > len(requests):  # JSON can have a line break within a request
            targets = _without_values("\n".join(request.replace("\n", " ") for request in requests))
        path_number = cache(lambda target: self.paths[_route_template(*[*target.split(), "", ""][:2])])
        columns: dict[str, Iterable[int]] = {"path": map(path_number, targets)}
        if "?" in text:
            queries = [request.partition("?")[2].partition(" ")[0] for request in requests]
            columns["query"] = map(cache(self.queries.number), queries)
        return columns

    def _report_unread(self, known: SystemFacts, count: int, where: str) -> None:
        share = f"{self.unread:,} of {self.unread + count:,} lines of {where}"
        if self.unread and any(self.layouts):
            known.warnings.append(f"{share} do not match --log-format or are not requests, and were left out.")
        elif self.unread:
            known.notes.append(f"Lines of the logs that are not HTTP requests were left out: {self.unread:,}.")
            if count and self.unread > max(0.1 * count, 2):
                known.warnings.append(
                    f"{share} were not read as requests. If they are damaged requests or have a custom layout, the "
                    "rate is too low; give --log-format or --rate."
                )

    def known(self, router: Router) -> SystemFacts:
        rows, known = np.frombuffer(self.values, _ROW), SystemFacts()
        self.values = bytearray()  # The rows are changed in place.
        where = self.files[0] + (f" and {len(self.files) - 1} more" if len(self.files) > 1 else "")
        known.read.append(f"{len(rows):,} request{'' if len(rows) == 1 else 's'} of {where}")
        known.notes += [
            note for name, lines in zip(self.files, self.sources, strict=True) for note in lines.notes(name)
        ]
        self._report_unread(known, len(rows), where)
        if not len(rows):
            return known
        proxies = [proxy for proxy, _, _ in self.upstreams]
        known.warnings += [] if all(self.layouts) else unit_warnings(rows, proxies, where)
        known.warnings += dict.fromkeys(text for layout in self.layouts if layout for text in layout.warnings)
        known.warnings += status_warnings(rows, where)
        known.notes += assumption_notes(rows, proxies, where)
        has_rate = np.ptp(rows["at"]) >= MIN_DURATION_S
        rows["at"] += rows["vague"] * FixedRandom().uniform(len(rows))  # else each second begins with a burst
        known.logged_at_s = np.sort(rows["at"]) if has_rate else None
        reading = _LogAnalysis(self, known, where, _close_pauses(rows, known) * has_rate, router)
        for name, own in reading.hosts(rows):
            reading.host(name, own)
        return known


def _http_requests(lines: list[LineFields | None]) -> list[LineFields]:
    """Return the lines with plausible values, without TCP connections and WebSockets."""
    kept = []
    for line in filter(None, lines):
        at_s, request, status, length_s = line[1], line[3], line[4], line[5]
        if "- -" in request and request.startswith("- -"):  # The first test is the cheaper one.
            continue
        if -1 <= status < 1000 and status != 101 and -1e12 < at_s < 1e12 and not isinf(length_s):
            kept.append(line)
    return kept


def _without_values(text: str) -> list[str]:
    """Split request lines, remove their queries, and replace their numeric ids and UUIDs by 0."""
    text = _DIGITS.sub("/0", _QUERY.sub("", text) if "?" in text else text)
    return (_UUID.sub("/0", text) if "-" in text else text).split("\n")


@lru_cache(maxsize=1 << 16)
def _route_template(method: str, target: str) -> str:
    target = re.sub(r"^\w+://[^/]*", "", without_credentials(target).partition("#")[0].partition(";")[0]) or (
        "/" if target else ""
    )
    method = unicodedata.normalize("NFKC", method).upper().rstrip(".")
    if method not in METHODS or not target.startswith("/"):
        return OTHER
    return f"{method} {path_template(re.sub(r'[^/]*[0-9]+[.:][0-9a-f]*[.:][^/]*', '0', target), '/')}"


def _close_pauses(rows: np.ndarray, known: SystemFacts) -> float:
    """Shift the times to start at 0 and cut out pauses. Return the log's duration, allowing for n − 1 gaps in n
    requests."""
    order = np.argsort(rows["at"])
    gaps_s = np.diff(rows["at"][order])
    usual_s = min(float(np.median(gaps_s)), PAUSE_S) if len(gaps_s) else 0.0
    if (is_pause := gaps_s > min(max(PAUSE_S, 50.0 * usual_s), 24.0 * PAUSE_S)).any():
        known.notes.append(f"Pauses of over an hour were cut out of the logs: {int(is_pause.sum()):,}.")
    gaps_s[is_pause] = usual_s
    rows["at"][order[0]], rows["at"][order[1:]] = 0.0, np.cumsum(gaps_s, out=gaps_s)
    return float(rows["at"].max()) * len(rows) / max(len(gaps_s), 1)


def _group_rows_by_key(keys: np.ndarray) -> Iterator[tuple[int, np.ndarray]]:
    keys = np.ascontiguousarray(keys)
    keys = keys.astype(np.min_scalar_type(keys.max(initial=0)))  # NumPy sorts up to 16 bits in linear time.
    order, counts = np.argsort(keys, kind="stable").astype(np.int32), np.bincount(keys)
    values = np.flatnonzero(counts)
    return zip(values.tolist(), np.split(order, np.cumsum(counts[values])), strict=False)


def _upstream_columns(rows: np.ndarray, at: np.ndarray) -> np.ndarray:
    """Copy some rows with only the columns that describe an upstream, to save memory."""
    names = ("at", "status", "length", "server", "waited", "is_timeout")
    selected = np.empty(len(at), [(name, _COLUMNS[name]) for name in names])
    for name in names:
        selected[name] = rows[name][at]
    return selected


class _LogAnalysis:
    def __init__(self, logs: AccessLogs, known: SystemFacts, where: str, length_s: float, router: Router) -> None:
        self.known, self.where, self.length_s, self.router = known, where, length_s, router
        self.paths = [str(path) for path in logs.paths]
        self.proxies, names, inbound = zip(*logs.upstreams, strict=True)
        self.names, self.is_inbound = _short_names(self.proxies, names), np.array(inbound)
        self.no_server, self.queries = logs.servers[""], logs.queries

    def hosts(self, rows: np.ndarray) -> Iterator[tuple[str, np.ndarray]]:
        """Return the lines by their writer: a proxy, or a service through its sidecar."""
        found: dict[str, list[np.ndarray]] = {}
        for _, at in _group_rows_by_key(rows["file"]):
            kinds = {kind: (-len(own), own[0]) for kind, own in _group_rows_by_key(rows["upstream"][at])}
            ordered = sorted(kinds, key=kinds.__getitem__)  # by frequency, then by the first line
            own = [self.names[kind] for kind in ordered if self.is_inbound[kind]]
            proxy = self.proxies[ordered[0]] if any(self.names[kind] for kind in kinds) else ""
            found.setdefault(next(filter(None, own), "") if own else proxy, []).append(at)
        if len(found) == 1:
            return iter([(next(iter(found)), rows)])
        return ((name, rows[np.concatenate(at)]) for name, at in found.items())

    def host(self, name: str, rows: np.ndarray) -> None:
        part = self.known.parts.setdefault(name, SystemPart(name, self.where))
        is_inbound = self.is_inbound[rows["upstream"].astype(int)]
        served, routes = self._rows_by_route(rows[is_inbound] if is_inbound.any() else rows)
        part.routes = {route: self._load(route_rows, "length") for route, route_rows in routes.items()}
        if is_inbound.any():
            for upstream, group in self._by_upstream(rows[~is_inbound]):
                # With a forwarded Host header, every request would seem to call its own service again, without end.
                callee = f"{name}-upstream" if upstream == name and len(group) >= 0.9 * len(served) else upstream
                load = self._add_upstream_link(part, callee, group).load
                assert load
                self.known.links[-1].each = len(group) / sum(map(len, routes.values()))
                self.known.parts[callee].routes = self.known.parts[callee].routes or {"": load}
            return
        part.is_entry = True
        if name in ("alb", "elb"):
            part.keys["instances"] = Fact(1, "stands for a managed service", Basis.ASSUMED)
        good = [~_failure_mask(group) for group in routes.values()]
        start_s, length_s = (
            np.concatenate([group[column][mask] for group, mask in zip(routes.values(), good, strict=True)])
            for column in ("at", "length")
        )
        self.known.requests = RequestTimes(
            start_s, length_s, np.repeat(np.arange(len(good)), [mask.sum() for mask in good])
        )
        for callee, group in self._by_upstream(served):
            part.role = "proxy"
            self._add_upstream_link(part, callee, group)
        for route, group in routes.items():
            self._add_upstream_routes(part, route, group)

    def _add_upstream_routes(self, proxy: SystemPart, route: str, rows: np.ndarray) -> None:
        """Attribute a proxy's route to its upstreams. If a log has only the total time, it counts as the upstream's."""
        is_passed = np.array([bool(name) for name in self.names])[rows["upstream"].astype(int)]
        rows["waited"] = np.where(is_passed & np.isnan(rows["waited"]), rows["length"], rows["waited"])
        for callee, callee_rows in self._by_upstream(rows):
            link = next(link for link in self.known.links if (link.caller, link.callee) == (proxy.name, callee))
            link.routes[route] = len(callee_rows) / len(rows)
            self.known.parts[callee].routes.setdefault(route, self._load(callee_rows, "waited"))
        own_s = np.sort((rows["length"] - np.nan_to_num(rows["waited"]))[~_failure_mask(rows)])
        if is_passed.any() and len(own_s := own_s[np.isfinite(own_s)]):
            quick_s = float(np.clip(own_s[own_s < QUICK_S].sum() / len(own_s), TICK_S / 10.0, TICK_S / 2.0))
            proxy.routes[route].own = LatencySample(downsample(np.where(own_s < QUICK_S, quick_s, own_s)))

    def _by_upstream(self, rows: np.ndarray) -> Iterator[tuple[str, np.ndarray]]:
        names = sorted(set(self.names))
        numbers = np.array([names.index(name) for name in self.names], np.int32)[rows["upstream"]]
        return (
            (names[number], rows if len(at) == len(rows) else _upstream_columns(rows, at))
            for number, at in _group_rows_by_key(numbers)
            if names[number]
        )

    def _add_upstream_link(self, caller: SystemPart, name: str, rows: np.ndarray) -> ServiceLink:
        """Add a link to an upstream. Instances come and go, so they are counted within each tenth of a long log."""
        callee = self.known.parts.setdefault(name, SystemPart(name, f"{self.where}: an upstream"))
        servers = rows["server"][np.argsort(rows["at"])]
        tenths = np.array_split(servers[servers != self.no_server], 10 if len(rows) > 1000 else 1)
        if (count := int(np.median([len(np.unique(tenth)) for tenth in tenths]))) > 1:
            callee.keys["instances"] = Fact(count, f"{self.where}: the number of servers that responded", Basis.GUESSED)
        del servers, tenths
        self.known.links.append(
            ServiceLink(caller.name, name, self.where, Basis.OBSERVED, load=self._load(rows, "length"))
        )
        waits_s = rows["length"][rows["is_timeout"] & (rows["length"] > 0.0)]
        # A timeout that successful requests exceed applies only to some routes, or only to connecting.
        if len(waits_s) and not (rows["length"][~_failure_mask(rows)] > 1.05 * np.median(waits_s)).any():
            why = f"{self.where}: timeouts ({len(waits_s):,})"
            self.known.links[-1].keys["timeout"] = Fact(
                format_duration(float(f"{np.median(waits_s):.2g}")), why, Basis.OBSERVED
            )
        return self.known.links[-1]

    def _rows_by_route(self, rows: np.ndarray) -> tuple[np.ndarray, dict[str, np.ndarray]]:
        """Sort the rows by route in place. Return views of all that are not probes, and of those of each route."""
        at = {self.paths[number]: indices for number, indices in _group_rows_by_key(rows["path"])}
        logs, is_timed = np.log(np.fmax(rows["length"], TICK_S)), bool((rows["length"] > 2 * TICK_S).any())

        def behaviour(method: str, path: str) -> tuple[np.ndarray, frozenset[str]]:
            own = at[f"{method} {path}"]
            return logs[own], frozenset([self.names[int(rows["upstream"][own[0]])]])

        plain = [path for path in at if is_timed or len(at[path]) < max(OWN_ROUTE * len(rows), 30)]
        routes, sizes = dict[str, str](), dict[str, float]()
        for method in sorted(METHODS):
            paths = [path.partition(" ")[2] for path in plain if path.startswith(f"{method} ")]
            routes |= {
                f"{method} {path}": f"{method} {to}"
                for path, to in self.router(paths, partial(behaviour, method)).items()
            }
        for path, indices in at.items():
            route = routes.setdefault(path, path)
            sizes[route] = sizes.get(route, 0) + len(indices)
        kept, found = kept_routes(sizes), dict[str, list[np.ndarray]]()
        if probes := sum(size for route, size in sizes.items() if route not in kept):
            self.known.notes.append(f"Probes and scrapes were left out of the logs: {probes:,.0f}.")
        for path in sorted((path for path in at if routes[path] in kept), key=lambda path: -sizes[routes[path]]):
            found.setdefault(kept[routes[path]], []).append(at[path])
        whole = {route: np.concatenate(indices) for route, indices in found.items()}
        members = {
            name: own[mask]
            for route, own in whole.items()
            for name, mask in self.queries.split(route, rows["query"][own] * (route != OTHER), logs[own])
        }
        order = np.concatenate(list(members.values()))
        for column in _COLUMNS:
            rows[column][: len(order)] = rows[column].copy().take(order)  # A compact copy fits the cache.
        return rows[: len(order)], dict(
            zip(members, np.split(rows, np.cumsum(list(map(len, members.values())))), strict=False)
        )

    def _load(self, rows: np.ndarray, time: str) -> MeasuredLoad:
        failed, has_rate = _failure_mask(rows), self.length_s > 0.0
        latency = latency_from_log_times(rows[time] if failed.all() else rows[time][~failed])
        per_s, times_s = (len(rows) / self.length_s, rows["at"]) if has_rate else (None, None)
        return MeasuredLoad(self.where, len(rows), per_s, latency, float(failed.mean()), times_s=times_s)


def _failure_mask(rows: np.ndarray) -> np.ndarray:
    """Return a mask of failed requests: 5xx, 429, nginx's 499 (client gave up), and Envoy's 0 and HAProxy's −1 (no
    response)."""
    status = np.ascontiguousarray(rows["status"])
    return np.asarray((status >= 499) | (status == 429) | (status <= 0))


def _short_names(proxies: Iterable[str], names: Iterable[str]) -> list[str]:
    """Shorten the `namespace-service-port` names of ingress controllers. Only the namespace `default` is recognized."""
    return [
        re.sub(r"^default-|-([0-9]+|https?|grpc)$", "", name) if proxy in ("ingress-nginx", "traefik") else name
        for proxy, name in zip(proxies, names, strict=True)
    ]
