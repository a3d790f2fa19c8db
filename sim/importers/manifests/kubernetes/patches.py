"""Express the differences between two scenarios as patches of the original manifests, and report those it cannot."""

import re
from collections.abc import Iterator, Sequence
from typing import Any

import yaml

from sim.core.errors import DsimError
from sim.importers.manifests.kubernetes import mesh_edits, pod_edits
from sim.importers.manifests.kubernetes.objects import ObjectIndex
from sim.importers.manifests.kubernetes.origins import (
    InexpressibleError,
    ObjectEdit,
    ObjectName,
    ServiceOrigin,
    parse_origins,
)
from sim.importers.manifests.kubernetes.pod_edits import EDITS, ServiceChange
from sim.importers.manifests.syntax.documents import ManifestMap
from sim.model import CallPolicy
from sim.scenario.calls.calls import iter_calls_with_policies
from sim.scenario.editing.changes import ComparedVariant, KeyChange, diff_documents
from sim.scenario.yaml.tree import locate_mark

Edge = tuple[str, str, str]
"""Identifies a call: the caller's scenario section, the caller's name, and the called service."""
NO_PATCH = "dsim has no patch for this"
BUILT_IN = ("apps", "extensions", "autoscaling", "policy", "v1")
"""Kubernetes API groups whose lists `kubectl patch` merges by name."""


def origins_of(*sides: ComparedVariant) -> dict[str, ServiceOrigin]:
    """Return the Kubernetes origin of each service. Raises: DsimError if no service came from manifests."""
    sources = [(key, origin.source) for side in sides for key, origin in side.scenario.origins.items()]
    found = parse_origins(dict.fromkeys(text for side in sides for text in side.scenario.files.values()), sources)
    if not found:
        text = "no service has an origin that names its Deployment; generate the scenario with dsim fit MANIFESTS"
        raise DsimError(f"{next(iter(sides[0].scenario.files))}: {text}, and keep the comments")
    return found


