"""Failure detection: clients that keep calling bad instances, or stop calling good ones."""

import math
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from sim.accounting.account import Account
from sim.accounting.culprits import CUT_OFF
from sim.accounting.measured import MeasuredResource
from sim.accounting.mechanisms.machines import is_pinned, more_instances
from sim.accounting.mechanisms.probes import probe_load
from sim.accounting.registries import change_registry
from sim.accounting.registry import mechanism
from sim.accounting.resource import (
    CONTENDED,
    INHERENT,
    POSSIBLE,
    SATURATED,
    SOURCE_OF_LOAD,
    STRUCTURAL,
    Relaxation,
    Resource,
    pressure,
)
from sim.accounting.settings import Edge, with_parameters
from sim.accounting.timers import (
    round_duration,
    setting_text,
    setting_value,
    stale_instances,
    was_leaderless,
    with_timers,
)
from sim.core.units import ascii_duration
from sim.model.steps.process import declared_calls_in
from sim.scenario.resolution.discovery import DeclaredRegistry, declared_registries, registry_kinds

DETECTION_TIMERS = (
    "ttl", "keep", "lease", "grace", "monitor", "period", "interval", "renew", "expected_renewal", "evict", "fetch",
    "response_cache", "balancer_refresh", "refresh", "poll", "cache", "operator", "endpoint_batch", "proxy_sync",
    "check_ttl", "check_heartbeat",
)  # fmt: skip
"""The parameters of registries that add to the time until clients learn of a change."""
NOTABLE = 0.03
"""The share of the harmed requests from which a service counts as affected."""
PROBES = ("health checking", "readiness probing", "the registry's health checking")
_MANY_PROBED_S = 10_000
"""The instance-seconds beyond which frequent health checks cost many times the rest of a run."""
FAST_CHECKS = {"interval": "500ms", "timeout": "500ms", "fall": 1}
_TOLERANT = {
    "outlier ejection": "envoy",
    "health checking": {"haproxy": {"interval": "5s", "timeout": "5s", "fall": 5}},
    "readiness probing": {"endpoint": "none"},
}


def shorter_timers(settings: Any, keys: Sequence[str], factor: float = 0.1) -> tuple[str, dict[str, Any]]:
    """Return a description of the longest of these timers of a registry or store, and shorter values for all."""
    values = {key: setting_value(settings, key) for key in keys if key in settings.parameters}
    timers = {key: value for key, value in values.items() if isinstance(value, float) and value > 0.0}
    shorter = {}
    for key in sorted(timers, key=lambda key: -timers[key]):
        least_s = max(settings.parameters[key].at_least or 0.0, 1.0 if timers[key] >= 4.0 else 0.0)
        direction = math.ceil if key.endswith("ttl") else math.floor  # a ttl must cover the timers that renew it
        value_s = factor * min(timers[key], 300.0)
        shorter[key] = round_duration(value_s, direction) if value_s > least_s else ascii_duration(least_s)
    return ", ".join(setting_text(settings, key) for key in list(shorter)[:2]), shorter


def _affected(account: Account, *symptoms: str) -> tuple[str, ...]:
    return tuple(name for name, _, _ in account.written_services() if account.share([name], *symptoms) >= NOTABLE)


def _partly_failed(account: Account) -> tuple[tuple[str, ...], list[Edge]]:
    """Return the services of which faults hit some instances, but not all, and the calls to them."""
    targets = {name for fault in account.outline.faults for _, name in (fault.target, *fault.takes_down)}
    hit = {
        name: [bool(targets & {at.name, at.node}) for at in one.instances]
        for name, one, _ in account.written_services()
    }
    cut_off = _affected(account, *CUT_OFF)
    found = tuple(name for name, own in hit.items() if len(own) > 1 and not all(own) and (any(own) or name in cut_off))
    return found, [edge for edge in account.edges if edge.to.service in found and not is_pinned(edge)]


@mechanism("stale registry view", "protection", keys="scenario.registry service.registry")
def registries(account: Account) -> Iterator[Resource]:
    for declared in declared_registries(account.form):
        affected = tuple(name for name in _affected(account, "dead", "silent") if name in declared.services)
        if affected and declared.written:
            yield from _stale_view(account, declared, affected)


