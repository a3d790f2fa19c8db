"""Call policies that add load or fail calls: timeouts, retries, hedging, mirroring and routing."""

import math
from collections.abc import Iterator, Sequence
from statistics import fmean

from sim.accounting.account import Account
from sim.accounting.holders import backoff_s
from sim.accounting.measured import MeasuredResource
from sim.accounting.overload_text import BUSY, RETRIED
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
from sim.accounting.settings import Edge
from sim.accounting.timers import round_duration
from sim.core.units import ascii_duration
from sim.experiment.selection.machines import Machines
from sim.model import CallPolicy
from sim.model.policies.calls import TIME_LIMIT_KEYS

SKEWED = 1.25
"""The ratio of the busiest instance's requests or utilization to the mean from which the load counts as skewed."""


@mechanism(
    "short timeout",
    keys="call.timeout call.read_timeout call.total_timeout call.deadline store.read_timeout store.write_timeout",
)
def short_timeouts(account: Account) -> Iterator[Resource]:
    yield from _store_timeouts(account)
    for key in TIME_LIMIT_KEYS:
        for name, all_edges in account.edges_by_callee(lambda policy: policy.time_limits):
            edges = [one for one in all_edges if getattr(one.policy, f"{key}_s") and account.attempts([one], "timeout")]
            if account.has_harmful_fault:  # users who wait out a fault are harmed all the same
                edges = [edge for edge in edges if edge.section == "services"]
            if key == "read_timeout":  # it cannot have fired if another limit is shorter
                edges = [edge for edge in edges if edge.policy.read_timeout_s == edge.policy.shortest_limit_s]
            if not edges:
                continue
            limit_s, expired = max(getattr(one.policy, f"{key}_s") for one in edges), account.attempts(edges, "timeout")
            below = account.downstream(name)
            is_idle = account.saturation(*below) < BUSY and not account.share(below, "queue", "line", "silent", "dead")
            longer = ascii_duration(5 * limit_s)
            relaxation = Relaxation(f"a {key} of {longer} for {name}", account.calls.change(edges, key, longer))
            priority = (STRUCTURAL if is_idle else POSSIBLE) * account.significance(expired)
            yield MeasuredResource(
                (name, *sorted(below - {name})),
                [relaxation],
                priority,
                f"{key} of {name}",
                rejections=expired,
                contributes=is_idle,
            )


def _store_timeouts(account: Account) -> Iterator[Resource]:
    for key in ("read_timeout", "write_timeout"):
        for name, store in account.stores(key):
            limit_s = getattr(store, f"{key}_s")
            if (account.waiting_s([name], "fails") or 0.0) >= limit_s:
                longer = Relaxation(f"a longer {key}", account.change_store(name, {key: ascii_duration(5 * limit_s)}))
                yield MeasuredResource((name,), [longer], INHERENT, f"{key} of {name}")


def _extra_attempts(account: Account, edges: Sequence[Edge]) -> float:
    return max(account.attempts(edges, "started") - account.call_count(edges), 0.0)


@mechanism("retry storm", keys="call.retry")
def retry_storms(account: Account) -> Iterator[Resource]:
    retried = [edge for edge in account.edges if edge.policy.retry and account.attempts([edge], "timeout", "error")]
    for name in account.services if retried else ():
        if not account.share([name], "queue", "work", "line") or not (culprit := account.culprit(name)):
            continue
        edges = [edge for edge in retried if name in account.downstream(edge.to.service)]
        if edges and (factor := culprit.counted.retry_amplification(culprit.chain[1:])) >= RETRIED:
            once = Relaxation("no retries on that path", account.calls.change_widely(edges, "retry", "none"))
            use = culprit.counted.service_usage(name)
            # Retries sustain an overload if a trigger starts it, and the first attempts alone would fit.
            has_trigger = account.runs[0].faults or any(source.varies for source in account.outline.sources)
            would_fit = use.arrive_per_s / factor < use.done_per_s or account.cpu[name] >= SATURATED
            priority = STRUCTURAL
            if would_fit and has_trigger:
                priority = SOURCE_OF_LOAD
            elif would_fit and use.arrive_per_s / factor < SATURATED * use.done_per_s:
                priority = (CONTENDED + SATURATED) / 2  # after the limit that may have failed the first attempts
            evidence = max(pressure(account.saturation(name)), POSSIBLE)
            yield MeasuredResource((name,), [once], priority * evidence, contributes=True)


@mechanism("retry backoff")
def backoffs(account: Account) -> Iterator[Resource]:
    for name, edges in account.edges_by_callee(lambda policy: policy.retry):
        retry, retries = edges[0].policy.retry, _extra_attempts(account, edges)
        objective_s = min(
            source.slo_latency_s or account.outline.patience_s or math.inf for source in account.outline.sources
        )
        is_dominant = backoff_s(account, edges) > account.service_latency_s(name) and not account.has_harmful_fault
        if retry and retries and (retry.initial_s > objective_s / 4 or is_dominant):
            policy = {
                "attempts": retry.attempts,
                "on": list(retry.on),
                "backoff": round_duration(min(objective_s, retry.initial_s) / 20),
            }
            sooner = Relaxation(f"a backoff of {policy['backoff']}", account.calls.change(edges, "retry", policy))
            yield MeasuredResource(
                (name, *(edge.client for edge in edges if edge.section == "services")),
                [sooner],
                CONTENDED * (1.0 if is_dominant and retry.initial_s >= 0.1 else account.significance(retries)),
                waiting_s=retry.initial_s,
            )


