"""Decide how much CPU each service's requests need and how many cores serve them, with the range that is plausible.

Demand comes from the most direct source: a CPU counter; else the slowdown in complete traces; else it is assumed,
cautiously, that self time is CPU time. Cores come from the slowdown, the manifests and the runtime, or are assumed.
"""

import math
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import replace

from sim.core.names import unique_name
from sim.core.numbers import format_quantity
from sim.importers.fitting.cpu.contention import CpuContentionEstimate
from sim.importers.fitting.cpu.cpu_plan import CoreCount, CpuPlan, ServiceWorkload
from sim.importers.fitting.cpu.cpu_range import (
    HIGHEST_UTILIZATION,
    add_core_contention,
    add_cpu_range,
    add_process_count_range,
    add_worker_bound_range,
    format_percentage,
)
from sim.importers.fitting.cpu.load_dependence import runs_in_parallel, saturated_cpu_scale
from sim.importers.fitting.cpu.machine_speed import add_speed_variation, estimate_speed_variation
from sim.importers.fitting.cpu.slowdown import SlowdownEstimator
from sim.importers.fitting.writing.names import to_valid_identifier
from sim.importers.known import Basis, Fact, SharedHost, SystemFacts, UncertainRange
from sim.scenario.calls.caller_scope import competing_share

UNDECIDED = 0.92
"""CPU share at or above which complete traces count as not having ruled out that all self time is CPU time."""
ROUND_TRIP_S = 5e-4
"""Assumed time per database call for the network and the client library."""
ASSUMED_LOOP_UTILIZATION = 0.4
"""The peak utilization of an event loop whose self time cannot all be CPU time, if nothing measures it."""
MANY_CORES = 8
NEGLIGIBLE_WAIT = 0.05
MOST_UNEVEN_UTILIZATION = 0.35
"""Cap on the utilization in the bound on `cpu_wait`. The real programs were recorded at 22 to 32 % of two cores."""
MOSTLY_WAITING = 0.05
"""CPU share of self time below which the speed and the number of cores hardly matter."""
FULL_OFFSET_SHARE = 0.75
"""The value of 1 − cores ÷ workers from which `cpu_wait` fully offsets `cpu_scale` in the latency."""


def plan_service_cpu(
    known: SystemFacts, workloads: Sequence[ServiceWorkload], result: SystemFacts
) -> dict[str, CpuPlan]:
    """Return the CPU model of each service. Shared machines and their uncertain parameters are added to `result`."""
    plans = {workload.part.name: _cpu_demand(workload) for workload in workloads}
    for host, members in _group_by_machine(known, workloads, plans):
        group = [(workload, plans[workload.part.name]) for workload in members]
        cores = _count_cores(known, host, group)
        _remove_queueing(group, cores, is_shared=host is not None)
        if host is not None:
            _add_machine(result, host, cores, group)
        for workload, plan in group:
            plan.saturated_scale = saturated_cpu_scale(workload, plan)
            _add_cpu_wait(workload, plan)
            if host is None:
                _add_cores_setting(known, workload, plan)
    _add_uncertainty(known, [(workload, plans[workload.part.name]) for workload in workloads])
    return plans


def _add_uncertainty(known: SystemFacts, services: list[tuple[ServiceWorkload, CpuPlan]]) -> None:
    """Add the range of each CPU demand, and the effects that matter only at the bottleneck."""
    busiest = max((plan for _, plan in services), key=lambda plan: plan.utilization, default=CpuPlan())
    limiting = []
    for workload, plan in services:
        is_bottleneck = plan.utilization > 0.7 * busiest.utilization
        _compare_counter_with_traces(known, workload)
        add_cpu_range(workload, plan, is_bottleneck=is_bottleneck)
        add_worker_bound_range(workload, plan, _worker_count(workload))
        add_process_count_range(workload, plan)
        is_notable = plan.cpu_s * workload.per_s > 0.1 * plan.utilization * plan.cores.count
        if is_notable:
            _warn_of_trend(known, workload)
        if is_bottleneck and is_notable and plan.cpu_s > MOSTLY_WAITING * workload.self_s:
            limiting.append((workload, plan))
    amplification = _latency_elasticity(min(busiest.utilization, 0.95), busiest.cores.count)
    if limiting and known.requests and (variation := estimate_speed_variation(known.requests, amplification)):
        add_speed_variation(variation, limiting)
    for workload, plan in limiting:
        if plan.cores.basis == Basis.CONFIGURED and not workload.server.is_event_loop:
            is_parallel = runs_in_parallel(workload.part, workload.server, plan) and _worker_count(workload) > 1
            add_core_contention(plan, workload.part.name, plan.cores.count, is_parallel=is_parallel)


