"""The resources of machines: cores, CPU quotas, shared nodes, memory and disks."""

import math
from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

import numpy as np

from sim.accounting.account import Account
from sim.accounting.holders import cpu_holder, disk_holder
from sim.accounting.measured import MeasuredResource
from sim.accounting.phrases import counted
from sim.accounting.registry import mechanism
from sim.accounting.resource import (
    CONTENDED,
    HELD,
    INHERENT,
    LIKELY,
    POSSIBLE,
    SATURATED,
    SOURCE_OF_LOAD,
    STRUCTURAL,
    Relaxation,
    Resource,
    pressure,
)
from sim.accounting.settings import Edge, change_parameters, scaled_time, unused_name, with_parameters
from sim.core.names import Endpoint
from sim.core.units import ascii_duration, format_size, plain_number
from sim.engine.observed.incidents import OUT_OF_MEMORY
from sim.experiment.selection.levels import requests_in_flight, throttled_share
from sim.model import EventLoop, Threads
from sim.model.nodes.regional_counts import region_of_each
from sim.scenario.variants.shards import group_of
from sim.systems.sharding.router import maps_by_shard
from sim.systems.stores.placement import PlacedStore

DEMAND_KEYS = ("read_cpu", "write_cpu", "cpu", "command", "batch_cpu")
"""The parameters in which stores declare their CPU time."""
CLEARLY_BUSY = 0.8


def more_instances(account: Account, name: str, factor: int) -> Relaxation:
    """Return the change that runs `factor` times as many instances of a service from the start."""
    service, written = account.services[name], account.tree["services"][name]
    count = factor * len(service.instances)
    changes: dict[str, Any] = {f"services.{name}.instances": count}
    if written.get("autoscale", "none") != "none":
        most = (
            max(Counter(region_of_each(service.counts_by_region, count)).values()) if service.scaled_regions else count
        )
        bounds = {"min": service.autoscaler_bound(count)}
        bounds |= {"max": most} if most > service.autoscaler_bound(service.most) else {}
        changes |= change_parameters(f"services.{name}.autoscale", written["autoscale"], bounds)
    return Relaxation(f"{count:,} instances of {name}", changes)


def faster_store(account: Account, name: str, keys: Sequence[str], noun: str) -> list[Relaxation]:
    """Return the change that cuts these times of a store to a quarter, if it has any."""
    store, times = account.form.stores[name], {}
    (written,) = with_parameters(account.tree["stores"][name], {}).values()
    for key in (key for key in keys if key in store.parameters):
        if value := getattr(store, store.parameters[key].attribute or key):
            default = ascii_duration(value if isinstance(value, float) else value.mean())
            times[key] = scaled_time(written.get(key, default), 0.25)
    changes = {**(account.change_store(name, times) if times else {})}
    if not set(keys).isdisjoint(DEMAND_KEYS):
        changes |= _cheaper_calls(account, name)
    return [Relaxation(f"less {noun} in {name}", changes)] if changes else []


def _cheaper_calls(account: Account, store: str) -> dict[str, Any]:
    """Return the changes that cut the `server_cpu` of all calls to a store, or to its shards, to a quarter."""
    callees = {store, group_of(account.tree, store)}
    return {
        f"{step.key}.server_cpu": scaled_time(step.step["server_cpu"], 0.25)
        for _, step in account.steps("call", "scatter")
        if step.step.get("server_cpu") and Endpoint.parse(str(step.body)).service in callees
    }


def _more_cpu(account: Account, name: str) -> Iterator[Relaxation]:
    first = account.services[name].instances[0]
    if name not in account.form.services:
        for group, nodes, _ in account.node_groups():
            if first.node in nodes and first.cores > 1:
                yield _larger_nodes(account, group, first.node)
        auxiliary, shard_maps = account.model.auxiliaries.get(name), maps_by_shard(account.model)
        owner = auxiliary.owner if auxiliary else name
        sharded = shard_maps[owner].name if owner in shard_maps else None
        for store in (store for store in account.form.stores if store in (owner, sharded)):
            yield from faster_store(account, store, DEMAND_KEYS, "CPU time")
        return
    if account.cpu[name] >= CLEARLY_BUSY:  # more instances would also relax their pools, locks and limits
        yield _with_own_nodes_doubled(account, name, more_instances(account, name, 2))
    if not first.cgroup:
        cores = math.ceil(4 * first.cores)
        yield Relaxation(f"{cores} cores for each instance of {name}", {f"services.{name}.cores": cores})


