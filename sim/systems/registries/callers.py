"""The client library of a process that calls etcd or Consul like a service: it uses only the servers that respond."""

from collections.abc import Callable, Iterable
from typing import Any

from sim.engine.cluster import Cluster
from sim.engine.daemons import Daemon, RpcResult
from sim.systems.base import System

_WATCH = "watch"
_NO_TIMEOUT_S = 1e12


class _Listener(Daemon):
    """A server's end of its callers' connections. It answers every message but `_WATCH`."""

    def asked(self, sender: str, message: Any, reply: Callable[[Any], None]) -> None:
        if message != _WATCH:
            reply(True)


def listener_on(cluster: Cluster, host: str) -> Daemon:
    """Return the daemon that accepts the connections of client libraries at a server or an agent."""
    return cluster.daemons.get(f"{host}/listener") or _Listener(cluster, host, "listener")


def on_reset(client: Daemon, listener: Daemon, then: Callable[[RpcResult], None]) -> None:
    """Call `then` when the listener's process has died, and its machine has reset the client's connection."""
    client.ask(listener.address, _WATCH, then, _NO_TIMEOUT_S)


class StoreCaller(Daemon):
    """Base class of client libraries, which decide over which servers their process balances its calls."""

    def __init__(self, cluster: Cluster, host: str, store: System) -> None:
        super().__init__(cluster, host, f"{store.name}/caller")
        self._store = store.name
        self.listeners = {server: listener_on(cluster, server) for server in store.hosts}

    def use_servers(self, servers: Iterable[str]) -> None:
        self.cluster.publish(self.host, self._store, list(servers))
