"""Limits that reject or queue requests, at servers and at clients. Those of plugins are included."""

import math
from collections.abc import Iterator, Sequence
from typing import Any

from sim.accounting.account import Account
from sim.accounting.measured import MeasuredResource, holding_of, workers_holding
from sim.accounting.phrases import names
from sim.accounting.registry import mechanism
from sim.accounting.resource import (
    CONTENDED,
    HELD,
    INHERENT,
    POSSIBLE,
    SATURATED,
    STRUCTURAL,
    Relaxation,
    Resource,
    pressure,
)
from sim.accounting.settings import Edge, with_parameters
from sim.core.units import ascii_duration, format_rate
from sim.model import PluginChoice
from sim.model.filters import FILTERS
from sim.model.filters.bulkheads import is_bulkhead
from sim.model.forms.hooked import is_plain_rate
from sim.model.limits import LIMITS

SIZES = ("rate", "requests", "calls", "burst", "concurrent", "maxconn", "connections", "pending")
"""The parameters that state how much a limit admits."""


def _raised(written: Any, limit: PluginChoice, pools: int = 1) -> Any:
    """Return a written limit that admits four times as much, or None if it has no such parameter. `limit` is the sum
    of this many `pools`."""
    sizes = {key: 4 * value / pools for key in SIZES if (value := limit.params.get(key)) and math.isfinite(value)}
    texts = {key: format_rate(value, 3) if key == "rate" else int(value) for key, value in sizes.items()}
    if is_plain_rate(written):
        return {**written, **texts}
    return with_parameters(written, texts) if texts else None


def _server_limits(account: Account, noun: str) -> Iterator[Resource]:
    for name, service, keys in account.written_services():
        is_list, key = isinstance(keys.get("limit"), list), f"services.{name}.limit"
        written = keys["limit"] if is_list else [keys.get("limit")]
        for index, (given, limit) in enumerate(zip(written, service.limits, strict=False)):
            rate = LIMITS[limit.name].rate_per_s(limit.params) or limit.params.get("rate")
            slots = limit.params.get("concurrent")
            if noun != ("rate limit" if rate else "concurrency limit" if slots else "admission control"):
                continue
            shed = account.outcomes(name, "shed")
            relaxations = [
                Relaxation(f"no {limit.name} limit in {name}", {key: written[:index] + written[index + 1 :] or None})
            ]
            if (rate or slots) and (raised := _raised(given, limit)):
                relaxations = [
                    Relaxation(f"a higher {noun} in {name}", {f"{key}.{index}" if is_list else key: raised}),
                    *relaxations,
                ]
            holding = workers_holding(account, name)[1] if slots else ""
            busy = account.workers.get(name) if slots else account.utilization(noun, name)
            evidence = max(account.significance(shed), pressure(busy or 0.0), account.share([name], "queue"), INHERENT)
            # A limit that sheds the excess of a saturated service does its job.
            protects = pressure(account.cpu[name] if slots else account.saturation(name))
            priority = evidence * (CONTENDED - STRUCTURAL * protects)
            waiting_s = account.waiting_s([name], "queue")
            yield MeasuredResource(
                (name,),
                relaxations,
                priority,
                f"{limit.name} of {name}",
                busy,
                waiting_s,
                shed,
                "",
                contributes=not (rate or slots),
                text=holding,
            )


@mechanism("rate limit", stations=["rate limit"])
def rate_limits(account: Account) -> Iterator[Resource]:
    return _server_limits(account, "rate limit")


@mechanism("concurrency limit", stations=["workers"])
def concurrency_limits(account: Account) -> Iterator[Resource]:
    return _server_limits(account, "concurrency limit")


@mechanism("admission control", stations=["concurrency limit"], keys="service.limit")
def other_limits(account: Account) -> Iterator[Resource]:
    return _server_limits(account, "admission control")


def _blocked(account: Account, name: str, edges: Sequence[Edge]) -> float:
    """Return the attempts per run that the callers themselves rejected, at least."""
    return max(account.attempts(edges, "shed") - account.outcomes(name, "shed"), 0.0)


