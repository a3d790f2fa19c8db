"""Run commands at a member of etcd or Consul, on the state machine that its registry and its locks use too."""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import Generic, TypeVar

from sim.engine._processes.commands import Delivery
from sim.engine._processes.messages import CallError
from sim.engine.cluster import Cluster
from sim.engine.daemons import Daemon
from sim.systems.registries._consensus import ConsensusRegistry

Server = TypeVar("Server", bound=Daemon)


class MemberData(ABC, Generic[Server]):
    """The content of a command is a request of the model's server, or a function that reads that server's state."""

    def __init__(self, cluster: Cluster, settings: ConsensusRegistry) -> None:
        self._cluster, self._name, self._settings = cluster, settings.name, settings
        self.hosts = cluster.instances_of(settings.name)

    @abstractmethod
    def _failure(self, result: object) -> str | None:
        """Return why a request has failed, or None if the server's result is its reply."""

    def server(self, host: str) -> Server:
        server: Server = self._cluster.component(self._name).servers[host]
        return server

    def serve(self, delivery: Delivery) -> None:
        def reply(result: object) -> None:
            if (reason := self._failure(result)) is not None:
                delivery.fail(CallError(reason))
            else:
                delivery.reply(result, skips_rest=True)

        request, server = delivery.command.content, self.server(delivery.host)
        if callable(request):
            delivery.reply(request(server))
        else:
            server._deliver(server.asked, "", request, reply)
