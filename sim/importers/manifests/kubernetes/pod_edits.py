"""Keys of a service as changes of its workload, its autoscaler and its budget."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any

from sim.core.units import parse_size
from sim.importers.manifests.kubernetes.objects import given
from sim.importers.manifests.kubernetes.origins import Edit, InexpressibleError, Origin, differing, whole_seconds
from sim.importers.manifests.kubernetes.pods import PROBES
from sim.model import Use
from sim.model.machines import Stop
from sim.scenario.processors import most_cores, requested_cores
from sim.scenario.services import ServiceForm

HANDLERS = ("httpGet", "tcpSocket", "exec", "grpc")
FIELDS = {
    "period_s": "periodSeconds",
    "timeout_s": "timeoutSeconds",
    "initial_delay_s": "initialDelaySeconds",
    "failures": "failureThreshold",
    "successes": "successThreshold",
}


@dataclass
class Changed:
    """A service before and after. `memory` has that key of both, as it is written."""

    origin: Origin
    old: ServiceForm
    new: ServiceForm
    memory: tuple[Mapping[str, Any], Mapping[str, Any]]

    def pod(self, spec: dict[str, Any], *remarks: str) -> Edit:
        if self.origin.workload.kind == "Pod":
            raise InexpressibleError("a Pod cannot be changed; make it a Deployment")
        return Edit(self.origin.workload, {"template": {"spec": spec}}, remarks=list(remarks))

    def container(self, keys: dict[str, Any], *remarks: str) -> Edit:
        if not self.origin.container or self.origin.workload.kind in ("Rollout", "Service"):
            raise InexpressibleError("a patch would replace all containers of this workload; change it by hand")
        return self.pod({"containers": [{"name": self.origin.container} | keys]}, *remarks)


def _instances(of: Changed) -> Iterator[Edit]:
    if of.origin.workload.kind in ("DaemonSet", "Pod", "Service"):
        raise InexpressibleError(f"this {of.origin.workload.kind} has no replicas")
    scaler = of.origin.find("HorizontalPodAutoscaler")
    remarks = ["Its autoscaler changes the replicas again."] * bool(of.new.autoscale)
    yield Edit(of.origin.workload, {"replicas": of.new.running}, remarks=remarks)
    if scaler and not of.old.autoscale and not of.new.autoscale:
        yield Edit(scaler, dict.fromkeys(("minReplicas", "maxReplicas"), of.new.running))


def _cores(of: Changed) -> Iterator[Edit]:
    def resources(form: ServiceForm) -> dict[str, Any]:
        both = {"requests": requested_cores(form.cores), "limits": most_cores(form.cores)}
        return {key: {"cpu": f"{round(cores * 1000)}m" if cores else None} for key, cores in both.items()}

    if changed := differing(resources(of.old), new := resources(of.new)):
        yield of.container({"resources": changed | {"requests": new["requests"]}})


def _memory(of: Changed) -> Iterator[Edit]:
    def resources(memory: Mapping[str, Any]) -> dict[str, Any]:
        sizes = {key: memory.get(name) for key, name in (("requests", "base"), ("limits", "limit"))}
        return {key: {"memory": size and _quantity(parse_size(str(size)))} for key, size in sizes.items()}

    yield of.container({"resources": differing(*map(resources, of.memory))})


def _quantity(size: float) -> str:
    units = ((2**30, "Gi"), (2**20, "Mi"), (10**6, "M"), (1, ""))
    return next(f"{round(size) // unit}{name}" for unit, name in units if not round(size) % unit)


def _probe(key: str, of: Changed) -> Iterator[Edit]:
    def fields(probe: Any) -> dict[str, int]:
        return {name: whole_seconds(getattr(probe, own)) for own, name in FIELDS.items() if hasattr(probe, own)}

    old, new, remarks = getattr(of.old, key), getattr(of.new, key), []
    if new is None:
        yield of.container({PROBES[key]: None})
        return
    found: dict[str, Any] = differing(fields(old), fields(new))
    if old is None or (old.endpoint is None) != (new.endpoint is None):
        port = of.origin.port or 8080
        handler = {"httpGet": {"path": "/healthz", "port": port}}
        found |= dict.fromkeys(HANDLERS if old else ()) | (
            {"tcpSocket": {"port": port}} if new.endpoint is None else handler
        )
        remarks.append(f"Check the port{' and the path' * (new.endpoint is not None)} of {PROBES[key]}: dsim guessed.")
    elif old.endpoint != new.endpoint:
        remarks.append(f"Let {PROBES[key]} ask the path of {new.endpoint or 'health'}, which dsim does not know.")
    yield of.container({PROBES[key]: found}, *remarks)


def _stop(of: Changed) -> Iterator[Edit]:
    old, new = of.old.stop or Stop(), of.new.stop or Stop()
    if old.pre_stop_s != new.pre_stop_s:
        hook = {"sleep": {"seconds": whole_seconds(new.pre_stop_s)}} | ({"exec": None} if old.pre_stop_s else {})
        remarks = ["preStop.sleep needs Kubernetes 1.30."] * bool(new.pre_stop_s)
        yield of.container({"lifecycle": {"preStop": hook if new.pre_stop_s else None}}, *remarks)
    if old.grace_s != new.grace_s:
        yield of.pod({"terminationGracePeriodSeconds": whole_seconds(new.grace_s)})


def _amount(value: int | float | None) -> int | str | None:
    """A whole number counts pods, any other is a share of them."""
    return f"{round(value * 100)}%" if isinstance(value, float) else value


def _budget(of: Changed) -> Iterator[Edit]:
    there, new = of.origin.find("PodDisruptionBudget"), of.new.disruption_budget
    spec = {"minAvailable": _amount(new.min_available), "maxUnavailable": _amount(new.max_unavailable)} if new else None
    if there:
        yield Edit(there, spec)
    elif spec and not of.origin.selector:
        raise InexpressibleError("its pods have no labels that a budget could select")
    elif spec:
        selector = {"selector": {"matchLabels": of.origin.selector}}
        yield Edit(of.origin.new("PodDisruptionBudget"), given(**spec) | selector, is_new=True)


def _autoscale(of: Changed) -> Iterator[Edit]:
    there, new = of.origin.find("HorizontalPodAutoscaler", "ScaledObject"), of.new.autoscale
    if new is None:
        yield from (Edit(name, None) for name in filter(None, [there]))
        yield from _instances(of)
        return
    kind = {"kubernetes": "HorizontalPodAutoscaler", "keda": "ScaledObject"}.get(new.name.partition("@")[0])
    if kind != (there.kind if there else "HorizontalPodAutoscaler"):
        raise InexpressibleError("dsim does not know the triggers or annotations that this autoscaler needs")
    name, write = there or of.origin.new("HorizontalPodAutoscaler"), _keda if kind == "ScaledObject" else _horizontal
    spec = differing(write(of.old.autoscale, name.api) if of.old.autoscale else {}, write(new, name.api))
    if not there:
        target = {"apiVersion": of.origin.workload.api, "kind": of.origin.workload.kind, "name": name.name}
        spec = {"scaleTargetRef": target} | spec
    remarks = ["This replaces all its metrics: add those that are not about CPU."] * bool(there and "metrics" in spec)
    yield Edit(name, spec, not there, remarks)


def _horizontal(use: Use, api: str) -> dict[str, Any]:
    params, version = use.params, api.rpartition("/")[2]
    has_others = any(params[key] for key in ("requests", "workers", "queue"))
    share, behavior = round(100 * params["cpu"]) or (0 if has_others else 80), _behavior(params["behavior"])
    found = {"minReplicas": params["min"], "maxReplicas": params["max"]}
    if version not in ("v2", "v2beta2") and (behavior or version != "v1"):
        raise InexpressibleError(f"its autoscaler is of {api}; move it to autoscaling/v2 first")
    if version == "v1":
        return found | {"targetCPUUtilizationPercentage": share}
    metric = {
        "type": "Resource",
        "resource": {"name": "cpu", "target": {"type": "Utilization", "averageUtilization": share}},
    }
    return found | ({"metrics": [metric]} if share else {}) | behavior


def _keda(use: Use, api: str) -> dict[str, Any]:
    params, behavior = use.params, _behavior(use.params["behavior"])
    found = {"minReplicaCount": params["min"], "maxReplicaCount": params["max"]}
    found |= {"pollingInterval": whole_seconds(params["polling"]), "cooldownPeriod": whole_seconds(params["cooldown"])}
    return found | ({"advanced": {"horizontalPodAutoscalerConfig": behavior}} if behavior else {})


def _behavior(behavior: Any) -> dict[str, Any]:
    found = {}
    for name, rules in (("scaleUp", behavior.scale_up), ("scaleDown", behavior.scale_down)):
        policies = [
            {"type": of.type.capitalize(), "value": of.value, "periodSeconds": whole_seconds(of.period_s)}
            for of in rules.policies or ()
        ]
        if own := given(
            stabilizationWindowSeconds=rules.window_s and whole_seconds(rules.window_s),
            policies=policies or None,
            selectPolicy=None if rules.select_policy == "max" else rules.select_policy.capitalize(),
            tolerance=None if rules.tolerance is None else str(rules.tolerance),
        ):
            found[name] = {key: int(value) if value == 0 else value for key, value in own.items()}
    return {"behavior": found} if found else {}


def strategy(origin: Origin, by: Use) -> Iterator[Edit]:
    """Of a roll-out."""
    if not by.name.startswith("kubernetes") or origin.workload.kind != "Deployment":
        raise InexpressibleError("dsim writes only the rolling update of a Deployment")
    rolling = {"maxSurge": _amount(by.params["surge"]), "maxUnavailable": _amount(by.params["unavailable"])}
    yield Edit(origin.workload, {"strategy": {"type": "RollingUpdate", "rollingUpdate": rolling}})


EDITS: dict[str, Callable[[Changed], Iterator[Edit]]] = {
    "instances": _instances,
    "cores": _cores,
    "memory": _memory,
    "stop": _stop,
    "disruption_budget": _budget,
    "autoscale": _autoscale,
    **{key: partial(_probe, key) for key in PROBES},
}
"""By the key of a service."""
UNSAID = {
    "cores": ("period",),
    "memory": ("per_request",),
    "stop": ("on_sigterm",),
    "autoscale": ("requests", "workers", "queue", "activation"),
}
"""What these leave out."""
