"""Connection rows of a lowered model: read the peaks of open connections, and add DNS resolvers."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from sim.engine.devices import check_room
from sim.kernel.state.codes import NONE

if TYPE_CHECKING:
    from sim.engine.lowered import Lowered


def most_open(tables: Lowered) -> dict[str, int]:
    """By instance that bounds its connections and has had some: the most at one time."""
    doors = tables.state["listener"]
    bounded = (
        of for service in tables.model.services if service.accepting.max_connections for of in service.all_instances
    )
    return {of.name: peak for of in bounded if (peak := int(doors["peak"][tables.instance_row[of.name]]))}


def add_resolver(tables: Lowered, client: str, service: str, servers: Sequence[str], **rules: float) -> None:
    """Let a client look a service up before it dials, at some instances of one service. `rules` are the other fields of
    `sim.kernel.state.transport_tables.RESOLVER`."""
    S = tables.state
    for channel in tables.clients[client][service]:
        if (first := int(S["channel"][channel]["pools"])) != NONE:
            S.resolvers += 1
            check_room("resolver", int(S.resolvers) + 1)
            for name, value in {"first": tables.instance_row[servers[0]], "count": len(servers), **rules}.items():
                S.resolver[S.resolvers][name] = value
            S.pool["resolver"][first : first + S.service[S.channel[channel].service].instance_count] = S.resolvers
