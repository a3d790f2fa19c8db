"""What a better scenario changes, as patches of the manifests that it came from. No change is dropped in silence."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import Any

import yaml

from sim.core.errors import DsimError
from sim.importers.manifests.documents import ManifestMap
from sim.importers.manifests.kubernetes import mesh_edits, pod_edits
from sim.importers.manifests.kubernetes.objects import Objects
from sim.importers.manifests.kubernetes.origins import Edit, InexpressibleError, Name, Origin, origins
from sim.importers.manifests.kubernetes.pod_edits import EDITS, Changed
from sim.model import CallPolicy
from sim.scenario.calls import calls_of
from sim.scenario.changes import Change, Side, changes
from sim.scenario.tree import locate

Edge = tuple[str, str, str]
"""The caller's section and name, and the service that it calls."""
NO_PATCH = "dsim has no patch for this"
BUILT_IN = ("apps", "extensions", "autoscaling", "policy", "v1")
"""Groups whose lists `kubectl patch` merges by name."""


def origins_of(*sides: Side) -> dict[str, Origin]:
    """Raises: DsimError where none came from manifests."""
    sources = [(key, origin.source) for side in sides for key, origin in side.scenario.origins.items()]
    found = origins(dict.fromkeys(text for side in sides for text in side.scenario.files.values()), sources)
    if not found:
        text = "no service has an origin that names its Deployment; make the scenario with dsim fit from your manifests"
        raise DsimError(f"{next(iter(sides[0].scenario.files))}: {text}, and keep the comments")
    return found


class Patch:
    """`edits` has one for each object, `left` the changes that none expresses, each with the reason.

    Args:
        manifests: those with the routes that are there.
    """

    def __init__(self, old: Side, new: Side, manifests: Sequence[ManifestMap] = ()) -> None:
        self.old, self.new, self.origins = old, new, origins_of(old, new)
        self.edits: dict[Name, Edit] = {}
        self.left: list[str] = []
        self._objects, self._policies = Objects(manifests, []), (_policies(old), _policies(new))
        for whole in changes(old.tree, new.tree):
            is_kept = len(whole.path) > 2 or whole.path[0] not in ("services", "traffic")
            is_ours = is_kept and whole.path[0] in ("services", "traffic", "defaults", "rollouts")
            for change in whole.parts(5 if whole.path[0] != "rollouts" else 2) if is_ours else (whole,):
                try:
                    for edit in list(self._edits(change)):
                        self._add(edit)
                except InexpressibleError as error:
                    self.left.append(f"{change} ({error})")

    def _edits(self, change: Change) -> Iterator[Edit]:
        match change.path:
            case ("services", str(caller), "calls", str(to), str(key), *_):
                yield from self._calls(change, key, ("services", caller), to.partition(".")[0])
            case ("services", str(caller), "steps" | "endpoints", *_, str(key)) if key in mesh_edits.OF_ROUTES:
                yield from self._calls(change, key, ("services", caller), "default")
            case ("traffic", str(source), str(key), *_):
                yield from self._calls(change, key, ("traffic", source), "default")
            case ("defaults", "calls", str(key), *_):
                yield from self._calls(change, key, None, "default")
            case ("services", str(name), str(key), *_) if key in EDITS:
                yield from self._service(change, name, key)
            case ("rollouts", str(name), "by", *_):
                yield from self._rollout(self.new.variant, name)
            case ("variants", str(variant), "rollouts", str(name), "by", *_):
                yield from self._rollout(variant, name)
            case ("services", _, "concurrency" | "scheduler", *_):
                raise InexpressibleError(self._set_by(change) or NO_PATCH)
            case _:
                raise InexpressibleError(NO_PATCH)

    def _origin(self, service: str) -> Origin:
        if service not in self.origins or service not in self.old.form.services:
            raise InexpressibleError(f"no workload is known for {service}")
        return self.origins[service]

    def _service(self, change: Change, name: str, key: str) -> Iterator[Edit]:
        sides = self.old, self.new
        old, new = (side.tree["services"][name].get("memory", {}) for side in sides)
        yield from EDITS[key](
            Changed(self._origin(name), self.old.form.services[name], self.new.form.services[name], (old, new))
        )
        self._tell_unsaid(change, 3, pod_edits.UNSAID.get(key, ()))

    def _tell_unsaid(self, change: Change, first: int, unsaid: Sequence[str]) -> None:
        """Also where one kind takes the place of another."""
        parts = change.parts(9) if change.new is None else Change(change.path, None, change.new).parts(9)
        for part in parts:
            is_own = part.path[-2:] == ("kubernetes", "tolerance")
            if is_own or set(part.path[first:]) & set(unsaid):
                self.left.append(f"{change if part.path == change.path else part} (the patch cannot say this)")

    def _rollout(self, variant: str, name: str) -> Iterator[Edit]:
        rollout = self.new.scenario.forms[variant].rollouts[name]
        yield from pod_edits.strategy(self._origin(rollout.service), rollout.by)

    def _calls(self, change: Change, key: str, caller: tuple[str, str] | None, to: str) -> Iterator[Edit]:
        if key not in (*mesh_edits.OF_ROUTES, *mesh_edits.OF_DESTINATIONS) or self._set_by(change):
            raise InexpressibleError(self._set_by(change) or NO_PATCH)
        olds, news = self._policies
        edges = [edge for edge in news if caller in (None, edge[:2]) and to in ("default", edge[2])]
        for edge in edges:
            old, new = olds.get(edge), news[edge]
            if old is not None and _of(old, key) == _of(new, key):
                continue
            try:
                yield from self._edge(edge, key, old, new)
            except InexpressibleError as error:
                self.left.append(f"{change} ({f'towards {edge[2]}: ' * (len(edges) > 1)}{error})")
        if not any(edge not in olds or _of(olds[edge], key) != _of(news[edge], key) for edge in edges):
            raise InexpressibleError("it changes no call")
        self._tell_unsaid(change, change.path.index(key) + 1, mesh_edits.UNSAID)

    def _edge(self, edge: Edge, key: str, old: CallPolicy | None, new: CallPolicy) -> list[Edit]:
        origin = self._origin(edge[2])
        if key in mesh_edits.OF_ROUTES:
            found = list(mesh_edits.route_edits(origin, new, self._objects))
        else:
            found = list(mesh_edits.destination_edits(origin, key, old, new))
        for other, policy in self._policies[1].items():
            if other[2] == edge[2] and _of(policy, key) != _of(new, key):
                found[0].remarks.append(f"Its {key} also holds for {other[1]}, which has another one in the scenario.")
        return found

    def _set_by(self, change: Change) -> str:
        """Where the comment of a value names a variable or an option. Its spelling is the program's own."""
        mark = locate(self.old.form.given, change.path)
        lines = self.old.scenario.files.get(mark.file, self.old.scenario.text).splitlines()
        line = "".join(lines[mark.line - 1 : mark.line]) if change.old is not None else ""
        found = re.search(r"# (?:guessed: )?(\S+:[0-9]+) ([A-Z][A-Z0-9_]+|-[\w-]+)\b(?![a-z])", line)
        return f"change {found[2]} at {found[1]}" if found else ""

    def _add(self, edit: Edit) -> None:
        there = self.edits.setdefault(edit.of, edit)
        if there is not edit:
            there.spec = edit.spec and _joined(there.spec or {}, edit.spec, there.remarks)
            there.remarks += edit.remarks

    def files(self) -> dict[str, str]:
        """By name: a file for each object, and a component of Kustomize that names them."""
        names = {of: "-".join(filter(None, (of.kind.lower(), of.namespace, of.name))) + ".yaml" for of in self.edits}
        found = {names[of]: _text(edit, names[of]) for of, edit in self.edits.items()}
        component: dict[str, Any] = {"apiVersion": "kustomize.config.k8s.io/v1alpha1", "kind": "Component"}
        component["resources"] = [names[of] for of, edit in self.edits.items() if edit.is_new]
        component["patches"] = [{"path": names[of]} for of, edit in self.edits.items() if not edit.is_new]
        return found | {"kustomization.yaml": self.comments() + yaml.safe_dump(component, sort_keys=False)}

    def comments(self) -> str:
        left = [f"  {text}" for text in dict.fromkeys(self.left)]
        return _commented(["Not in the patches:", *left] if left else ["Nothing differs."] * (not self.edits))

    def text(self) -> str:
        return self.comments() + "".join(f"---\n{_text(edit, 'FILE')}" for edit in self.edits.values())


