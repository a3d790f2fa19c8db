"""Read Kubernetes workloads: their containers, environment, and the service settings that these imply."""

import math
import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

from sim.core.units import format_duration
from sim.importers.command_lines import (
    GUNICORN_FILE,
    Variable,
    expand_shell_variables,
    join_arguments,
    one_line_command,
)
from sim.importers.input_limits import check_service_count
from sim.importers.known import Basis, Fact, Role, SystemPart
from sim.importers.manifests.builds.project_folders import ProjectFolders
from sim.importers.manifests.calls.dependencies import (
    add_database_engine,
    add_driver_addresses,
    add_expected_addresses,
)
from sim.importers.manifests.calls.store_addresses import guess_store_product
from sim.importers.manifests.kubernetes.objects import (
    KubernetesObject,
    ObjectIndex,
    labels_of,
    parse_quantity,
    pod_template,
    without_none,
)
from sim.importers.manifests.kubernetes.origins import ROUTES
from sim.importers.manifests.kubernetes.scaled_jobs import consuming_jobs
from sim.importers.manifests.kubernetes.store_hints import identify_store_by_port, products_of_secrets
from sim.importers.manifests.roles.address_origins import AddressOrigin
from sim.importers.manifests.roles.containers import Container, describe_container, is_store_image, is_tool
from sim.importers.manifests.syntax.documents import ManifestMap
from sim.importers.products import PRODUCTS
from sim.systems.stores import names_of

SERVING = ("Deployment", "StatefulSet", "DaemonSet", "Rollout", "DeploymentConfig", "KnativeService")
BARE = ("ReplicaSet", "ReplicationController", "Pod")
"""Kinds that count as workloads only if no other object owns them."""
JOBS = ("Job", "CronJob")
DEFAULT_NODES = 3
SIDECARS = re.compile(
    r"(istio|linkerd2?|cloud-?sql|oauth2?|kube-rbac|gce)-proxy|proxyv2|daprd|vault(?!.*(api|app|service|backend|web)$).*|.*(sidecar|reloader)"
)
PROBES = {"readiness_probe": "readinessProbe", "liveness_probe": "livenessProbe", "startup_probe": "startupProbe"}
ROLES_BY_NAME: dict[Role, str] = {"broker": names_of("workloads"), "proxy": r".*front(end)?-?proxy"}
"""Patterns that identify a role by the workload's name, for custom images."""
ISTIO_PROXY_CORES = 0.1
"""The CPU request of an injected sidecar (`global.proxy.resources` in the chart of Istio 1.30)."""
MAX_VALUE_LENGTH = 4000
"""Maximum length of a variable after expansion."""


@dataclass(eq=False)
class KubernetesWorkload:
    """A workload and its part. `containers` lists the main container (`main` is its manifest), sidecars, then init
    containers."""

    manifest: KubernetesObject
    template: ManifestMap
    main: ManifestMap
    containers: list[Container]
    part: SystemPart
    labels: dict[str, str]
    beside: list[KubernetesObject] = field(default_factory=list)
    """The objects that belong to the workload: its Service, autoscaler and so on."""
    has_sidecar: bool = False
    """Whether the pods have Istio's proxy, declared or injected."""

    @property
    def declares_istio_proxy(self) -> bool:
        return any(container.image_short_name == "proxyv2" for container in self.containers[1:])

    @property
    def pod(self) -> ManifestMap:
        return self.template.map("spec")

    @property
    def count(self) -> int:
        return int(self.part.keys["instances"].value) if "instances" in self.part.keys else 1

    @property
    def requested_cores(self) -> float:
        """The CPU request of the simulated process, or 0."""
        cores = self.part.keys.get("cores")
        return (parse_quantity(str(cores.value["request"])) or 0.0) if cores else 0.0

    @property
    def sidecar_cores(self) -> float | None:
        """The CPU that the pod requests beyond `requested_cores`, or None if a container has no request.

        Source: `calculateRequests` in `replica_calculator.go` of Kubernetes 1.35.
        """
        if whole := _cpu_request(self.pod):
            return max(whole - self.requested_cores, 0.0)
        native = (body for body in self.pod.maps("initContainers") if body.text("restartPolicy") == "Always")
        requests = [_cpu_request(body) for body in (*self.pod.maps("containers"), *native) if body is not self.main]
        if self.has_sidecar and not self.declares_istio_proxy:
            custom = self.template.map("metadata", "annotations").text("sidecar.istio.io/proxyCPU")
            requests.append(parse_quantity(custom) or ISTIO_PROXY_CORES)
        return None if None in requests else sum(filter(None, requests))

    @property
    def serves(self) -> bool:
        return self.part.role not in ("tool", "load")

    def record_origin(self) -> None:
        """Add a remark with the names that a patch needs. `sim.importers.manifests.kubernetes.origins` parses it."""
        selector = labels_of(self.manifest.spec.map("selector", "matchLabels")) or self.labels
        named = [f"container {self.main.text('name')}"] if self.main.text("name") else []
        ports = [port.text("containerPort") for port in self.main.maps("ports")]
        named += [f"port {port}" for port in ports[:1] if port.isdecimal()]
        named += ["resources pod"] if self.pod.map("resources") and not self.main.map("resources") else []
        named += [f"sidecars {round(1000 * self.sidecar_cores)}m"] if self.sidecar_cores else []
        named += ["selector " + ",".join(map("=".join, selector.items()))] if selector else []
        named += dict.fromkeys(
            f"{related.title} in {related.body.file}" if related.kind in ROUTES else related.title
            for related in self.beside
        )
        self.part.remarks[:0] = [f"with {', '.join(named)}"] if named else []


