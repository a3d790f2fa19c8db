"""The life cycle of instances: autoscaling, starting, restarting and stopping."""

import math
from collections.abc import Iterator, Mapping
from typing import Any

from sim.accounting.account import Account
from sim.accounting.holders import declared_time_s
from sim.accounting.measured import MeasuredResource
from sim.accounting.mechanisms.machines import more_instances
from sim.accounting.phrases import counted, duration
from sim.accounting.registry import mechanism
from sim.accounting.resource import (
    CONTENDED,
    INHERENT,
    LIKELY,
    POSSIBLE,
    SOURCE_OF_LOAD,
    Changes,
    Relaxation,
    Resource,
    pressure,
)
from sim.accounting.settings import change_parameters, scaled_time
from sim.accounting.timers import round_duration
from sim.core.numbers import format_configured_duration
from sim.core.units import ascii_duration
from sim.engine.observed.journal import PENDING, RESTARTED
from sim.engine.observed.killed_jobs import KILLED_JOBS
from sim.model import Service
from sim.model.forms.scalar import to_inline_yaml
from sim.systems.scaling.scaler import Autoscaling

_GRACE_MARGINS = 1.25, 4.0
"""The grace periods that are tried for a consumer, as multiples of its longest job."""
_BOUNDS = ("min", "max")


def _boot_s(service: Service) -> float:
    times = (service.start.boot, service.start.boot_cpu) if service.start else ()
    return max((time.mean() for time in times if time), default=0.0)


def autoscaled(account: Account) -> Iterator[tuple[str, Service, Mapping[str, Any], int]]:
    """Yield each autoscaled service with the autoscaler's parameters, and the number of instances that it used.

    These numbers are for all regions together. With `per: region`, each region counts as the busiest one.
    """
    scalers = {one.service: one.scaler for one in account.model.components if isinstance(one, Autoscaling)}
    for name, scaler in scalers.items():
        if service := account.services.get(name):
            regions, count = account.model.instance_regions(name), len(service.scaled_regions) or 1
            groups = [[one for one in regions if regions[one] == region] for region in service.scaled_regions]
            used = max(
                sum(run.scope("instance", one).total.offered > 0 for one in group)
                for run in account.runs
                for group in groups or [list(account.instances(name))]
            )
            bounds = {key: count * scaler.params[key] for key in _BOUNDS if key in scaler.params}
            yield name, service, {**scaler.params, **bounds}, count * used


def change_autoscaler(account: Account, name: str, parameters: Mapping[str, Any]) -> Changes:
    """Return the changes of an autoscaler, given its `min` and `max` for all regions together."""
    bounds = {key: account.services[name].autoscaler_bound(parameters[key]) for key in _BOUNDS if key in parameters}
    written = account.tree["services"][name]["autoscale"]
    return change_parameters(f"services.{name}.autoscale", written, {**parameters, **bounds})


@mechanism("autoscaling lag", keys="service.autoscale service.spare")
def slow_autoscalers(account: Account) -> Iterator[Resource]:
    for name, service, parameters, used in autoscaled(account):
        if (least := parameters.get("min", service.most)) >= service.most or account.share([name], KILLED_JOBS):
            continue  # a higher minimum would also spare killed jobs, but not because of any lag
        has_grown = account.events(name, "starting")
        counts = dict.fromkeys((used, min(2 * used, service.most), service.most) if has_grown else (service.most,))
        warm = [
            Relaxation(
                f"at least {counted(count, 'instance')} of {name}", change_autoscaler(account, name, {"min": count})
            )
            for count in counts
        ]
        evidence = max(pressure(account.saturation(name)), account.share([name], "line", "queue"))
        if has_grown and "consume" in account.tree["services"][name]:  # its work waits at the broker
            evidence = max(evidence, LIKELY * account.share([name]))
        remedies = []
        if has_grown and not least and parameters.get("polling"):
            remedies.append(Relaxation(f"at least 1 instance of {name}", change_autoscaler(account, name, {"min": 1})))
        if parameters.get("cpu") and account.workers.get(name, 0.0) > 2 * account.cpu[name]:
            by_workers = change_autoscaler(account, name, {"workers": "40%"})
            remedies.append(Relaxation(f"an autoscaler that also watches the workers of {name}", by_workers))
        yield MeasuredResource(
            (name,), warm, SOURCE_OF_LOAD * evidence, utilization=account.saturation(name), remedies=remedies
        )