@mechanism("client-side limit", stations=["pool", "rate limit"], keys="call.limit")
def client_limits(account: Account) -> Iterator[Resource]:
    for name, edges in account.edges_by_callee(lambda policy: policy.filters.get("limit")):
        limit, written = edges[0].policy.filters["limit"][0], account.calls.written(edges[0], "limit")
        bound, blocked = FILTERS["limit"][limit.name].bound(limit.params), _blocked(account, name, edges)
        noun = "throttle" if not bound else "rate limiter" if bound.is_rate else "bulkhead"
        pool = f"{edges[0].client} → {name}"
        holder, holding = holding_of(account, "pool", pool, "slots") if noun == "bulkhead" else ("", "")
        relaxations = [Relaxation(f"no {noun} for {name}", account.calls.change(edges, "limit", "none"))]
        pools = edges[0].policy.pool_count if is_bulkhead(limit) else 1
        if not isinstance(written, list) and (raised := _raised(written, limit, pools)):
            relaxations.insert(
                0, Relaxation(f"a larger {noun} for {name}", account.calls.change(edges, "limit", raised))
            )
        busy = account.utilization("rate limit" if noun == "rate limiter" else "pool", pool)
        evidence = max(account.significance(blocked), account.share([name], "line"), POSSIBLE)
        evidence = max(
            evidence, pressure(busy or 0.0) * (1.0 if evidence > POSSIBLE or (busy or 0.0) > SATURATED else STRUCTURAL)
        )
        waiting_s = account.waiting_s([name], "line")
        yield MeasuredResource(
            (name,),
            relaxations,
            HELD * evidence,
            "",
            busy,
            waiting_s,
            blocked,
            holder if "." in holder else "",
            text=holding,
        )


@mechanism("circuit breaker", keys="call.breaker")
def breakers(account: Account) -> Iterator[Resource]:
    for name, edges in account.edges_by_callee(lambda policy: policy.filters.get("breaker")):
        if not (blocked := _blocked(account, name, edges)):
            continue
        relaxations = [Relaxation(f"no circuit breaker for {name}", account.calls.change(edges, "breaker", "none"))]
        parameters = edges[0].policy.filters["breaker"][0].params
        if open_s := parameters.get("open_for"):
            shorter = {"open_for": ascii_duration(max(open_s / 20, min(open_s, 0.5)))}
            changes = account.calls.change_parameters(edges, "breaker", shorter)
            relaxations.insert(0, Relaxation(f"a breaker that stays open for {shorter['open_for']}", changes))
        latencies = (scope.latency for scope in account.call_scopes(edges) if scope.latency.count)
        if (slow_s := parameters.get("slow_after")) and any(one.quantile_s(0.9) > slow_s for one in latencies):
            longer = ascii_duration(10 * slow_s)
            changes = account.calls.change_parameters(edges, "breaker", {"slow_after": longer})
            relaxations.insert(0, Relaxation(f"a slow-call threshold of {longer}", changes))
        priority = HELD * account.significance(blocked)
        yield MeasuredResource((name,), relaxations, priority, rejections=blocked)


@mechanism("client filter", keys="call.filters")
def plugin_filters(account: Account) -> Iterator[Resource]:
    for name, edges in account.edges_by_callee(lambda policy: policy.filters.get("filters")):
        filters, blocked = names(use.name for use in edges[0].policy.filters["filters"]), _blocked(account, name, edges)
        removal = Relaxation(f"no {filters}", account.calls.change(edges, "filters", "none"))
        yield MeasuredResource((name,), [removal], STRUCTURAL, rejections=blocked)


@mechanism("unbounded queue", "condition")
def missing_load_shedding(account: Account) -> Iterator[Resource]:
    for name, service, _ in account.written_services():
        is_bounded = service.limits or getattr(service.concurrency, "queue", None) is not None
        if not is_bounded and account.saturation(name) >= SATURATED:
            slots = account.outline.service(name).workers or math.ceil(8 * service.all_instances[0].cores)
            limit = {f"services.{name}.limit": {"fixed": {"concurrent": slots, "queue": max(slots, 8)}}}
            yield MeasuredResource((name,), [Relaxation("a short, bounded queue", limit)], INHERENT, needs_trigger=True)
