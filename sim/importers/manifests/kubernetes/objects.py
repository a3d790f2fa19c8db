"""Index Kubernetes objects by kind, and parse their numbers. Of Secrets, only the names of their keys are kept."""

import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from pathlib import PurePath
from typing import Any

from sim.core.errors import DsimError
from sim.core.shell import quote_argument
from sim.core.units import format_duration
from sim.core.words import listed, truncate_names
from sim.importers.manifests.calls.calls import parse_manifest_duration
from sim.importers.manifests.syntax.documents import ManifestMap

ObjectKey = tuple[str, str]
"""Namespace and name."""
VERSIONS = {
    **dict.fromkeys(("Deployment", "StatefulSet", "DaemonSet", "ReplicaSet"), "apps/v1"),
    **dict.fromkeys(("Pod", "ReplicationController", "Service"), "v1"),
    **dict.fromkeys(("VirtualService", "DestinationRule"), "networking.istio.io/v1"),
    **dict.fromkeys(("HTTPRoute", "GRPCRoute"), "gateway.networking.k8s.io/v1"),
    "HorizontalPodAutoscaler": "autoscaling/v2",
    "PodDisruptionBudget": "policy/v1",
    **dict.fromkeys(("ScaledObject", "ScaledJob"), "keda.sh/v1alpha1"),
}
"""The current `apiVersion` of each kind."""
_FACTORS = {"n": 1e-9, "u": 1e-6, "m": 1e-3, "": 1.0, "k": 1e3, "K": 1e3, "M": 1e6, "G": 1e9, "T": 1e12}
_FACTORS |= {f"{prefix}i": 1024.0**power for power, prefix in enumerate("KMGT", 1)}


@dataclass(eq=False)
class KubernetesObject:
    kind: str
    name: str
    namespace: str
    """The object's namespace, or the assumed one if it names none."""
    body: ManifestMap

    @property
    def key(self) -> ObjectKey:
        return self.namespace, self.name

    @property
    def spec(self) -> ManifestMap:
        return self.body.map("spec")

    @property
    def where(self) -> str:
        return self.body.where("kind")

    @property
    def title(self) -> str:
        """The name for messages, such as `Deployment shop/cart`, or `Deployment.v1beta1.apps cart` for an older
        version."""
        api, namespace = self.body.text("apiVersion"), self.body.map("metadata").text("namespace")
        group, _, version = api.rpartition("/")
        kind = self.kind.removeprefix("Knative")
        kind += "" if api in ("", VERSIONS.get(self.kind)) else f".{version}.{group}".rstrip(".")
        return f"{kind} {namespace}/{self.name}" if namespace else f"{kind} {self.name}"


def pod_template(workload: KubernetesObject) -> ManifestMap:
    return (
        workload.body
        if workload.kind == "Pod"
        else (workload.spec.map("jobTargetRef") or workload.spec).map("template")
    )


def is_object(document: ManifestMap) -> bool:
    """Return whether a document is a Kubernetes object, even if it lacks its `kind`, so that this can be reported."""
    others = document.keys() & {"apiVersion", "metadata", "items"}
    return bool(document.text("kind") and others) or {"apiVersion", "metadata"} <= others


def tool_needed(document: ManifestMap, folder: str) -> str:
    """Return a message with the command to run if a document is an input of Kustomize or Helm, else ""."""
    kind, has = document.text("kind"), document.keys()
    is_ours = "kustomize.config" in document.text("apiVersion") or "spec" not in has
    is_named = PurePath(document.file).name.lower().startswith("kustomization")
    if is_ours and (kind in ("Kustomization", "Component") or (not kind and is_named)):
        return (
            f"is for Kustomize, which dsim does not run; write kubectl kustomize {quote_argument(folder)} | dsim fit -"
        )
    if not kind and document.text("name") and document.text("version") and document.file.endswith("Chart.yaml"):
        return f"is a Helm chart, which dsim does not run; write helm template {quote_argument(folder)} | dsim fit -"
    return ""


