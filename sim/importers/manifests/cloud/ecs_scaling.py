"""Approximate the target tracking of an ECS service with the Horizontal Pod Autoscaler.

Source: `TargetTrackingScalingPolicyConfiguration` in the API reference of Application Auto Scaling. The CPU target is
assumed to be a share of the task's CPU. The delay of CloudWatch's alarms and the scale-out cooldown are not modelled.
"""

import re
from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import Any

from sim.importers.known import Basis, Fact, SystemPart
from sim.importers.manifests.syntax.config_syntax import normalized

DEFAULT_COOLDOWN_S = 300


def add_autoscaler(
    parts: Iterable[SystemPart], target: Mapping[str, Any], policies: Iterable[Mapping[str, Any]], where: str
) -> list[str]:
    """Give each application of a task its autoscaler, and return notes on what was approximated or left out."""
    bounds, flat_policies, notes = _flattened(target), list(map(_flattened, policies)), list[str]()
    least, most = max(round(_number(bounds, "mincapacity")), 1), round(_number(bounds, "maxcapacity"))
    if most < least:
        return [f"Not read: {where}, which has no valid maximum capacity."]
    for part in (part for part in parts if part.role in ("service", "proxy")):
        if not least <= (count := part.keys["instances"].value) <= most:
            part.keys["instances"] = Fact(min(max(count, least), most), f"{where}: the initial size of its autoscaler")
        metrics = [_metric_target(part, policy) for policy in flat_policies]
        if not metrics or not all(metrics):
            notes.append(f"Not read: the scaling of {part.name} other than by a target for CPU or requests.")
        if any(metrics) and least < most:
            settings: dict[str, Any] = {"min": least, "max": most} | {
                key: value for metric in metrics for key, value in metric.items()
            }
            used = [policy for policy, metric in zip(flat_policies, metrics, strict=True) if metric]
            settings["behavior"] = {"scale_down": _scale_down(used)}
            part.keys["autoscale"] = Fact(
                {"kubernetes": settings}, f"{where}: approximates target tracking", Basis.GUESSED
            )
            notes.append(f"Kubernetes' autoscaler stands for the target tracking of {part.name}; ECS may react later.")
    return notes


def _flattened(settings: Mapping[str, Any]) -> dict[str, str]:
    """Return the values at any depth, under names that are the same for Terraform and for the API."""
    found = dict[str, str]()
    for key, value in settings.items():
        for item in value if isinstance(value, list) else [value]:
            found |= _flattened(item) if isinstance(item, Mapping) else {normalized(key): str(item).lower()}
    return found


def _number(settings: Mapping[str, str], key: str, default: float = 0.0) -> float:
    return float(settings[key]) if re.fullmatch(r"[0-9]{1,7}(\.[0-9]+)?", settings.get(key, "")) else default


def _metric_target(part: SystemPart, policy: Mapping[str, str]) -> dict[str, str]:
    """Return a policy's target. For a CPU target, a part without a CPU request gets its limit as one."""
    metric, value = policy.get("predefinedmetrictype"), _number(policy, "targetvalue")
    if value and metric == "albrequestcountpertarget":  # counted per minute
        return {"requests": f"{value / 60:g}/s"}
    if value and metric == "ecsserviceaveragecpuutilization" and (cores := part.keys.get("cores")):
        whole = cores.value.get("limit") or cores.value["request"]
        part.keys["cores"] = replace(cores, value={"request": whole} | cores.value)
        return {"cpu": f"{value * whole / (cores.value.get('request') or whole):g}%"} if whole else {}
    return {}


def _scale_down(policies: list[dict[str, str]]) -> dict[str, str]:
    cooldowns_s = [
        _number(policy, "scaleincooldown", DEFAULT_COOLDOWN_S)
        for policy in policies
        if policy.get("disablescalein") != "true"
    ]
    return {"window": f"{max(cooldowns_s):.0f}s"} if cooldowns_s else {"select_policy": "disabled"}