def _stale_view(account: Account, declared: DeclaredRegistry, affected: tuple[str, ...]) -> Iterator[Resource]:
    registry: Any = declared.settings
    timers, shorter = shorter_timers(registry, [key for key in DETECTION_TIMERS if key not in registry._unused_timers])
    if getattr(registry, "self_preservation", False):
        shorter["self_preservation"] = False
    if "health" in registry.parameters and not (registry.health and registry.health.interval_s <= 2.0):
        shorter["health"] = {"haproxy": FAST_CHECKS}
    written = declared.written[declared.at]
    (tuned,) = with_parameters(written, {}).values()
    if getattr(registry, "dns", None) and registry.dns.ttl_s > 1.0:
        others = {key: value for key, value in tuned["dns"].items() if key != "service_ttl"}
        shorter["dns"] = others | shorter_timers(registry.dns, ["ttl"])[1]
    first = [key for key in shorter if key in tuned or key == "keep"][:1]
    dead, stale_s = stale_instances(account, affected)
    had_no_leader = was_leaderless(account, declared.name)
    drains_s = [account.services[name].serves_on_s for name in affected if account.events(name, "stopping")]
    priority = CONTENDED if any(len(account.instances(name)) > 1 for name in affected) else INHERENT
    edges = [edge for edge in account.edges if edge.to.service in affected and not edge.policy.health]
    bypasses = _client_side_detection(account, edges) if dead and priority == CONTENDED else []
    if timers:
        change = partial(change_registry, account, declared)
        shorter |= {"keep": "ttl"} if "keep" in shorter else {}
        if any(drains_s) and stale_s > max(2 * max(drains_s), 10.0):  # no usual drain outlasts such a view
            priority = SOURCE_OF_LOAD + POSSIBLE
        slow = MeasuredResource(affected, [], priority, "registry")
        slow = (
            replace(slow, priority=INHERENT) if had_no_leader and bypasses else slow
        )  # no timer helps without a leader
        yield with_timers(slow, {key: shorter[key] for key in (*first, *shorter)}, change)
    if bypasses:
        yield MeasuredResource(affected, bypasses, (CONTENDED + SATURATED) / 2, "clients of the registry")


@mechanism("lease expiry")
def _expired_leases(account: Account) -> Iterator[Resource]:
    for declared in (one for one in declared_registries(account.form) if one.written):
        key = next((key for key in ("grace", "lease", "ttl") if key in declared.settings.parameters), "")
        services = (name for name in declared.services if name in account.services)
        live = tuple(
            one for one in services if account.events(one, "expired", "evicted") > account.events(one, "down", "off")
        )
        if key and live and not declared.settings.looks_up_names:
            silences_s = [
                end_s - start_s for run in account.runs for _, start_s, end_s in run.faults if end_s < run.end_s
            ]
            lease = round_duration(min(2 * max([setting_value(declared.settings, key), *silences_s]), 300.0), math.ceil)
            longer = Relaxation(f"{key}: {lease} in {declared.name}", change_registry(account, declared, {key: lease}))
            yield MeasuredResource(live, [longer], SOURCE_OF_LOAD + POSSIBLE, declared.name)


def _client_side_detection(account: Account, edges: Sequence[Edge]) -> list[Relaxation]:
    """Return the ways in which callers can avoid a bad instance by themselves, the cheaper to simulate first."""
    probed = sum(len(account.instances(edge.to.service)) for edge in edges)
    ways = [
        Relaxation(
            "health checks every 500 ms", account.calls.change_widely(edges, "health", {"haproxy": FAST_CHECKS})
        ),
        Relaxation("outlier ejection", account.calls.change_widely(edges, "eject", {"envoy": {"share": "50%"}})),
    ]
    return ways[::-1] if probed * account.model.run.duration_s > _MANY_PROBED_S else ways


@mechanism("slow failure detection", "protection", keys="call.health")
def health_checks(account: Account) -> Iterator[Resource]:
    services, edges = _partly_failed(account)
    if checked := [edge for edge in edges if edge.policy.health]:
        faster = Relaxation(
            "health checks every 500 ms", account.calls.change_parameters(checked, "health", FAST_CHECKS)
        )
        yield MeasuredResource(
            services, [faster], CONTENDED * account.share(services, *CUT_OFF), "checks", contributes=True
        )
    elif edges:
        relaxations = [
            Relaxation(
                "balancing by least outstanding requests",
                account.calls.change_widely(edges, "balance", "least_outstanding"),
            ),
            Relaxation(
                "health checks every 500 ms", account.calls.change_widely(edges, "health", {"haproxy": FAST_CHECKS})
            ),
        ]
        if account.share(services, "dead") > account.share(services) / 2:  # a dead process has no active requests
            relaxations.reverse()
        if ejecting := [edge for edge in edges if edge.policy.filters.get("eject")]:
            uncapped = account.calls.change(ejecting, "eject", "linkerd")
            relaxations.insert(
                0, Relaxation("ejection after 7 failures in a row, without a cap on the ejected share", uncapped)
            )
        is_straggler = all(fault.kind == "slow" for fault in account.outline.faults)  # its full cores are a symptom
        priority = (CONTENDED + SATURATED) / 2 if is_straggler else CONTENDED * SATURATED
        yield MeasuredResource(services, relaxations, priority, "balancers")