@mechanism("autoscaling limit", stations=["cpu", "workers"], keys="node.autoscale")
def autoscaler_limits(account: Account) -> Iterator[Resource]:
    for name, service, parameters, used in autoscaled(account):
        is_function = account.outline.service(name).function_limit
        if used >= parameters.get("max", math.inf) or (is_function and account.outcomes(name, "shed")):
            raised = Relaxation(
                f"up to {4 * service.most} instances of {name}",
                change_autoscaler(account, name, {"max": 4 * service.most}),
            )
            evidence = max(pressure(account.saturation(name)), account.share([name], "barred", "queue"))
            evidence = max(evidence, account.significance(account.outcomes(name, "shed"))) if is_function else evidence
            bounds = {"min": 2 * service.most, "max": 4 * service.most}  # a short run may end before it has grown
            early = Relaxation(
                f"{bounds['min']} to {bounds['max']} instances of {name}", change_autoscaler(account, name, bounds)
            )
            yield MeasuredResource(
                (name,), [raised, early], SOURCE_OF_LOAD * evidence, utilization=account.saturation(name)
            )
    scaling = {name for name, *_ in autoscaled(account)}
    for name, _, written in account.written_services():
        if written.get("autoscale", "none") != "none" and name not in scaling:  # min equals max
            busy = account.saturation(name)
            yield MeasuredResource(
                (name,), [more_instances(account, name, 2)], CONTENDED * pressure(account.cpu[name]), "", busy
            )
    pending = {line.subject for run in account.runs for line in run.logged(PENDING)}
    for group, nodes, hosted in account.node_groups():
        if waiting := tuple(name for name in hosted if name in pending):
            count = len(nodes) * (1 if "autoscale" in account.tree["nodes"][group] else 2)
            more = Relaxation(f"{count} nodes in {group} from the start", {f"nodes.{group}.count": count})
            yield MeasuredResource(waiting, [more], SOURCE_OF_LOAD + POSSIBLE, f"nodes {group}")


@mechanism("slow start", keys="service.start")
def starts(account: Account) -> Iterator[Resource]:
    for name, service, written in account.written_services():
        if not service.start or not account.events(name, "up", "starting", "down"):
            continue
        key = f"services.{name}.start"
        if boot_s := _boot_s(service):
            changes = {
                f"{key}.{one}": scaled_time(written["start"][one], 0.1)
                for one in ("boot", "boot_cpu")
                if one in written["start"]
            }
            faster = Relaxation(f"a boot time of {duration(boot_s / 10)}", changes)
            yield MeasuredResource((name,), [faster], max(LIKELY * account.share([name]), POSSIBLE), f"boot of {name}")
        if service.start.warm_up:
            rest = {one: value for one, value in written["start"].items() if one != "warm_up"}
            warm = Relaxation("instances that start warm", {key: rest or None})
            edges = account._edges_to(name)
            aware = Relaxation(
                "a balancer that spares slow instances", account.calls.change(edges, "balance", "finagle_peak_ewma")
            )
            yield MeasuredResource(
                (name,),
                [warm],
                (SOURCE_OF_LOAD + POSSIBLE) * max(account.share([name], "work", "queue"), INHERENT),
                f"warm-up of {name}",
                remedies=[aware],
            )


@mechanism("probe restarts", keys="service.liveness_probe service.startup_probe")
def probe_restarts(account: Account) -> Iterator[Resource]:
    for name, service, _ in account.written_services():
        if service.probes and account.events(name, RESTARTED):
            delay, tolerant = ascii_duration(2 * _boot_s(service)), dict[str, Any]()
            for kind, probe in service.probes.items():
                key = f"services.{name}.{kind}_probe"
                if _boot_s(service) > probe.initial_delay_s + (probe.failures - 1) * probe.period_s:
                    tolerant[f"{key}.initial_delay"] = delay
                tolerant[f"{key}.endpoint"] = "none"
            removal = Relaxation(f"probes of {name} that tolerate a slow instance and only open a connection", tolerant)
            yield MeasuredResource(
                (name,), [removal], SOURCE_OF_LOAD + POSSIBLE, rejections=account.outcomes(name, "killed")
            )


