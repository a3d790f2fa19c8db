"""Express service settings as edits of its workload, its autoscaler and its disruption budget."""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any

from sim.core.units import parse_size
from sim.importers.manifests.kubernetes.objects import without_none
from sim.importers.manifests.kubernetes.origins import (
    InexpressibleError,
    ObjectEdit,
    ServiceOrigin,
    merge_patch,
    whole_seconds,
)
from sim.importers.manifests.kubernetes.pods import PROBES
from sim.model import PluginChoice
from sim.model.machines import Stop
from sim.scenario.sections.processors import core_limit, requested_cores
from sim.scenario.sections.services import ServiceForm

HANDLERS = ("httpGet", "tcpSocket", "exec", "grpc")
HOOK_HANDLERS = ("exec", "httpGet", "tcpSocket")
"""The handlers that a lifecycle hook may have instead of `sleep`. Like a probe, a hook has exactly one."""
FIELDS = {
    "period_s": "periodSeconds",
    "timeout_s": "timeoutSeconds",
    "initial_delay_s": "initialDelaySeconds",
    "failures": "failureThreshold",
    "successes": "successThreshold",
}


@dataclass
class ServiceChange:
    """A service before and after a change. `memory` holds both values of that key, as written."""

    origin: ServiceOrigin
    old: ServiceForm
    new: ServiceForm
    memory: tuple[Mapping[str, Any], Mapping[str, Any]]

    def pod(self, spec: dict[str, Any], *remarks: str) -> ObjectEdit:
        if self.origin.workload.kind == "Pod":
            raise InexpressibleError("a Pod cannot be changed; make it a Deployment")
        return ObjectEdit(self.origin.workload, {"template": {"spec": spec}}, remarks=list(remarks))

    def container(self, keys: dict[str, Any], *remarks: str) -> ObjectEdit:
        if not self.origin.container or self.origin.workload.kind in ("Rollout", "Service"):
            raise InexpressibleError("a patch would replace all containers of this workload; change it by hand")
        return self.pod({"containers": [{"name": self.origin.container} | keys]}, *remarks)

    def resources(self, amounts: dict[str, Any]) -> ObjectEdit:
        return (self.pod if self.origin.has_pod_resources else self.container)({"resources": amounts})

    def cpu_share(self, form: ServiceForm) -> float:
        """Return the main container's share of the CPU that the pod requests."""
        own = requested_cores(form.cores)
        return own / (own + self.origin.sidecar_cores) if own else 1.0


def _replica_edits(change: ServiceChange) -> Iterator[ObjectEdit]:
    if change.origin.workload.kind in ("DaemonSet", "Pod", "Service"):
        raise InexpressibleError(f"this {change.origin.workload.kind} has no replicas")
    scaler = change.origin.find("HorizontalPodAutoscaler")
    remarks = ["Its autoscaler changes the replicas again."] if change.new.autoscale else []
    yield ObjectEdit(change.origin.workload, {"replicas": change.new.initial_instances}, remarks=remarks)
    if scaler and not change.old.autoscale and not change.new.autoscale:
        yield ObjectEdit(scaler, dict.fromkeys(("minReplicas", "maxReplicas"), change.new.initial_instances))


def _cpu_edits(change: ServiceChange) -> Iterator[ObjectEdit]:
    def resources(form: ServiceForm) -> dict[str, Any]:
        both = {"requests": requested_cores(form.cores), "limits": core_limit(form.cores)}
        return {key: {"cpu": f"{round(cores * 1000)}m" if cores else None} for key, cores in both.items()}

    if changed := merge_patch(resources(change.old), new := resources(change.new)):
        yield change.resources(changed | {"requests": new["requests"]})
    if change.cpu_share(change.old) != change.cpu_share(change.new) and change.new.autoscale:
        yield from _autoscaler_edits(change)


def _memory_edits(change: ServiceChange) -> Iterator[ObjectEdit]:
    def resources(memory: Mapping[str, Any]) -> dict[str, Any]:
        sizes = {key: memory.get(name) for key, name in (("requests", "base"), ("limits", "limit"))}
        return {key: {"memory": size and _format_quantity(parse_size(str(size)))} for key, size in sizes.items()}

    old, new = map(resources, change.memory)
    # A request that equals the old limit is not in the scenario, and must not stay above a lower limit.
    yield change.resources(merge_patch(old, new) | {"requests": new["requests"]})


