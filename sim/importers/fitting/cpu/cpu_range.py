"""Compute the plausible range of a service's CPU demand from its evidence."""

import math

from sim.importers.fitting.cpu.contention import CpuContentionEstimate
from sim.importers.fitting.cpu.cpu_metrics import MeasuredCpu
from sim.importers.fitting.cpu.cpu_plan import CpuPlan, ServiceWorkload
from sim.importers.fitting.cpu.load_dependence import explain_cpu_scale
from sim.importers.fitting.cpu.slowdown import SlowdownEstimator
from sim.importers.known import Basis, Fact, SystemPart, UncertainRange

DRIFT = 1.25, 0.75
"""Upper and lower factor on a request's CPU time at saturation, relative to its measurement at a low load.
docs/reference/accuracy.md compares them with the errors of blind forecasts."""
LOWEST_PARALLEL_RUNTIME_SCALE = 0.7
"""The lower factor for Go and the JVM. Eight programs measured 0.75 to 1.01."""
BACKGROUND_CORES, MOST_BACKGROUND = 0.05, 0.8
"""The cores that an idle instance is assumed to use at most, and their largest share of the measured usage."""
UNCOUNTED_PROCESSES = 3.0
"""Upper factor on the CPU time of a single process's counter, for child processes that it misses."""
CORE_CONTENTION = 0.35, 0.08
"""The pessimistic and the assumed value of `core_contention.each`."""
SINGLE_CORE = 0.92, 0.85
"""The assumed and the optimistic value of `core_contention.single_core` for Go and the JVM."""
IO_DRIFT = 1.15, 0.85
"""The assumed factors on measured I/O time at saturation."""
SYSTEMATIC = 0.07
"""Relative error of a demand that is estimated from traces, beyond its statistical error."""
OUTSIDE_SPANS, OUTSIDE_CALLS = 1.3, 1.15
"""Upper bound on a request's CPU time, as a factor on a service's self time and on a database's call time."""
MIN_CPU_SHARE = 0.05
"""The optimistic CPU share of self time if there is no evidence."""
HIGHEST_UTILIZATION = 0.95
"""Upper bound on the utilization that pessimistic values may imply at the recorded load."""
BY_METRIC = "its CPU metric or one load test"


def format_percentage(share: float) -> str:
    """Format a share as a percentage in scenario syntax."""
    return f"{float(f'{100.0 * share:.3g}' if share >= 1.0 else f'{100.0 * share:.2g}'):g}%"


def add_cpu_range(workload: ServiceWorkload, plan: CpuPlan, *, is_bottleneck: bool) -> None:
    """Add the plausible range of a service's CPU demand to its CPU plan, and set the plan's worst-case utilization."""
    contention, scale = workload.contention, plan.saturated_scale
    utilization = plan.utilization * plan.cores.count / (plan.cores.low or plan.cores.count)
    headroom = max(HIGHEST_UTILIZATION / max(utilization, 1e-9), 1.0)
    if scale != 1.0:
        plan.keys["cpu_scale"] = Fact(format_percentage(scale), explain_cpu_scale(workload), Basis.ASSUMED)
    if workload.measured:
        plan.worst_utilization = utilization * _add_measured_range(workload, workload.measured, plan, scale, headroom)
    elif contention and contention.is_observed:
        plan.worst_utilization = utilization * _add_estimated_range(workload, plan, contention, scale, headroom)
    elif plan.share:
        plan.worst_utilization = utilization * _add_assumed_range(workload, plan, headroom, is_bottleneck)
    elif contention and contention.evidence and not workload.is_external:
        plan.worst_utilization = _add_io_bound_range(workload, plan, contention.evidence)


