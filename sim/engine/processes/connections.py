"""Lead the TCP connections of a process to the stores that speak their real protocol. No socket is ever opened."""

import asyncio
from collections.abc import Mapping
from typing import Protocol, runtime_checkable

from sim.core.errors import DsimError
from sim.core.words import listed
from sim.engine.processes.unsupported import end_run
from sim.model import Component

NO_SOCKETS = "SQL drivers and raw sockets are not simulated"
USE_OWN_CLIENTS = "use the clients that a process has for its stores (docs/guide/data.md)"


@runtime_checkable
class AcceptsConnections(Protocol):
    """The settings of such a store."""

    async def _accept_connection(self, life: object, protocol: asyncio.Protocol) -> asyncio.Transport: ...


async def connect_to_store(
    life: object, destinations: Mapping[str, Component], host: str, protocol: asyncio.Protocol
) -> asyncio.Transport:
    """Connect to a store by its name, which a URL may have put in lower case. Any other host ends the run."""
    stores = {one.name: one for one in destinations.values() if isinstance(one, AcceptsConnections)}
    store = stores.get(host) or {name.lower(): one for name, one in stores.items()}.get(host)
    if store is None:
        allowed = f"the host must be {listed(stores, 'or')}" if stores else "no store of the scenario takes any"
        end_run(DsimError(f"opened a connection to {host!r}, but {allowed}. {NO_SOCKETS}; {USE_OWN_CLIENTS}"))
    return await store._accept_connection(life, protocol)