def read_workloads(
    objects: ObjectIndex, notes: list[str], project: ProjectFolders | None = None
) -> list[KubernetesWorkload]:
    """Return the workloads of a cluster. A name that occurs in several namespaces gets the namespace as a suffix."""
    found = objects.of_kind(*SERVING) + [manifest for manifest in objects.of_kind(*BARE) if not _is_owned(manifest)]
    lent = [_resolve_workload_ref(manifest, objects) for manifest in objects.of_kind("Rollout")]
    found = [manifest for manifest in found if manifest not in lent] + consuming_jobs(objects)
    check_service_count(len(found), "workloads", "give the manifests of one namespace or application")
    for manifest in objects.everything():
        if manifest.kind not in (*SERVING, *BARE, *JOBS) and manifest.spec.map("template", "spec").maps("containers"):
            objects.warnings.append(
                f"{manifest.where}: {manifest.title} has pods, but dsim does not know this kind; left out."
            )
    found.sort(key=lambda manifest: (manifest.body.file, manifest.body.line))
    namespaces: dict[str, list[str]] = {}
    for manifest in found:
        namespaces.setdefault(manifest.name, []).append(manifest.namespace)
    made, project = [], project or ProjectFolders(())
    project.set_workloads(
        (manifest.name, body.text("image"))
        for manifest in found
        for body in pod_template(manifest).map("spec").maps("containers")
    )
    for manifest in found:
        others = namespaces[manifest.name]
        name = manifest.name if len(others) == 1 else f"{manifest.name}-{manifest.namespace}"
        name += f"-{manifest.kind.lower()}" if others.count(manifest.namespace) > 1 else ""
        if workload := _read_workload(manifest, name, objects, notes, project):
            made.append(workload)
    return made


def _resolve_workload_ref(rollout: KubernetesObject, objects: ObjectIndex) -> KubernetesObject | None:
    """Give a Rollout the pod template of the Deployment in its `workloadRef`, and return that Deployment."""
    wanted = rollout.spec.map("workloadRef")
    found = objects.named(wanted.text("kind"), rollout.namespace, wanted.text("name")) if wanted else None
    if found and "template" in found.spec:
        rollout.spec.take("template", found.spec)
    return found


def _is_owned(manifest: KubernetesObject) -> bool:
    meta = manifest.body.map("metadata")
    return bool(meta.list("ownerReferences")) or "helm.sh/hook" in meta.map("annotations")


