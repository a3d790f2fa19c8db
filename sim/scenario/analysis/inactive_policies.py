"""Find the policies that have no effect in this system, each with the reason."""

from collections.abc import Iterator

import numpy as np

from sim.core.numbers import format_configured_duration
from sim.model import CallPolicy, Model
from sim.model.balancing import POLICIES
from sim.model.filters import FILTERS
from sim.model.limits.limit_req import KEY
from sim.model.steps.step import calls_in
from sim.scenario.analysis.handlers import AnalysedCallEdge
from sim.scenario.analysis.traffic import TrafficFlows

NO_KEY = "no request has a key; write e.g. key: zipf(10000) in traffic"


def inactive_policies(model: Model, traffic: TrafficFlows, rates_per_s: np.ndarray) -> tuple[str, ...]:
    """Return a sentence for each policy that never acts. `rates_per_s` are the rates of the sources."""
    keyed = np.array([source.has_keys for source in model.sources])
    count = {service.name: len(service.instances) for service in model.services}
    found: dict[str, None] = {}
    for number, edge in enumerate(traffic.edges):
        per_s = np.nan_to_num(traffic.attempts_per_request(number) * rates_per_s, posinf=0.0)
        if per_s.sum() > 0.0:
            each = per_s.sum() / count.get(edge.client, 1)
            for reason in _inactive_call_policies(edge, count[edge.service], each, bool(per_s[keyed].any())):
                found[f"{edge.caller} → {edge.service}.{edge.endpoint}: {reason}."] = None
    return (*found, *_inactive_limits(model, traffic))


def _inactive_call_policies(edge: AnalysedCallEdge, servers: int, each_per_s: float, has_keys: bool) -> Iterator[str]:
    """Yield the reasons why the policies of one caller-callee pair never take effect. `each_per_s` is the call rate of
    each client."""
    policy = edge.policy
    for stage, uses in policy.filters.items():
        for use in uses:
            reason = FILTERS[stage][use.name].idles(use.params, servers, each_per_s)
            if stage == "stick" and not has_keys:
                reason = NO_KEY
            name = stage if stage == use.name else f"{stage}: {use.name}"
            if reason:
                yield f"{name} never acts: {reason}"
            elif stage == "hedge" and servers == 1:
                yield f"{name} cannot help: there is only one server, which gets all copies"
            elif stage == "hedge" and (ends := _why_hedge_is_too_late(policy, use.params["after"])):
                yield f"{name} sends no copy of slow requests: {ends}"
    yield from _overridden_hedge_keys(policy)
    if servers > 1 and not has_keys and POLICIES[policy.balance.policy].goes_by_key():
        yield f"balance: {policy.balance.policy} picks at random: {NO_KEY}"
    if policy.timeout_s is not None and policy.deadline_s is not None and policy.deadline_s < policy.timeout_s:
        timeout, deadline = format_configured_duration(policy.timeout_s), format_configured_duration(policy.deadline_s)
        yield f"the timeout of {timeout} never fires: the deadline of {deadline} ends the call first"
    elif policy.timeout_s is not None and policy.timeout_s > (policy.total_timeout_s or policy.timeout_s):
        yield f"the timeout of {format_configured_duration(policy.timeout_s)} never fires: total_timeout is shorter"
    if policy.timeout_s and policy.read_timeout_s and policy.timeout_s <= policy.read_timeout_s:
        timeout = format_configured_duration(policy.timeout_s)
        yield f"read_timeout never fires: the timeout of {timeout} ends each attempt first"


def _overridden_hedge_keys(policy: CallPolicy) -> Iterator[str]:
    """Yield a sentence for each key of `hedge` that `retry` overrides."""
    if policy.retry is None:
        return
    for use in policy.filters.get("hedge", ()):
        declared = FILTERS["hedge"][use.name].parameters
        given = {key: value for key, value in use.params.items() if value != declared[key].default}
        if given.get("attempts", 0) > policy.retry.attempts:
            yield f"hedge.attempts is never reached: retry allows {policy.retry.attempts} attempts, including copies"
        if set(given.get("on", policy.retry.on)) != set(policy.retry.on):
            yield "hedge.on never acts: retry.on says which failures are retried"


def _why_hedge_is_too_late(policy: CallPolicy, after_s: float) -> str:
    """Return why no request lasts until the hedge delay, or "" if some may."""
    for name, limit_s in policy.time_limits.items():
        if name != "read_timeout" and after_s >= limit_s:
            sooner = format_configured_duration(limit_s / 4)
            return f"the {name} of {format_configured_duration(limit_s)} ends them first; write e.g. after: {sooner}"
    return ""


def _inactive_limits(model: Model, traffic: TrafficFlows) -> Iterator[str]:
    """Yield a sentence for each limit that needs keys, deadlines or priorities that no request has."""
    policies: list[CallPolicy] = [edge.policy for edge in traffic.edges]
    policies += [call.policy for service in model.services for call in calls_in(service.steps)]  # also from Python
    has_keys = any(source.has_keys for source in model.sources)
    lacks = {
        "deadline": "" if any(policy.deadline_s for policy in policies) else "no call has a deadline",
        "priorities": ""
        if len({priority for source in model.sources for priority, _ in source.priorities}) > 1
        else "all requests have the same priority; write e.g. priority: {0: 90%, 2: 10%} in traffic",
    }
    for service in model.services:
        for limit in service.limits:
            by_key = limit.name == "limit_req" and limit.params["per"] == KEY
            if reason := NO_KEY if by_key and not has_keys else lacks.get(limit.name):
                yield f"{service.name}: limit: {limit.name} never acts: {reason}."
