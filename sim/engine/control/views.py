"""Views: the instances of a service that each client knows, and balances over.

A view is an interned, immutable list in the kernel's tables, which a client's channels refer to. Unreferenced lists are
collected when the tables are full.
"""

from collections.abc import Sequence
from itertools import product

import numpy as np

from sim.core.errors import DsimError
from sim.engine.clock import Environment
from sim.engine.kernel_loop import loop
from sim.kernel.rpc.filters import PEERS, PEERS_START

REFERRING = "listing", "listed"
"""Names of the fields in a client-side load balancer's table row that refer to a list of instances."""
Key = tuple[int, tuple[int, ...]]
"""Identifies a list of instances: the row of their service, and their indexes within the service."""


def service_of_view(view: str) -> str:
    return view.partition("/")[0]


class ClientViews:
    """The lists of instances (views) that each client knows for each service, and for each role of a service
    (`SERVICE/ROLE`)."""

    def __init__(self, env: Environment) -> None:
        self.env = env
        self._tables = env.tables
        model = env.tables.model
        self._service_row = {service.name: row for row, service in enumerate(model.services)}
        self._ordinals = {s.name: {i.name: n for n, i in enumerate(s.all_instances)} for s in model.services}
        self._names = {service.name: tuple(i.name for i in service.instances) for service in model.services}
        self._rows: dict[Key, int] = {}
        for row, service in enumerate(model.services):
            self._rows[row, tuple(range(len(service.instances)))] = row
        self._fixed = len(model.services)
        self._rows_used = self._fixed
        self._members_used = sum(len(service.instances) for service in model.services)
        self._members_fixed = self._members_used
        self._known: dict[tuple[str, str], tuple[str, ...]] = {}

    def known_instances(self, client: str, service: str) -> tuple[str, ...]:
        """Return the instances of a service that a client knows, in the order of the client's list."""
        self._channel_rows(client, service)
        return self._known.get((client, service), self._names[service_of_view(service)])

    def publish(self, client: str, service: str, members: Sequence[str]) -> bool:
        """Set the list of a service's instances over which a client balances its calls. Return False if it is
        unchanged."""
        channels, view = self._channel_rows(client, service), tuple(members)
        if view == self.known_instances(client, service):
            return False
        row = self._view_row(service, view)
        self._known[client, service] = view
        for channel in channels:
            self._tables.state["channel"][channel]["listing"] = row
            self.env.apply_control_action(loop.RENEW_VIEW, channel)
        return True

    def close_connections(self, client: str, service: str, member: str) -> None:
        """Close a client's connections to an instance."""
        for channel in self._channel_rows(client, service):
            self.env.apply_control_action(loop.CUT_SESSIONS, channel, pc=self._tables.instance_row[member])

    def set_unfiltered_view(self, client: str, service: str, members: Sequence[str]) -> None:
        """Set the full list of instances that a client knows, including unhealthy ones."""
        row = self._view_row(service, tuple(members))
        for channel in self._channel_rows(client, service):
            self._tables.state["channel"][channel]["listed"] = row

    def _channel_rows(self, client: str, service: str) -> list[int]:
        try:
            return self._tables.clients[client][service]
        except KeyError:
            raise DsimError(f"{client} does not call {service}, so it has no view of it") from None

    def _view_row(self, service: str, view: tuple[str, ...]) -> int:
        service = service_of_view(service)
        ordinals = self._ordinals[service]
        try:
            key = self._service_row[service], tuple(map(ordinals.__getitem__, view))
        except KeyError as error:
            unknown, known = error.args[0], ", ".join(ordinals)
            raise DsimError(f"service {service} has no instance {unknown!r}; there are: {known}") from None
        if key not in self._rows:
            self._rows[key] = self._write_list(key[1])
        return self._rows[key]

    def _write_list(self, members: tuple[int, ...]) -> int:
        state = self._tables.state
        if self._rows_used == PEERS or self._members_used + len(members) > PEERS_START:
            self._compact()
        row, start = self._rows_used, self._members_used
        if row == PEERS or start + len(members) > PEERS_START:
            raise DsimError(
                f"clients have more than {row:,} different lists of instances at once; the kernel has no room for more"
            )
        state["listing"][row] = (start, len(members), 0, 0)
        state["member"][start : start + len(members)] = members
        self._rows_used, self._members_used = row + 1, start + len(members)
        return row

    def _compact(self) -> None:
        """Compact the kernel's storage for server lists, keeping only the lists that some load balancer refers to."""
        state = self._tables.state
        channels = [row for services in self._tables.clients.values() for rows in services.values() for row in rows]
        used = {row for field in REFERRING for row in np.unique(state["channel"][field][channels]).tolist()}
        moved: dict[int, int] = {}
        kept = sorted((row, key) for key, row in self._rows.items() if row < self._fixed or row in used)
        self._rows_used, self._members_used = self._fixed, self._members_fixed
        self._rows = {}
        for row, key in kept:
            if row >= self._fixed:
                moved[row], row = self._rows_used, self._rows_used
                state["listing"][row] = (self._members_used, len(key[1]), 0, 0)
                state["member"][self._members_used : self._members_used + len(key[1])] = key[1]
                self._rows_used, self._members_used = row + 1, self._members_used + len(key[1])
            self._rows[key] = row
        for channel, field in product(channels, REFERRING):
            listing = int(state["channel"][channel][field])
            state["channel"][channel][field] = moved.get(listing, listing)