def _latency_elasticity(utilization: float, cores: float) -> float:
    """Return the relative change of the mean latency per relative change of the CPU time."""
    step = 1.001
    before, after = (1.0 + queueing_factor(utilization * factor, cores) for factor in (1.0, step))
    return 1.0 + math.log(after / before, step)


def _warn_of_trend(known: SystemFacts, workload: ServiceWorkload) -> None:
    if (measured := workload.measured) and measured.history and measured.history.trend:
        first, last = (format_quantity(factor * measured.cpu_s, "time") for factor in measured.history.trend)
        known.warnings.append(
            f"The CPU time of a request in {workload.part.name} changed from {first} to {last} during the recording, "
            "at a similar load. The scenario uses the mean, and its range covers both. After a warm-up or a "
            "deployment, fit only the later period."
        )


def _compare_counter_with_traces(known: SystemFacts, workload: ServiceWorkload) -> None:
    """Record a conflict if requests slowed each other much more than their measured CPU time explains."""
    measured, traced = workload.measured, workload.contention
    if measured and traced and traced.is_observed and traced.cpu_s - 3.0 * traced.error_s > 1.3 * measured.cpu_s:
        workload.measured = replace(measured, conflicts=(*measured.conflicts, traced.cpu_s / measured.cpu_s))
        known.warnings.append(
            f"A request in {workload.part.name} takes "
            f"{format_quantity(measured.cpu_s, 'time')} of CPU ({measured.why}), "
            f"but traced requests slow each other as if it took {format_quantity(traced.cpu_s, 'time')}. The scenario "
            "uses the counter, and its range covers both."
        )


def _cpu_demand(workload: ServiceWorkload) -> CpuPlan:
    measured, contention = workload.measured, workload.contention
    if measured:
        return CpuPlan(measured.cpu_s, Basis.OBSERVED, measured.why)
    if contention and contention.is_observed:
        return CpuPlan(contention.cpu_s, Basis.GUESSED, "how much requests slowed each other")
    share = min(max(1.0 - ROUND_TRIP_S / workload.self_s, 0.2), 0.95) if workload.is_store else 1.0
    if contention and contention.evidence:
        share = min(share, _cpu_share_without_slowdown(workload, contention.evidence))
    if workload.server.is_event_loop and (loops := workload.max_usable_cores):
        in_progress = workload.self_s * workload.per_s * workload.peak / workload.replicas / loops
        if share * in_progress > HIGHEST_UTILIZATION:  # The loops carried this load, so much of the time was I/O.
            share = ASSUMED_LOOP_UTILIZATION / in_progress
    if workload.is_external or not share:
        return CpuPlan()
    return CpuPlan(share * workload.self_s, share=share)


def _cpu_share_without_slowdown(workload: ServiceWorkload, evidence: SlowdownEstimator) -> float:
    """Return the CPU share to assume where complete traces show no significant slowdown.

    It is 1 unless requests overlapped often enough to refute that. A CPU limit does not slow a container on a large
    machine until the limit is nearly used up.
    """
    limit, estimate = workload.part.cpu_limit, evidence.fit(1)
    if limit and workload.max_usable_cores != 1:
        return float(workload.self_s * workload.per_s / workload.replicas <= 0.6 * limit.value)
    if estimate.cpu_share_bound(2.5) >= UNDECIDED:
        return 1.0
    return estimate.cpu_share if estimate.cpu_share_bound(-2.5) > 0.0 else 0.0


