"""Failure detection: which servers a coordinator or a client believes to be up.

Cassandra gossips once a second, and marks a server down when phi, the silence divided by the mean interval and by
ln 10, exceeds 8 (`gms/FailureDetector.java`): after about 18 s. Here each process asks each server directly, and the
limit `down_after` is fixed.

A driver also stops using a server as soon as its connection is reset (Java driver 4, `ChannelPool.onChannelClosed` and
`CqlRequestHandler.sendRequest`).
"""

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any

from sim.engine.cluster import Cluster
from sim.engine.daemons import Daemon, Outcome, RpcResult
from sim.systems.registries.callers import listener_on, on_reset

if TYPE_CHECKING:
    from sim.systems.stores.cassandra import Cassandra
    from sim.systems.stores.cassandra.keyspace import Location

HEARTBEAT_S = 1.0
COORDINATOR = "coordinator"


class FailureDetector(Daemon):
    """A process that sends heartbeats to the daemons called `role` on `servers`. It starts with all of them up."""

    trusts_refusals = False
    """Whether a refused connection marks a server down immediately."""

    def __init__(
        self, cluster: Cluster, host: str, name: str, settings: Cassandra, servers: Sequence[str], role: str
    ) -> None:
        super().__init__(cluster, host, name)
        self.settings, self.servers, self._role = settings, servers, role

    def started(self) -> None:
        self.down_since_s: dict[str, float] = {}
        """The servers that are believed to be down, with the time at which they were marked."""
        self._silent_since_s: dict[str, float] = {}
        self._answered_s: dict[str, float] = {}
        for server in (server for server in self.servers if server != self.host):
            heartbeat, changes_nothing = partial(self._send_heartbeat, server), partial(self._changes_nothing, server)
            first_s = HEARTBEAT_S * self.uniform()
            self.poll(HEARTBEAT_S, heartbeat, first_s, server, self.settings.down_after_s, changes_nothing)

    def liveness_changed(self, server: str) -> None:
        """Called when a server has been marked up or down."""

    def asked(self, sender: str, message: Any, reply: Callable[[Any], None]) -> None:
        reply(None)

    def _changes_nothing(self, server: str, outcome: Outcome) -> bool:
        return server not in self._silent_since_s if outcome == "ok" else server in self.down_since_s

    def _send_heartbeat(self, server: str) -> None:
        on_result = partial(self._on_heartbeat_result, server, self.clock_s)
        self.ask(f"{server}/{self._role}", "heartbeat", on_result, self.settings.down_after_s)

    def _on_heartbeat_result(self, server: str, sent_s: float, result: RpcResult) -> None:
        if result.outcome == "ok":
            self._answered_s[server] = max(sent_s, self._answered_s.get(server, sent_s))
            self._silent_since_s.pop(server, None)
            if self.down_since_s.pop(server, None) is not None:
                self.liveness_changed(server)
        elif sent_s > self._answered_s.get(server, -1.0) and server not in self.down_since_s:
            silent_s = self.clock_s - self._silent_since_s.setdefault(server, sent_s)
            if result.outcome == "timeout" or self.trusts_refusals or silent_s >= self.settings.down_after_s:
                self.down_since_s[server] = self.clock_s
                self.liveness_changed(server)


class Driver(FailureDetector):
    """A client's library. It lists the live ones of its `servers`, or all of them if none is live."""

    trusts_refusals = True

    def __init__(self, cluster: Cluster, host: str, settings: Cassandra, servers: Sequence[str]) -> None:
        super().__init__(cluster, host, f"{settings.name}/driver", settings, servers, COORDINATOR)
        self._listeners = {server: listener_on(cluster, server) for server in servers}

    def started(self) -> None:
        super().started()
        self._publish_live_servers()
        for server in self.servers:
            self._watch_connection(server)

    def liveness_changed(self, server: str) -> None:
        self._publish_live_servers()
        if server not in self.down_since_s:
            self._watch_connection(server)

    def _watch_connection(self, server: str) -> None:
        on_reset(self, self._listeners[server], partial(self._on_reset, server))

    def _on_reset(self, server: str, result: RpcResult) -> None:
        self._silent_since_s.setdefault(server, self.clock_s)
        if server not in self.down_since_s:
            self.down_since_s[server] = self.clock_s
            self.liveness_changed(server)

    def _publish_live_servers(self) -> None:
        live = [server for server in self.servers if server not in self.down_since_s]
        self.cluster.publish(self.host, self.settings.name, live or self.servers)


def start_drivers(cluster: Cluster, settings: Cassandra, locations: Mapping[str, Location]) -> None:
    """Give each client a driver for the coordinators of its region, or for all if its region has none."""
    region_of_zone = {node.zone: node.region or "" for node in cluster.env.tables.model.nodes}
    for client in (client for client in cluster.clients_of(settings.name) if client not in locations):
        place = cluster.hosts.find_host(client)
        region = place.region or region_of_zone.get(place.site or "")
        local = [host for host in settings.hosts if locations[host].region == region]
        Driver(cluster, client, settings, local or settings.hosts)
