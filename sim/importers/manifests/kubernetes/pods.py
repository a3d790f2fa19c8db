"""Workloads and their pods: containers, variables, and the keys of a service that these tell."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

from sim.importers.known import Basis, Fact, Role, SystemPart
from sim.importers.manifests.containers import Container, Variable, describe_container, is_tool
from sim.importers.manifests.documents import ManifestMap
from sim.importers.manifests.kubernetes.objects import Object, Objects, given, labels_of
from sim.importers.manifests.kubernetes.origins import ROUTES
from sim.systems.stores import names_of

SERVING = ("Deployment", "StatefulSet", "DaemonSet", "Rollout", "DeploymentConfig", "KnativeService")
BARE = ("ReplicaSet", "ReplicationController", "Pod")
"""They count where nothing owns them."""
JOBS = ("Job", "CronJob")
USUAL_NODES = 3
SIDECARS = re.compile(
    r"(istio|linkerd2?|cloud-?sql|oauth2?|kube-rbac|gce)-proxy|proxyv2|daprd|vault.*|.*(sidecar|reloader)"
)
PROBES = {"readiness_probe": "readinessProbe", "liveness_probe": "livenessProbe", "startup_probe": "startupProbe"}
BY_NAME: dict[Role, str] = {"broker": names_of("workloads"), "proxy": r".*front(end)?-?proxy"}
"""Where the image is the team's own."""
LONGEST_VALUE = 4000
"""Of a variable that is built from others."""


@dataclass(eq=False)
class Workload:
    """`containers` has the main one first, then sidecars, then those that run before them; `main` is its manifest."""

    of: Object
    template: ManifestMap
    main: ManifestMap
    containers: list[Container]
    part: SystemPart
    labels: dict[str, str]
    beside: list[Object] = field(default_factory=list)
    """Its Service, autoscaler and so on."""

    @property
    def pod(self) -> ManifestMap:
        return self.template.map("spec")

    @property
    def count(self) -> int:
        return int(self.part.keys["instances"].value) if "instances" in self.part.keys else 1

    @property
    def serves(self) -> bool:
        return self.part.role not in ("tool", "load")

    def sign(self) -> None:
        """Say in its comment what a patch has to name (`sim.importers.manifests.kubernetes.origins` reads it)."""
        selector = labels_of(self.of.spec.map("selector", "matchLabels")) or self.labels
        named = [f"container {self.main.text('name')}"] * bool(self.main.text("name"))
        ports = [port.text("containerPort") for port in self.main.maps("ports")]
        named += [f"port {port}" for port in ports[:1] if port.isdecimal()]
        named += ["selector " + ",".join(map("=".join, selector.items()))] * bool(selector)
        named += dict.fromkeys(of.title + f" in {of.body.file}" * (of.kind in ROUTES) for of in self.beside)
        self.part.remarks[:0] = [f"with {', '.join(named)}"] * bool(named)


def workloads(objects: Objects, notes: list[str]) -> list[Workload]:
    """A name that stands in two namespaces gets these behind it."""
    found = objects.of(*SERVING) + [of for of in objects.of(*BARE) if not _is_owned(of)]
    lent = [_lend(of, objects) for of in objects.of("Rollout")]
    found = [of for of in found if of not in lent]
    for of in objects.everything():
        if of.kind not in (*SERVING, *BARE, *JOBS) and of.spec.map("template", "spec").maps("containers"):
            objects.warnings.append(f"{of.where}: {of.title} has pods, but dsim does not know this kind; left out.")
    found.sort(key=lambda of: (of.body.file, of.body.line))
    places: dict[str, list[str]] = {}
    for of in found:
        places.setdefault(of.name, []).append(of.namespace)
    made = []
    for of in found:
        others = places[of.name]
        name = of.name if len(others) == 1 else f"{of.name}-{of.namespace}"
        name += f"-{of.kind.lower()}" * (others.count(of.namespace) > 1)
        if workload := _workload(of, name, objects, notes):
            made.append(workload)
    return made


def _lend(rollout: Object, objects: Objects) -> Object | None:
    """By `workloadRef`, a Rollout runs the pods of a Deployment in its place. Gives that."""
    wanted = rollout.spec.map("workloadRef")
    found = objects.named(wanted.text("kind"), rollout.namespace, wanted.text("name")) if wanted else None
    if found and "template" in found.spec:
        rollout.spec.take("template", found.spec)
    return found


def _is_owned(of: Object) -> bool:
    meta = of.body.map("metadata")
    return bool(meta.list("ownerReferences")) or "helm.sh/hook" in meta.map("annotations")