@mechanism("duplicated load", keys="call.hedge call.mirror")
def copies(account: Account) -> Iterator[Resource]:
    for name, edges in account.edges_by_callee(lambda policy: policy.filters.get("hedge")):
        extra, below = _extra_attempts(account, edges) / account.call_count(edges), account.downstream(name)
        single = Relaxation(f"no hedging of calls to {name}", account.calls.change(edges, "hedge", "none"))
        priority = SOURCE_OF_LOAD * min(4 * extra, 1.0) * max(pressure(account.saturation(*below)), INHERENT)
        yield MeasuredResource((name, *sorted(below - {name})), [single], priority, f"hedge of {name}")
    for name, edges in account.edges_by_callee(lambda policy: policy.mirror):
        if mirror := edges[0].policy.mirror:
            below = account.downstream(mirror.service)
            single = Relaxation("no mirroring", account.calls.change(edges, "mirror", "none"))
            priority = SOURCE_OF_LOAD * max(pressure(account.saturation(*below)), POSSIBLE)
            yield MeasuredResource(tuple(sorted(below)), [single], priority, f"mirror of {name}")


@mechanism("abandoned work", "protection", keys="call.on_timeout service.when_caller_leaves")
def abandoned_work(account: Account) -> Iterator[Resource]:
    decided = {name for name, service in account.services.items() if service.when_caller_leaves}
    unaware = [edge for edge in account.edges if not edge.policy.recalls and edge.to.service not in decided]
    edges = [edge for edge in unaware if account.attempts([edge], "timeout")]
    busy = tuple(name for name in account.services if account.saturation(name) >= SATURATED)
    if edges and busy:
        cancel = Relaxation("cancellation after a timeout", account.calls.change_widely(edges, "on_timeout", "cancel"))
        priority = max(CONTENDED * account.share_after_faults, INHERENT)
        is_retried = any(edge.policy.retry for edge in edges)  # then it is a part of the retry storm
        yield MeasuredResource(busy, [cancel], priority, "all", contributes=not is_retried, needs_trigger=True)


def _has_unequal_nodes(account: Account, name: str) -> bool:
    return len({account._nodes[place.node].speed for place in account.services[name].all_instances}) > 1


def _utilization_beside_idle_instances(account: Account, name: str, edges: Sequence[Edge]) -> float:
    """Return a service's mean utilization if a balancer that ignores the load is likely to queue requests at some
    instances while others are idle; otherwise 0. Round robin does so only if the instances or the requests differ."""
    balancer = edges[0].policy.balance.policy
    if balancer not in ("random", "round_robin") or account.has_harmful_fault:
        return 0.0
    mean = account.mean_saturation(name)
    most = SATURATED if balancer == "random" or _has_unequal_nodes(account, name) else 0.5
    return mean if mean < most else 0.0


def _routing_rules(policy: CallPolicy) -> Iterator[tuple[str, str]]:
    """Yield each key that restricts where calls go, with the value that lifts it."""
    if policy.by_connection:
        yield "balance_by", "request"
    for key in ("stick", "subset", "locality"):
        if policy.filters.get(key):
            yield key, "none"
    if policy.balance.policy != "least_outstanding":
        yield "balance", "least_outstanding"


@mechanism(
    "load imbalance", keys="call.balance call.balance_by call.stick call.subset call.locality node.speed node.reserve"
)
def imbalance(account: Account) -> Iterator[Resource]:
    for name, edges in account.edges_by_callee(lambda policy: True):
        if name not in account.form.services or len(instances := account.instances(name)) < 2:
            continue
        if not (evidence := max(pressure(account.saturation(name)), account.share([name], "queue"))):
            continue
        run = account.runs[0]
        counts = {one: run.scope("instance", one).total.offered for one in instances}
        hottest, running = max(counts, key=counts.__getitem__), max(len(account.outline.service(name).instances), 2)
        share = counts[hottest] / max(sum(counts.values()), 1)
        busy = list(Machines(account._machines.activities[:1]).values("instance", instances[:running]).values()) or [
            0.0
        ]
        has_skew = max(share * running, max(busy) / (fmean(busy) or 1.0)) >= SKEWED
        if account.has_harmful_fault and share * running < SKEWED:
            continue  # the fault makes some instances busier, and another balancer would only route around it
        is_hit = account.has_harmful_fault and any(fault.target[1] in instances for fault in account.outline.faults)
        for key, value in _routing_rules(edges[0].policy):
            lifted = Relaxation(f"{key}: {value} for {name}", account.calls.change(edges, key, value))
            is_by_design = (
                has_skew and not is_hit and (not account.events(name, "down", "paused", "up") or key != "balance")
            )
            priority = (SOURCE_OF_LOAD if is_by_design else POSSIBLE) * evidence
            if key == "balance" and not has_skew and _utilization_beside_idle_instances(account, name, edges):
                priority = SOURCE_OF_LOAD * evidence
            yield MeasuredResource((name,), [lifted], priority, f"{key} of {name}", account.saturation(name))
