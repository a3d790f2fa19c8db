"""The CPU time that a scenario declares for the requests of a service. It divides the use of cores among flows."""

import math
from collections import defaultdict
from collections.abc import Iterable, Mapping
from statistics import fmean
from typing import Any

from sim.core.distributions.base import DISTRIBUTIONS
from sim.core.errors import DsimError

WITHOUT_CPU = ("io", "call", "cached", "protected_cached", "send_off", "replicate", "begin_write", "track_version")


def cpu_demands(service: Mapping[str, Any], speeds: Mapping[str, float]) -> dict[str, float]:
    """Return the mean CPU time per request, in core-seconds, of each endpoint of a service given as plain data; nan
    where it is not a plain sum over the steps."""
    speed = {speeds[place["node"]] for place in service["instances"]}
    has_batches = any(entry.get("how", entry).get("batch") for entry in service.get("consumes", ()))
    if len(speed) != 1 or service.get("slowdown") or service.get("version") or has_batches:
        return {}
    return {
        f"{service['name']}.{endpoint['name']}": sum(map(_step_cpu_s, endpoint["steps"])) / min(speed)
        for endpoint in service["endpoints"]
    }


def costed_endpoints(calls: Iterable[tuple[str, Mapping[str, Any]]]) -> set[str]:
    """Return the endpoints whose CPU time depends on the call (`server_cpu`), given (caller, call) as plain data."""
    found = set()
    for call in (call for _, call in calls if "server_cpu" in call["policy"]):
        for target in filter(None, (call, call["policy"]["mirror"])):
            services = dict(target.get("shards", ())) or [target["service"]]
            found |= {f"{service}.{target['endpoint']}" for service in services}
    return found


def cpu_by_call(
    services: Iterable[Mapping[str, Any]], calls: Iterable[tuple[str, Mapping[str, Any]]], costed: set[str]
) -> dict[tuple[str, str], float]:
    """Return the mean CPU time of the `costed` endpoints by (calling endpoint, endpoint), given (caller, call)."""
    steps = {f"{service['name']}.{one['name']}": one["steps"] for service in services for one in service["endpoints"]}
    times_s = defaultdict[tuple[str, str], list[float]](list)
    for caller, call in calls:
        work = call["policy"].get("server_cpu")
        for service in dict(call.get("shards", ())) or [call["service"]]:
            if (callee := f"{service}.{call['endpoint']}") in costed:
                own_steps = [{"cpu": {"work": work}}] if work else steps[callee]
                times_s[caller, callee].append(sum(map(_step_cpu_s, own_steps)))
    return {ends: fmean(own) for ends, own in times_s.items()}


def _step_cpu_s(step: Mapping[str, Any]) -> float:
    ((kind, fields),) = step.items()
    if kind != "cpu":
        if kind == "parallel":
            return math.nan if any(_step_cpu_s(inner) for branch in fields["branches"] for inner in branch) else 0.0
        return 0.0 if kind in WITHOUT_CPU else math.nan
    try:
        ((name, written),) = fields["work"].items()
        distribution = DISTRIBUTIONS[name]
        values = {
            parameter.attribute or key: written[f"{key}_s"] if f"{key}_s" in written else written[key]
            for key, parameter in distribution.parameters.items()
        }
        return float(distribution(**values).mean())
    except AttributeError, DsimError, KeyError, TypeError, ValueError:  # distributions with tables, or made of others
        return math.nan
