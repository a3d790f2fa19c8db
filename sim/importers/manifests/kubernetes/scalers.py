"""Read autoscalers and disruption budgets: HorizontalPodAutoscaler, KEDA, Knative, PodDisruptionBudget."""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from sim.importers.known import Basis, Fact, QueueConsumer, UncertainRange
from sim.importers.manifests.kubernetes.objects import (
    KubernetesObject,
    ObjectIndex,
    labels_of,
    selector_matches,
    without_none,
)
from sim.importers.manifests.kubernetes.pods import KubernetesWorkload
from sim.importers.manifests.syntax.documents import ManifestMap
from sim.importers.products import PRODUCTS

QUEUE_TARGETS = (
    *("queueLength", "lagThreshold", "listLength", "messageCount", "pendingEntriesCount", "lagCount", "streamLength"),
    *("messageCountTarget", "msgBacklogThreshold", "queueDepth", "targetQueueSize", "unprocessedEventThreshold"),
    "value",
)
"""The names that KEDA's triggers give to the backlog per replica (`pkg/scalers` at commit 8b4f083)."""
KNATIVE_MAX_SCALE = 10
"""The assumed maximum scale of a Knative service without `max-scale`."""


def add_autoscalers(workloads: Sequence[KubernetesWorkload], objects: ObjectIndex) -> None:
    by_name = {(workload.manifest.kind, *workload.manifest.key): workload for workload in workloads}
    for scaler in objects.of_kind("HorizontalPodAutoscaler", "ScaledObject"):
        target = scaler.spec.map("scaleTargetRef") or scaler.spec.map("scaleRef")
        kind, name = target.text("kind") or "Deployment", target.text("name") or target.text("deploymentName")
        if not (workload := by_name.get((kind, scaler.namespace, name))):
            objects.warnings.append(
                f"{scaler.where}: {scaler.title} scales {kind} {name}, which is not in these files."
            )
            continue
        workload.beside.append(scaler)
        if found := (_keda_settings if scaler.kind == "ScaledObject" else _hpa_settings)(scaler, workload, objects):
            _set_autoscaler(workload, found, scaler.where)
    for workload in workloads:
        if workload.manifest.kind == "ScaledJob":
            _approximate_scaled_job(workload, objects)
        elif workload.manifest.kind == "KnativeService":
            _set_autoscaler(workload, _knative_settings(workload, objects), workload.manifest.where)
            if most := objects.count(workload.pod, "containerConcurrency"):
                why = workload.pod.where("containerConcurrency")
                workload.part.keys["concurrency"] = Fact({"threads": {"workers": most}}, why)
            if objects.count(workload.pod, "timeoutSeconds"):
                timeout = objects.seconds(workload.pod, "timeoutSeconds")
                workload.part.called["timeout"] = Fact(timeout, workload.pod.where("timeoutSeconds"))


def _approximate_scaled_job(workload: KubernetesWorkload, objects: ObjectIndex) -> None:
    """Model the jobs of a ScaledJob as workers. Source: "ScaledJob specification" of KEDA 2.17."""
    job = workload.manifest
    most = objects.count(job.spec, "maxReplicaCount") or 100
    polling_s = objects.count(job.spec, "pollingInterval") or 30
    _set_autoscaler(workload, _keda_settings(job, workload, objects), job.where)
    consumer = workload.part.consumer or QueueConsumer(Fact("", ""))
    workload.part.consumer = replace(
        consumer, concurrency=consumer.concurrency or Fact(1, "One message at a time was assumed", Basis.ASSUMED)
    )
    workload.part.unknowns["batch"] = UncertainRange(
        {"size": 1, "wait": "0s", "takes": f"{polling_s}s"},
        None,
        f"whether a job of {workload.part.name} exits after one message",
        "its traces",
    )
    objects.warnings.append(
        f"{job.where}: {job.title} is modelled as workers that keep running. KEDA starts at most {most} jobs every "
        f"{polling_s} s; if each job handles one message, the capacity is at most {most / polling_s:.3g}/s."
    )


def _set_autoscaler(workload: KubernetesWorkload, scaler: dict[str, dict[str, Any]], why: str) -> None:
    """Set a workload's autoscaler, whose bounds override `replicas`."""
    keys, (bounds,) = workload.part.keys, scaler.values()
    count = min(max(workload.count, bounds.get("min", 1), 1), bounds["max"])
    if count != workload.count:
        keys["instances"] = Fact(count, f"{why}: the initial size of its autoscaler")
    if bounds.get("min", 1 if "kubernetes" in scaler else 0) < bounds["max"]:
        keys["autoscale"] = Fact(scaler, why)