def _workload(of: Object, name: str, objects: Objects, notes: list[str]) -> Workload | None:
    template = of.body if of.kind == "Pod" else of.spec.map("template")
    pod, meta = template.map("spec"), template.map("metadata")
    if not pod.maps("containers"):
        objects.warnings.append(f"{of.where}: {of.title} has no containers; left out. Is it a patch?")
        return None
    pairs = [(body, _container(body, pod, of, objects, notes)) for body in pod.maps("containers")]
    chosen = meta.map("annotations").text("kubectl.kubernetes.io/default-container")
    pairs.sort(key=lambda pair: (not chosen or pair[0].text("name") != chosen, _is_sidecar(*pair)))
    first = [_container(body, pod, of, objects, notes) for body in pod.maps("initContainers")]
    part = SystemPart(name, f"{of.title}, {of.where}", also=[of.name] * (name != of.name))
    found = Workload(
        of, template, pairs[0][0], [pair[1] for pair in pairs] + first, part, labels_of(meta.map("labels"))
    )
    count = _instances(found, objects)
    describe_container(part, found.containers[0])
    if part.role == "service":
        part.role = next((role for role, names in BY_NAME.items() if re.fullmatch(names, of.name)), "service")
    if count == 0 and not _is_scaled(of, objects):
        part.role = "tool"
    _resources(found, objects)
    _life(found, objects)
    if rollout := _rollout(of, objects):
        part.rollout = rollout
        part.keys.setdefault("stop", Fact({}, "assumed: it finishes its requests, within 30 s", Basis.ASSUMED))
    if others := [body.text("name") for body, _ in pairs[1:]]:
        part.remarks.append(f"its sidecars take no time here: {', '.join(others)}")
    if any(key in body for body, _ in pairs[1:] for key in (*PROBES.values(), "lifecycle")):
        part.remarks.append("their probes and preStop were not read")
    if of.kind == "Rollout":
        part.remarks.append("its strategy was not read: write rollouts")
    if first:
        part.remarks.append("its init containers take no time here: write start")
    return found


def _is_scaled(of: Object, objects: Objects) -> bool:
    """By KEDA, which also starts the first pod."""
    return any(
        (by.namespace, by.spec.map("scaleTargetRef").text("name")) == of.key for by in objects.of("ScaledObject")
    )


def _is_sidecar(body: ManifestMap, container: Container) -> bool:
    names = (body.text("name"), container.product)
    return is_tool(container) or any(SIDECARS.fullmatch(name) or name in ("envoy", "nginx") for name in names)


def _container(body: ManifestMap, pod: ManifestMap, of: Object, objects: Objects, notes: list[str]) -> Container:
    variables: dict[str, Variable] = dict(_from_maps(body, of, objects, notes))
    for entry in body.maps("env"):
        value, where = _expanded(entry.text("value"), variables) or None, entry.where("name")
        source = entry.map("valueFrom", "configMapKeyRef")
        if source and (found := objects.named("ConfigMap", of.namespace, source.text("name"))):
            data, key = found.body.map("data"), source.text("key")
            value, where = data.text(key) or None, data.where(key)
        variables[entry.text("name")] = Variable(value, where)
    command = _expanded(" ".join((*body.texts("command"), *body.texts("args"))), variables)
    where = body.where(next((key for key in ("args", "command") if key in body), "image"))
    return Container(
        body.text("image"), " ".join(command.split()), where, variables, list(_mounted(body, pod, of, objects))
    )


def _mounted(body: ManifestMap, pod: ManifestMap, of: Object, objects: Objects) -> Iterator[tuple[str, str]]:
    """Yield the text and the place of each file that is mounted from a ConfigMap."""
    volumes = {volume.text("name"): volume.map("configMap").text("name") for volume in pod.maps("volumes")}
    for mount in body.maps("volumeMounts"):
        if found := objects.named("ConfigMap", of.namespace, volumes.get(mount.text("name"), "")):
            data = found.body.map("data")
            for key in [mount.text("subPath")] if mount.text("subPath") in data else data:
                yield data.text(key), data.where(key)


def _from_maps(body: ManifestMap, of: Object, objects: Objects, notes: list[str]) -> Iterator[tuple[str, Variable]]:
    for source in body.maps("envFrom"):
        name = source.map("configMapRef").text("name")
        if found := objects.named("ConfigMap", of.namespace, name):
            data = found.body.map("data")
            yield from (
                (source.text("prefix") + key, Variable(data.text(key) or None, data.where(key))) for key in data
            )
        elif name:
            notes.append(name)


def _expanded(text: str, variables: dict[str, Variable]) -> str:
    """`$(NAME)` is an earlier variable, and stays as it is if there is none; `$$` is `$`."""

    def value(found: re.Match[str]) -> str:
        return "$" if not found[1] else (found[1] in variables and variables[found[1]].value) or found[0]

    return re.sub(r"\$\$|\$\(([\w.-]+)\)", value, text[:LONGEST_VALUE])[:LONGEST_VALUE] if "$" in text else text


