"""Decide how much CPU each service's requests need and how many cores serve them, with the range that is plausible.

Demand comes from the most direct source: a CPU counter; else the slowdown in complete traces; else it is assumed,
cautiously, that self time is CPU time. Cores come from the slowdown, the manifests and the runtime, or are assumed.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, field

from sim.fitting.contention import Contention
from sim.fitting.cpu_metrics import MeasuredCpu
from sim.fitting.names import identifier, unique
from sim.fitting.slowdown import Evidence
from sim.known import Basis, Fact, Host, Keys, Known, Part, Server, Uncertain

ONE_CORE_A_PROCESS = ("python", "ruby", "nodejs", "php")
DRIFT = 1.10, 0.82
"""How much more, and less, CPU a request may need at saturation than it was measured to need at a low load."""
LOADED_EVENT_LOOP = 0.9
"""An event loop needs less CPU for a request when it is busy than at a low load (docs/accuracy.md)."""
EVENT_LOOP_DRIFT = 1.05, 0.74
SYSTEMATIC = 0.07
"""Relative error of a demand that is estimated from traces, beyond its statistical error."""
OUTSIDE_SPANS, OUTSIDE_CALLS = 1.3, 1.15
"""The most CPU time that is assumed of a request, as a factor on self time, and on a database's call time."""
LEAST_SHARE = 0.05
"""The optimistic CPU share of self time about which nothing is known."""
UNDECIDED = 0.92
"""Complete traces that allow this CPU share, or more, have not refuted that self time is all CPU time."""
ROUND_TRIP_S = 5e-4
"""Assumed of each call to a database for the network and the client library."""
MANY_CORES = 8


@dataclass
class Workload:
    """A service's requests, as they were recorded. Times are means for one request, with their queueing."""

    part: Part
    server: Server
    per_s: float
    replicas: int
    self_s: float
    store_calls_s: float = 0.0
    """Time in calls to databases that write no spans. Part of the wait for the service's own CPU is in it."""
    is_store: bool = False
    is_external: bool = False
    """It belongs to someone else, so no CPU is assumed of it."""
    host: str = ""
    """The machine that its spans name."""
    peak: float = 1.0
    """The highest recorded rate, as a factor on `per_s`."""
    measured: MeasuredCpu | None = None
    contention: Contention | None = None


@dataclass(frozen=True)
class Cores:
    """The cores of one replica or of a shared machine."""

    count: float
    basis: Basis
    why: str
    low: float = 0.0
    high: float = 0.0
    """`low` and `high` are 0 where the count is certain."""


@dataclass
class Plan:
    """The CPU model of one service."""

    cpu_s: float = 0.0
    """Core-seconds for each request; 0 if it only waits."""
    basis: Basis = Basis.ASSUMED
    why: str = ""
    share: float = 0.0
    """The assumed CPU share of self time; 0 if `cpu_s` was measured or estimated."""
    self_scale: float = 1.0
    """The share of self time that is not queueing, unless complete traces showed that request by request."""
    calls_scale: float = 1.0
    """The same for the time in calls to databases."""
    cores: Cores = Cores(1.0, Basis.ASSUMED, "")
    utilization: float = 0.0
    worst_utilization: float = 0.0
    """The highest utilization that is plausible at the recorded load."""
    keys: Keys = field(default_factory=dict)
    unknowns: dict[str, Uncertain] = field(default_factory=dict)

    @property
    def is_known(self) -> bool:
        """Whether the demand was measured or estimated, so that steps can be written as `cpu`."""
        return self.basis > Basis.ASSUMED and self.cpu_s > 0.0


def plan_cpu(known: Known, workloads: Sequence[Workload], result: Known) -> dict[str, Plan]:
    """Return the plan for each service. Shared machines and their unknowns are added to `result`."""
    plans = {workload.part.name: _demand(workload) for workload in workloads}
    for host, members in _machines(known, workloads, plans):
        group = [(workload, plans[workload.part.name]) for workload in members]
        cores = _cores(known, host, group)
        _remove_queueing(group, cores, is_shared=host is not None)
        if host is not None:
            _add_machine(result, host, cores, group)
        for workload, plan in group:
            if host is None:
                _add_cores(known, workload, plan)
    highest = max((plan.utilization for plan in plans.values()), default=0.0)
    for workload in workloads:
        plan = plans[workload.part.name]
        _add_range(workload, plan, is_bottleneck=plan.utilization > 0.7 * highest)
    return plans


def percentage(share: float) -> str:
    return f"{float(f'{100.0 * share:.3g}' if share >= 1.0 else f'{100.0 * share:.2g}'):g}%"


def configured_cores(part: Part) -> Fact | None:
    """Return the CPU limit of one replica in cores, if a manifest sets one."""
    fact = part.keys.get("cores")
    limit = fact.value.get("limit") if fact and isinstance(fact.value, dict) else None
    if fact is None or limit is None:
        return None
    return Fact(int(limit[:-1]) / 1000 if isinstance(limit, str) else float(limit), fact.why)


