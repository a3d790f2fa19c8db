"""Run commands at a member of etcd or Consul, on the state machine that its registry and its locks use too."""

from __future__ import annotations

from typing import Any

from sim.engine._processes.commands import Delivery
from sim.engine._processes.messages import CallError
from sim.engine.cluster import Cluster
from sim.systems.registries.consul.calls import RpcFailed
from sim.systems.registries.etcd.server import RequestFailed


class MemberData:
    """The content of a command is a request of the model's server, or a function that reads that server's state."""

    def __init__(self, cluster: Cluster, settings: Any) -> None:
        self._cluster, self._name, self._settings = cluster, settings.name, settings

    def server(self, host: str) -> Any:
        return self._cluster.component(self._name).servers[host]

    def serve(self, delivery: Delivery) -> None:
        def reply(result: Any) -> None:
            if isinstance(result, RequestFailed | RpcFailed):
                delivery.fail(CallError(result.why))
            else:
                delivery.reply(result, skips_rest=True)

        request, server = delivery.command.content, self.server(delivery.host)
        if callable(request):
            delivery.reply(request(server))
        else:
            server._deliver(server.asked, "", request, reply)
