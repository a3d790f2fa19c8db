"""Names for a scenario: services that have several, paths with values in them, and words that the language takes."""

from __future__ import annotations

import re
import unicodedata
from collections import Counter, defaultdict
from collections.abc import Callable, Container, Iterable, Mapping, Sequence
from ipaddress import ip_address

import numpy as np

from sim.core.errors import DsimError
from sim.core.words import bare
from sim.importers.telemetry.labels import ID, Label
from sim.importers.telemetry.patterns import ANY_PATH
from sim.model.forms.base import unknown
from sim.model.forms.parameters import as_identifier
from sim.model.forms.scalar import resolve_scalar

LONGEST = 48
MANY_VALUES = 12
"""Different words at one place of a path, from which on they are values whatever they do."""
ALIKE = 0.35
"""Difference of the mean logarithms of two lengths up to which two paths do the same."""
_GROUPING = re.compile(r"api|apis|rest|internal|public|admin|v[0-9]+\w*|")
"""Parts of paths behind which names follow, and no values."""


def identifier(text: str, between: str = "-") -> str:
    """A name that scenarios may have, as near to the text as possible."""
    name = as_identifier(unicodedata.normalize("NFKC", text).strip("_-")[:LONGEST], between) or "unnamed"
    return f"_{name}" if name.lower() in ("default", "none") or resolve_scalar(name) != name else name


def unique(name: str, taken: Container[str]) -> str:
    return next(found for n in range(1, 1 << 30) if (found := name if n == 1 else f"{name}_{n}") not in taken)


def service_names(labels: Sequence[Label], counts: np.ndarray, same: Mapping[str, str]) -> dict[str, str]:
    """The name in the scenario of each `service.name`: of those that are one service, the most used. `shop/proxy` is a
    part of `shop`, if there is one.

    Raises: DsimError where `same` names a service that is not there.
    """
    spans: Counter[str] = Counter()
    for label, count in zip(labels, counts.tolist(), strict=True):
        spans[label.service] += count
    for name in same:
        if name not in spans:
            raise DsimError(f"--same: {unknown('service', name, spans)}")
    wished, whole = list(same.values()), {bare(name) for name in spans}
    parts = {name: name.partition("/")[0] for name in spans if "/" in name}
    same = {name: first for name, first in parts.items() if bare(first) in whole} | dict(same)
    chosen = {bare(name): identifier(name) for name in wished}
    for name in sorted(spans, key=lambda name: (-spans[name], name)):
        if (key := bare(same.get(name, name))) not in chosen:
            chosen[key] = unique(identifier(name), chosen.values())
    return {name: chosen[bare(same.get(name, name))] for name in spans}


def peer_name(label: Label, services: Mapping[str, str]) -> str:
    """Of a service that wrote no span for a call, from what its client says. `services` are by their bare names."""
    host = re.sub(r":[0-9]+$", "", label.address.partition("/")[0]).strip("[]")
    said = re.sub(r":[0-9]+$", "", label.peer) or host
    if _is_number(said) or said == "localhost":
        port = re.search(r":([0-9]+)(?:/|$)", label.address)
        return identifier(label.store or (f"port-{port[1]}" if port else said) or label.operation)
    first = said.partition(".")[0]
    if not label.store and bare(first) in services and (said == first or ".svc" in said or said.count(".") == 1):
        return services[bare(first)]
    if label.store or ".svc" in said or said == first:
        return identifier(
            re.sub(r"(?<=[a-z])[-_]?[0-9]+$", "", first) if len(first) > 2 else first or label.store or label.operation
        )
    return identifier(said.removeprefix("www."))


def _is_number(host: str) -> bool:
    try:
        ip_address(host)
    except ValueError:
        return False
    return True


def endpoint_name(method: str, operation: str) -> str:
    """`get_rooms` of `GET /rooms/*`."""
    operation = operation.replace(ANY_PATH, "any_path").replace("{", "").replace("}", "")
    words = [part for part in re.split(r"[/ ]", operation) if part not in ("", ID)]
    return identifier("_".join([method.lower()] * bool(method) + (words or ["root"])), "_")


Behaviour = tuple[np.ndarray, frozenset[str]]
"""Of the requests for a path: the logarithms of their lengths, and what they usually call."""


def routes(paths: Iterable[str], behaviour: Callable[[str], Behaviour]) -> dict[str, str]:
    """The route of each path of one service and method. Paths that differ in one part are one route if they are many,
    or if they do the same: `/rooms/oslo` and `/rooms/lima`. A path that clearly does something else stays."""
    parts = {path: path.split("/") for path in paths}
    for place in range(1, max(map(len, parts.values()), default=0)):
        siblings: dict[tuple[str, ...], list[str]] = defaultdict(list)
        for path, of in parts.items():
            if place < len(of):
                siblings[(*of[:place], ID, *of[place + 1 :])].append(path)
        for route, members in siblings.items():
            words = {parts[path][place] for path in members}
            is_many = len(words) >= MANY_VALUES
            if is_many or (len(words) > 1 and not _GROUPING.fullmatch(route[place - 1])):
                alike = _alike({path: behaviour(path) for path in members}, is_many, bool(route[place - 1]))
                for path in alike if len({parts[path][place] for path in alike}) > 1 else ():
                    parts[path] = list(route)
    return {path: "/".join(of) for path, of in parts.items()}


def _alike(members: Mapping[str, Behaviour], is_many: bool, is_inner: bool) -> list[str]:
    usual_calls = Counter(calls for _, calls in members.values()).most_common(1)[0][0]
    usual = float(np.median([lengths.mean() for lengths, calls in members.values() if calls == usual_calls]))
    spread = float(np.concatenate([lengths - lengths.mean() for lengths, _ in members.values()]).std())

    def is_alike(lengths: np.ndarray, calls: frozenset[str]) -> bool:
        if is_many and len(lengths) < (30 if is_inner else 5):
            return True
        return calls == usual_calls and abs(lengths.mean() - usual) < ALIKE + 3.0 * spread / np.sqrt(len(lengths))

    return [path for path, of in members.items() if is_alike(*of)]