def _process_bound(workload: Workload) -> int | None:
    """Return the most cores that the runtime of one replica can use, if that is known and the usage agrees."""
    server = workload.server
    if server.language not in ONE_CORE_A_PROCESS and not server.is_event_loop:
        return None
    bound = server.processes.value if server.processes else 1 if server.is_event_loop else None
    busy = workload.measured.cpu_s * workload.per_s * workload.peak / workload.replicas if workload.measured else 0.0
    return bound if bound and busy < bound else None


def _demand(workload: Workload) -> Plan:
    measured, contention = workload.measured, workload.contention
    if measured:
        return Plan(measured.cpu_s, Basis.OBSERVED, measured.why)
    if contention and contention.is_observed:
        return Plan(contention.cpu_s, Basis.GUESSED, "how much requests slowed each other")
    share = min(max(1.0 - ROUND_TRIP_S / workload.self_s, 0.2), 0.95) if workload.is_store else 1.0
    if contention and contention.evidence:
        share = min(share, _unproven_share(workload, contention.evidence))
    if workload.is_external or not share:
        return Plan()
    return Plan(share * workload.self_s, share=share)


def _unproven_share(workload: Workload, evidence: Evidence) -> float:
    """Return the CPU share to assume where complete traces show no significant slowdown.

    It is 1 unless requests overlapped often enough to refute that. A CPU limit does not slow a container on a large
    machine until the limit is nearly used up.
    """
    limit, estimate = configured_cores(workload.part), evidence.fit(1)
    if limit and _process_bound(workload) != 1:
        return float(workload.self_s * workload.per_s / workload.replicas <= 0.6 * limit.value)
    if estimate.bound(2.5) >= UNDECIDED:
        return 1.0
    return estimate.share if estimate.bound(-2.5) > 0.0 else 0.0


def _machines(
    known: Known, workloads: Sequence[Workload], plans: dict[str, Plan]
) -> list[tuple[Host | None, list[Workload]]]:
    """Group the services that compute on the same cores. The host is None for a service with cores of its own."""
    has_nodes = any(path[0] == "nodes" for path in known.sections)
    by_host: dict[Host | str, list[Workload]] = defaultdict(list)
    for workload in workloads:
        host = None if has_nodes or not plans[workload.part.name].cpu_s else _host(known, workload)
        by_host[host or workload.part.name].append(workload)
    return [
        (host if isinstance(host, Host) and (len(members) > 1 or members[0].replicas > 1) else None, members)
        for host, members in by_host.items()
    ]


def _host(known: Known, workload: Workload) -> Host | None:
    part, contention = workload.part, workload.contention
    if part.host and part.host.cores:
        return part.host
    if contention and contention.machine:
        return Host("host", f"{' and '.join(contention.machine)} slowed each other")
    if "autoscale" in part.keys or (contention and contention.is_observed and not known.machine_cores):
        return None
    host = part.host or (Host("host", f"the spans name {workload.host}") if workload.host else None)
    if host and known.machine_cores:
        return Host("host", known.machine_cores.why, known.machine_cores.value)
    return None if configured_cores(part) or contention else host


def _cores(known: Known, host: Host | None, group: list[tuple[Workload, Plan]]) -> Cores:
    workload = group[0][0]
    limit, bound = (None, None) if host else (configured_cores(workload.part), _process_bound(workload))
    pinned = host or workload.part.host
    if pinned and pinned.cores and (limit is None or pinned.cores < limit.value):
        limit = Fact(pinned.cores, pinned.why)
    most = min(limit.value if limit else math.inf, bound or math.inf)
    contention = workload.contention
    if contention and contention.is_observed and not contention.is_per_process and most > 1.0:
        counts = _plausible_cores(workload, contention, most)
        if counts and not (limit and most in counts):
            why = f"requests slowed each other whenever more than {counts[0]} computed"
            return Cores(counts[0], Basis.GUESSED, why, *((min(counts), max(counts)) if workload.measured else ()))
    if limit and limit.value == most:
        return Cores(most, Basis.CONFIGURED, limit.why)
    if bound and (bound == 1 or limit or (contention and contention.is_per_process and contention.is_observed)):
        return Cores(bound, Basis.GUESSED, f"each {workload.server.language or 'event loop'} process uses one core")
    most = min(most, known.machine_cores.value) if known.machine_cores else most
    return _assumed_cores(group, most, is_shared=host is not None)


