"""The remedies that follow from an observation alone. Each function yields its values, the mildest first."""

import math
from collections.abc import Iterator, Mapping
from typing import Any

from sim.accounting.account import Account
from sim.accounting.holders import main_holder
from sim.accounting.mechanisms.machines import more_instances
from sim.accounting.mechanisms.retries import changed_retry
from sim.accounting.phrases import calls, names
from sim.accounting.resource import HELD, Relaxation
from sim.accounting.settings import Edge, called_services, change_parameters, unused_name
from sim.accounting.timers import round_duration
from sim.answer.why.groups import UNREACHABLE, Group
from sim.core.units import parse_duration
from sim.scenario.variants.shards import group_of
from sim.search.causes.free_changes import FREE_CHANGES

READS = ("get", "read", "read_stale", "read_nearest", "get_stale", "get_consistent")
BROKEN = (*UNREACHABLE, "fails")


def _calls_to(account: Account, group: Group) -> list[Edge]:
    pairs = {(path[-2], group_of(account.tree, path[-1])) for path in group.paths}
    return [edge for edge in account.edges if (edge.client, group_of(account.tree, edge.to.service)) in pairs]


def _writes(account: Account, edges: list[Edge]) -> bool:
    """Return whether these calls can change a store or have an effect, so that they must happen exactly once."""
    below = set[str]().union(*(account.downstream(edge.to.service) for edge in edges))
    reached = (edge.to for edge in (*edges, *(edge for edge in account.edges if edge.client in below)))
    changing = {name for name, _ in account.steps("effect", "transaction", "lock", "guard")}
    return bool(below & changing) or any(to.service in account.form.stores and to.name not in READS for to in reached)


def _has_healthy_instances(account: Account, group: Group) -> bool:
    """Return whether a fault has left a service with instances that harmed no requests."""
    count = len(account.instances(group.places[0])) if group.places[0] in account.form.services else 0
    return 0 < len(group.culprit.requests_by_instance) < count


def retry_budget(account: Account, group: Group) -> Iterator[Relaxation]:
    above = [edge for edge in account.edges if group.places[0] in account.downstream(edge.to.service)]
    busy = [edge for edge in above if account.attempts([edge], "started") > 1.02 * account.call_count([edge])]
    if busy and account.saturation(*group.places, group.queued_at) >= HELD:
        retried, hedged = [one for one in busy if one.policy.retry], [one for one in busy if not one.policy.retry]
        changes = account.calls.change(retried, "retry", lambda edge: changed_retry(account, edge, {"budget": "grpc"}))
        changes |= account.calls.change(hedged, "hedge", {"after": _hedge_delay(account, hedged), "budget": "envoy"})
        yield Relaxation(f"a {'retry' if retried else 'hedging'} budget for {calls(busy)}", changes)


def _hedge_delay(account: Account, edges: list[Edge]) -> str:
    """Return the p95 of the calls, which a fault may have raised at most to five times their median."""
    latencies = (one.latency for one in account.call_scopes(edges) if len(one.latency.bins))
    usual_s = max((min(one.quantile_s(0.95), 5 * one.quantile_s(0.5)) for one in latencies), default=0.0)
    return round_duration(max(usual_s, 0.01), math.ceil)


def hedge(account: Account, group: Group) -> Iterator[Relaxation]:
    edges, place = [edge for edge in _calls_to(account, group) if edge.section == "services"], group.places[0]
    is_idle = (
        place in account.form.services and len(account.instances(place)) > 1 and account.mean_saturation(place) < 0.6
    )
    if edges and is_idle and group.how in ("work", "queue") and not _writes(account, edges):
        policy = {"after": _hedge_delay(account, edges), "attempts": 2}
        text = f"a hedged request to {group_of(account.tree, place)} after {policy['after']}"
        yield Relaxation(text, account.calls.change(edges, "hedge", policy))


def health_checks(account: Account, group: Group) -> Iterator[Relaxation]:
    edges = [edge for edge in _calls_to(account, group) if not edge.policy.filters.get("eject")]
    if edges and group.how in BROKEN and _has_healthy_instances(account, group):
        changes = account.calls.change_widely(edges, "eject", {"envoy": {"share": "50%"}})
        yield Relaxation(f"outlier ejection for {names(group.places)}", changes)


def retry(account: Account, group: Group) -> Iterator[Relaxation]:
    edges = [edge for edge in _calls_to(account, group) if not edge.policy.retry]
    if edges and group.how in BROKEN and _has_healthy_instances(account, group) and not _writes(account, edges):
        changes = account.calls.change_widely(edges, "retry", {"attempts": 3, "server": "untried"})
        yield Relaxation(f"retries at another instance of {names(group.places)}", changes)