@mechanism("no redundancy", "protection")
def single_instances(account: Account) -> Iterator[Resource]:
    for name in _affected(account):
        if len(account.instances(name)) == 1 and account.events(name, "down", "paused"):
            checks = account.calls.change(account._edges_to(name), "health", {"haproxy": FAST_CHECKS})
            text = f"2 instances of {name}, with health checks" if checks else f"2 instances of {name}"
            second = Relaxation(text, {**more_instances(account, name, 2).changes, **checks})
            yield MeasuredResource((name,), [second], STRUCTURAL)


@mechanism("long timeout", "protection")
def long_timeouts(account: Account) -> Iterator[Resource]:
    normal_s = account._patience_s / 4
    for name, all_edges in account.edges_by_callee(lambda policy: (policy.attempt_limit_s or math.inf) > 2 * normal_s):
        edges = [edge for edge in all_edges if edge.section == "services"]
        is_optional = any((edge.client, name) in account.outline.dispensable for edge in edges)
        if is_optional:
            edges = [edge for edge in edges if (edge.client, name) in account.outline.dispensable]
        holds_workers = account.attempts(edges, "timeout") > 0 and max(account.workers.values(), default=0) >= SATURATED
        holds_workers = holds_workers and account.saturation(name) < SATURATED
        is_awaited = (account.runs[0].faults or is_optional) and account.share([name], "silent", "work", "queue")
        if edges and (is_awaited or holds_workers):
            limit_s = edges[0].policy.attempt_limit_s
            timeout = round_duration(normal_s)
            shorter = Relaxation(
                f"a timeout of {timeout} for {name}",
                account.calls.change(edges, "timeout", timeout),
            )
            once = account.calls.change([edge for edge in edges if edge.policy.retry], "retry", "none")
            if is_optional and once:  # each retry would wait as long again
                shorter = Relaxation(f"{shorter.text}, without retries", {**shorter.changes, **once})
            yield MeasuredResource(
                (name,),
                [shorter],
                (SATURATED if is_optional and account.has_harmful_fault else INHERENT) if limit_s else CONTENDED,
                contributes=is_optional or holds_workers,
                remedies=[shorter] if is_optional else [],
            )


@mechanism("ejection of live instances", keys="call.eject service.readiness_probe")
def ejections(account: Account) -> Iterator[Resource]:
    for name, edges in account.edges_by_callee(lambda policy: True):
        unavailable = account.attempts(edges, "unavailable")
        evidence = max(account.significance(unavailable), STRUCTURAL * pressure(account.saturation(name)))
        if not evidence or name not in account.form.services:
            continue
        options = {}
        if ejecting := [edge for edge in edges if edge.policy.filters.get("eject")]:
            options["outlier ejection"] = account.calls.change(ejecting, "eject", "none")
        if passive := [edge for edge in edges if edge.policy.balance.params.get("max_fails")]:
            options["passive health checking (max_fails)"] = dict(
                account.calls.change_parameters(passive, "balance", {"max_fails": 0})
            )
        if account.events(name, "unhealthy") > account.events(name, "down", "stopping"):
            if checked := [edge for edge in edges if edge.policy.health]:
                options["health checking"] = account.calls.change(checked, "health", "none")
            else:
                is_probed = registry_kinds(account.form).get(name) == "kubernetes"
                key, value = ("readiness_probe", "none") if is_probed else ("registry", "static")
                options["readiness probing" if is_probed else PROBES[-1]] = {f"services.{name}.{key}": value}
        for rule, changes in options.items():
            if rule in PROBES and any(name in load.services for load in probe_load(account)):
                continue  # a rerun without probes would also remove their load, and prove nothing about ejection
            kept = [Relaxation(f"no {rule} for {name}", changes)]
            probed = [one for one in account.services[name].endpoints if one.name == "health" and rule in PROBES]
            if callees := [call.service for one in probed for call in declared_calls_in(one.steps)]:
                shallow = {f"services.{name}.endpoints.health": [{"cpu": "100us"}]}
                kept.insert(0, Relaxation("a health endpoint that calls nothing", shallow))
            milder = Relaxation(f"more tolerant {rule} for {name}", dict.fromkeys(changes, _TOLERANT.get(rule)))
            found = MeasuredResource(
                (name,), kept, SOURCE_OF_LOAD * evidence, f"{rule} of {name}", rejections=unavailable
            )
            yield replace(found, remedies=[milder] if rule in _TOLERANT and not callees else [])