def _plausible_cores(workload: Workload, contention: Contention, most: float) -> list[int]:
    """Return the numbers of cores that explain the slowdown, also with the measured CPU share if there is one."""
    candidates = [estimate for estimate in contention.candidates if estimate.cores <= most]
    if workload.measured and len(candidates) > 1:
        share = min(workload.measured.cpu_s / workload.self_s, 1.0)
        candidates = [c for c in candidates if c.bound(-3.0) <= share <= c.bound(3.0)] or candidates[:1]
    return [estimate.cores for estimate in candidates]


def _assumed_cores(group: list[tuple[Workload, Plan]], most: float, *, is_shared: bool) -> Cores:
    """Assume the smallest usual machine that carries the recorded load with ease."""
    busy = sum(plan.cpu_s * load.per_s * load.peak / (1 if is_shared else load.replicas) for load, plan in group)
    workload, plan = group[0]
    low = max(math.ceil(busy / 0.9), 1)
    if (contention := workload.contention) and contention.evidence and not contention.is_per_process and plan.cpu_s:
        low = max(low, contention.evidence.fewest_cores(min(plan.cpu_s / workload.self_s, 1.0)))
    count = max(1 if busy <= 0.7 else 2 ** math.ceil(math.log2(busy / 0.4)), low)
    high = min(max(MANY_CORES, 4 * count), most)
    return Cores(min(count, high), Basis.ASSUMED, "assumed: write yours", min(low, high), high)


def queueing_factor(utilization: float, cores: float) -> float:
    """Return the mean wait for a shared core as a multiple of the CPU time: Erlang's C formula, which holds for any
    distribution under processor sharing."""
    count, blocking = max(round(cores), 1), 1.0
    for servers in range(1, count + 1):
        blocking = utilization * count * blocking / (servers + utilization * count * blocking)
    return blocking / (1.0 - utilization * (1.0 - blocking)) / (count * (1.0 - utilization))


def _remove_queueing(group: list[tuple[Workload, Plan]], cores: Cores, *, is_shared: bool) -> None:
    """Find the utilization at which the demands, with their queueing, give the recorded times."""
    low, high = 0.0, 0.95
    for _ in range(14):
        utilization = (low + high) / 2.0
        for workload, plan in group:
            _deflate(workload, plan, queueing_factor(utilization, cores.count), cores.count)
        busy = sum(plan.cpu_s * load.per_s / (1 if is_shared else load.replicas) for load, plan in group)
        low, high = (utilization, high) if busy > utilization * cores.count else (low, utilization)
    for workload, plan in group:
        plan.cores, plan.utilization = cores, busy / cores.count
        if workload.measured and workload.measured.idle_cores:  # the baseline leaves less of the cores to requests
            idle = workload.measured.idle_cores / (1 if is_shared else workload.replicas)
            plan.cpu_s /= max(1.0 - idle / cores.count, 0.5)


def _deflate(workload: Workload, plan: Plan, factor: float, cores: float) -> None:
    if workload.contention or not plan.cpu_s:
        return
    threads = workload.part.keys.get("concurrency")
    if threads and isinstance(threads.value, dict):  # who waits for a worker is not in the recorded time
        factor = min(factor, max(threads.value["threads"]["workers"] / cores - 1.0, 0.0))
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


def _whole(cores: float) -> float:
    return int(cores) if float(cores).is_integer() else cores


def _uncertain_cores(cores: Cores, owner: str) -> Uncertain | None:
    low, high = (_whole(end) if end and end != cores.count else None for end in (cores.low, cores.high))
    if low is None and high is None:
        return None
    return Uncertain(low, high, f"how many cores {owner} has", "its manifest or one load test")


def _add_machine(result: Known, host: Host, cores: Cores, group: list[tuple[Workload, Plan]]) -> None:
    name = unique(identifier(host.name), [path[1] for path in result.sections if path[0] == "nodes"])
    largest = max((limit.value for load, _ in group if (limit := configured_cores(load.part))), default=0.0)
    result.sections["nodes", name] = Fact({"cores": _whole(max(cores.count, largest))}, cores.why, cores.basis)
    if uncertain := _uncertain_cores(cores, f"the machine of {group[0][0].part.name}"):
        result.unknowns["nodes", name, "cores"] = uncertain
    for workload, plan in group:
        plan.keys["nodes"] = Fact(name, host.why, Basis.CONFIGURED if workload.part.host == host else Basis.GUESSED)
        _add_scheduler(workload, plan, max(cores.count, cores.high))


def _add_scheduler(workload: Workload, plan: Plan, available: float) -> None:
    """Keep a runtime that computes on one core in each process from using more."""
    bound, server = _process_bound(workload), workload.server
    has_one_lock = bound == 1 and server.language == "python"
    if bound and (bound < available or has_one_lock) and not (server.is_event_loop and bound == 1):
        value = {"cpython": {"at_once": bound}} if server.language == "python" else {"at_once": bound}
        plan.keys["scheduler"] = Fact(value, f"each {server.language} process uses one core", Basis.GUESSED)