def bulkhead(account: Account, group: Group) -> Iterator[Relaxation]:
    owner = group.queued_at or group.places[0]
    if account.workers.get(owner, 0.0) >= HELD and owner in account.form.services:
        (endpoint, callee), workers = main_holder(account, owner), account.outline.service(owner).workers or 1
        edges = [edge for edge in account.edges if (edge.client, edge.to.service) == (owner, callee)]
        if edges and callee != owner and (endpoint or (owner, callee) in account.outline.dispensable):
            for size in (math.ceil(workers / 2), math.ceil(workers / 4)):
                limit = account.calls.change(edges, "limit", {"fixed": {"concurrent": size}})
                yield Relaxation(f"a bulkhead of {size:,} for {calls(edges)}", limit)
            yield Relaxation(f"a circuit breaker for {calls(edges)}", account.calls.change(edges, "breaker", "hystrix"))
        elif callers := [edge for edge in account.edges if str(edge.to) == endpoint]:
            size = math.ceil(workers * len(account.instances(owner)) / 2 / len(callers))
            limit = account.calls.change(callers, "limit", {"fixed": {"concurrent": size}})
            yield Relaxation(f"a bulkhead of {size:,} for calls to {endpoint}", limit)


def shield(account: Account, group: Group) -> Iterator[Relaxation]:
    for edge in _calls_to(account, group):
        cache, name = account.calls.written(edge, "cache"), unused_name(account.tree, "shield")
        if not isinstance(cache, Mapping) or edge.section != "services":
            continue
        steps = [one for owner, one in account.steps("call") if owner == edge.client and one.body == edge.to.service]
        if "shared" in cache and "ttl" in cache["shared"] and group.how in BROKEN:
            stale = account.calls.change_parameters([edge], "cache", {"stale_if_error": "10min"})
            yield Relaxation(f"stale entries served while {edge.to.service} fails", stale)
        elif "local" in cache and steps and len(account.instances(edge.client)) > 2 and group.how not in BROKEN:
            changes: dict[str, Any] = {
                f"services.{name}": {"instances": 2, "steps": [{**steps[0].step, "cache": cache}]}
            }
            changes |= {one.key: {**one.step, "call": name, "cache": cache, "balance": "maglev"} for one in steps}
            yield Relaxation(f"a shield cache between {edge.client} and {edge.to.service}", changes)


def read_replicas(account: Account, group: Group) -> Iterator[Relaxation]:
    name = group_of(account.tree, group.places[0])
    if getattr(account.form.stores.get(group.places[0]), "replicas", 0) and account.cpu.get(group.places[0], 0) >= HELD:
        blocks = tuple(f"{step.key}." for _, step in account.steps("lock", "transaction", "idempotent"))
        reads = (
            one for _, one in account.steps("call") if one.body == f"{name}.read" and not one.key.startswith(blocks)
        )
        yield Relaxation(
            f"reads from the replicas of {name}", {f"{one.key}.call": f"{name}.read_stale" for one in reads}
        )


def scale_out(account: Account, group: Group) -> Iterator[Relaxation]:
    name = group.places[0]
    if name in account.form.services and account.saturation(name) >= HELD and not main_holder(account, name)[1]:
        yield from (
            more_instances(account, name, factor)
            for factor in ((2,) if account.has_harmful_fault else (2, 4))
            if group.how in ("queue", "work", "shed")
        )


def safe_rollout(account: Account, group: Group) -> Iterator[Relaxation]:
    for name, rollout in account.tree.get("rollouts", {}).items():
        if rollout["service"] not in group.places or "flagger" in str(written := rollout.get("by", "kubernetes")):
            continue
        if group.how == "unavailable":
            patient = change_parameters(f"rollouts.{name}.by", written, {"min_ready": "1min"})
            if parse_duration(rollout["at"]) + 90.0 < account.model.run.duration_s:  # else the run hides the outcome
                yield Relaxation("old instances kept until the new ones have been ready for a minute", patient)
        elif rollout.get("change"):
            checks = ["errors < 1%", f"p99 < {round_duration(account._patience_s)}"]
            strategy = {"flagger": {"step": "10%", "max": "50%", "interval": "10s", "while": checks}}
            yield Relaxation(
                f"a canary for “{name}” that is rolled back if it fails", {f"rollouts.{name}.by": strategy}
            )


def optional_call(account: Account, group: Group) -> Iterator[Relaxation]:
    edges, changes = _calls_to(account, group), dict[str, Any]()
    for name, step in account.steps("call") if len(group.places) <= 1 else ():
        own = [edge for edge in edges if edge.client == name and step.body in (str(edge.to), edge.to.service)]
        store = account.form.stores.get(group.places[0])
        is_extra = "memory" in store.parameters if store else len(set(called_services(list(step.siblings)))) > 1
        if own and is_extra and not _writes(account, own) and not step.step.get("optional"):
            timeout = round_duration(min(account._patience_s / 4, own[0].policy.attempt_limit_s or math.inf))
            changes |= {f"{step.key}.optional": True} | (
                {} if group.how == "dead" else {f"{step.key}.timeout": timeout}
            )
    yield Relaxation(f"optional {calls(edges)}" if changes else "", changes)


PROPOSALS = {
    **FREE_CHANGES,
    "retry budget": retry_budget,
    "shield": shield,
    "safe rollout": safe_rollout,
    "bulkhead": bulkhead,
    "health checks": health_checks,
    "retry": retry,
    "hedge": hedge,
    "read replicas": read_replicas,
    "more instances": scale_out,
    "optional call": optional_call,
}
FOR_FAULTS = ("health checks", "retry", "optional call")
"""The proposals that apply only after a fault."""
DEFENCES = ("slow failure detection", "stale registry view", "no redundancy", "placement", "unbounded queue")
"""The mechanisms on a chain whose remedies are tried after a trigger, even if no rerun has confirmed them."""