def _group_by_machine(
    known: SystemFacts, workloads: Sequence[ServiceWorkload], plans: dict[str, CpuPlan]
) -> list[tuple[SharedHost | None, list[ServiceWorkload]]]:
    """Group the services that compute on the same cores. The host is None for a service with cores of its own."""
    has_nodes = any(path[0] == "nodes" for path in known.sections)
    by_host: dict[SharedHost | str, list[ServiceWorkload]] = defaultdict(list)
    for workload in workloads:
        host = None if has_nodes or not plans[workload.part.name].cpu_s else _shared_host(known, workload)
        by_host[host or workload.part.name].append(workload)
    return [
        (host if isinstance(host, SharedHost) and (len(members) > 1 or members[0].replicas > 1) else None, members)
        for host, members in by_host.items()
    ]


def _shared_host(known: SystemFacts, workload: ServiceWorkload) -> SharedHost | None:
    part, contention = workload.part, workload.contention
    if part.host and part.host.cores:
        return part.host
    if contention and contention.machine:
        return SharedHost("host", f"{' and '.join(contention.machine)} slowed each other")
    if "autoscale" in part.keys or (contention and contention.is_observed and not known.machine_cores):
        return None
    host = part.host or (SharedHost("host", f"the spans name {workload.host}") if workload.host else None)
    is_local = workload.measured and not workload.measured.is_of_one_process and not part.keys and not contention
    if (host or is_local) and known.machine_cores:
        return SharedHost("host", known.machine_cores.why, known.machine_cores.value)
    return None if part.cpu_limit or contention else host


def _count_cores(
    known: SystemFacts, host: SharedHost | None, group: list[tuple[ServiceWorkload, CpuPlan]]
) -> CoreCount:
    workload = group[0][0]
    limit, bound = (None, None) if host else (workload.part.cpu_limit, workload.max_usable_cores)
    pinned = host or workload.part.host
    if pinned and pinned.cores and (limit is None or pinned.cores < limit.value):
        limit = Fact(pinned.cores, pinned.why)
    most = min(limit.value if limit else math.inf, bound or math.inf)
    contention = workload.contention
    if contention and contention.is_observed and not contention.is_per_process and most > 1.0:
        counts = _plausible_cores(workload, contention, most)
        if counts and not (limit and most in counts):
            why = f"requests became slower whenever more than {counts[0]} used the CPU at once"
            return CoreCount(counts[0], Basis.GUESSED, why, *((min(counts), max(counts)) if workload.measured else ()))
    if limit and limit.value == most:
        return CoreCount(most, Basis.CONFIGURED, limit.why)
    if bound and (bound == 1 or limit or (contention and contention.is_per_process and contention.is_observed)):
        return CoreCount(bound, Basis.GUESSED, f"each {workload.server.language or 'event loop'} process uses one core")
    most = min(most, known.machine_cores.value) if known.machine_cores else most
    return _assumed_cores(group, most, is_shared=host is not None)


def _plausible_cores(workload: ServiceWorkload, contention: CpuContentionEstimate, most: float) -> list[int]:
    """Return the numbers of cores that explain the slowdown, also with the measured CPU share if there is one."""
    candidates = [estimate for estimate in contention.candidates if estimate.cores <= most]
    if workload.measured and len(candidates) > 1:
        share = min(workload.measured.cpu_s / workload.self_s, 1.0)
        candidates = [
            c for c in candidates if c.cpu_share_bound(-3.0) <= share <= c.cpu_share_bound(3.0)
        ] or candidates[:1]
    return [estimate.cores for estimate in candidates]


def _assumed_cores(group: list[tuple[ServiceWorkload, CpuPlan]], most: float, *, is_shared: bool) -> CoreCount:
    """Assume the smallest common machine size that handles the recorded load with headroom."""
    busy = sum(plan.cpu_s * load.per_s * load.peak / (1 if is_shared else load.replicas) for load, plan in group)
    workload, plan = group[0]
    low = max(math.ceil(busy / 0.9), 1)
    if (contention := workload.contention) and contention.evidence and not contention.is_per_process and plan.cpu_s:
        low = max(low, contention.evidence.min_plausible_cores(min(plan.cpu_s / workload.self_s, 1.0)))
    count = max(1 if busy <= 0.7 else 2 ** math.ceil(math.log2(busy / 0.4)), low)
    high = min(max(MANY_CORES, 4 * count), most)
    return CoreCount(min(count, high), Basis.ASSUMED, "assumed: enter your value", min(low, high), high)