def _policies(side: Side) -> dict[Edge, CallPolicy]:
    model = side.model
    return {(*caller, callee): policy for caller, (callee, _), policy in calls_of(model.services, model.sources)}


def _of(policy: CallPolicy, key: str) -> Any:
    own = {"timeout": policy.timeout_s, "deadline": policy.deadline_s, "retry": policy.retry, "balance": policy.balance}
    return own[key] if key in own else policy.filters.get(key)


def _joined(old: dict[str, Any], new: dict[str, Any], remarks: list[str]) -> dict[str, Any]:
    found = old | new
    for key in old.keys() & new.keys():
        if key == "containers":
            found[key] = [_joined(old[key][0], new[key][0], remarks)]
        elif isinstance(old[key], dict) and isinstance(new[key], dict):
            found[key] = _joined(old[key], new[key], remarks)
        elif old[key] != new[key]:
            remarks.append(f"Several changes ask for another {key}; this is the last one.")
    return found


def _commented(lines: Sequence[str]) -> str:
    return "".join("# " + "".join(of if of.isprintable() else " " for of in line) + "\n" for line in lines)


def _text(edit: Edit, file: str) -> str:
    """With the command that applies it."""
    of = edit.of
    whom = f"{of.kind.lower()} {of.name}" + f" -n {of.namespace}" * bool(of.namespace)
    command = f"kubectl patch {whom}{' --type merge' * (of.api.partition('/')[0] not in BUILT_IN)} --patch-file {file}"
    command = f"kubectl apply -f {file}" if edit.is_new else f"kubectl delete {whom}" if edit.spec is None else command
    body = of.head() | ({"$patch": "delete"} if edit.spec is None else {"spec": edit.spec})
    return _commented([command, *dict.fromkeys(edit.remarks)]) + yaml.safe_dump(body, sort_keys=False)