def _hpa_settings(
    scaler: KubernetesObject, workload: KubernetesWorkload, objects: ObjectIndex
) -> dict[str, dict[str, Any]] | None:
    spec = scaler.spec
    found = without_none(min=objects.count(spec, "minReplicas"), max=objects.count(spec, "maxReplicas") or None)
    old = objects.count(spec, "targetCPUUtilizationPercentage")
    old = old or objects.count(spec.map("cpuUtilization"), "targetPercentage")
    is_default = old or not spec.maps("metrics")
    targets = _pod_cpu_target(old or 80, scaler, workload, objects) if is_default else {}
    for metric in spec.maps("metrics"):
        targets |= _metric_target(metric, scaler, workload, objects)
    if "max" not in found:
        objects.warnings.append(f"{scaler.where}: {scaler.title} has no maxReplicas; left out.")
        return None
    if not targets:
        return {"kubernetes": dict.fromkeys(("min", "max"), max(found.get("min", 1), 1))}
    return {"kubernetes": found | targets | _read_hpa_behavior(spec, objects)}


def _pod_cpu_target(
    percentage: int, scaler: KubernetesObject, workload: KubernetesWorkload, objects: ObjectIndex
) -> dict[str, Any]:
    """Convert a target utilization of the whole pod's CPU request into one of the main container's request.

    The sidecars are taken to be idle. If a container has no request, the autoscaler fails, and there is no target.
    """
    own, others, name = workload.requested_cores, workload.sidecar_cores, workload.part.name
    if not own or others is None:
        lacking = f"a sidecar of {name}" if own else name
        text = f"{scaler.title} targets a share of the CPU request, but {lacking} has none, so it never scales"
        objects.warnings.append(f"{scaler.where}: {text}.")
        return {}
    if others:
        workload.part.remarks.append(
            f"its CPU target is {percentage}% of the {round(1000 * (own + others))}m that the whole pod requests, "
            "with idle sidecars"
        )
    return {"cpu": f"{round(percentage * (own + others) / own)}%"}


def _metric_target(
    metric: ManifestMap, scaler: KubernetesObject, workload: KubernetesWorkload, objects: ObjectIndex
) -> dict[str, Any]:
    """Return the target of one HPA metric, in `autoscaling/v2` or in `v2beta1` (with `targetAverageUtilization`)."""
    kind = metric.text("type")
    body = metric.map(kind[:1].lower() + kind[1:])
    name = body.text("name") or body.text("metricName") or body.map("metric").text("name")
    share = objects.count(body.map("target"), "averageUtilization") or objects.count(body, "targetAverageUtilization")
    mean = objects.quantity(body.map("target"), "averageValue") or objects.quantity(body, "targetAverageValue")
    if body.text("container") not in ("", workload.main.text("name")):
        name = f"the {name} of a sidecar"
    elif name == "cpu" and share and kind != "ContainerResource":
        return _pod_cpu_target(share, scaler, workload, objects)
    elif name == "cpu" and (share or mean) and workload.requested_cores:
        return {"cpu": f"{share or round(100 * (mean or 0.0) / workload.requested_cores)}%"}
    if mean and any(word in name.lower() for word in ("requests", "rps", "qps")):
        return {"requests": f"{mean:g}/s"}
    if mean and any(word in name.lower() for word in ("queue", "messages", "lag", "backlog")):
        return {"queue": max(round(mean), 1)}
    objects.warnings.append(f"{metric.where()}: dsim cannot scale {workload.part.name} by {name or kind}; left out.")
    return {}


def _read_hpa_behavior(spec: ManifestMap, objects: ObjectIndex) -> dict[str, Any]:
    found = {}
    for key, name in (("scale_up", "scaleUp"), ("scale_down", "scaleDown")):
        rules = spec.map("behavior", name)
        policies = [
            without_none(
                type=policy.text("type").lower(),
                value=objects.count(policy, "value"),
                period=objects.seconds(policy, "periodSeconds"),
            )
            for policy in rules.maps("policies")
        ]
        if own := without_none(
            window=objects.seconds(rules, "stabilizationWindowSeconds"),
            policies=policies or None,
            select_policy=rules.text("selectPolicy").lower() or None,
            tolerance=objects.quantity(rules, "tolerance"),
        ):
            found[key] = own
    return {"behavior": found} if found else {}


