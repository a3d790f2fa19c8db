"""Assume how a runtime's CPU time per request falls between the recorded load and saturation.

The factors are averages of real programs; see "What limits the accuracy" in docs/reference/accuracy.md.
"""

from sim.importers.fitting.cpu.cpu_plan import CpuPlan, ServiceWorkload
from sim.importers.known import Basis, ServerRuntime, SystemPart

LOADED_EVENT_LOOP, BUSY_EVENT_LOOP_UTILIZATION = 0.9, 0.6
PARALLEL_RUNTIMES = {"go": "Go program", "java": "JVM"}
PARALLEL_RUNTIME_SAVING, REFERENCE_UTILIZATION = 0.15, 0.3
"""The share of CPU time per request that these runtimes saved at saturation, and the utilization of their recordings.
The saving grew about linearly between the two loads."""
NEGLIGIBLE_SAVING = 0.05


def runs_in_parallel(part: SystemPart, server: ServerRuntime, plan: CpuPlan) -> bool:
    """Return whether one request can keep several cores busy, through its own threads or the garbage collector's."""
    if (scheduler := part.keys.get("scheduler")) and scheduler.value == {"go": {"gomaxprocs": 1}}:
        return False
    cores = min(plan.cores.count, part.cpu_limit.value) if part.cpu_limit else plan.cores.count
    return server.language in PARALLEL_RUNTIMES and plan.cores.basis == Basis.CONFIGURED and cores >= 2


def saturated_cpu_scale(workload: ServiceWorkload, plan: CpuPlan) -> float:
    """Return a request's CPU time at saturation as a multiple of the recorded one."""
    if workload.is_store or not plan.is_demand_known:
        return 1.0
    if workload.server.is_event_loop:
        return LOADED_EVENT_LOOP if plan.utilization < BUSY_EVENT_LOOP_UTILIZATION else 1.0
    # A recording at several loads has already separated the CPU usage that does not grow with the load.
    # If counters disagree, much of the CPU time may be that of child processes.
    measured = workload.measured
    if not measured or measured.is_idle_known or measured.conflicts:
        return 1.0
    if not runs_in_parallel(workload.part, workload.server, plan):
        return 1.0
    saving = PARALLEL_RUNTIME_SAVING * min((1.0 - plan.utilization) / (1.0 - REFERENCE_UTILIZATION), 1.0)
    return round(1.0 - saving, 2) if saving >= NEGLIGIBLE_SAVING else 1.0


def explain_cpu_scale(workload: ServiceWorkload) -> str:
    runtime = "event loop" if workload.server.is_event_loop else PARALLEL_RUNTIMES[workload.server.language]
    return f"assumed: a busy {runtime} needs less CPU for a request than the recorded one"