def is_pinned(edge: Edge) -> bool:
    """Return whether each request of these calls has only one instance that it can go to."""
    return any(use.params.get("size") == 1 for use in edge.policy.filters.get("subset", ()))


def _modest_cpu(account: Account, name: str) -> Iterator[Relaxation]:
    """Yield smaller additions than those that prove the cause, and real ones for a store."""
    instances = account.services[name].instances
    cores = math.ceil(2 * instances[0].cores)
    groups = [group for group, nodes, _ in account.node_groups() if instances[0].node in nodes]
    if name in account.form.services and not account.outline.service(name).is_elastic:
        for count in dict.fromkeys(
            math.ceil(factor * len(instances)) for factor in ((1.25, 1.5) if groups else (1.25, 1.5, 2, 4))
        ):
            yield Relaxation(f"{count:,} instances of {name}", {f"services.{name}.instances": count})
    elif name in account.form.stores:
        added = unused_name(account.tree, f"{name}_nodes")
        for size in (cores, 2 * cores):
            own = {f"nodes.{added}": {"count": len(instances), "cores": size}}
            larger: dict[str, Any] = {f"nodes.{group}.cores": size for group in groups}
            changes = larger or {**own, **account.change_store(name, {"nodes": added})}
            if not larger and _is_sized_without_nodes(account, name):
                changes = {**account.change_store(name, {"cores": size})}
            yield Relaxation(f"{size} cores for each server of {name}", changes)


def _is_sized_without_nodes(account: Account, name: str) -> bool:
    """Return whether a store has `cores` or runs in a region, which a new group of nodes would lose."""
    store, first = account.form.stores[name], account.services[name].instances[0]
    has_region = any(node.name == first.node and node.region for node in account.model.nodes)
    return isinstance(store, PlacedStore) and (store.cores is not None or has_region)


def _with_own_nodes_doubled(account: Account, name: str, scaled: Relaxation) -> Relaxation:
    """Add nodes to the groups that a service has to itself, if they are too busy for twice its instances."""
    own = {group: nodes for group, nodes, hosted in account.node_groups() if tuple(hosted) == (name,)}
    if not any(account.during_harm("node", nodes) >= CLEARLY_BUSY for nodes in own.values()):
        return scaled
    counts = {f"nodes.{group}.count": 2 * len(nodes) for group, nodes in own.items()}
    return Relaxation(f"{scaled.text} on {sum(counts.values())} nodes", {**scaled.changes, **counts})


def _larger_nodes(account: Account, group: str, member: str) -> Relaxation:
    cores = math.ceil(3 * next(node.cores for node in account.model.nodes if node.name == member))
    return Relaxation(f"{cores} cores on each node of {group}", {f"nodes.{group}.cores": cores})


@mechanism(
    "CPU saturation",
    stations=["cpu", "instance"],
    keys="service.cores service.instances " + " ".join(f"store.{key}" for key in DEMAND_KEYS),
)
def cores(account: Account) -> Iterator[Resource]:
    for name, busy in account.cpu.items():
        if pressure(busy) and account.services[name].instances:
            relaxations = list(_more_cpu(account, name))
            waiting_s = account.waiting_s([name], "queue", "work")
            holder, _ = cpu_holder(account, name)
            yield MeasuredResource(
                (name,),
                relaxations,
                SATURATED * pressure(busy),
                "",
                min(busy, 1.0),
                waiting_s,
                holder=holder,
                remedies=list(_modest_cpu(account, name)),
            )


def without_cpu_limit(name: str, requested_cores: float) -> Relaxation:
    request = float(plain_number(requested_cores))
    return Relaxation(
        "a request and no limit", {f"services.{name}.cores": {"request": request if request % 1 else int(request)}}
    )


@mechanism("CPU throttling", stations=["cpu", "instance"])
def quotas(account: Account) -> Iterator[Resource]:
    for name, service, written in account.written_services():
        cgroup = service.all_instances[0].cgroup
        if not cgroup or not cgroup.limit:
            continue
        throttled, worst = max(
            (throttled_share(run, one), one) for run in account.runs for one in account.instances(name)
        )
        if not throttled:
            continue
        key = f"services.{name}.cores" + (".limit" if isinstance(written["cores"], Mapping) else "")
        most = next(node.cores for node in account.model.nodes if node.name == service.all_instances[0].node)
        limit = min(4 * cgroup.limit, most) if "nodes" in written else 4 * cgroup.limit
        raised = Relaxation(f"a CPU limit of {counted(limit, 'core')} for {name}", {key: f"{limit * 1000:.0f}m"})
        priority = CONTENDED * max(min(throttled / 0.03, 1.0), pressure(account.cpu[name]))
        yield MeasuredResource(
            (name,),
            [raised],
            priority,
            utilization=account._machines.value("instance", worst),
            remedies=[without_cpu_limit(name, cgroup.requested_cores)],
        )