def _read_workload(
    manifest: KubernetesObject, name: str, objects: ObjectIndex, notes: list[str], project: ProjectFolders
) -> KubernetesWorkload | None:
    template = pod_template(manifest)
    pod, meta = template.map("spec"), template.map("metadata")
    if not pod.maps("containers"):
        objects.warnings.append(f"{manifest.where}: {manifest.title} has no containers; left out. Is it a patch?")
        return None
    pairs = [(body, _read_container(body, pod, manifest, objects, notes)) for body in pod.maps("containers")]
    chosen = meta.map("annotations").text("kubectl.kubernetes.io/default-container")
    pairs.sort(key=lambda pair: (not chosen or pair[0].text("name") != chosen, _is_sidecar(*pair)))
    first = [_read_container(body, pod, manifest, objects, notes) for body in pod.maps("initContainers")]
    part = SystemPart(
        name, f"{manifest.title}, {manifest.where}", also=[manifest.name] if name != manifest.name else []
    )
    found = KubernetesWorkload(
        manifest, template, pairs[0][0], [pair[1] for pair in pairs] + first, part, labels_of(meta.map("labels"))
    )
    part.ports = [port.text("containerPort") for port in pairs[0][0].maps("ports")]
    count = _read_replica_count(found, objects)
    if not is_store_image(main := found.containers[0]) and not is_tool(main, name):
        _complete_from_project(found, objects, project)
    describe_container(part, found.containers[0])
    identify_store_by_port(part, main)
    add_ons = PRODUCTS["kubernetes"]["add_on_namespaces"]
    if (
        manifest.namespace in add_ons and any(other.namespace not in add_ons for other in objects.of_kind(*SERVING))
    ) or "ingress-nginx/" in found.containers[0].image:
        part.role = "tool"
    if part.role == "service" and not part.consumer:
        part.role = next(
            (role for role, names in ROLES_BY_NAME.items() if re.fullmatch(names, manifest.name)), "service"
        )
    if count == 0 and not _is_scaled_by_keda(manifest, objects):
        part.role = "tool"
    _add_resources(found, objects)
    _add_probes_and_stop(found, objects)
    if manifest.kind in ("StatefulSet", "DaemonSet"):
        part.keys["stateful"] = Fact(True, manifest.spec.where("template"))
    if rollout := _rollout_strategy(manifest, objects):
        part.rollout = rollout
        part.keys.setdefault("stop", Fact({}, "assumed: it finishes its requests, within 30 s", Basis.ASSUMED))
    if others := [body.text("name") for body, _ in pairs[1:]]:
        part.remarks.append(f"the latency of its sidecars is not modelled: {', '.join(others)}")
    if any(key in body for body, _ in pairs[1:] for key in (*PROBES.values(), "lifecycle")):
        part.remarks.append("the probes and preStop hooks of its sidecars were not read")
    if manifest.kind == "Rollout":
        part.remarks.append("its strategy was not read: add rollouts")
    if first:
        part.remarks.append("the duration of its init containers is not modelled: set start")
    return found


def _complete_from_project(workload: KubernetesWorkload, objects: ObjectIndex, project: ProjectFolders) -> None:
    """Add what the sources tell. A missing ConfigMap or Secret such as `mysql-env` stands for that store's address."""
    name, container, missing = workload.manifest.name, workload.containers[0], list[str]()
    shared = dict(_env_from_config_maps(workload.main, workload.manifest, objects, missing))
    container.lacks_variables = bool(missing)
    project.complete(name, container)
    imported = shared.keys() - {item.text("name") for item in workload.main.maps("env")}
    container.origins |= {shared[variable].where: AddressOrigin.IMPORTED for variable in imported}
    if missing:
        add_expected_addresses(container, container.drivers or {})
        products = filter(None, (guess_store_product(source, []) for source in missing if name not in source))
        add_driver_addresses(container, dict.fromkeys(products, workload.main.where("envFrom")))


def _is_scaled_by_keda(manifest: KubernetesObject, objects: ObjectIndex) -> bool:
    """Return whether KEDA scales this workload, which also starts its first pod."""
    return any(
        (by.namespace, by.spec.map("scaleTargetRef").text("name")) == manifest.key
        for by in objects.of_kind("ScaledObject")
    )


def _is_sidecar(body: ManifestMap, container: Container) -> bool:
    names = (body.text("name"), container.image_short_name)
    return is_tool(container) or any(SIDECARS.fullmatch(name) or name in ("envoy", "nginx") for name in names)


def _read_container(
    body: ManifestMap, pod: ManifestMap, manifest: KubernetesObject, objects: ObjectIndex, notes: list[str]
) -> Container:
    variables: dict[str, Variable] = dict(_env_from_config_maps(body, manifest, objects, notes))
    for entry in body.maps("env"):
        value: str | None
        value, where = _expand_variables(entry.text("value"), variables), entry.where("name")
        value = _cpu_field(entry.map("valueFrom", "resourceFieldRef"), body, objects) if "valueFrom" in entry else value
        source = entry.map("valueFrom", "configMapKeyRef")
        if source and (found := objects.named("ConfigMap", manifest.namespace, source.text("name"))):
            data, key = found.body.map("data"), source.text("key")
            value, where = data.text(key) if key in data else None, data.where(key)
        variables[entry.text("name")] = Variable(value, where)
    command = _expand_variables(join_arguments((*body.texts("command"), *body.texts("args"))), variables)
    where = body.where(next((key for key in ("args", "command") if key in body), "image"))
    container = Container(body.text("image"), one_line_command(command), where, variables)
    container.has_entrypoint, container.has_arguments = bool(body.texts("command")), bool(body.texts("args"))
    for target, text, place in _mounted_files(body, pod, manifest, objects):
        container.files.append((text, place))
        container.file_targets[place] = target
        if (name := target.rpartition("/")[2]) in (GUNICORN_FILE, "sidekiq.yml"):
            container.settings_files[name] = text, place
    expand_shell_variables(container)
    add_database_engine(container, products_of_secrets(body))
    return container