def _format_quantity(size: float) -> str:
    units = ((2**30, "Gi"), (2**20, "Mi"), (10**6, "M"), (1, ""))
    return next(f"{round(size) // unit}{name}" for unit, name in units if not round(size) % unit)


def _probe_edits(key: str, change: ServiceChange) -> Iterator[ObjectEdit]:
    def fields(probe: Any) -> dict[str, int]:
        return {name: whole_seconds(getattr(probe, own)) for own, name in FIELDS.items() if hasattr(probe, own)}

    old, new, remarks = getattr(change.old, key), getattr(change.new, key), []
    if new is None:
        yield change.container({PROBES[key]: None})
        return
    found: dict[str, Any] = merge_patch(fields(old), fields(new))
    if old is None or (old.endpoint is None) != (new.endpoint is None):
        port = change.origin.port or 8080
        handler = {"httpGet": {"path": "/healthz", "port": port}}
        found |= dict.fromkeys(HANDLERS if old else ()) | (
            {"tcpSocket": {"port": port}} if new.endpoint is None else handler
        )
        guessed = "the port" if new.endpoint is None else "the port and the path"
        remarks.append(f"Check {guessed} of {PROBES[key]}: dsim guessed.")
    elif old.endpoint != new.endpoint:
        remarks.append(f"Point {PROBES[key]} at the path of {new.endpoint or 'health'}, which dsim does not know.")
    yield change.container({PROBES[key]: found}, *remarks)


def _termination_edits(change: ServiceChange) -> Iterator[ObjectEdit]:
    old, new = change.old.stop or Stop(), change.new.stop or Stop()
    if new.pre_stop_s > new.grace_s:
        raise InexpressibleError("Kubernetes rejects a preStop sleep that is longer than the grace period")
    if old.pre_stop_s != new.pre_stop_s:
        hook = {"sleep": {"seconds": whole_seconds(new.pre_stop_s)}} | dict.fromkeys(HOOK_HANDLERS)
        remarks = (
            ["preStop.sleep needs Kubernetes 1.30, and replaces any other preStop handler."] if new.pre_stop_s else []
        )
        yield change.container({"lifecycle": {"preStop": hook if new.pre_stop_s else None}}, *remarks)
    if old.grace_s != new.grace_s:
        yield change.pod({"terminationGracePeriodSeconds": whole_seconds(new.grace_s)})


def _count_or_percentage(value: int | float | None) -> int | str | None:
    """Format an amount of pods: an integer is a count, a float is a share."""
    return f"{round(value * 100)}%" if isinstance(value, float) else value


def _disruption_budget_edits(change: ServiceChange) -> Iterator[ObjectEdit]:
    existing, new = change.origin.find("PodDisruptionBudget"), change.new.disruption_budget
    spec = (
        {
            "minAvailable": _count_or_percentage(new.min_available),
            "maxUnavailable": _count_or_percentage(new.max_unavailable),
        }
        if new
        else None
    )
    if existing:
        yield ObjectEdit(existing, spec)
    elif spec and not change.origin.selector:
        raise InexpressibleError("its pods have no labels that a PodDisruptionBudget could select")
    elif spec:
        selector = {"selector": {"matchLabels": change.origin.selector}}
        yield ObjectEdit(change.origin.new("PodDisruptionBudget"), without_none(**spec) | selector, is_new=True)


def _autoscaler_edits(change: ServiceChange) -> Iterator[ObjectEdit]:
    existing, new = change.origin.find("HorizontalPodAutoscaler", "ScaledObject"), change.new.autoscale
    if new is None:
        yield from (ObjectEdit(name, None) for name in filter(None, [existing]))
        yield from _replica_edits(change)
        return
    kind = {"kubernetes": "HorizontalPodAutoscaler", "keda": "ScaledObject"}.get(new.name.partition("@")[0])
    if kind != (existing.kind if existing else "HorizontalPodAutoscaler"):
        raise InexpressibleError("dsim does not know the triggers or annotations that this autoscaler needs")
    name, write = (
        existing or change.origin.new("HorizontalPodAutoscaler"),
        _keda_spec if kind == "ScaledObject" else _hpa_spec,
    )
    old = change.old.autoscale
    before = write(old, name.api, change.cpu_share(change.old)) if old else {}
    spec = merge_patch(before, write(new, name.api, change.cpu_share(change.new)))
    if not existing:
        target = {"apiVersion": change.origin.workload.api, "kind": change.origin.workload.kind, "name": name.name}
        spec = {"scaleTargetRef": target} | spec
    replaces_metrics = existing and "metrics" in spec
    remarks = (
        ["This replaces all autoscaler metrics: add back those that are not about CPU."] if replaces_metrics else []
    )
    yield ObjectEdit(name, spec, not existing, remarks)