class Patch:
    """The patches between two scenarios. `edits` has one per object; `left` lists the inexpressible changes with
    reasons.

    Args:
        manifests: the manifests that contain the existing routes.
    """

    def __init__(self, old: ComparedVariant, new: ComparedVariant, manifests: Sequence[ManifestMap] = ()) -> None:
        self.old, self.new, self.origins = old, new, origins_of(old, new)
        self.edits: dict[ObjectName, ObjectEdit] = {}
        self.left: list[str] = []
        self._objects, self._call_policies = ObjectIndex(manifests, []), (_call_policies(old), _call_policies(new))
        for whole in diff_documents(old.tree, new.tree):
            is_kept = len(whole.path) > 2 or whole.path[0] not in ("services", "traffic")
            is_ours = is_kept and whole.path[0] in ("services", "traffic", "defaults", "rollouts")
            for change in whole.split_by_key(5 if whole.path[0] != "rollouts" else 2) if is_ours else (whole,):
                try:
                    for edit in list(self._edits_for_change(change)):
                        self._merge_edit(edit)
                except InexpressibleError as error:
                    self.left.append(f"{change} ({error})")

    def _edits_for_change(self, change: KeyChange) -> Iterator[ObjectEdit]:
        match change.path:
            case ("services", str(caller), "calls", str(to), str(key), *_):
                yield from self._edits_for_calls(change, key, ("services", caller), to.partition(".")[0])
            case ("services", str(caller), "steps" | "endpoints", *_, str(key)) if key in mesh_edits.ROUTE_KEYS:
                yield from self._edits_for_calls(change, key, ("services", caller), "default")
            case ("traffic", str(source), str(key), *_):
                yield from self._edits_for_calls(change, key, ("traffic", source), "default")
            case ("defaults", "calls", str(key), *_):
                yield from self._edits_for_calls(change, key, None, "default")
            case ("services", str(name), str(key), *_) if key in EDITS:
                yield from self._service_key_edits(change, name, key)
            case ("rollouts", str(name), "by", *_):
                yield from self._rollout_edits(self.new.variant, name)
            case ("variants", str(variant), "rollouts", str(name), "by", *_):
                yield from self._rollout_edits(variant, name)
            case ("services", _, "concurrency" | "scheduler", *_):
                raise InexpressibleError(self._variable_hint(change) or NO_PATCH)
            case _:
                raise InexpressibleError(NO_PATCH)

    def _service_origin(self, service: str) -> ServiceOrigin:
        if service not in self.origins or service not in self.old.form.services:
            raise InexpressibleError(f"no workload is known for {service}")
        if self.origins[service].workload.kind == "ScaledJob":
            raise InexpressibleError("dsim cannot patch a ScaledJob")
        return self.origins[service]

    def _service_key_edits(self, change: KeyChange, name: str, key: str) -> Iterator[ObjectEdit]:
        sides = self.old, self.new
        old, new = (side.tree["services"][name].get("memory", {}) for side in sides)
        yield from EDITS[key](
            ServiceChange(
                self._service_origin(name), self.old.form.services[name], self.new.form.services[name], (old, new)
            )
        )
        self._report_unsupported(change, 3, pod_edits.UNSUPPORTED_KEYS.get(key, ()))

    def _report_unsupported(self, change: KeyChange, first: int, unsupported: Sequence[str]) -> None:
        """Report the changed settings that the patch cannot express, also where one kind of policy replaces another."""
        parts = (
            change.split_by_key(9) if change.new is None else KeyChange(change.path, None, change.new).split_by_key(9)
        )
        for part in parts:
            is_own = part.path[-2:] == ("kubernetes", "tolerance")
            if is_own or set(part.path[first:]) & set(unsupported):
                self.left.append(f"{change if part.path == change.path else part} (the patch cannot express this)")

    def _rollout_edits(self, variant: str, name: str) -> Iterator[ObjectEdit]:
        rollout = self.new.scenario.forms[variant].rollouts[name]
        before = (
            one for form in self.old.scenario.forms.values() for one in form.rollouts.values() if one is not rollout
        )
        old = next((one.by for one in before if one.service == rollout.service), None)
        yield from pod_edits.strategy_edits(self._service_origin(rollout.service), old, rollout.by)

    def _edits_for_calls(
        self, change: KeyChange, key: str, caller: tuple[str, str] | None, to: str
    ) -> Iterator[ObjectEdit]:
        if key not in (*mesh_edits.ROUTE_KEYS, *mesh_edits.DESTINATION_KEYS) or self._variable_hint(change):
            raise InexpressibleError(self._variable_hint(change) or NO_PATCH)
        olds, news = self._call_policies
        edges = [edge for edge in news if caller in (None, edge[:2]) and to in ("default", edge[2])]
        for edge in edges:
            old, new = olds.get(edge), news[edge]
            if old is not None and _policy_value(old, key) == _policy_value(new, key):
                continue
            try:
                yield from self._call_policy_edits(edge, key, old, new)
            except InexpressibleError as error:
                prefix = f"towards {edge[2]}: " if len(edges) > 1 else ""
                self.left.append(f"{change} ({prefix}{error})")
        if not any(
            edge not in olds or _policy_value(olds[edge], key) != _policy_value(news[edge], key) for edge in edges
        ):
            raise InexpressibleError("it changes no call")
        self._report_unsupported(change, change.path.index(key) + 1, mesh_edits.UNSUPPORTED_KEYS)

    def _call_policy_edits(self, edge: Edge, key: str, old: CallPolicy | None, new: CallPolicy) -> list[ObjectEdit]:
        origin = self._service_origin(edge[2])
        if key in mesh_edits.ROUTE_KEYS:
            found = list(mesh_edits.route_edits(origin, new, self._objects, old))
        else:
            found = list(mesh_edits.destination_edits(origin, key, old, new))
        for other, policy in self._call_policies[1].items():
            if other[2] == edge[2] and _policy_value(policy, key) != _policy_value(new, key):
                found[0].remarks.append(f"Its {key} also applies to {other[1]}, which has another one in the scenario.")
        return found

    def _variable_hint(self, change: KeyChange) -> str:
        """Return advice to change the variable or option named in a value's comment, or "". Its syntax is the program's
        own."""
        mark = locate_mark(self.old.form.given, change.path)
        lines = self.old.scenario.files.get(mark.file, self.old.scenario.text).splitlines()
        line = "".join(lines[mark.line - 1 : mark.line]) if change.old is not None else ""
        found = re.search(r"# (?:guessed: )?(\S+:[0-9]+) ([A-Z][A-Z0-9_]+|-[\w-]+)\b(?![a-z])", line)
        return f"change {found[2]} at {found[1]}" if found else ""

    def _merge_edit(self, edit: ObjectEdit) -> None:
        existing = self.edits.setdefault(edit.target, edit)
        if existing is not edit:
            existing.spec = edit.spec and _merge_specs(existing.spec or {}, edit.spec, existing.remarks)
            existing.remarks += edit.remarks

    def files(self) -> dict[str, str]:
        """Return the patch files by name: one per object, and a Kustomize component that lists them."""
        names = {
            target: "-".join(filter(None, (target.kind.lower(), target.namespace, target.name))) + ".yaml"
            for target in self.edits
        }
        found = {names[target]: _edit_yaml(edit, names[target]) for target, edit in self.edits.items()}
        component: dict[str, Any] = {"apiVersion": "kustomize.config.k8s.io/v1alpha1", "kind": "Component"}
        component["resources"] = [names[target] for target, edit in self.edits.items() if edit.is_new]
        component["patches"] = [{"path": names[target]} for target, edit in self.edits.items() if not edit.is_new]
        return found | {"kustomization.yaml": self.comments() + yaml.safe_dump(component, sort_keys=False)}

    def comments(self) -> str:
        left = [f"  {text}" for text in dict.fromkeys(self.left)]
        if left:
            return _as_comments(["Not in the patches:", *left])
        return _as_comments([] if self.edits else ["Nothing differs."])

    def text(self) -> str:
        return self.comments() + "".join(f"---\n{_edit_yaml(edit, 'FILE')}" for edit in self.edits.values())