def _cpu_field(selector: ManifestMap, body: ManifestMap, objects: ObjectIndex) -> str | None:
    """Return the container's own CPU limit or request as a `resourceFieldRef` gives it, rounded up.

    Source: Kubernetes at commit 02db1ef2, `convertResourceCPUToString`.
    """
    kind, _, resource = selector.text("resource").partition(".")
    if resource != "cpu" or selector.text("containerName") not in ("", body.text("name")):
        return None
    cores, divisor = objects.quantity(body.map("resources", kind), "cpu"), objects.quantity(selector, "divisor")
    return str(math.ceil(round(cores / (divisor or 1.0), 6))) if cores else None


def _mounted_files(
    body: ManifestMap, pod: ManifestMap, manifest: KubernetesObject, objects: ObjectIndex
) -> Iterator[tuple[str, str, str]]:
    """Yield the path in the container, the text and the location of each file that is mounted from a ConfigMap."""
    volumes = {volume.text("name"): volume.map("configMap").text("name") for volume in pod.maps("volumes")}
    for mount in body.maps("volumeMounts"):
        if found := objects.named("ConfigMap", manifest.namespace, volumes.get(mount.text("name"), "")):
            data = found.body.map("data")
            for key in [mount.text("subPath")] if mount.text("subPath") in data else data:
                target = mount.text("mountPath").rstrip("/") + ("" if key == mount.text("subPath") else f"/{key}")
                yield target, data.text(key), data.where(key)


def _env_from_config_maps(
    body: ManifestMap, manifest: KubernetesObject, objects: ObjectIndex, notes: list[str]
) -> Iterator[tuple[str, Variable]]:
    for source in body.maps("envFrom"):
        name = source.map("configMapRef").text("name")
        if found := objects.named("ConfigMap", manifest.namespace, name):
            data = found.body.map("data")
            yield from ((source.text("prefix") + key, Variable(data.text(key), data.where(key))) for key in data)
        elif (secret := source.map("secretRef").text("name")) in objects.secret_keys:
            keys = objects.secret_keys[secret].items()
            yield from ((source.text("prefix") + key, Variable(None, where)) for key, where in keys)
        elif name or secret:
            notes.append(name or secret)


def _expand_variables(text: str, variables: dict[str, Variable]) -> str:
    """Expand `$(NAME)` to an earlier variable, if there is one, and `$$` to `$`."""

    def value(found: re.Match[str]) -> str:
        return "$" if not found[1] else (found[1] in variables and variables[found[1]].value) or found[0]

    return re.sub(r"\$\$|\$\(([\w.-]+)\)", value, text[:MAX_VALUE_LENGTH])[:MAX_VALUE_LENGTH] if "$" in text else text


def _read_replica_count(workload: KubernetesWorkload, objects: ObjectIndex) -> int:
    manifest, keys = workload.manifest, workload.part.keys
    count = objects.count(manifest.spec, "replicas")
    if manifest.kind == "DaemonSet":
        keys["instances"] = Fact(DEFAULT_NODES, "assumed: one on each node", Basis.ASSUMED)
    elif count:
        keys["instances"] = Fact(count, manifest.spec.where("replicas"))
    elif "replicas" not in manifest.spec:
        keys["instances"] = Fact(1, f"{manifest.where} has no replicas")
    return 1 if count is None else count


def _add_resources(workload: KubernetesWorkload, objects: ObjectIndex) -> None:
    """Set cores and memory from the main container, or from the pod's own `resources` where the container has none.

    A missing request defaults to the limit.
    """

    def amount(kind: str, resource: str) -> tuple[float | None, str]:
        owners = (owner.map("resources", kind) for owner in (workload.main, workload.pod))
        amounts = next((amounts for amounts in owners if resource in amounts), ManifestMap())
        return objects.quantity(amounts, resource), amounts.where(resource)

    keys = workload.part.keys
    (request, request_at), (limit, limit_at) = amount("requests", "cpu"), amount("limits", "cpu")
    request = min(filter(None, (request, limit)), default=None)
    if cores := {key: _format_cores(value) for key, value in (("request", request), ("limit", limit)) if value}:
        keys["cores"] = Fact(cores, limit_at if limit else request_at)
    (base, _), (most, most_at) = amount("requests", "memory"), amount("limits", "memory")
    if most:
        used = {"base": _format_size(base)} if base and base < most else {}
        why = most_at + ("; its request is assumed to be its usage" if used else "")
        keys["memory"] = Fact({"limit": _format_size(most)} | used, why)


