"""Read access logs: the arrival time, route, upstream and duration of each request."""

from __future__ import annotations

import re
from array import array
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from functools import lru_cache, partial
from pathlib import Path

import numpy as np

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
from sim.importers.monitoring._queries import QueryShapes
from sim.importers.monitoring.latency import QUICK_S, TICK_S, FixedRandom, downsample, latency_from_log_times
from sim.importers.monitoring.lines import parse_log_line
from sim.importers.monitoring.loads import OTHER, kept_routes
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
_COLUMNS = ("file", "at", "vague", "path", "status", "length", "upstream", "server", "waited", "tries", "query")
_ROW = np.dtype([(name, float) for name in _COLUMNS])
_DIGITS = re.compile(r"(?<=/)[0-9]+(?=/|$)")


class _Interner(dict[object, int]):
    def __missing__(self, key: object) -> int:
        return self.setdefault(key, len(self))


class AccessLogs:
    """Collects access logs. Call `add` for each file, then `known` for the facts."""

    def __init__(self) -> None:
        self.files: list[str] = []
        self.sources: list[TextLines] = []
        self.values, self.unread = array("d"), 0
        self.paths, self.upstreams, self.servers = _Interner(), _Interner(), _Interner()
        self.queries = QueryShapes()

    def add(self, file: Path, where: str) -> None:
        """Read one log file. `where` is its name in messages. Raises: DsimError."""
        number = len(self.files)
        self.files.append(where)
        self.sources.append(lines := TextLines(file, LOG_SIZE, MAX_LINE_LENGTH))
        for text in (text for piece in lines for text in piece.split("\n") if text):
            if (line := parse_log_line(text)) is None or line.request.startswith("- -") or line.status == 101:
                self.unread += 1
                continue
            method, target, *_ = *line.request.split(), "", ""
            target, _, query = target.partition("?")
            path = self.paths[_route_template(method, _DIGITS.sub("0", target))]
            to, server = self.upstreams[line.proxy, line.upstream, line.inbound], self.servers[line.server]
            self.values.extend(
                (
                    number,
                    line.at_s,
                    line.vague_s,
                    path,
                    line.status,
                    line.length_s,
                    to,
                    server,
                    line.waited_s,
                    line.tries,
                    self.queries.number(query) if query else 0,
                )
            )

    def known(self, router: Router) -> SystemFacts:
        rows, known = np.frombuffer(self.values, _ROW).copy(), SystemFacts()
        where = self.files[0] + (f" and {len(self.files) - 1} more" if len(self.files) > 1 else "")
        known.read.append(f"{len(rows):,} request{'' if len(rows) == 1 else 's'} of {where}")
        known.notes += [
            note for name, lines in zip(self.files, self.sources, strict=True) for note in lines.notes(name)
        ]
        if self.unread:
            known.notes.append(f"Lines of the logs that are not HTTP requests were left out: {self.unread:,}.")
        if not len(rows):
            return known
        if retried := int((rows["tries"] > 1).sum()):
            known.notes.append(
                f"The proxy tried {retried:,} requests more than once; all their tries count as one call."
            )
        has_rate = np.ptp(rows["at"]) >= MIN_DURATION_S
        rows["at"] += rows["vague"] * FixedRandom().uniform(len(rows))  # else each second begins with a burst
        known.logged_at_s = np.sort(rows["at"]) if has_rate else None
        reading = _LogAnalysis(self, known, where, _close_pauses(rows, known) * has_rate, router)
        for name, own in reading.hosts(rows):
            reading.host(name, own)
        return known


@lru_cache(maxsize=1 << 16)
def _route_template(method: str, target: str) -> str:
    target = re.sub(r"^\w+://[^/]*", "", without_credentials(target).partition("#")[0].partition(";")[0]) or (
        "/" if target else ""
    )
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
    rows["at"][order] = np.concatenate([[0.0], np.cumsum(np.where(is_pause, usual_s, gaps_s))])
    return float(rows["at"].max()) * len(rows) / max(len(gaps_s), 1)