@mechanism("single-threaded runtime", stations=["cpu", "event loop", "workers"], keys="service.scheduler")
def runtimes(account: Account) -> Iterator[Resource]:
    for name, store in account.stores("command", "shards", "replicas"):
        if pressure(busy := account.workers.get(name, 0.0)):
            sharded = Relaxation(
                f"{3 * store.shards} shards of {name}", account.change_store(name, {"shards": 3 * store.shards})
            )
            cheaper = faster_store(account, name, DEMAND_KEYS, "CPU time")
            yield MeasuredResource((name,), cheaper, CONTENDED * pressure(busy), "", busy, remedies=[sharded])
    for name, service, written in account.written_services():
        first, key = service.all_instances[0], f"services.{name}"
        if "scheduler" in written and first.scheduler and (first.scheduler.at_once or math.inf) < first.cores:
            busy = account.cpu[name]
            parallel = Relaxation(f"all cores of {name} in use", {f"{key}.scheduler": "linux"})
            priority, processes = CONTENDED * max(pressure(busy), POSSIBLE), [more_instances(account, name, 2)]
            yield MeasuredResource((name,), [parallel], priority, utilization=busy, remedies=processes)
        elif isinstance(service.concurrency, EventLoop) and (waiting_s := account.waiting_s([name], "queue")):
            threads = Relaxation(f"CPU work moved off the event loop of {name}", {f"{key}.concurrency": "goroutines"})
            priority = (
                CONTENDED
                if account.during_harm("instance", account.instances(name), combine=np.mean) < CLEARLY_BUSY
                else STRUCTURAL
            )
            holder, _ = cpu_holder(account, name)
            yield MeasuredResource((name,), [threads], priority, "", account.cpu[name], waiting_s, holder=holder)


@mechanism("slowdown under concurrency", keys="service.slowdown service.slowdown_counts")
def slowdowns(account: Account) -> Iterator[Resource]:
    for name, service, _ in account.written_services():
        if service.slowdown:
            present = sum(
                one.mean(requests_in_flight(one.run, account.instances(name)).max(axis=0))
                for one in account._during_harm.activities
            )
            requests, factors = zip((0, 1.0), *service.slowdown, strict=True)
            factor = float(np.interp(present, requests, factors))
            linear = Relaxation(f"no slowdown in {name}", {f"services.{name}.slowdown": None})
            remedies = [
                *_bounded_concurrency(account, name, max(int(requests[1]), 1)),
                more_instances(account, name, 4),
            ]
            yield MeasuredResource(
                (name,), [linear], SOURCE_OF_LOAD * min(2.0 * (factor - 1.0), 1.0), remedies=remedies
            )


@mechanism("contention between cores", keys="service.core_contention")
def contending_cores(account: Account) -> Iterator[Resource]:
    for name, service, _ in account.written_services():
        contention = account.form.services[name].core_contention
        if contention and service.instances and service.instances[0].cores > 1:
            change = Relaxation(f"no contention in {name}", {f"services.{name}.core_contention": None})
            busy = account.during_harm("instance", account.instances(name))
            lost_share = 1.0 - 1.0 / contention.factor(service.instances[0].cores)  # a delay even on idle cores
            yield MeasuredResource((name,), [change], max(SOURCE_OF_LOAD * pressure(busy), LIKELY * lost_share))


@mechanism("varying machine speed", keys="service.speed_variation")
def varying_speeds(account: Account) -> Iterator[Resource]:
    if varying := tuple(
        name for name, _, _ in account.written_services() if account.form.services[name].speed_variation
    ):
        steady = Relaxation("a steady speed", {f"services.{name}.speed_variation": None for name in varying})
        yield MeasuredResource(varying, [steady], 0.5 * SOURCE_OF_LOAD, contributes=True)


def _bounded_concurrency(account: Account, name: str, most: int) -> Iterator[Relaxation]:
    written, key = account.tree["services"][name], f"services.{name}"
    if isinstance(account.form.services[name].concurrency, Threads):
        fewer = change_parameters(f"{key}.concurrency", written["concurrency"], {"workers": most})
        yield Relaxation(f"{counted(most, 'thread')} in each instance of {name}", fewer)
    if "limit" not in written:
        limit = {f"{key}.limit": {"fixed": {"concurrent": most}}}
        yield Relaxation(f"a concurrency limit of {most:,} in {name}", limit)


