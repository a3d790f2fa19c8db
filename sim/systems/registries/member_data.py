"""Run commands at a member of etcd or Consul, on the state machine that its registry and its locks use too."""

from abc import ABC, abstractmethod

from sim.engine.cluster import Cluster
from sim.engine.daemons import Daemon
from sim.engine.processes.commands import Delivery
from sim.engine.processes.messages import CallError
from sim.engine.processes.store_memory import held_bytes
from sim.systems.data.client import store_memory
from sim.systems.registries.consensus import ConsensusRegistry


class MemberData[Server: Daemon](ABC):
    """The content of a command is a request of the model's server, or a function that reads that server's state."""

    def __init__(self, cluster: Cluster, settings: ConsensusRegistry) -> None:
        self._cluster, self._name, self._settings = cluster, settings.name, settings
        self.hosts = cluster.instances_of(settings.name)
        self._memory = store_memory(cluster)
        self._memory.add_store(settings.name, lambda: [self._containers(self.server(host)) for host in settings.hosts])

    @abstractmethod
    def _containers(self, server: Server) -> object:
        """Return what holds values at a server: its state, and the Raft log with its snapshot."""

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
            self._memory.note_write(held_bytes(request))
            server._deliver(server.asked, "", request, reply)
