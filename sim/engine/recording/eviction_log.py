"""Add the first eviction of each server of a cache, such as Redis or memcached, to the event log.

The servers note that time in their own state, which is read once when the run ends. A server that crashes forgets it.
"""

from sim.core.timer_names import timer_names
from sim.engine.cluster import Cluster
from sim.engine.observed.journal import MEMORY_FULL
from sim.engine.recording.filter_log import records
from sim.model.steps.hooked import STEPS, Hooked
from sim.model.steps.step import walk_steps

FIELD = "first_eviction"


def record_evictions(cluster: Cluster) -> None:
    tables = cluster.env.tables
    state = tables.state
    for service in () if cluster.env.skipped_s else tables.model.services:
        if service.cache_bytes is None:
            continue
        commands = (STEPS[step.step] for step in walk_steps(service.steps) if isinstance(step, Hooked))
        command = next((kind for kind in commands if FIELD in kind.client_state), None)
        if command is None:
            continue
        for server in service.all_instances:
            cell = state["cell"][state["instance"][tables.instance_row[server.name]]["cells"]]  # commands share it
            (memory,) = records(state, cell["client"], 1, command.client_type())
            if time_s := float(memory[FIELD]):
                cluster.record(
                    service.name,
                    MEMORY_FULL,
                    server.name,
                    at_s=time_s,
                    timed_by=timer_names(service.name, "memory", "evict"),
                )