def _cpu_request(owner: ManifestMap) -> float | None:
    """Return the cores that a container or a pod requests, or None. A missing request defaults to the limit."""
    amounts = (owner.map("resources", kind).text("cpu") for kind in ("requests", "limits"))
    return parse_quantity(next(filter(None, amounts), ""))


def _format_cores(count: float) -> float | str:
    milli = max(round(count * 1000), 1)
    return f"{milli}m" if milli % 1000 else milli // 1000


def _format_size(size: float) -> str:
    return f"{size / 1e6:.10g}MB" if size % 2**20 and not size % 1e6 else f"{size / 2**20:.10g}MiB"


def _add_probes_and_stop(workload: KubernetesWorkload, objects: ObjectIndex) -> None:
    main, pod, keys = workload.main, workload.pod, workload.part.keys
    for key, name in PROBES.items():
        if body := main.map(name):
            keys[key] = Fact(_probe_settings(body, objects, is_readiness=name == "readinessProbe"), main.where(name))
    hook = main.map("lifecycle", "preStop")
    sleep = re.search(r"\bsleep +([0-9]{1,4}(?:\.[0-9]{1,3})?)(m?)s?\b", " ".join(hook.map("exec").texts("command")))
    pre_stop = f"{sleep[1]}{'min' if sleep[2] else 's'}" if sleep else objects.seconds(hook.map("sleep"), "seconds")
    if stop := without_none(pre_stop=pre_stop, grace=objects.seconds(pod, "terminationGracePeriodSeconds")):
        keys["stop"] = Fact(stop, main.where("lifecycle") if pre_stop else pod.where("terminationGracePeriodSeconds"))
    if hook and not pre_stop:
        workload.part.remarks.append("its preStop is not a sleep: set stop.pre_stop")


def _probe_settings(body: ManifestMap, objects: ObjectIndex, *, is_readiness: bool) -> dict[str, Any]:
    """Return the settings of a probe. Kubernetes treats 0 as the default."""
    times = {"period": "periodSeconds", "timeout": "timeoutSeconds", "initial_delay": "initialDelaySeconds"}
    counts = {"failures": "failureThreshold"} | ({"successes": "successThreshold"} if is_readiness else {})
    found: dict[str, Any] = {key: f"{n}s" for key, name in times.items() if (n := objects.count(body, name))}
    found |= {key: n for key, name in counts.items() if (n := objects.count(body, name))}
    return found | ({"endpoint": "none"} if "tcpSocket" in body else {})


def _rollout_strategy(manifest: KubernetesObject, objects: ObjectIndex) -> Fact | None:
    """Return a workload's rollout strategy.

    By default a Deployment surges by 25 %. A StatefulSet, and a DaemonSet without `maxSurge`, replace pods in place.
    """
    key = "strategy" if manifest.kind == "Deployment" else "updateStrategy"
    strategy = manifest.spec.map(key)
    if manifest.kind not in ("Deployment", "StatefulSet", "DaemonSet") or strategy.text("type") == "OnDelete":
        return None
    why = manifest.spec.where(key) if strategy else f"the default of a {manifest.kind}"
    if strategy.text("type") == "Recreate":
        return Fact("recreate", why)
    rolling = strategy.map("rollingUpdate")
    surge, unavailable = (objects.count_or_share(rolling, name) for name in ("maxSurge", "maxUnavailable"))
    is_in_place = manifest.kind == "StatefulSet" or (manifest.kind == "DaemonSet" and surge in (None, 0, "0%"))
    settings = without_none(surge=None if is_in_place else surge, unavailable=unavailable)
    if manifest.kind == "DaemonSet" and not is_in_place:
        settings.setdefault("unavailable", 0)
    if min_ready_s := objects.count(manifest.spec, "minReadySeconds"):
        settings["min_ready"] = format_duration(min_ready_s)
        why = why if strategy else manifest.spec.where("minReadySeconds")
    name = "statefulset" if is_in_place else "kubernetes"
    return Fact({name: settings} if settings else name, why)