def _instances(workload: Workload, objects: Objects) -> int:
    of, keys = workload.of, workload.part.keys
    count = objects.count(of.spec, "replicas")
    if of.kind == "DaemonSet":
        keys["instances"] = Fact(USUAL_NODES, "assumed: one on each node", Basis.ASSUMED)
    elif count:
        keys["instances"] = Fact(count, of.spec.where("replicas"))
    elif "replicas" not in of.spec:
        keys["instances"] = Fact(1, f"{of.where} has no replicas")
    return 1 if count is None else count


def _resources(workload: Workload, objects: Objects) -> None:
    """Of the main container: each has its own quota. Without a request, Kubernetes takes the limit for it."""
    resources, keys = workload.main.map("resources"), workload.part.keys
    requests, limits = resources.map("requests"), resources.map("limits")
    request, limit = objects.quantity(requests, "cpu"), objects.quantity(limits, "cpu")
    if cores := {key: _cores(value) for key, value in (("request", request or limit), ("limit", limit)) if value}:
        keys["cores"] = Fact(cores, (limits if limit else requests).where("cpu"))
    base, most = objects.quantity(requests, "memory"), objects.quantity(limits, "memory")
    if most:
        used = {"base": _size(base)} if base and base < most else {}
        why = limits.where("memory") + "; its request is taken for what it uses" * bool(used)
        keys["memory"] = Fact({"limit": _size(most)} | used, why)


def _cores(count: float) -> float | str:
    milli = max(round(count * 1000), 1)
    return f"{milli}m" if milli % 1000 else milli // 1000


def _size(size: float) -> str:
    return f"{size / 1e6:.10g}MB" if size % 2**20 and not size % 1e6 else f"{size / 2**20:.10g}MiB"


def _life(workload: Workload, objects: Objects) -> None:
    main, pod, keys = workload.main, workload.pod, workload.part.keys
    for key, name in PROBES.items():
        if body := main.map(name):
            keys[key] = Fact(_probe(body, objects, is_readiness=name == "readinessProbe"), main.where(name))
    hook = main.map("lifecycle", "preStop")
    sleep = re.search(r"\bsleep +([0-9]{1,4}(?:\.[0-9]{1,3})?)(m?)s?\b", " ".join(hook.map("exec").texts("command")))
    pre_stop = f"{sleep[1]}{'min' if sleep[2] else 's'}" if sleep else objects.seconds(hook.map("sleep"), "seconds")
    if stop := given(pre_stop=pre_stop, grace=objects.seconds(pod, "terminationGracePeriodSeconds")):
        keys["stop"] = Fact(stop, main.where("lifecycle") if pre_stop else pod.where("terminationGracePeriodSeconds"))
    if hook and not pre_stop:
        workload.part.remarks.append("its preStop is no sleep: write stop.pre_stop")


def _probe(body: ManifestMap, objects: Objects, *, is_readiness: bool) -> dict[str, Any]:
    """To Kubernetes a 0 is the default."""
    times = {"period": "periodSeconds", "timeout": "timeoutSeconds", "initial_delay": "initialDelaySeconds"}
    counts = {"failures": "failureThreshold"} | ({"successes": "successThreshold"} if is_readiness else {})
    found: dict[str, Any] = {key: f"{n}s" for key, name in times.items() if (n := objects.count(body, name))}
    found |= {key: n for key, name in counts.items() if (n := objects.count(body, name))}
    return found | ({"endpoint": "none"} if "tcpSocket" in body else {})


def _rollout(of: Object, objects: Objects) -> Fact | None:
    """A Deployment has 25 % more and fewer; the others end a pod before they start its successor."""
    key = "strategy" if of.kind == "Deployment" else "updateStrategy"
    strategy = of.spec.map(key)
    if of.kind not in ("Deployment", "StatefulSet", "DaemonSet") or strategy.text("type") == "OnDelete":
        return None
    usual: dict[str, Any] = {} if of.kind == "Deployment" else {"surge": 0, "unavailable": 1}
    rolling = strategy.map("rollingUpdate")
    found = usual | given(
        surge=objects.count_or_share(rolling, "maxSurge"), unavailable=objects.count_or_share(rolling, "maxUnavailable")
    )
    found = {"surge": 0, "unavailable": "100%"} if strategy.text("type") == "Recreate" else found
    why = of.spec.where(key) if strategy else f"the default of a {of.kind}"
    return Fact({"kubernetes": found} if found else "kubernetes", why)