def queueing_factor(utilization: float, cores: float) -> float:
    """Return the mean wait for a shared core as a multiple of the CPU time: Erlang's C formula, which holds for any
    distribution under processor sharing."""
    count, blocking = max(round(cores), 1), 1.0
    for servers in range(1, count + 1):
        blocking = utilization * count * blocking / (servers + utilization * count * blocking)
    return blocking / (1.0 - utilization * (1.0 - blocking)) / (count * (1.0 - utilization))


def _remove_queueing(group: list[tuple[ServiceWorkload, CpuPlan]], cores: CoreCount, *, is_shared: bool) -> None:
    """Find the utilization at which the demands, with their queueing, give the recorded times."""
    low, high = 0.0, 0.95
    for _ in range(14):
        utilization = (low + high) / 2.0
        for workload, plan in group:
            _subtract_queueing(workload, plan, queueing_factor(utilization, cores.count), cores.count)
        busy = sum(plan.cpu_s * load.per_s / (1 if is_shared else load.replicas) for load, plan in group)
        low, high = (utilization, high) if busy > utilization * cores.count else (low, utilization)
    for workload, plan in group:
        plan.cores, plan.utilization = cores, busy / cores.count
        if workload.measured and workload.measured.idle_cores:  # the baseline leaves less of the cores to requests
            idle = workload.measured.idle_cores / (1 if is_shared else workload.replicas)
            plan.cpu_s /= max(1.0 - idle / cores.count, 0.5)


def _worker_count(workload: ServiceWorkload) -> float:
    threads = workload.part.keys.get("concurrency")
    return float(threads.value["threads"]["workers"]) if threads and isinstance(threads.value, dict) else math.inf


def _subtract_queueing(workload: ServiceWorkload, plan: CpuPlan, factor: float, cores: float) -> None:
    if workload.contention or not plan.cpu_s:
        return
    factor = min(factor, max(_worker_count(workload) / cores - 1.0, 0.0))  # The wait for a worker is not recorded.
    calls_s = min(workload.store_calls_s, workload.self_s)
    in_self = workload.self_s / (workload.self_s + calls_s)
    if workload.server.is_event_loop:  # half of the wait precedes the span; the rest is in its calls, if it has any
        factor, in_self = 0.4 * factor, 0.0 if calls_s or plan.share else 0.5
    if plan.share:
        plan.cpu_s = plan.share * workload.self_s / (1.0 + plan.share * factor * in_self)
    wait_s = factor * plan.cpu_s
    least = min(max(0.7 * plan.cpu_s / workload.self_s, 0.02), 1.0)
    plan.self_scale = max(1.0 - in_self * wait_s / workload.self_s, least)
    if calls_s:
        plan.calls_scale = max(1.0 - (1.0 - in_self) * wait_s / workload.store_calls_s, 0.3)


def _add_cpu_wait(workload: ServiceWorkload, plan: CpuPlan) -> None:
    """Keep the recorded latency by adding the time that is neither I/O nor CPU time that a saturated service needs.

    Unlike I/O, that wait ends when workers or cores are removed.
    """
    if not workload.measured or plan.cores.basis != Basis.CONFIGURED or workload.is_store:
        return
    cores = min(plan.cores.count, workload.max_usable_cores or math.inf)
    share = 0.0 if workload.server.is_event_loop else competing_share(cores, _worker_count(workload))
    why = "assumed: offsets the effect of cpu_scale on the latency"
    if wait_s := _uneven_cores_wait_s(workload, plan, cores, share):
        plan.wait_scale = 1.0 - wait_s / (plan.self_scale * workload.self_s)
        why = "assumed: time that the CPU counter does not explain is spent waiting for a core, not for I/O"
    # With few spare workers, a full offset would become a long wait as soon as workers are added.
    wait_s += (1.0 - plan.saturated_scale) * plan.cpu_s * min(share / FULL_OFFSET_SHARE, 1.0)
    if wait_s and share:
        factor = wait_s / (plan.saturated_scale * plan.cpu_s) / share
        plan.keys["cpu_wait"] = Fact(format_percentage(factor), why, Basis.ASSUMED)


