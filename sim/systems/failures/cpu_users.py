"""Whether a fault that takes speed or CPU time away finds any work at its target."""

from sim.model import Fault, ReplicatedLog, Service
from sim.model.steps.enqueue import Enqueue
from sim.systems.failures.system import FaultTargetIndex

_ADVICE = "to disturb it, write pause, crash or latency"


def no_work_reason(fault: Fault, system: FaultTargetIndex) -> str:
    """Return why the target of a fault has no work that could take longer, or an empty string."""
    if fault.target_kind != "node":
        service = fault.target if fault.target_kind == "service" else system.service_of[fault.target]
        return (
            "" if _has_work(system.services[service]) else f"the work of {service} takes no simulated time; {_ADVICE}"
        )
    if fault.target not in system.occupied:
        return f"nothing runs on {fault.target}; name another node, or remove it"
    # An instance may move to another node of its group.
    groups = ({node.name for node in nodes} for nodes in system.pools.values())
    nodes = {fault.target}.union(*(group for group in groups if fault.target in group))
    hosted = {system.service_of[instance] for instance, node in system.node_of.items() if node in nodes}
    if any(name not in system.services or _has_work(system.services[name]) for name in hosted):
        return ""
    return f"nothing on {fault.target} uses CPU time; {_ADVICE}"


def _has_work(service: Service) -> bool:
    """Return whether a service has steps that take time, or charges for its control plane."""
    if isinstance(service.log, ReplicatedLog) and service.log.has_given_costs:
        return True
    if service.broker:
        return not all(isinstance(step, Enqueue) for step in service.steps)
    return bool(service.endpoints or service.workers)