def _group_rows_by_key(keys: np.ndarray) -> Iterator[tuple[int, np.ndarray]]:
    order = np.argsort(keys, kind="stable")
    values, starts = np.unique(keys[order], return_index=True)
    return zip(values.astype(int).tolist(), np.split(order, starts[1:]), strict=False)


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
            kinds = Counter(rows["upstream"][at].astype(int).tolist())
            ordered = [kind for kind, _ in kinds.most_common()]
            own = [self.names[kind] for kind in ordered if self.is_inbound[kind]]
            proxy = self.proxies[ordered[0]] if any(self.names[kind] for kind in kinds) else ""
            found.setdefault(next(filter(None, own), "") if own else proxy, []).append(at)
        return ((name, rows[np.concatenate(at)]) for name, at in found.items())

    def host(self, name: str, rows: np.ndarray) -> None:
        part = self.known.parts.setdefault(name, SystemPart(name, self.where))
        is_inbound = self.is_inbound[rows["upstream"].astype(int)]
        routes = self._rows_by_route(rows[is_inbound] if is_inbound.any() else rows)
        part.routes = {route: self._load(route_rows, "length") for route, route_rows in routes.items()}
        if is_inbound.any():
            for callee, group in self._by_upstream(rows[~is_inbound]).items():
                load = self._add_upstream_link(part, callee, group).load
                assert load
                self.known.links[-1].each = len(group) / sum(map(len, routes.values()))
                self.known.parts[callee].routes = self.known.parts[callee].routes or {"": load}
            return
        part.is_entry = True
        good = [group[~_failure_mask(group)] for group in routes.values()]
        start_s, length_s = (np.concatenate([group[column] for group in good]) for column in ("at", "length"))
        self.known.requests = RequestTimes(start_s, length_s, np.repeat(np.arange(len(good)), list(map(len, good))))
        for callee, group in self._by_upstream(np.concatenate(list(routes.values()))).items():
            part.role = "proxy"
            self._add_upstream_link(part, callee, group)
        for route, group in routes.items():
            self._add_upstream_routes(part, route, group)

    def _add_upstream_routes(self, proxy: SystemPart, route: str, rows: np.ndarray) -> None:
        """Attribute a proxy's route to its upstreams. If a log has only the total time, it counts as the upstream's."""
        rows = rows.copy()
        is_passed = np.array([bool(name) for name in self.names])[rows["upstream"].astype(int)]
        rows["waited"] = np.where(is_passed & np.isnan(rows["waited"]), rows["length"], rows["waited"])
        for callee, callee_rows in self._by_upstream(rows).items():
            link = next(link for link in self.known.links if (link.caller, link.callee) == (proxy.name, callee))
            link.routes[route] = len(callee_rows) / len(rows)
            self.known.parts[callee].routes.setdefault(route, self._load(callee_rows, "waited"))
        own_s = np.sort((rows["length"] - np.nan_to_num(rows["waited"]))[~_failure_mask(rows)])
        if is_passed.any() and len(own_s := own_s[np.isfinite(own_s)]):
            quick_s = float(np.clip(own_s[own_s < QUICK_S].sum() / len(own_s), TICK_S / 10.0, TICK_S / 2.0))
            proxy.routes[route].own = LatencySample(downsample(np.where(own_s < QUICK_S, quick_s, own_s)))

    def _by_upstream(self, rows: np.ndarray) -> dict[str, np.ndarray]:
        names = sorted(set(self.names))
        numbers = np.array([names.index(name) for name in self.names])[rows["upstream"].astype(int)]
        return {names[number]: rows[at] for number, at in _group_rows_by_key(numbers) if names[number]}

    def _add_upstream_link(self, caller: SystemPart, name: str, rows: np.ndarray) -> ServiceLink:
        """Add a link to an upstream. Instances come and go, so they are counted within each tenth of a long log."""
        callee = self.known.parts.setdefault(name, SystemPart(name, f"{self.where}: an upstream"))
        servers = rows["server"][np.argsort(rows["at"])]
        tenths = np.array_split(servers[servers != self.no_server], 10 if len(rows) > 1000 else 1)
        if (count := int(np.median([len(np.unique(tenth)) for tenth in tenths]))) > 1:
            callee.keys["instances"] = Fact(count, f"{self.where}: the number of servers that responded", Basis.GUESSED)
        self.known.links.append(
            ServiceLink(caller.name, name, self.where, Basis.OBSERVED, load=self._load(rows, "length"))
        )
        return self.known.links[-1]

    def _rows_by_route(self, rows: np.ndarray) -> dict[str, np.ndarray]:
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
        return {
            name: rows[own[mask]]
            for route, own in whole.items()
            for name, mask in self.queries.split(route, rows["query"][own] * (route != OTHER), logs[own])
        }

    def _load(self, rows: np.ndarray, time: str) -> MeasuredLoad:
        failed, has_rate = _failure_mask(rows), self.length_s > 0.0
        latency = latency_from_log_times(rows[time] if failed.all() else rows[time][~failed])
        per_s, times_s = (len(rows) / self.length_s, rows["at"].copy()) if has_rate else (None, None)
        return MeasuredLoad(self.where, len(rows), per_s, latency, float(failed.mean()), times_s=times_s)


def _failure_mask(rows: np.ndarray) -> np.ndarray:
    """Return a mask of failed requests: 5xx, nginx's 499 (client gave up), and Envoy's 0 and HAProxy's −1 (no
    response)."""
    return np.asarray((rows["status"] >= 499) | (rows["status"] <= 0))


def _short_names(proxies: Iterable[str], names: Iterable[str]) -> list[str]:
    """Shorten the `namespace-service-port` names of ingress controllers. Only the namespace `default` is recognized."""
    return [
        re.sub(r"^default-|-([0-9]+|https?|grpc)$", "", name) if proxy in ("ingress-nginx", "traefik") else name
        for proxy, name in zip(proxies, names, strict=True)
    ]
