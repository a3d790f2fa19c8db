"""Stores: partition limits, replication and failover. A store takes part if it has the parameters that are named."""

import json
from collections.abc import Iterable, Iterator, Mapping
from functools import partial
from statistics import fmean
from typing import Any

from sim.accounting.account import Account
from sim.accounting.culprits import CUT_OFF
from sim.accounting.measured import MeasuredResource, has_hot_key
from sim.accounting.mechanisms.detection import shorter_timers
from sim.accounting.registry import mechanism
from sim.accounting.resource import (
    CONTENDED,
    HELD,
    INHERENT,
    LIKELY,
    POSSIBLE,
    SOURCE_OF_LOAD,
    Relaxation,
    Resource,
    pressure,
)
from sim.accounting.settings import with_parameters
from sim.accounting.timers import with_timers
from sim.core.units import format_rate

FAILOVER_TIMERS = (
    "ttl", "loop_wait", "retry_timeout", "down_after", "node_timeout", "session_timeout", "replica_lag", "election",
    "heartbeat", "reconnect",
)  # fmt: skip
ASYNCHRONOUS = {
    "synchronous": "off", "wait": None, "min_replicas_to_write": 0, "read_consistency": "one",
    "write_consistency": "one",
}  # fmt: skip
"""The parameters that make requests wait for replicas, each with its weakest value."""

HOT_SERVER = 1.1
"""The multiple of its peers' mean utilization from which a server is taken to have a hot key."""


def _store_keys(keys: Iterable[str]) -> str:
    return " ".join(f"store.{key}" for key in keys)


def spread_keys(account: Account) -> Relaxation:
    """Return the change that gives the requests of all traffic classes with hot keys evenly spread ones."""
    keys = []
    for name in (source.name for source in account.outline.sources if source.hottest_key_share >= 0.01):
        form = account.form.traffic[name]
        keys += [f"traffic.{name}.{key}" for key in ("key", "tenants") if getattr(form, key)]
        keys += [f"traffic.{name}.keys.{key}" for key in form.keys]
    return Relaxation("evenly spread keys", dict.fromkeys(keys, "uniform(100000)"))


def _hot_key_cache(account: Account, store: str) -> Relaxation:
    reads = (step for _, step in account.steps("call") if step.body in (f"{store}.read", f"{store}.get"))
    changes = {f"{step.key}.cache": {"local": {"entries": 1000, "ttl": "1s"}} for step in reads}
    return Relaxation("a local cache that keeps hot keys for 1 s", changes)


@mechanism("partition limit", stations=["partition"], keys="store.partition_capacity store.partitions")
def partition_limits(account: Account) -> Iterator[Resource]:
    for name, store in account.stores("partition_capacity"):
        lines = (line for run in account.runs for line in run.logged("coordinated", name))
        if not (throttled := sum(json.loads(line.detail).get("throttled", 0) for line in lines) / len(account.runs)):
            continue
        limit, used = (
            store.partition_capacity,
            {f"{edge.to.name}s" for edge in account._edges_to(name)},
        )
        rates = {
            key: getattr(limit, limit.parameters[key].attribute or key) for key in ("reads", "writes") if key in used
        }
        raised = account.change_store(
            name, {f"partition_capacity.{key}": format_rate(10 * rate) for key, rate in rates.items()}
        )
        relaxations = [spread_keys(account), Relaxation("a higher partition limit", raised)]
        priority = CONTENDED * account.significance(throttled)
        yield MeasuredResource(
            (name,), relaxations, priority, rejections=throttled, remedies=[_hot_key_cache(account, name)]
        )


def _has_hot_server(account: Account, store: str) -> bool:
    """Return whether the CPU of a store's busiest server is clearly busier than the mean of those with its role."""
    for use in account.uses("cpu", store):
        utilizations, secondaries = use.member_values("utilization"), account.outline.service(store).secondaries
        busiest = max(utilizations, key=utilizations.__getitem__)
        peers = [value for name, value in utilizations.items() if (name in secondaries) == (busiest in secondaries)]
        return utilizations[busiest] > HOT_SERVER * fmean(peers)
    return False


@mechanism("hot shard", keys="store.shards store.members store.replication_factor")
def hot_shards(account: Account) -> Iterator[Resource]:
    for name, _ in (*account.stores("shards"), *account.stores("replication_factor")):
        if has_hot_key(account) and _has_hot_server(account, name):
            priority = SOURCE_OF_LOAD * pressure(account.saturation(name))
            yield MeasuredResource(
                (name,),
                [spread_keys(account)],
                priority,
                utilization=account.utilization("cpu", name),
                remedies=[_hot_key_cache(account, name)],
            )