def _add_measured_range(
    workload: ServiceWorkload, measured: MeasuredCpu, plan: CpuPlan, scale: float, headroom: float
) -> float:
    """Add the range of a CPU demand that a counter measured, and return its pessimistic factor. The range is named
    after the reason that widens it most."""
    name, high, low = workload.part.name, scale * DRIFT[0], scale * DRIFT[1]
    if not workload.server.is_event_loop:
        low = max(low, LOWEST_PARALLEL_RUNTIME_SCALE)
    about = f"how the CPU time of a request in {name} changes with the load"
    ends = [(end, about, "one load test") for end in (high, low)]
    if measured.history and measured.history.trend:
        first, last = measured.history.trend
        about = f"why the CPU time of a request in {name} changed during the recording"
        ends = [(end, about, "a recording of a steady period") for end in (last * high, last * low, first, scale)]
    if not measured.is_idle_known and (busy := measured.cpu_s * workload.per_s / workload.replicas):
        about, narrow = f"how much CPU {name} uses without requests", "its CPU metric at a second load or one load test"
        ends.append((1.0 - min(BACKGROUND_CORES / busy, MOST_BACKGROUND), about, narrow))
    if measured.is_of_one_process:
        unexplained = workload.self_s / measured.cpu_s if workload.is_timed else math.inf
        about, narrow = f"the CPU time of other processes of {name}", "its container's CPU metric"
        ends.append((min(UNCOUNTED_PROCESSES, high * unexplained, headroom), about, narrow))
    about, narrow = (
        f"which measurement of the CPU time of {name} is right",
        "its CPU usage and request rate of one period",
    )
    ends += [(factor, about, narrow) for factor in measured.conflicts]
    high, low = min(max(ends)[0], 1000.0), max(min(ends)[0], 0.001)
    _, about, narrow = max(ends, key=lambda end: abs(math.log(end[0])))
    plan.unknowns["cpu_scale"] = UncertainRange(format_percentage(high), format_percentage(low), about, narrow)
    return high


def add_worker_bound_range(workload: ServiceWorkload, plan: CpuPlan, workers: float) -> None:
    """Add a range to the I/O time of a service whose workers run out before its cores. Its CPU time hardly matters."""
    if not (workload.is_aggregate and workload.is_timed and plan.is_demand_known) or workload.self_s < 2.0 * plan.cpu_s:
        return
    if workload.self_s * workload.per_s / workload.replicas / workers > plan.utilization:
        high, low = map(format_percentage, IO_DRIFT)
        about = f"how the I/O time of a request in {workload.part.name} changes with the load"
        plan.unknowns["io_scale"] = UncertainRange(high, low, about, "one load test")


def add_process_count_range(workload: ServiceWorkload, plan: CpuPlan) -> None:
    """Let the range cover the fewest Node.js processes that can carry the recorded load, if their number is unknown."""
    server = workload.server
    if server.language != "nodejs" or server.is_event_loop or server.processes or not plan.cpu_s:
        return
    highest_s = plan.cpu_s * max(plan.worst_utilization / max(plan.utilization, 1e-9), 1.0)
    fewest = max(math.ceil(highest_s * workload.per_s * workload.peak / workload.replicas / HIGHEST_UTILIZATION), 1)
    if fewest < (plan.cores.low or plan.cores.count):
        about = f"how many Node.js processes an instance of {workload.part.name} runs"
        plan.unknowns["scheduler"] = UncertainRange({"at_once": fewest}, None, about, "its command or one load test")


def add_core_contention(service: SystemPart | CpuPlan, name: str, cores: float, *, is_parallel: bool = False) -> None:
    """Assume that more cores than the recorded ones add less than their share of capacity, and that a runtime that ran
    in parallel needs less CPU time on one core."""
    pessimistic, assumed, optimistic = ({"each": each, "above": max(round(cores), 1)} for each in (*CORE_CONTENTION, 0))
    why = "assumed; it applies only if you add cores"
    about, narrow = f"how well {name} scales to more cores", "a measurement with more cores"
    if is_parallel:
        assumed["single_core"], optimistic["single_core"] = SINGLE_CORE
        why = f"{why}, or leave only one"
        about, narrow = f"how well {name} scales with its cores", "a measurement with another number of cores"
    service.keys["core_contention"] = Fact(assumed, why, Basis.ASSUMED)
    service.unknowns["core_contention"] = UncertainRange(pessimistic, optimistic, about, narrow)


