"""Derive scenario names: merge aliases of services, turn URL paths into routes, and produce valid identifiers."""

import re
import unicodedata
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from ipaddress import ip_address
from itertools import combinations

import numpy as np

from sim.core.errors import DsimError
from sim.core.names import unique_name
from sim.core.words import service_name_stem
from sim.importers.telemetry.labels import ID, SpanLabel
from sim.importers.telemetry.patterns import ANY_PATH
from sim.model.forms.base import unknown
from sim.model.forms.parameters import as_identifier
from sim.model.forms.scalar import resolve_scalar

MAX_NAME_LENGTH = 48
MANY_VALUES = 12
"""Number of distinct values in one path segment at which it is treated as a parameter regardless of behaviour."""
RARE_REQUESTS = 30
"""A path with fewer requests is grouped without comparing its latency."""
MAX_PAIRED_SEGMENTS = 8
"""The leading segments that are searched for two parameters. The cost grows with their square."""
MAX_LOG_DIFFERENCE = 0.35
"""Largest difference in mean log duration at which two paths count as the same route."""
_GROUPING = re.compile(r"api|apis|rest|internal|public|admin|v[0-9]+\w*|")
"""Path segments that are followed by names, not by parameter values."""


def to_valid_identifier(text: str, between: str = "-") -> str:
    """Return the valid scenario identifier that is closest to the text."""
    name = as_identifier(unicodedata.normalize("NFKC", text).strip("_-")[:MAX_NAME_LENGTH], between) or "unnamed"
    return f"_{name}" if name.lower() in ("default", "none") or resolve_scalar(name) != name else name


def service_names(labels: Sequence[SpanLabel], counts: np.ndarray, same: Mapping[str, str]) -> dict[str, str]:
    """Map each `service.name` to its scenario name. Aliases get the most used name, and `shop/proxy` joins `shop`.

    Raises: DsimError if `same` names an unknown service.
    """
    spans: Counter[str] = Counter()
    for label, count in zip(labels, counts.tolist(), strict=True):
        spans[label.service] += count
    for name in same:
        if name not in spans:
            raise DsimError(f"--same: {unknown('service', name, spans)}")
    wished, whole = list(same.values()), {service_name_stem(name) for name in spans}
    parts = {name: name.partition("/")[0] for name in spans if "/" in name}
    same = {name: first for name, first in parts.items() if service_name_stem(first) in whole} | dict(same)
    chosen = {service_name_stem(name): to_valid_identifier(name) for name in wished}
    for name in sorted(spans, key=lambda name: (-spans[name], name)):
        if (key := service_name_stem(same.get(name, name))) not in chosen:
            chosen[key] = unique_name(to_valid_identifier(name), chosen.values())
    return {name: chosen[service_name_stem(same.get(name, name))] for name in spans}


def peer_name(label: SpanLabel, services: Mapping[str, str]) -> str:
    """Name an untraced callee from the attributes of its client span. `services` is keyed by normalized name."""
    if label.has_inferred_kind:
        return to_valid_identifier(label.peer)
    host = re.sub(r":[0-9]+$", "", label.address.partition("/")[0]).strip("[]")
    peer = re.sub(r":[0-9]+$", "", label.peer) or host
    if _is_ip_address(peer) or peer == "localhost":
        port = re.search(r":([0-9]+)(?:/|$)", label.address)
        return to_valid_identifier(label.store or (f"port-{port[1]}" if port else peer) or label.operation)
    first = peer.partition(".")[0]
    if (
        not label.store
        and service_name_stem(first) in services
        and (peer == first or ".svc" in peer or peer.count(".") == 1)
    ):
        return services[service_name_stem(first)]
    if label.store or ".svc" in peer or peer == first:
        return to_valid_identifier(
            re.sub(r"(?<=[a-z])[-_]?[0-9]+$", "", first) if len(first) > 2 else first or label.store or label.operation
        )
    return to_valid_identifier(peer.removeprefix("www."))


