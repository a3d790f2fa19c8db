"""Find the Kubernetes objects behind each service of a fitted scenario. Its `origins` entry has what a patch needs:

services.cart: {basis: assumed, source: "Deployment shop/cart, app.yaml:3; with container server, Service shop/cart"}

Scenarios that were fitted before there was such a section have the same text as the service's comment.
"""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from sim.importers.manifests.kubernetes.objects import VERSIONS, parse_quantity

_TITLE = r"([A-Z][A-Za-z]+)(?:\.(v\w+)(?:\.([a-z0-9.-]+))?)? (?:([\w.-]+)/)?([\w.-]+)"
_SOURCE = rf"{_TITLE}, [^;\n]*:[0-9]+; with ([^;\n]*)"
_ENTRY = re.compile(rf"services\.([\w-]+) {_SOURCE}")
_COMMENT = re.compile(rf"^ +\"?([\w-]+)\"?:[^#\n]*# {_SOURCE}", re.MULTILINE)
ROUTES = ("VirtualService", "HTTPRoute", "GRPCRoute")


class InexpressibleError(Exception):
    """A scenario change that no manifest can express. The message gives the reason."""


class ObjectName(NamedTuple):
    kind: str
    api: str
    namespace: str
    name: str

    def head(self) -> dict[str, Any]:
        meta = {"name": self.name} | ({"namespace": self.namespace} if self.namespace else {})
        return {"apiVersion": self.api, "kind": self.kind, "metadata": meta}


@dataclass
class ServiceOrigin:
    """The workload that a service was fitted from, and the objects that belong to it."""

    workload: ObjectName
    container: str = ""
    port: int | None = None
    selector: dict[str, str] = field(default_factory=dict)
    sidecar_cores: float = 0.0
    """The CPU that the pod requests for other containers, which counts towards an autoscaler's utilization."""
    has_pod_resources: bool = False
    """Whether the service's CPU and memory are set for the whole pod, and not for its container."""
    beside: list[ObjectName] = field(default_factory=list)
    files: list[str] = field(default_factory=list)
    """The files that contain the service's routes."""

    def find(self, *kinds: str) -> ObjectName | None:
        return next((related for kind in kinds for related in self.beside if related.kind == kind), None)

    def new(self, kind: str, name: str = "") -> ObjectName:
        return ObjectName(kind, VERSIONS[kind], self.workload.namespace, name or self.workload.name)


@dataclass
class ObjectEdit:
    """An edit of one object: a strategic merge patch of its `spec`, the whole `spec` if it is new, or None to delete
    it."""

    target: ObjectName
    spec: dict[str, Any] | None
    is_new: bool = False
    remarks: list[str] = field(default_factory=list)


def parse_origins(texts: Iterable[str], sources: Iterable[tuple[str, str]] = ()) -> dict[str, ServiceOrigin]:
    """Return the origin of each service, from the keys and sources of `origins`, or else from the files' comments."""
    found: dict[str, ServiceOrigin] = {}
    declared = {line[1]: line for key, source in sources if (line := _ENTRY.match(f"{key} {source}"))}
    commented = (line for text in texts for line in _COMMENT.finditer(text) if line[1] not in declared)
    for line in (*declared.values(), *commented):
        origin = found.setdefault(line[1], ServiceOrigin(_object_name(*line.groups()[1:6])))
        for item in line[7].strip().split(", "):
            word, _, rest = item.partition(" ")
            if word == "container":
                origin.container = rest
            elif word == "port" and rest.isdecimal():
                origin.port = int(rest)
            elif word == "sidecars":
                origin.sidecar_cores = parse_quantity(rest) or 0.0
            elif word == "resources":
                origin.has_pod_resources = True
            elif word == "selector":
                origin.selector = {pair.partition("=")[0]: pair.partition("=")[2] for pair in rest.split(",")}
            elif title := re.fullmatch(rf"{_TITLE}(?: in (.*))?", item):
                origin.beside.append(_object_name(*title.groups()[:5]))
                origin.files += [title[6]] if title[6] else []
    return found


def _object_name(kind: str, version: str | None, group: str | None, namespace: str | None, name: str) -> ObjectName:
    api = f"{group}/{version}" if group else version or VERSIONS.get(kind, "v1")
    return ObjectName(kind, api, namespace or "", name)


def merge_patch(old: Mapping[str, Any], new: Mapping[str, Any]) -> dict[str, Any]:
    """Return the merge patch that turns `old` into `new`. None deletes a key."""
    found = {}
    for key in {**old, **new}:
        one, other = old.get(key), new.get(key)
        if one != other:
            found[key] = merge_patch(one, other) if isinstance(one, dict) and isinstance(other, dict) else other
    return found


def whole_seconds(time_s: float) -> int:
    if time_s % 1:
        raise InexpressibleError("Kubernetes takes only whole seconds there")
    return int(time_s)