def _call_policies(side: ComparedVariant) -> dict[Edge, CallPolicy]:
    model = side.model
    return {
        (*caller, callee): policy
        for caller, (callee, _), policy in iter_calls_with_policies(model.services, model.sources)
    }


def _policy_value(policy: CallPolicy, key: str) -> Any:
    own = {"timeout": policy.timeout_s, "deadline": policy.deadline_s, "retry": policy.retry, "balance": policy.balance}
    return own[key] if key in own else policy.filters.get(key)


def _merge_specs(old: dict[str, Any], new: dict[str, Any], remarks: list[str]) -> dict[str, Any]:
    found = old | new
    for key in old.keys() & new.keys():
        if key == "containers":
            found[key] = [_merge_specs(old[key][0], new[key][0], remarks)]
        elif isinstance(old[key], dict) and isinstance(new[key], dict):
            found[key] = _merge_specs(old[key], new[key], remarks)
        elif old[key] != new[key]:
            remarks.append(f"Several changes set a different {key}; the patch uses the last one.")
    return found


def _as_comments(lines: Sequence[str]) -> str:
    return "".join("# " + "".join(char if char.isprintable() else " " for char in line) + "\n" for line in lines)


def _edit_yaml(edit: ObjectEdit, file: str) -> str:
    """Return an edit as YAML, headed by the kubectl command that applies it."""
    target = edit.target
    resource = f"{target.kind.lower()} {target.name}" + (f" -n {target.namespace}" if target.namespace else "")
    patch_type = "" if target.api.partition("/")[0] in BUILT_IN else " --type merge"
    command = f"kubectl patch {resource}{patch_type} --patch-file {file}"
    command = (
        f"kubectl apply -f {file}" if edit.is_new else f"kubectl delete {resource}" if edit.spec is None else command
    )
    body = target.head() | ({"$patch": "delete"} if edit.spec is None else {"spec": edit.spec})
    return _as_comments([command, *dict.fromkeys(edit.remarks)]) + yaml.safe_dump(body, sort_keys=False)