@mechanism(
    "synchronous replication",
    keys=_store_keys([*ASYNCHRONOUS, "quorum", "strict", "lag", "read_repair", "speculative_retry"]),
)
def replication(account: Account) -> Iterator[Resource]:
    for name, store in account.stores():
        (written,) = with_parameters(account.tree["stores"][name], {}).values()
        values = {
            key: written.get(key, "quorum" if "consistency" in key else weakest)
            for key, weakest in ASYNCHRONOUS.items()
            if key in store.parameters
        }
        strict = {
            key: value
            for key, value in values.items()
            if value not in (ASYNCHRONOUS[key], False) and (key != "wait" or isinstance(value, Mapping))
        }
        unused = {"read", "write"} - {edge.to.name for edge in account._edges_to(name)}
        strict = {key: value for key, value in strict.items() if key.removesuffix("_consistency") not in unused}
        changes = {key: ASYNCHRONOUS[key] for key in strict}
        for topic, settings in getattr(store, "topics", {}).items():
            if settings.acks < 0:
                strict["acks"], changes[f"topics.{topic}.acks"] = "all", 1
        insync = {topic: one.min_insync for topic, one in getattr(store, "topics", {}).items() if one.min_insync > 2}
        strict |= {"min_insync": max(insync.values())} if insync else {}
        is_blocking = bool(changes and written.get("strict") and account.has_harmful_fault)
        strict |= {"strict": True} if is_blocking else {}
        if changes:
            local = {key: "local_quorum" for key, value in strict.items() if value == "quorum"}
            has_regions = len(account.tree.get("network", {}).get("regions", ())) > 1
            regional = Relaxation(
                "a quorum within the region, which may miss recent writes of other regions",
                account.change_store(name, local) if local and has_regions else {},
            )
            majority: dict[str, Any] = {f"topics.{topic}.min_insync": count - 1 for topic, count in insync.items()}
            majority |= {key: "quorum" for key, value in strict.items() if value == "all" and "consistency" in key}
            quorum = Relaxation(
                "a quorum instead of all replicas", account.change_store(name, majority) if majority else {}
            )
            weaker = Relaxation(
                "no wait for replicas, at the risk of lost writes or stale reads", account.change_store(name, changes)
            )
            spare = Relaxation(
                f"one more replica of {name}",
                account.change_store(name, {"replicas": store.replicas + 1}) if is_blocking else {},
            )
            yield MeasuredResource(
                (name,),
                [quorum, weaker],
                LIKELY if account.share([name]) else INHERENT,
                waiting_s=account.waiting_s([name], "work"),
                remedies=[spare, regional],
            )


@mechanism("slow failover", "protection", keys=_store_keys([*FAILOVER_TIMERS, "replicas"]) + " service.leader_elected")
def failovers(account: Account) -> Iterator[Resource]:
    for name, store in account.stores():
        _, shorter = shorter_timers(store, [key for key in FAILOVER_TIMERS if key not in store._unused_timers], 0.25)
        shorter |= {"raft_multiplier": 1} if getattr(store, "raft_multiplier", 1) > 1 else {}
        if not shorter or name not in account.services or not account.runs[0].faults:
            continue
        priority = CONTENDED if account.events(name, "down", "paused") or account.share([name], *CUT_OFF) else POSSIBLE
        change = partial(account.change_store, name)
        if getattr(store, "replicas", None) == 0:
            replica = Relaxation(f"a replica and shorter failover timers in {name}", change(shorter | {"replicas": 1}))
            yield MeasuredResource((name,), [replica], priority)
        else:
            yield with_timers(MeasuredResource((name,), [], priority), shorter, change)
    for name, _, written in account.written_services():
        if election := written.get("leader_elected"):
            given = election if isinstance(election, Mapping) else {"store": election}
            lease = Relaxation("a lease of 2 s", {f"services.{name}.leader_elected": {**given, "lease": "2s"}})
            yield MeasuredResource((name,), [lease], CONTENDED)


@mechanism("store concurrency", stations=["concurrency limit"], keys="store.concurrency store.threads")
def store_workers(account: Account) -> Iterator[Resource]:
    for key in ("concurrency", "threads"):
        for name, store in account.stores(key):
            size = getattr(store, key)
            more = Relaxation(f"{key}: {8 * size} in {name}", account.change_store(name, {key: 8 * size}))
            yield MeasuredResource((name,), [more], HELD if size < 8 else INHERENT)


@mechanism("store memory")
def full_stores(account: Account) -> Iterator[Resource]:
    for name, store in account.stores("memory", "evict"):
        if not store.evict.startswith("allkeys") and (failed := account.outcomes(name, "error")):
            evicting = Relaxation("eviction of old keys", account.change_store(name, {"evict": "allkeys-lru"}))
            yield MeasuredResource(
                (name,),
                [evicting],
                (POSSIBLE if account.has_harmful_fault else CONTENDED) * account.significance(failed),
                rejections=failed,
            )


@mechanism("reads at the leader", keys=_store_keys(["leader_zone", "leader_region", "message_cpu", "watch_cpu"]))
def _leader_reads(account: Account) -> Iterator[Resource]:
    for name, _ in account.stores("watch_cpu"):
        reads = [step for _, step in account.steps("call") if step.body in (f"{name}.get", f"{name}.get_consistent")]
        if reads and len(account.instances(name)) > 1:
            changes = {f"{step.key}.call": f"{name}.get_stale" for step in reads}
            stale = Relaxation("stale reads, which may return outdated values", changes)
            priority = max(SOURCE_OF_LOAD * pressure(1.5 * account.cpu.get(name, 0.0)), INHERENT)
            yield MeasuredResource((name,), [stale], priority)


@mechanism("distant leader", "condition")
def _distant_leaders(account: Account) -> Iterator[Resource]:
    zone_of = {node.name: node.zone for node in account.model.nodes}
    for name, store in account.stores("leader_zone"):
        if not store.leader_zone or getattr(store, "leader", None) or name not in account.services:
            continue
        callers = [edge.client for edge in account._edges_to(name) if edge.section == "services"]
        caller_zones = {zone_of.get(at.node) for caller in callers for at in account.services[caller].instances}
        nearby = [zone for at in account.services[name].instances if (zone := zone_of[at.node]) in caller_zones]
        if nearby and store.leader_zone not in caller_zones:
            moved = Relaxation(
                f"the leader in zone {nearby[0]}", account.change_store(name, {"leader_zone": nearby[0]})
            )
            yield MeasuredResource((name,), [moved], LIKELY)