class ObjectIndex:
    """The objects of a cluster, by kind. A duplicate patches the earlier object; unreadable ones are skipped with a
    warning."""

    def __init__(self, documents: Iterable[ManifestMap], warnings: list[str]) -> None:
        self.warnings, self._kinds = warnings, defaultdict[str, dict[ObjectKey, KubernetesObject]](dict)
        everything = [item for document in documents for item in _flatten_objects(document)]
        found = [item for item in everything if "Secret" not in item.text("kind")]
        self.secret_keys = dict(_secret_keys(item) for item in everything if "Secret" in item.text("kind"))
        """The location of each key of a Secret, by the Secret's name. Values are not kept."""
        named = {item.map("metadata").text("namespace") for item in found if item.text("kind") in VERSIONS} - {""}
        usual, twice = named.pop() if len(named) == 1 else "default", []
        for body in found:
            meta, kind = body.map("metadata"), body.text("kind")
            kind = "KnativeService" if kind == "Service" and "knative" in body.text("apiVersion") else kind
            new = KubernetesObject(
                kind, meta.text("name") or meta.text("generateName"), meta.text("namespace") or usual, body
            )
            if "{{" in new.name:
                raise DsimError(f"{body.file}: is a template with {{{{ … }}}}; give the output of `helm template`")
            if old := self._kinds[kind].get(new.key):
                new.body = _strategic_merge(old.body, body)
                if kind in VERSIONS and new.body != old.body:
                    twice.append(f"{new.title} ({old.where}, {body.where('kind')})")
            if not kind or (kind not in VERSIONS and kind.lower().rstrip("s.") in map(str.lower, VERSIONS)):
                warnings.append(f"{new.where}: kind is missing or misspelt; left out. Write e.g. kind: Deployment.")
            elif new.name:
                self._kinds[kind][new.key] = new
            elif kind in VERSIONS:
                warnings.append(f"{new.where}: this {kind} has no metadata.name; left out.")
        if twice:
            warnings.append(
                f"Defined twice, so the later one was taken as a patch: {listed(truncate_names(twice, 3))}."
            )

    def of_kind(self, *kinds: str) -> list[KubernetesObject]:
        return [found for kind in kinds for found in self._kinds[kind].values()]

    def named(self, kind: str, namespace: str, name: str) -> KubernetesObject | None:
        return self._kinds[kind].get((namespace, name))

    def everything(self) -> list[KubernetesObject]:
        return self.of_kind(*self._kinds)

    def _parse_or_warn[Value](
        self, mapping: ManifestMap, key: str, read: Callable[[str], Value | None], needed: str
    ) -> Value | None:
        if mapping.get(key) is None:
            return None
        if (found := read(mapping.text(key))) is None:
            self.warnings.append(f"{mapping.where(key)}: {key} must be {needed}; left out.")
        return found

    def count(self, mapping: ManifestMap, key: str) -> int | None:
        return self._parse_or_warn(mapping, key, _parse_count, "a whole number")

    def quantity(self, mapping: ManifestMap, key: str) -> float | None:
        return self._parse_or_warn(mapping, key, parse_quantity, "a quantity such as 500m or 128Mi")

    def count_or_share(self, mapping: ManifestMap, key: str) -> int | str | None:
        def read(text: str) -> int | str | None:
            return text if re.fullmatch("[0-9]{1,3}%", text) else _parse_count(text)

        return self._parse_or_warn(mapping, key, read, "a whole number, or a share such as 25%")

    def seconds(self, mapping: ManifestMap, key: str) -> str | None:
        """Read an integer number of seconds as a scenario duration, or None."""
        return None if (count := self.count(mapping, key)) is None else format_duration(count)

    def time(self, mapping: ManifestMap, key: str) -> str | None:
        """Read a duration such as `0.5s`. Return None if it is absent or 0, which disables a timeout."""
        found = self._parse_or_warn(
            mapping, key, lambda text: 0.0 if text == "0" else parse_manifest_duration(text), "a time such as 0.5s"
        )
        return format_duration(found) if found else None


def _secret_keys(secret: ManifestMap) -> tuple[str, dict[str, str]]:
    """Return the name of a Secret, SealedSecret or ExternalSecret, and the location of each of its keys."""
    mappings = (secret.map("data"), secret.map("stringData"), secret.map("spec", "encryptedData"))
    keys = {key: mapping.where(key) for mapping in mappings for key in mapping}
    keys |= {item.text("secretKey"): item.where() for item in secret.map("spec").maps("data")}
    return secret.map("spec", "target").text("name") or secret.map("metadata").text("name"), keys


def _parse_count(text: str) -> int | None:
    return int(float(text)) if re.fullmatch(r"\+?[0-9]{1,10}(\.0*)?", text) else None


def parse_quantity(text: str) -> float | None:
    """Parse a Kubernetes quantity: `200m` is 0.2, `128Mi` is 128 × 2²⁰, `128M` and `128e6` are 128 × 10⁶."""
    found = re.fullmatch(r"\+?((?:[0-9]{1,18}\.?[0-9]*|\.[0-9]+)(?:[eE][-+]?[0-9]{1,2})?)([a-zA-Z]{0,2})", text)
    return float(found[1]) * _FACTORS[found[2]] if found and found[2] in _FACTORS else None


def without_none(**values: Any) -> dict[str, Any]:
    """Return the keyword arguments that are not None."""
    return {key: value for key, value in values.items() if value is not None}


def labels_of(labels: ManifestMap) -> dict[str, str]:
    return {key: labels.text(key) for key in labels}


def selector_matches(selector: ManifestMap, labels: Mapping[str, str]) -> bool:
    """Return whether labels match a `LabelSelector`. An empty selector matches all."""
    for rule in selector.maps("matchExpressions"):
        key, operator = rule.text("key"), rule.text("operator")
        holds = labels.get(key) in rule.texts("values") if operator in ("In", "NotIn") else key in labels
        if holds != (operator in ("In", "Exists")):
            return False
    return labels_of(selector.map("matchLabels")).items() <= labels.items()


def _flatten_objects(document: ManifestMap, depth: int = 0) -> Iterator[ManifestMap]:
    """Yield the objects in a `List` or an OpenShift `Template`, or else the document itself. Typed lists imply the
    `kind`."""
    kind = document.text("kind")
    if not kind.endswith("List") and kind != "Template":
        yield document
        return
    for item in (*document.maps("items"), *document.maps("objects")) if depth < 2 else ():
        item.setdefault("kind", kind.removesuffix("List"))
        yield from _flatten_objects(item, depth + 1)


def _strategic_merge(old: ManifestMap, new: ManifestMap, depth: int = 0) -> ManifestMap:
    """Apply a strategic merge patch: null deletes, and containers and variables are merged by name."""
    found = ManifestMap(old.file, old.line)
    for key in old:
        found.take(key, old)
    for key, value in new.items():
        if value is None:
            found.pop(key, None)
        elif isinstance(value, ManifestMap) and isinstance(old.get(key), ManifestMap) and depth < 12:
            found[key] = _strategic_merge(old[key], value, depth + 1)
        elif key in ("containers", "initContainers", "env"):
            items = {item.text("name"): item for item in old.maps(key)}
            for item in new.maps(key):
                name = item.text("name")
                items[name] = _strategic_merge(items[name], item, depth + 1) if name in items else item
            found[key] = list(items.values())
        elif value != old.get(key):
            found.take(key, new)
    return found