def _add_estimated_range(
    workload: ServiceWorkload, plan: CpuPlan, contention: CpuContentionEstimate, scale: float, headroom: float
) -> float:
    """Add the plausible range of a CPU demand that was estimated from contention, and return its pessimistic factor.

    On several cores, a part of the wait for a time slice precedes the span, so all of the self time may be CPU time.
    """
    error = 2.0 * math.hypot(contention.error_s / plan.cpu_s, SYSTEMATIC)
    reach = [estimate.cores / max(estimate.cpu_share, 0.05) for estimate in contention.candidates]
    all_cpu = [reach[0] / estimate.cores for estimate in contention.candidates if estimate.cores > 1]
    high = min(max([(1.0 + error) * reach[0] / min(reach), *all_cpu]), max(headroom, 1.0 + SYSTEMATIC))
    low = scale * min(reach[0] / max(reach) / (1.0 + 1.3 * error), DRIFT[1])
    high = max(high, min(scale * DRIFT[0], headroom))
    about = f"the CPU time of a request in {workload.part.name}"
    plan.unknowns["cpu_scale"] = UncertainRange(format_percentage(high), format_percentage(low), about, BY_METRIC)
    return high


def _add_assumed_range(workload: ServiceWorkload, plan: CpuPlan, headroom: float, is_bottleneck: bool) -> float:
    """Add an assumed CPU share with its range, and return the pessimistic factor on the demand."""
    name, evidence = workload.part.name, workload.contention and workload.contention.evidence
    worst = evidence.fit(1).cpu_share_bound(2.5) if evidence and not workload.is_store and plan.share < 1.0 else 1.0
    optimistic = MIN_CPU_SHARE
    if workload.server.is_event_loop:
        worst = min(worst, plan.share * max(headroom / workload.peak, 1.0))
        optimistic *= plan.share
    why = "assumed: the data does not show how much of the time is CPU time"
    plan.keys["cpu_share"] = Fact(format_percentage(plan.share), why, Basis.ASSUMED)
    pessimistic = format_percentage(worst) if plan.share < worst else None
    plan.unknowns["cpu_share"] = UncertainRange(
        pessimistic, format_percentage(optimistic), f"whether {name} is CPU-bound", BY_METRIC
    )
    if plan.self_scale < 0.97:
        why = "assumed: the rest of the recorded time was waiting for the CPU"
        plan.keys["io_scale"] = Fact(format_percentage(plan.self_scale), why, Basis.ASSUMED)
    outside = min(OUTSIDE_CALLS if workload.is_store else OUTSIDE_SPANS, max(headroom * plan.share / worst, 1.0))
    if is_bottleneck or not workload.is_store:
        about = f"how much CPU {name} uses outside of its recorded time"
        plan.unknowns["io_scale"] = UncertainRange(format_percentage(outside * plan.self_scale), None, about, BY_METRIC)
    return outside * worst / plan.share


def _add_io_bound_range(workload: ServiceWorkload, plan: CpuPlan, evidence: SlowdownEstimator) -> float:
    """Bound the CPU share of a service whose requests did not slow each other, and return its worst utilization."""
    name, limit = workload.part.name, workload.part.cpu_limit
    cores, busy = limit.value if limit else 1.0, workload.self_s * workload.per_s / workload.replicas
    has_known_cores = limit or workload.max_usable_cores == 1
    share = (
        evidence.fit(math.ceil(cores)).cpu_share_bound(2.5)
        if has_known_cores
        else 1.0 / evidence.min_cores_per_cpu_share()
    )
    share = max(min(share, 0.8 * cores / busy), 0.001)
    plan.unknowns["cpu_share"] = UncertainRange(format_percentage(share), None, f"how much CPU {name} uses", BY_METRIC)
    if "cores" not in workload.part.keys:
        plan.unknowns["cores"] = UncertainRange(1, None, f"how many cores {name} has", "its manifest or one load test")
    return float(share * busy / cores)
