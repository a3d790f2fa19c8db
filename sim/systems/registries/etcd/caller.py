"""clientv3 for `call` steps: requests go to the members with a ready connection, and wait if there is none.

Source: etcd 3.5, `client/v3/options.go` (`WaitForReady(true)`); `connections.py` has the keep-alives and the back-off.
Departures: a read that is in flight when its connection breaks fails, whereas clientv3 repeats it; the caller is
assumed to send to each member at least every 15 s, so that its connections are never idle.
"""

from functools import partial
from typing import TYPE_CHECKING

from sim.engine.cluster import Cluster
from sim.systems.registries.callers import StoreCaller
from sim.systems.registries.etcd.connections import Connection

if TYPE_CHECKING:
    from sim.systems.registries.etcd import Etcd


class EtcdCaller(StoreCaller):
    def __init__(self, cluster: Cluster, host: str, settings: Etcd) -> None:
        super().__init__(cluster, host, settings)
        self._settings = settings
        cluster.hold_requests(settings.name, settings.request_timeout_s)

    def started(self) -> None:
        self._connections = {
            member: Connection(self, listener.address, self._settings, partial(self._on_ready, member), is_busy=True)
            for member, listener in self.listeners.items()
        }
        for connection in self._connections.values():
            if self.is_old:
                connection.open(is_old=True)
            else:
                connection.dial()
        self._use_ready_members()

    def _on_ready(self, member: str) -> None:
        connection = self._connections[member]
        connection.streams.append(partial(self._on_broken, member))
        if not self.is_old:
            self._use_ready_members()

    def _on_broken(self, member: str) -> None:
        self._use_ready_members()
        self.cluster.cut_sessions(self.host, self._settings.name, member)

    def _use_ready_members(self) -> None:
        self.use_servers(member for member, connection in self._connections.items() if connection.state == "ready")
