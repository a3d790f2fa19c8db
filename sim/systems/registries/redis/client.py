"""Redis client for service discovery: instances refresh their keys, and callers scan for them periodically.

A client asks a sentinel for the primary (redis.io, Guidelines for Redis clients with support for Sentinel), sticks to
it, and asks again when a command fails or is rejected as read-only. It does not subscribe to the sentinels'
notifications.
"""

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING

from sim.core.timer_names import timer_names
from sim.engine.cluster import Cluster
from sim.engine.daemons import Daemon, RpcResult
from sim.systems.base import RegistryUser
from sim.systems.registries.redis import sentinel, server
from sim.systems.registries.redis.server import Command, CommandReply, DelCommand, ScanCommand, SetCommand

if TYPE_CHECKING:
    from sim.systems.registries.redis import Redis


NAME = "redis-client"


def instance_key(service: str, instance: str) -> str:
    return f"{service}/{instance}"


class RedisRegistryClient(Daemon):
    """The Redis client of a process that is registered, or that calls registered services. It refreshes `key`, if
    any."""

    def __init__(self, cluster: Cluster, settings: Redis, party: RegistryUser) -> None:
        super().__init__(cluster, party.host, settings._client_name(NAME))
        self.settings, self.wanted = settings, party.wanted
        self.key = None if party.service is None else instance_key(party.service, party.host)
        self._primary = settings.hosts[0]
        self.refresh_phase_s = settings.refresh_s * self.uniform()
        self._replica = int(self.uniform() * len(self._replicas))

    def started(self) -> None:
        settings = self.settings
        if self.key is not None:
            refresh = partial(self._request, SetCommand(self.key, settings.ttl_s))
            self._refreshing = self.every(settings.refresh_s, refresh, self.refresh_phase_s if self.is_old else 0.0)
        if self.wanted:
            self.every(settings.poll_s, self._poll, settings.poll_s * self.uniform() if self.is_old else 0.0)
            if not self.is_old:
                for service in self.wanted:
                    self.cluster.publish(self.host, service, ())

    def stopping(self) -> None:
        if self.key is not None:
            self._refreshing.cancel()
            self._request(DelCommand(self.key))

    def _poll(self) -> None:
        for service in self.wanted:
            self._request(ScanCommand(instance_key(service, "")), partial(self._on_scan_result, service))

    def _on_scan_result(self, service: str, value: CommandReply) -> None:
        found = set(value.keys)
        members = [name for name in self.wanted[service] if instance_key(service, name) in found]
        self.cluster.publish(self.host, service, members, timed_by=timer_names(self.settings.name, "poll"))

    def _request(
        self, command: Command, then: Callable[[CommandReply], object] = lambda _: None, tries: int = 2
    ) -> None:
        """Send a command, and retry it once if a sentinel names a different primary."""
        at = self._server_for_command(command)

        def ended(answer: RpcResult) -> None:
            if answer.outcome == "ok" and not answer.message.read_only:
                then(answer.message)
            elif isinstance(command, ScanCommand) and self.settings.read_from == "replica":
                self._next_replica(at)
            else:
                self._ask_sentinel_for_primary(
                    lambda: self._request(command, then, tries - 1) if tries > 1 else None, at
                )

        self.ask(f"{at}/{server.NAME}", command, ended, self.settings.timeout_s)

    def _server_for_command(self, command: Command) -> str:
        if isinstance(command, ScanCommand) and self.settings.read_from == "replica":
            return self._replicas[self._replica]
        return self._primary

    @property
    def _replicas(self) -> list[str]:
        """The replicas to read from, or the primary if it is the only server."""
        return [host for host in self.settings.hosts if host != self._primary] or [self._primary]

    def _next_replica(self, replica: str) -> None:
        """Fail over from a silent replica to the next, unless another failed request already did."""
        if replica == self._replicas[self._replica]:
            self._replica = (self._replica + 1) % len(self._replicas)

    def _ask_sentinel_for_primary(self, again: Callable[[], object], failed: str, number: int = 0) -> None:
        if number == len(self.settings.agents):
            return

        def ended(answer: RpcResult) -> None:
            if answer.outcome != "ok":
                self._ask_sentinel_for_primary(again, failed, number + 1)
            elif answer.message != failed:
                self._primary = answer.message
                again()

        self.ask(f"{self.settings.agents[number]}/{sentinel.NAME}", "primary", ended, self.settings.timeout_s)