def _add_cores(known: Known, workload: Workload, plan: Plan) -> None:
    cores, limit = plan.cores, configured_cores(workload.part)
    if not plan.cpu_s:
        return
    has_nodes = any(path[0] == "nodes" for path in known.sections)
    is_by_runtime = cores.count == _process_bound(workload)
    if has_nodes or (limit and (limit.value == cores.count or is_by_runtime)):
        _add_scheduler(workload, plan, limit.value if limit else math.inf)
    elif "cores" in workload.part.keys and not limit:  # a request without a limit: the node decides
        _add_scheduler(workload, plan, math.inf)
    else:
        plan.keys["cores"] = Fact(_whole(cores.count), cores.why, cores.basis)
        if uncertain := _uncertain_cores(cores, workload.part.name):
            plan.unknowns["cores"] = uncertain


def _add_range(workload: Workload, plan: Plan, *, is_bottleneck: bool) -> None:
    """Add what stays unknown about the demand."""
    name, contention = workload.part.name, workload.contention
    is_bound, metric = f"whether {name} is CPU-bound", "its CPU metric or one load test"
    high, scale = 1.0, 1.0
    if plan.is_known and workload.server.is_event_loop and not workload.is_store and plan.utilization < 0.6:
        scale, why = LOADED_EVENT_LOOP, "assumed: a busy event loop needs less CPU for a request than the recorded one"
        plan.keys["cpu_scale"] = Fact(percentage(scale), why, Basis.ASSUMED)
    if workload.measured:
        high, low = DRIFT if scale == 1.0 else EVENT_LOOP_DRIFT
        about = f"how the CPU time of a request in {name} changes with the load"
        plan.unknowns["cpu_scale"] = Uncertain(percentage(high), percentage(low), about, "one load test")
    elif contention and contention.is_observed:
        error = 2.0 * math.hypot(contention.error_s / plan.cpu_s, SYSTEMATIC)
        reach = [estimate.cores / max(estimate.share, 0.05) for estimate in contention.candidates]
        high, low = (1.0 + error) * reach[0] / min(reach), scale * reach[0] / max(reach) / (1.0 + 1.3 * error)
        about = f"the CPU time of a request in {name}"
        plan.unknowns["cpu_scale"] = Uncertain(percentage(high), percentage(low), about, metric)
    elif plan.share:
        plan.keys["cpu_share"] = Fact(
            percentage(plan.share), "assumed: nothing shows how much of it is CPU", Basis.ASSUMED
        )
        worst_share = 1.0
        if contention and contention.evidence and not workload.is_store and plan.share < 1.0:
            worst_share = contention.evidence.fit(1).bound(2.5)
        worst = percentage(worst_share) if plan.share < worst_share else None
        plan.unknowns["cpu_share"] = Uncertain(worst, percentage(LEAST_SHARE), is_bound, metric)
        if plan.self_scale < 0.97:
            why = "assumed: the rest of the recorded time was waiting for the CPU"
            plan.keys["io_scale"] = Fact(percentage(plan.self_scale), why, Basis.ASSUMED)
        headroom = max(
            0.95 * plan.share / worst_share * _least(plan.cores) / max(plan.utilization * plan.cores.count, 1e-9), 1.0
        )
        high = min(OUTSIDE_CALLS if workload.is_store else OUTSIDE_SPANS, headroom)
        about = f"how much CPU {name} uses outside of its recorded time"
        if is_bottleneck or not workload.is_store:
            plan.unknowns["io_scale"] = Uncertain(percentage(high * plan.self_scale), None, about, metric)
        high *= worst_share / plan.share
    elif contention and contention.evidence and not workload.is_external:
        _add_waiting_range(workload, plan, contention.evidence)
    plan.worst_utilization = max(
        plan.worst_utilization, high * plan.utilization * plan.cores.count / _least(plan.cores)
    )


def _least(cores: Cores) -> float:
    return cores.low or cores.count


def _add_waiting_range(workload: Workload, plan: Plan, evidence: Evidence) -> None:
    """Bound the CPU share of a service whose requests did not slow each other."""
    name, limit = workload.part.name, configured_cores(workload.part)
    cores, busy = limit.value if limit else 1.0, workload.self_s * workload.per_s / workload.replicas
    is_known = limit or _process_bound(workload) == 1
    share = evidence.fit(math.ceil(cores)).bound(2.5) if is_known else 1.0 / evidence.least_parallelism()
    share = max(min(share, 0.8 * cores / busy), 0.001)
    metric = "its CPU metric or one load test"
    plan.unknowns["cpu_share"] = Uncertain(percentage(share), None, f"how much CPU {name} uses", metric)
    if "cores" not in workload.part.keys:
        plan.unknowns["cores"] = Uncertain(1, None, f"how many cores {name} has", "its manifest or one load test")
    plan.worst_utilization = share * busy / cores