def _isolation(account: Account, name: str, group: str) -> list[Relaxation]:
    """Return the change that moves a service to nodes of its own, like those of a group; none for a store."""
    added = unused_name(account.tree, f"{name}_nodes")
    changes = {f"nodes.{added}": account.tree["nodes"][group], f"services.{name}.nodes": added}
    return [Relaxation(f"{name} on nodes of its own", changes)] if name in account.form.services else []


@mechanism("node contention", stations=["node"], keys="node.cores node.count service.nodes")
def shared_nodes(account: Account) -> Iterator[Resource]:
    for group, nodes, hosted in account.node_groups():
        if not hosted or not pressure(busy := account.during_harm("node", nodes)):
            continue
        node = max(nodes, key=lambda node: account.during_harm("node", [node]))
        places = [(name, at) for name in hosted for at in account.services[name].all_instances if at.node == node]
        used = defaultdict[str, float](float)
        for name, at in places:
            used[name] += account._highest_during_harm("instance", [at.name], "held")
        if not any(used.values()):
            continue
        total, ranked = sum(used.values()), sorted(used, key=lambda name: -used[name])
        holder = next((name for name in ranked if account.share([name]) < 0.5 and used[name] > total / 4), ranked[0])
        others = ranked[1:]
        priority = (SOURCE_OF_LOAD if others else HELD) * pressure(busy)
        larger, apart = _larger_nodes(account, group, node), _isolation(account, holder, group) if others else []
        yield MeasuredResource(hosted, [larger], priority, group, busy, holder=holder, remedies=apart)


@mechanism("out of memory", keys="service.memory node.memory")
def memory(account: Account) -> Iterator[Resource]:
    episodes = Counter(name for run in account.runs for name, _, _ in run.faults)
    for name, service, _ in account.written_services():
        kills = sum(episodes[instance + OUT_OF_MEMORY] for instance in account.instances(name)) / len(account.runs)
        if not kills or not service.memory:
            continue
        limits = {f"services.{name}.memory.limit": service.memory.limit_bytes}
        for group, nodes, hosted in account.node_groups():
            if name in hosted:
                limits[f"nodes.{group}.memory"] = next(n.memory_bytes for n in account.model.nodes if n.name in nodes)
        sizes = {key: size for key, size in limits.items() if size and math.isfinite(size)}
        *smaller, ample = (
            Relaxation(f"more memory for {name}", {key: format_size(factor * size, 3) for key, size in sizes.items()})
            for factor in (2, 4, 8, 16)
        )
        relaxations = [ample]
        if service.memory.task_bytes and not service.limits:
            most = max(int((min(sizes.values()) - service.memory.base_bytes) / service.memory.task_bytes / 2), 1)
            bound = {f"services.{name}.limit": {"fixed": {"concurrent": most}}}
            relaxations.append(Relaxation(f"at most {most:,} requests in the memory of an instance of {name}", bound))
        lost = account.outcomes(name, "killed")
        yield MeasuredResource((name,), relaxations, SOURCE_OF_LOAD, rejections=lost, remedies=smaller)


@mechanism("disk", stations=["disk"], keys="node.disk step.disk store.wait_for_disk")
def disks(account: Account) -> Iterator[Resource]:
    for group, nodes, hosted in account.node_groups():
        disk = next((node.disk for node in account.model.nodes if node.name in nodes), None)
        if not disk or not (busy := account.during_harm("disk", nodes)):
            continue
        written, key = account.tree["nodes"][group]["disk"], f"nodes.{group}.disk"
        times = [name for name in ("fsync", "access") if name in written]
        changes = {f"{key}.{name}": scaled_time(written[name], 0.1) for name in times}
        if "throughput" in written and disk.bytes_per_s:
            changes[f"{key}.throughput"] = f"{format_size(10 * disk.bytes_per_s)}/s"
        if disk.iops:
            changes[f"{key}.iops"] = round(10 * disk.iops)
        users = (
            tuple(one for one in hosted if account.outline.service(one).uses_disk or account.services[one].log)
            or hosted
        )
        faster = Relaxation(f"faster disks in {group}", changes)
        holder, _ = disk_holder(account, users)
        priority, apart = (
            max(CONTENDED * pressure(busy), INHERENT),
            _isolation(account, holder, group) if len(users) > 1 else [],
        )
        yield MeasuredResource(users, [faster], priority, group, busy, holder=holder, remedies=apart)
