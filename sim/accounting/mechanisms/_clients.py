"""Poisonous requests, tenants that share all servers, and reconnect storms."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from statistics import fmean

from sim.accounting.account import Account
from sim.accounting.phrases import counted, duration
from sim.accounting.registry import mechanism
from sim.accounting.resource import CONTENDED, SOURCE_OF_LOAD, Relaxation, Resource, pressure
from sim.core.units import ascii_duration
from sim.engine.observed._clients import CONNECTED, client_counts

SHARD_SIZE, CLOSE_OVER_S = 2, 20.0
MAX_SPREAD_S = 120.0
"""A longer back-off would remove failed requests only by keeping their users offline."""
MIN_OVERLOAD_SHARE = 0.1


@mechanism("poisonous request", "work", keys="step.crash")
def poison(account: Account) -> Iterator[Resource]:
    for name, step in account.steps("crash"):
        if killed := account.outcomes(name, "killed"):
            text = f"some requests crash the process of {name} (crash: {step.body}), which restarts after a back-off"
            fixed = Relaxation("that crash fixed", {f"{step.key}.crash": "0%"})
            yield Resource((name,), text, [fixed], SOURCE_OF_LOAD, step.key, rejections=killed)


@mechanism("no tenant isolation", "condition")
def shared_servers(account: Account) -> Iterator[Resource]:
    if any(source.has_tenants for source in account.model.sources):
        unsharded = account.edges_by_callee(lambda one: not (one.filters.get("subset") or one.filters.get("locality")))
        for name, edges in unsharded:
            if name in account.form.services and (count := len(account.services[name].instances)) >= 2 * SHARD_SIZE:
                changes = account.calls.change(edges, "subset", {"shards": {"size": SHARD_SIZE}})
                shards = Relaxation(f"shards of {SHARD_SIZE} instances", changes)
                yield Resource((name,), f"each tenant can reach all {count} instances of {name}", [shards], CONTENDED)


def _is_overloaded(account: Account, services: Sequence[str]) -> bool:
    """Return whether the harm comes with load at these services, and not only with dead or unreachable servers."""
    edges = [edge for name, edges in account.edges_by_callee(lambda _: True) if name in services for edge in edges]
    rejected = account.attempts(edges, "shed", "too_many", "backlog_full", "no_session", "no_port")
    share = max(account.share(services, "queue", "work", "line", "way"), account.significance(rejected))
    return share >= MIN_OVERLOAD_SHARE or pressure(account.saturation(*services)) > 0.0


@mechanism("reconnect storm")
def reconnect_storms(account: Account) -> Iterator[Resource]:
    for source in account.model.sources:
        counts = [one for run in account.runs for one in client_counts(run, CONNECTED, [source.name])]
        if (held := source.long_lived) is None or not (broken := fmean(one["broken"] for one in counts)):
            continue
        service, key = source.targets[0].service, f"traffic.{source.name}.long_lived"
        services = (service, *sorted(account.downstream(service) - {service}))
        if not _is_overloaded(account, services):
            continue
        text = f"{counted(broken, 'connection')} of {source.name} break, and each is opened again at {service} within "
        close_s = max(2.0 * held.close_over_s, CLOSE_OVER_S)
        wait_s = min(max(4.0 * held.initial_s, 15.0), MAX_SPREAD_S)
        drains = [f"services.{name}.drain" for name in (service, *held.upstreams)]
        gradual = dict.fromkeys((f"{key}.close_over", *drains), ascii_duration(close_s))
        spread = {f"{key}.backoff": {"initial": ascii_duration(wait_s), "jitter": "full"}}
        relaxations = [
            Relaxation(f"connections closed over {duration(close_s)}", gradual if account.form.rollouts else {}),
            Relaxation(
                f"reconnects spread over {duration(wait_s)} (clients stay offline longer)",
                spread if wait_s >= held.initial_s else {},
            ),
        ]
        yield Resource(services, text + duration(held.initial_s), relaxations, SOURCE_OF_LOAD, source.name)