def _uneven_cores_wait_s(workload: ServiceWorkload, plan: CpuPlan, cores: float, share: float) -> float:
    """Attribute unexplained self time to uneven use of the cores, up to what a separate queue for each would cause."""
    if not workload.is_aggregate or workload.part.role != "service":
        return 0.0
    utilization = min(plan.utilization, MOST_UNEVEN_UTILIZATION)
    most_s = share * plan.cpu_s * (queueing_factor(utilization, 1) - queueing_factor(utilization, cores))
    unexplained_s = plan.self_scale * workload.self_s - plan.cpu_s
    wait_s = min(unexplained_s, most_s)
    return wait_s if wait_s > NEGLIGIBLE_WAIT * plan.cpu_s and unexplained_s < plan.cpu_s else 0.0


def _int_if_whole(cores: float) -> float:
    return int(cores) if float(cores).is_integer() else cores


def _uncertain_cores(cores: CoreCount, owner: str) -> UncertainRange | None:
    low, high = (_int_if_whole(end) if end and end != cores.count else None for end in (cores.low, cores.high))
    if low is None and high is None:
        return None
    return UncertainRange(low, high, f"how many cores {owner} has", "its manifest or one load test")


def _add_machine(
    result: SystemFacts, host: SharedHost, cores: CoreCount, group: list[tuple[ServiceWorkload, CpuPlan]]
) -> None:
    name = unique_name(to_valid_identifier(host.name), [path[1] for path in result.sections if path[0] == "nodes"])
    largest = max((limit.value for load, _ in group if (limit := load.part.cpu_limit)), default=0.0)
    result.sections["nodes", name] = Fact({"cores": _int_if_whole(max(cores.count, largest))}, cores.why, cores.basis)
    if uncertain := _uncertain_cores(cores, f"the machine of {group[0][0].part.name}"):
        result.unknowns["nodes", name, "cores"] = uncertain
    for workload, plan in group:
        plan.keys["nodes"] = Fact(name, host.why, Basis.CONFIGURED if workload.part.host == host else Basis.GUESSED)
        _limit_cores_to_process_count(workload, plan, max(cores.count, cores.high))


def _limit_cores_to_process_count(workload: ServiceWorkload, plan: CpuPlan, available: float) -> None:
    """Keep a runtime that computes on one core in each process from using more."""
    bound, server = workload.max_usable_cores, workload.server
    has_one_lock = bound == 1 and server.language == "python"
    if bound and (bound < available or has_one_lock) and not (server.is_event_loop and bound == 1):
        value = {"cpython": {"at_once": bound}} if server.language == "python" else {"at_once": bound}
        plan.keys["scheduler"] = Fact(value, f"each {server.language} process uses one core", Basis.GUESSED)


def _add_cores_setting(known: SystemFacts, workload: ServiceWorkload, plan: CpuPlan) -> None:
    cores, limit = plan.cores, workload.part.cpu_limit
    if not plan.cpu_s:
        return
    has_nodes = any(path[0] == "nodes" for path in known.sections)
    is_by_runtime = cores.count == workload.max_usable_cores
    if has_nodes or (limit and (limit.value == cores.count or is_by_runtime)):
        _limit_cores_to_process_count(workload, plan, limit.value if limit else math.inf)
    elif "cores" in workload.part.keys and not limit:  # a request without a limit: the node decides
        _limit_cores_to_process_count(workload, plan, math.inf)
    else:
        plan.keys["cores"] = Fact(_int_if_whole(cores.count), cores.why, cores.basis)
        if uncertain := _uncertain_cores(cores, workload.part.name):
            plan.unknowns["cores"] = uncertain
