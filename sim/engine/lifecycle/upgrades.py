"""Give a stopped instance a new version. It keeps its name, node, disk and place in the balancers' hash rings."""

from typing import TYPE_CHECKING

from sim.engine.kernel_loop import loop
from sim.engine.tables import devices
from sim.model import Service

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster


def install_version(cluster: Cluster, name: str, version: Service) -> None:
    """Let an instance that is off run `version` from its next start."""
    tables = cluster.env.tables
    state, row = tables.state, tables.instance_row[name]
    instance = next(one for one in version.instances if one.name == name)
    node = tables.model.nodes[tables.node_row[instance.node]]
    fields = devices.concurrency_fields(version.concurrency, instance.cores) | devices.memory_fields(
        version.memory, node
    )
    for field, value in (fields | {"scheduled": 0}).items():
        state["instance"][field][row] = value
    for field in ("quota", "slice", "tick", "throttled"):
        state["scheduler"][field][row] = 0
    periods = 1.0 + cluster.env.now / instance.cgroup.period_s if instance.cgroup else 0.0
    devices.add_cpu_scheduling(state, row, instance, node, periods)
    cluster.env.apply_control_action(loop.SET_CORES, row, amount=fields["own_cores"])
    devices.set_handlers(state, row, tables.version_entries[id(version)])
    state["service"]["first_new"][state["instance"]["service"][row]] = 0
    cluster.starts.set_version(instance, version)
    cluster.stops.set_version(name, version)
    cluster.components["processes"].set_version(name, version)
