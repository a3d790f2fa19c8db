"""Validate the use of disks, memory and clocks by services against what their nodes have."""

from collections.abc import Mapping, Sequence

from sim.core.units import format_size
from sim.model import Node, Service
from sim.model.steps.behaviour import Behaviour
from sim.model.steps.disk import DiskOperation
from sim.model.steps.step import calls_in, walk_steps
from sim.scenario.findings import Findings
from sim.scenario.infrastructure.placement import NOWHERE, Placement
from sim.scenario.sections.document import ScenarioForm

EXAMPLE = "disk: {access: 100us, throughput: 500MB/s, fsync: exponential(2ms)}"


def check_disks(form: ScenarioForm, services: Sequence[Service], placement: Placement, findings: Findings) -> None:
    """Check that every disk step has a suitable disk, and that every disk and each of its keys is used."""
    nodes = placement.nodes
    asked: dict[str, set[str]] = {group: {"bytes", "sync"} for group in placement.flushed}
    for service in services:
        needs = _disk_needs(service)
        if needs:
            _check_service_disks(form, service, needs, nodes, findings)
        if any(isinstance(step, Behaviour) for step in walk_steps(service.steps)):  # its code may use the disk
            needs = {"bytes", "sync"}
        for group in form.services[service.name].nodes or ():
            asked.setdefault(group, set()).update(needs)
    for group, pool in form.nodes.items():
        if pool.disk is not None:
            _check_disk_is_used(form, group, asked.get(group, set()), findings)


def _disk_needs(service: Service) -> set[str]:
    operations = [step for step in walk_steps(service.steps) if isinstance(step, DiskOperation)]
    return {"bytes" for operation in operations if operation.bytes} | {
        "sync" for operation in operations if operation.sync
    }


def _check_service_disks(
    form: ScenarioForm, service: Service, needs: set[str], nodes: Mapping[str, Node], findings: Findings
) -> None:
    where = ("services", service.name)
    hosts = [nodes.get(instance.node, NOWHERE) for instance in service.instances]
    bare = next((host for host in hosts if host.disk is None and host is not NOWHERE), None)
    if form.services[service.name].nodes is None:
        text = f"has a disk step, but its hosts have no disks; write nodes: app, and app: {{{EXAMPLE}}} in nodes"
        findings.add(form, where, text)
    elif bare is not None:
        text = f"has a disk step, but its node {bare.name} has no disk; write {EXAMPLE} there"
        findings.add(form, (*where, "nodes"), text, ("nodes",))
    elif "sync" in needs and any(host.disk is not None and host.disk.fsync is None for host in hosts):
        text = "has a disk step with sync, but the disk of its nodes has no fsync; write fsync: exponential(2ms) there"
        findings.add(form, (*where, "nodes"), text, ("nodes",))


def _check_disk_is_used(form: ScenarioForm, group: str, asked: set[str], findings: Findings) -> None:
    where = ("nodes", group, "disk")
    if not asked:
        text = f"nothing on {group} has a disk step; remove it, or write e.g. steps: [{{disk: 4kB}}]"
        findings.record_visible_effect(form, where, False, text)
        return
    for key in form.nodes[group].given["disk"]:
        need, action = ("sync", "flushes") if key == "fsync" else ("bytes", "moves bytes")
        example = "write {disk: sync}" if key == "fsync" else "write e.g. {disk: 4kB}"
        findings.record_visible_effect(
            form, (*where, key), need in asked, f"no disk step on {group} {action}; remove it, or {example}"
        )


def check_memory(
    form: ScenarioForm, services: Sequence[Service], nodes: Mapping[str, Node], findings: Findings
) -> None:
    """Check that the base memory of processes fits on their nodes, and that every memory setting has an effect."""
    for service in services:
        if service.memory is not None and service.memory.limit_bytes is None:
            hosts = [nodes.get(instance.node, NOWHERE) for instance in service.instances]
            text = "the memory has no limit; write limit: 512MB, or memory: 8GB in its nodes"
            limited = any(host.memory_bytes is not None or host is NOWHERE for host in hosts)
            findings.record_setting_effect(form, ("services", service.name, "memory"), limited, text)
    holding = {group for s in services if s.memory for group in form.services[s.name].nodes or ()}
    for group, pool in form.nodes.items():
        if pool.memory is not None:
            text = (
                f"no service on {group} declares its memory use; remove it, or write memory: {{per_request: 2MB}} there"
            )
            findings.record_setting_effect(form, ("nodes", group, "memory"), group in holding, text)
            _check_memory_fits(form, group, pool.memory, services, findings)


def _check_memory_fits(
    form: ScenarioForm, group: str, memory_bytes: float, services: Sequence[Service], findings: Findings
) -> None:
    """Check that the processes and one request fit on each node of a group."""
    held: dict[str, float] = {}
    most: dict[str, float] = {}
    for service in services:
        if service.memory is not None and group in (form.services[service.name].nodes or ()):
            for instance in service.instances:
                held[instance.node] = held.get(instance.node, 0.0) + service.memory.base_bytes
                most[instance.node] = max(most.get(instance.node, 0.0), service.memory.task_bytes)
    for node, size in held.items():
        if node.rpartition("-")[0] == group and size + most[node] > memory_bytes:
            text = f"got {format_size(memory_bytes)}, but the processes on {node} with one request hold"
            text += f" {format_size(size + most[node])}; must be at least that"
            findings.add(form, ("nodes", group, "memory"), text, ("services",))
            return


def check_clocks(form: ScenarioForm, services: Sequence[Service], placement: Placement, findings: Findings) -> None:
    """Report clock settings without effect.

    Drift affects the timeouts and backoffs of calls, and the timers of registries. Both drift and offset affect
    behaviours, which can read clocks.
    """
    timed: set[str] = set(placement.lent)
    reading: set[str] = set()
    for service in services:
        groups = form.services[service.name].nodes or ()
        if any(isinstance(step, Behaviour) for step in walk_steps(service.steps)):
            reading.update(groups)
        policies = [call.policy for call in calls_in(service.steps)]
        if any(p.time_limits or p.retry is not None for p in policies):
            timed.update(groups)
    for group, pool in form.nodes.items():
        if pool.clock is not None and pool.clock.drift:
            text = f"no service on {group} has a timeout, a deadline or a retry for its calls, or a behaviour"
            findings.record_visible_effect(form, ("nodes", group, "clock", "drift"), group in timed | reading, text)
        if pool.clock is not None and pool.clock.offset_s:
            text = f"no service on {group} has a behaviour, so nothing reads the wall clock"
            findings.record_visible_effect(form, ("nodes", group, "clock", "offset"), group in reading, text)