def _is_ip_address(host: str) -> bool:
    try:
        ip_address(host)
    except ValueError:
        return False
    return True


def endpoint_name(method: str, operation: str) -> str:
    """Return the endpoint name for a route: `get_rooms` for `GET /rooms/*`."""
    operation = operation.replace(ANY_PATH, "any_path").replace("{", "").replace("}", "")
    words = [part for part in re.split(r"[/ ?&=]", operation) if part not in ("", ID)]
    return to_valid_identifier("_".join(([method.lower()] if method else []) + (words or ["root"])), "_")


PathBehaviour = tuple[np.ndarray, frozenset[str]]
"""How the requests for one URL path behave: the logarithms of their durations, and the services that they usually
call."""


def group_paths_into_routes(paths: Iterable[str], behaviour: Callable[[str], PathBehaviour]) -> dict[str, str]:
    """Map each path of one service and method to its route.

    Paths that differ in one segment form one route if there are many of them, or if they behave alike (`/rooms/oslo`
    and `/rooms/lima`). A path that clearly behaves differently remains separate.
    """
    parts = {path: path.split("/") for path in paths}
    for position in range(1, max(map(len, parts.values()), default=0)):
        siblings: dict[tuple[str, ...], list[str]] = defaultdict(list)
        for path, segments in parts.items():
            if position < len(segments):
                siblings[(*segments[:position], ID, *segments[position + 1 :])].append(path)
        for route, members in siblings.items():
            words = {parts[path][position] for path in members}
            is_many = len(words) >= MANY_VALUES
            if is_many or (len(words) > 1 and not _GROUPING.fullmatch(route[position - 1])):
                alike = _similar_paths({path: behaviour(path) for path in members}, is_many, bool(route[position - 1]))
                for path in alike if len({parts[path][position] for path in alike}) > 1 else ():
                    parts[path] = list(route)
    routes = {path: "/".join(segments) for path, segments in parts.items()}
    ungrouped = [path for path, route in routes.items() if path == route]
    if len(ungrouped) >= MANY_VALUES:
        routes |= _group_by_two_parameters([path for path in ungrouped if len(behaviour(path)[0]) < RARE_REQUESTS])
    return routes


def _group_by_two_parameters(paths: list[str]) -> dict[str, str]:
    """Map paths to routes whose two parameters vary together, as in `/OWNER/PROJECT/issues`."""
    parts, routes = {path: path.split("/") for path in paths}, dict[str, str]()
    for first, second in combinations(range(1, MAX_PAIRED_SEGMENTS), 2):
        siblings: dict[tuple[str, ...], list[str]] = defaultdict(list)
        for path, segments in parts.items():
            if second < len(segments) and path not in routes:
                siblings[(*segments[:first], ID, *segments[first + 1 : second], ID, *segments[second + 1 :])].append(
                    path
                )
        for route, members in siblings.items():
            if len(members) < MANY_VALUES or all(word == ID or _GROUPING.fullmatch(word) for word in route):
                continue
            if all(len({parts[path][at] for path in members}) >= MANY_VALUES for at in (first, second)):
                routes |= dict.fromkeys(members, "/".join(route))
    return routes


def _similar_paths(members: Mapping[str, PathBehaviour], is_many: bool, is_inner: bool) -> list[str]:
    usual_calls = Counter(calls for _, calls in members.values()).most_common(1)[0][0]
    usual = float(np.median([lengths.mean() for lengths, calls in members.values() if calls == usual_calls]))
    spread = float(np.concatenate([lengths - lengths.mean() for lengths, _ in members.values()]).std())

    def is_alike(lengths: np.ndarray, calls: frozenset[str]) -> bool:
        if is_many and len(lengths) < (RARE_REQUESTS if is_inner else 5):
            return True
        return calls == usual_calls and abs(lengths.mean() - usual) < MAX_LOG_DIFFERENCE + 3.0 * spread / np.sqrt(
            len(lengths)
        )

    return [path for path, behaviour in members.items() if is_alike(*behaviour)]
