"""Access the kernel's connection tables: read the peak numbers of open connections, and add DNS resolvers."""

from collections.abc import Sequence
from typing import TYPE_CHECKING

from sim.engine.tables.devices import check_table_capacity
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import annex

if TYPE_CHECKING:
    from sim.engine.tables.lowered import KernelTables


def peak_open_connections(tables: KernelTables) -> dict[str, int]:
    """Return the peak number of open connections of each instance that has a connection limit and was connected to."""
    listeners = tables.state["listener"]
    bounded = (
        instance
        for service in tables.model.services
        if service.accepting.max_connections
        for instance in service.all_instances
    )
    return {
        instance.name: peak
        for instance in bounded
        if (peak := int(listeners["peak"][tables.instance_row[instance.name]]))
    }


def add_resolver(tables: KernelTables, client: str, service: str, servers: Sequence[str], **rules: float) -> None:
    """Make a client resolve a service's name before it connects, by querying `servers`, which are instances of one
    service. `rules` holds the other fields of `sim.kernel.state.transport_tables.RESOLVER`."""
    S = tables.state
    for channel in tables.clients[client][service]:
        if (first := int(S["channel"][channel]["pools"])) != NONE:
            S.resolvers += 1
            check_table_capacity("resolver", int(S.resolvers) + 1)
            for name, value in {"first": tables.instance_row[servers[0]], "count": len(servers), **rules}.items():
                annex(S).resolver[S.resolvers][name] = value
            S.pool["resolver"][first : first + S.service[S.channel[channel].service].instance_count] = S.resolvers