def _interrupted_jobs(account: Account, service: Service) -> Resource:
    """Return the shutdown of a consumer, which needs a grace period that outlasts its jobs."""
    name, stop, key = service.name, service.stop, f"services.{service.name}.stop"
    latencies = [run.scope("service", name).latency for run in account.runs]
    declared_s = max(declared_time_s(one.steps) for one in service.endpoints)  # a long job may never have finished
    job_s = max([declared_s, *(latency.max_s for latency in latencies if latency.count)])
    options = []
    for margin in _GRACE_MARGINS:
        needed_s = (stop.pre_stop_s if stop else 0.0) + service.drain_s + margin * job_s
        grace = round_duration(max(needed_s, stop.grace_s if stop else 0.0), math.ceil)
        changes = {f"{key}.grace": grace}
        if stop and stop.on_sigterm != "finish":
            changes[f"{key}.on_sigterm"] = "finish"
        options.append(Relaxation(f"a grace period of {grace} in which {name} finishes its jobs", changes))
    return MeasuredResource((name,), options, SOURCE_OF_LOAD + POSSIBLE, rejections=account.outcomes(name, "killed"))


@mechanism("abrupt shutdown", keys="service.stop service.drain")
def shutdowns(account: Account) -> Iterator[Resource]:
    for name, service, _ in account.written_services():
        if account.events(name, "stopping") <= account.events(name, RESTARTED):
            continue
        if account.share([name], KILLED_JOBS):
            yield _interrupted_jobs(account, service)
            continue
        exit_s = max(
            (line.time_s for run in account.runs for line in run.logged("off") if line.time_s), default=math.inf
        )
        if any(
            blame.path[-1] == name and blame.how == "dead" and blame.last_s > exit_s + 60.0
            for _, blame in account.traced
        ):
            continue  # no drain lasts that long, so a longer one would only postpone the failures
        lost = account.outcomes(name, "killed") + account.outcomes(name, "refused")
        delay_s = max(4 * service.serves_on_s, 10.0)
        grace_s = delay_s + max(
            service.stop.grace_s if service.stop else 0.0, 30.0, 4 * account.service_latency_s(name)
        )
        stop = {
            "pre_stop": ascii_duration(delay_s),
            "on_sigterm": "finish",
            "grace": round_duration(grace_s, math.ceil),
        }
        graceful = Relaxation(
            f"a preStop delay of {format_configured_duration(delay_s)} and a graceful shutdown of {name}",
            {f"services.{name}.stop": stop},
        )
        yield MeasuredResource((name,), [graceful], SOURCE_OF_LOAD * account.significance(lost), rejections=lost)


@mechanism("simultaneous replacement", "protection", keys="service.disruption_budget")
def replacements(account: Account) -> Iterator[Resource]:
    for name, rollout in account.tree.get("rollouts", {}).items():
        service, strategy = rollout["service"], to_inline_yaml(rollout.get("by", "kubernetes"))
        if "flagger" not in strategy and "reshard" not in rollout:
            gradual = {f"rollouts.{name}.by": {"kubernetes": {"surge": 1, "unavailable": 0}}}
            yield MeasuredResource(
                (service,),
                [Relaxation("one instance replaced at a time", gradual)],
                CONTENDED if "by" in rollout else INHERENT,
                name,
                contributes="by" in rollout,
            )
    for name, fault in account.form.failures.items():
        if restarted := account.services.get(getattr(fault, "rolling_restart", "")):
            restart: Any = fault
            if (down_s := _boot_s(restarted) + (restart.for_ or 0.0)) > restart.every:
                slower = {f"failures.{name}.every": ascii_duration(1.2 * down_s)}
                yield MeasuredResource(
                    (restarted.name,), [Relaxation("one restart at a time", slower)], CONTENDED, name
                )
    for name, service, _ in account.written_services():
        if not service.budget and account.events(name, "eviction") > 1:
            budget = Relaxation(
                f"a disruption budget for {name}", {f"services.{name}.disruption_budget": {"max_unavailable": 1}}
            )
            yield MeasuredResource((name,), [budget], CONTENDED)
