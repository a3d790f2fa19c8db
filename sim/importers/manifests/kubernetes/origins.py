"""Which objects a service of a fitted scenario came from. Its entry under `origins` has all that a patch must name:

services.cart: {basis: assumed, source: "Deployment shop/cart, app.yaml:3; with container server, Service shop/cart"}

Scenarios that were fitted before there was such a section have the same text as the service's comment.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from sim.importers.manifests.kubernetes.objects import VERSIONS

_TITLE = r"([A-Z][A-Za-z]+)(?:\.(v\w+)(?:\.([a-z0-9.-]+))?)? (?:([\w.-]+)/)?([\w.-]+)"
_SOURCE = rf"{_TITLE}, [^;\n]*:[0-9]+; with ([^;\n]*)"
_ENTRY = re.compile(rf"services\.([\w-]+) {_SOURCE}")
_COMMENT = re.compile(rf"^ +\"?([\w-]+)\"?:[^#\n]*# {_SOURCE}", re.MULTILINE)
ROUTES = ("VirtualService", "HTTPRoute", "GRPCRoute")


class InexpressibleError(Exception):
    """Why no manifest can say something."""


class Name(NamedTuple):
    kind: str
    api: str
    namespace: str
    name: str

    def head(self) -> dict[str, Any]:
        meta = {"name": self.name} | ({"namespace": self.namespace} if self.namespace else {})
        return {"apiVersion": self.api, "kind": self.kind, "metadata": meta}


@dataclass
class Origin:
    workload: Name
    container: str = ""
    port: int | None = None
    selector: dict[str, str] = field(default_factory=dict)
    beside: list[Name] = field(default_factory=list)
    files: list[str] = field(default_factory=list)
    """Those with its routes."""

    def find(self, *kinds: str) -> Name | None:
        return next((of for kind in kinds for of in self.beside if of.kind == kind), None)

    def new(self, kind: str, name: str = "") -> Name:
        return Name(kind, VERSIONS[kind], self.workload.namespace, name or self.workload.name)


@dataclass
class Edit:
    """For one object: a strategic merge patch of its `spec`, or all of it if the object is new. None deletes it."""

    of: Name
    spec: dict[str, Any] | None
    is_new: bool = False
    remarks: list[str] = field(default_factory=list)


def origins(texts: Iterable[str], sources: Iterable[tuple[str, str]] = ()) -> dict[str, Origin]:
    """Return the origin of each service, from the keys and sources of `origins`, or else from the files' comments."""
    found: dict[str, Origin] = {}
    declared = {line[1]: line for key, source in sources if (line := _ENTRY.match(f"{key} {source}"))}
    commented = (line for text in texts for line in _COMMENT.finditer(text) if line[1] not in declared)
    for line in (*declared.values(), *commented):
        origin = found.setdefault(line[1], Origin(_name(*line.groups()[1:6])))
        for item in line[7].strip().split(", "):
            word, _, rest = item.partition(" ")
            if word == "container":
                origin.container = rest
            elif word == "port" and rest.isdecimal():
                origin.port = int(rest)
            elif word == "selector":
                origin.selector = {pair.partition("=")[0]: pair.partition("=")[2] for pair in rest.split(",")}
            elif title := re.fullmatch(rf"{_TITLE}(?: in (.*))?", item):
                origin.beside.append(_name(*title.groups()[:5]))
                origin.files += [title[6]] * bool(title[6])
    return found


def _name(kind: str, version: str | None, group: str | None, namespace: str | None, name: str) -> Name:
    api = f"{group}/{version}" if group else version or VERSIONS.get(kind, "v1")
    return Name(kind, api, namespace or "", name)


def differing(old: Mapping[str, Any], new: Mapping[str, Any]) -> dict[str, Any]:
    """The merge patch from one to the other; null deletes."""
    found = {}
    for key in {**old, **new}:
        one, other = old.get(key), new.get(key)
        if one != other:
            found[key] = differing(one, other) if isinstance(one, dict) and isinstance(other, dict) else other
    return found


def whole_seconds(time_s: float) -> int:
    if time_s % 1:
        raise InexpressibleError("Kubernetes takes only whole seconds there")
    return int(time_s)