def _hpa_spec(use: PluginChoice, api: str, cpu_share: float) -> dict[str, Any]:
    params, version = use.params, api.rpartition("/")[2]
    has_others = any(params[key] for key in ("requests", "workers", "queue"))
    share, behavior = (
        round(100 * cpu_share * (params["cpu"] or (0.0 if has_others else 0.8))),
        _hpa_behavior(params["behavior"]),
    )
    found = {"minReplicas": params["min"], "maxReplicas": params["max"]}
    if version not in ("v2", "v2beta2") and (behavior or version != "v1"):
        raise InexpressibleError(f"its autoscaler uses {api}; migrate it to autoscaling/v2 first")
    if version == "v1":
        return found | {"targetCPUUtilizationPercentage": share}
    metric = {
        "type": "Resource",
        "resource": {"name": "cpu", "target": {"type": "Utilization", "averageUtilization": share}},
    }
    return found | ({"metrics": [metric]} if share else {}) | behavior


def _keda_spec(use: PluginChoice, api: str, cpu_share: float) -> dict[str, Any]:
    params, behavior = use.params, _hpa_behavior(use.params["behavior"])
    found = {"minReplicaCount": params["min"], "maxReplicaCount": params["max"]}
    found |= {"pollingInterval": whole_seconds(params["polling"]), "cooldownPeriod": whole_seconds(params["cooldown"])}
    return found | ({"advanced": {"horizontalPodAutoscalerConfig": behavior}} if behavior else {})


def _hpa_behavior(behavior: Any) -> dict[str, Any]:
    found = {}
    for name, rules in (("scaleUp", behavior.scale_up), ("scaleDown", behavior.scale_down)):
        policies = [
            {"type": policy.type.capitalize(), "value": policy.value, "periodSeconds": whole_seconds(policy.period_s)}
            for policy in rules.policies or ()
        ]
        if own := without_none(
            stabilizationWindowSeconds=rules.window_s and whole_seconds(rules.window_s),
            policies=policies or None,
            selectPolicy=None if rules.select_policy == "max" else rules.select_policy.capitalize(),
            tolerance=None if rules.tolerance is None else str(rules.tolerance),
        ):
            found[name] = {key: int(value) if value == 0 else value for key, value in own.items()}
    return {"behavior": found} if found else {}


def strategy_edits(origin: ServiceOrigin, old: PluginChoice | None, new: PluginChoice) -> Iterator[ObjectEdit]:
    """Yield the edit that sets the update strategy of a Deployment or a StatefulSet."""
    kind, name = origin.workload.kind, new.name.partition("@")[0]
    if (kind, name) not in (("Deployment", "kubernetes"), ("Deployment", "recreate"), ("StatefulSet", "statefulset")):
        raise InexpressibleError(f"dsim cannot write the strategy {name} for a {kind}")
    fields = {"surge": "maxSurge", "unavailable": "maxUnavailable"}
    rolling = {field: _count_or_percentage(new.params[key]) for key, field in fields.items() if key in new.params}
    strategy = {"type": "Recreate" if name == "recreate" else "RollingUpdate", "rollingUpdate": rolling or None}
    spec: dict[str, Any] = {"strategy" if kind == "Deployment" else "updateStrategy": strategy}
    if (min_ready_s := new.params.get("min_ready", 0.0)) != (old.params.get("min_ready", 0.0) if old else 0.0):
        spec["minReadySeconds"] = whole_seconds(min_ready_s)
    yield ObjectEdit(origin.workload, spec)


EDITS: dict[str, Callable[[ServiceChange], Iterator[ObjectEdit]]] = {
    "instances": _replica_edits,
    "cores": _cpu_edits,
    "memory": _memory_edits,
    "stop": _termination_edits,
    "disruption_budget": _disruption_budget_edits,
    "autoscale": _autoscaler_edits,
    **{key: partial(_probe_edits, key) for key in PROBES},
}
"""The function that produces the edits for each service key."""
UNSUPPORTED_KEYS = {
    "cores": ("period",),
    "memory": ("per_request",),
    "stop": ("on_sigterm",),
    "autoscale": ("requests", "workers", "queue", "activation"),
}
"""The settings that the edits cannot express, by service key."""
