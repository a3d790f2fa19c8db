"""Failure detection: clients that keep calling bad instances, or stop calling good ones."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from typing import Any

from sim.accounting.account import Account
from sim.accounting.culprits import CUT_OFF
from sim.accounting.mechanisms._probes import probe_load
from sim.accounting.mechanisms.machines import more_instances
from sim.accounting.phrases import calls, counted, names
from sim.accounting.registry import mechanism
from sim.accounting.resource import (
    CONTENDED,
    INHERENT,
    SATURATED,
    SOURCE_OF_LOAD,
    STRUCTURAL,
    Relaxation,
    Resource,
    pressure,
)
from sim.accounting.settings import Edge, with_parameters
from sim.core.numbers import format_configured_duration
from sim.core.units import ascii_duration
from sim.model.forms.scalar import to_inline_yaml
from sim.model.steps.step import calls_in

DETECTION_TIMERS = (
    "ttl", "keep", "lease", "grace", "monitor", "period", "interval", "renew", "expected_renewal", "evict", "fetch",
    "response_cache", "balancer_refresh", "refresh", "poll", "cache", "operator", "endpoint_batch", "proxy_sync",
)  # fmt: skip
"""The parameters of registries that add to the time until clients learn of a change."""
FOREVER_S = 1e9
NOTABLE = 0.03
"""The share of the harmed requests from which a service counts as affected."""
PROBES = ("health checking", "readiness probing")
FAST_CHECKS = {"interval": "500ms", "timeout": "500ms", "fall": 1}


def shorter_timers(settings: Any, keys: Sequence[str], factor: float = 0.1) -> tuple[str, dict[str, Any]]:
    """Return a description of the longest of these timers of a registry or store, and shorter values for all."""
    values = {
        key: getattr(settings, settings.parameters[key].attribute or key) for key in keys if key in settings.parameters
    }
    timers = {key: value for key, value in values.items() if isinstance(value, float) and value > 0.0}
    longest = sorted(timers, key=lambda key: -timers[key])[:2]
    text = ", ".join(
        f"{key}: {ascii_duration(timers[key]) if timers[key] < FOREVER_S else 'forever'}" for key in longest
    )
    shorter = {
        key: max(factor * min(value, 300.0), settings.parameters[key].at_least or 0.0) for key, value in timers.items()
    }
    return text, {key: ascii_duration(value, 6) for key, value in shorter.items()}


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
    return found, [edge for edge in account.edges if edge.to.service in found]


@mechanism("stale registry view", "protection", keys="scenario.registry service.registry")
def registries(account: Account) -> Iterator[Resource]:
    registry: Any = account.form.registry
    affected = _affected(account, "dead", "silent")
    if not affected or "registry" not in account.tree or not hasattr(registry, "parameters"):
        return
    timers, shorter = shorter_timers(registry, DETECTION_TIMERS)
    if getattr(registry, "self_preservation", False):
        shorter["self_preservation"] = False
    if "health" in registry.parameters and not (registry.health and registry.health.interval_s <= 2.0):
        shorter["health"] = {"haproxy": FAST_CHECKS}
    if timers:
        relaxations = []
        text = (
            f"clients keep an outdated list of the instances of {names(affected)} until the "
            f"registry {registry.kind} updates it ({timers})"
        )
        if "keep" in shorter:  # clients that ignore the time to live
            by_ttl = {"registry": with_parameters(account.tree["registry"], {"keep": "ttl"})}
            relaxations.append(Relaxation("clients that respect the ttl", by_ttl))
        faster = Relaxation("shorter registry timers", {"registry": with_parameters(account.tree["registry"], shorter)})
        yield Resource(
            affected,
            text,
            [*relaxations, faster],
            CONTENDED if any(len(account.instances(name)) > 1 for name in affected) else INHERENT,
            "registry",
        )


@mechanism("slow failure detection", "protection", keys="call.health")
def health_checks(account: Account) -> Iterator[Resource]:
    services, edges = _partly_failed(account)
    if checked := [edge for edge in edges if edge.policy.health]:
        check: Any = checked[0].policy.health
        text = (
            f"the health checks of {calls(checked)} need {counted(check.fall, 'failure')}, "
            f"{format_configured_duration(check.interval_s)} apart"
        )
        faster = Relaxation(
            "health checks every 500 ms", account.calls.change_parameters(checked, "health", FAST_CHECKS)
        )
        yield Resource(
            services, text, [faster], CONTENDED * account.share(services, *CUT_OFF), "checks", contributes=True
        )
    elif edges:
        balancers = names(edge.policy.balance.policy for edge in edges)
        text = f"the balancer {balancers} keeps sending calls to the affected instances of {names(services)}"
        relaxations = [
            Relaxation(
                "a balancer that prefers instances with few active requests",
                account.calls.change_widely(edges, "balance", "least_outstanding"),
            ),
            Relaxation(
                "health checks every 500 ms", account.calls.change_widely(edges, "health", {"haproxy": FAST_CHECKS})
            ),
        ]
        if account.share(services, "dead") > account.share(services) / 2:  # a dead process has no active requests
            relaxations.reverse()
        if ejecting := [edge for edge in edges if edge.policy.filters.get("eject")]:
            text += f", despite the outlier ejection {to_inline_yaml(account.calls.written(ejecting[0], 'eject'))}"
            uncapped = account.calls.change(ejecting, "eject", "linkerd")
            relaxations.insert(
                0, Relaxation("ejection after 7 failures in a row, without a cap on the ejected share", uncapped)
            )
        yield Resource(services, text, relaxations, CONTENDED * SATURATED, "balancers")


@mechanism("no redundancy", "protection")
def single_instances(account: Account) -> Iterator[Resource]:
    for name in _affected(account):
        if len(account.instances(name)) == 1 and account.events(name, "down", "paused"):
            checks = account.calls.change(
                [e for e in account.edges if e.to.service == name], "health", {"haproxy": FAST_CHECKS}
            )
            second = Relaxation(
                f"2 instances of {name}, with health checks", {**more_instances(account, name, 2).changes, **checks}
            )
            yield Resource((name,), f"{name} has only one instance", [second], STRUCTURAL)


@mechanism("long timeout", "protection")
def long_timeouts(account: Account) -> Iterator[Resource]:
    normal_s = min(source.slo_latency_s or source.policy.timeout_s or 4.0 for source in account.model.sources) / 4
    for name, all_edges in account.edges_by_callee(lambda policy: (policy.timeout_s or math.inf) > 2 * normal_s):
        edges = [edge for edge in all_edges if edge.section == "services"]
        is_optional = any((edge.client, name) in account.outline.dispensable for edge in edges)
        holds_workers = account.attempts(edges, "timeout") > 0 and max(account.workers.values(), default=0) >= SATURATED
        holds_workers = holds_workers and account.saturation(name) < SATURATED
        is_awaited = (account.runs[0].faults or is_optional) and account.share([name], "silent", "work", "queue")
        if edges and (is_awaited or holds_workers):
            limit_s = edges[0].policy.timeout_s
            text = (
                f"{calls(edges)} wait "
                f"{f'up to {format_configured_duration(limit_s)}' if limit_s else 'without a timeout'}"
            )
            shorter = Relaxation(
                f"a timeout of {ascii_duration(normal_s)} for {name}",
                account.calls.change(edges, "timeout", ascii_duration(normal_s)),
            )
            yield Resource(
                (name,),
                text,
                [shorter],
                INHERENT if limit_s else CONTENDED,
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
                is_probed = getattr(account.form.registry, "kind", "") == "kubernetes"
                key, value = ("readiness_probe", "none") if is_probed else ("registry", "static")
                options["readiness probing"] = {f"services.{name}.{key}": value}
        for rule, changes in options.items():
            if rule in PROBES and any(name in load.services for load in probe_load(account)):
                continue  # a rerun without probes would also remove their load, and prove nothing about ejection
            text = f"{rule} takes running instances of {name} out of rotation when they are slow or fail"
            kept = [Relaxation(f"no {rule} for {name}", changes)]
            probed = [one for one in account.services[name].endpoints if one.name == "health" and rule in PROBES]
            if callees := [call.service for one in probed for call in calls_in(one.steps)]:
                text += f"; {name}.health depends on {names(callees)}"
                shallow = {f"services.{name}.endpoints.health": [{"cpu": "100us"}]}
                kept.insert(0, Relaxation("a health endpoint that calls nothing", shallow))
            yield Resource((name,), text, kept, SOURCE_OF_LOAD * evidence, f"{rule} of {name}", rejections=unavailable)