def _keda_settings(
    scaler: KubernetesObject, workload: KubernetesWorkload, objects: ObjectIndex
) -> dict[str, dict[str, Any]]:
    """Return the autoscaler for a ScaledObject of KEDA 2.17. With a CPU trigger it is a plain HPA."""
    spec = scaler.spec
    found = {"min": objects.count(spec, "minReplicaCount") or 0, "max": objects.count(spec, "maxReplicaCount") or 100}
    behavior = _read_hpa_behavior(spec.map("advanced", "horizontalPodAutoscalerConfig"), objects)
    if len(spec.maps("triggers")) > 1:
        objects.warnings.append(f"{spec.where('triggers')}: only the first CPU or queue trigger is read.")
    for trigger in spec.maps("triggers"):
        kind, body = trigger.text("type"), trigger.map("metadata")
        if kind == "cpu" and (target := _keda_cpu_target(trigger, scaler, workload, objects)):
            return {"kubernetes": found | {"min": max(found["min"], 1)} | target | behavior}
        key = next((key for key in QUEUE_TARGETS if key in body), "")
        default = PRODUCTS["keda_targets"].get(kind)
        if default or body.text("mode") == "QueueLength" or key not in ("", "value") or (not key and "topic" in body):
            own = without_none(
                queue=objects.count(body, key) or default or (10 if "topic" in body else 5),
                activation=objects.count(body, next((name for name in body if name.startswith("activation")), "")),
                polling=objects.seconds(spec, "pollingInterval"),
                cooldown=objects.seconds(spec, "cooldownPeriod"),
            )
            return {"keda": found | own | behavior}
    objects.warnings.append(
        f"{scaler.where}: {scaler.title} has no CPU or queue trigger that dsim reads; a fixed size is assumed."
    )
    return {"kubernetes": dict.fromkeys(("min", "max"), max(found["min"], workload.count))}


def _keda_cpu_target(
    trigger: ManifestMap, scaler: KubernetesObject, workload: KubernetesWorkload, objects: ObjectIndex
) -> dict[str, Any]:
    """Return the target of a CPU trigger, whose `value` is a percentage or, with `AverageValue`, a number of cores."""
    body, own = trigger.map("metadata"), workload.requested_cores
    if "AverageValue" in (trigger.text("metricType"), body.text("type")):
        cores = objects.quantity(body, "value")
        return {"cpu": f"{round(100 * cores / own)}%"} if cores and own else {}
    share = objects.count(body, "value")
    if body.text("containerName"):
        return (
            {"cpu": f"{share}%"} if share and own and body.text("containerName") == workload.main.text("name") else {}
        )
    return _pod_cpu_target(share, scaler, workload, objects) if share else {}


def _knative_settings(workload: KubernetesWorkload, objects: ObjectIndex) -> dict[str, dict[str, Any]]:
    """Return the autoscaler of a Knative service: a plain HPA for `cpu`. `containerConcurrency` caps the target."""
    notes = workload.template.map("metadata", "annotations")

    def number(*names: str) -> int | None:
        return next(filter(None, (objects.count(notes, f"autoscaling.knative.dev/{name}") for name in names)), None)

    metric, least, target = (
        notes.text("autoscaling.knative.dev/metric"),
        number("min-scale", "minScale"),
        number("target"),
    )
    bounds = without_none(min=least, max=number("max-scale", "maxScale") or max(KNATIVE_MAX_SCALE, 2 * (least or 0)))
    if metric in ("cpu", "memory"):
        if metric == "cpu" and "cores" in workload.part.keys:
            return {"kubernetes": bounds | {"cpu": f"{target or 80}%"}}
        objects.warnings.append(
            f"{workload.manifest.where}: {workload.part.name} does not scale: it has no target of CPU with a request."
        )
        return {"kubernetes": dict.fromkeys(("min", "max"), least or 1)}
    hard = None if metric == "rps" else objects.count(workload.pod, "containerConcurrency")
    share = number("target-utilization-percentage", "targetUtilizationPercentage")
    own = without_none(
        target=min(filter(None, (target, hard)), default=None),
        utilization=share and f"{share}%",
        window=objects.time(notes, "autoscaling.knative.dev/window"),
        scale_down_delay=objects.time(notes, "autoscaling.knative.dev/scale-down-delay"),
    )
    return {"knative": without_none(metric="rps" if metric == "rps" else None) | bounds | own}


def add_disruption_budgets(workloads: Sequence[KubernetesWorkload], objects: ObjectIndex) -> None:
    labelled: dict[tuple[str, ...], list[KubernetesWorkload]] = defaultdict(list)
    for workload in workloads:
        for label in ((), *workload.labels.items()):
            labelled[workload.manifest.namespace, *label].append(workload)
    for manifest in objects.of_kind("PodDisruptionBudget"):
        selector = manifest.spec.get("selector")
        wanted = ((), *labels_of(manifest.spec.map("selector", "matchLabels")).items())
        near = min((labelled[manifest.namespace, *label] for label in wanted), key=len)
        covered = [
            workload
            for workload in near
            if isinstance(selector, ManifestMap) and selector_matches(selector, workload.labels)
        ]
        least, most = (objects.count_or_share(manifest.spec, key) for key in ("minAvailable", "maxUnavailable"))
        if not covered:
            objects.warnings.append(f"{manifest.where}: {manifest.title} selects no pod in these files.")
        why = manifest.where + (f"; its part of a budget for {len(covered)} workloads" if len(covered) > 1 else "")
        for workload in covered if (least, most) != (None, None) else ():
            workload.beside.append(manifest)
            others = sum(other.count for other in covered) - workload.count
            own = max(least - others, 0) if isinstance(least, int) else least
            workload.part.keys["disruption_budget"] = Fact(without_none(min_available=own, max_unavailable=most), why)
