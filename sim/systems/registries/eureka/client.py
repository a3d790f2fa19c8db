"""A Eureka client: it keeps its instance registered, fetches the registry, and its balancer copies what was fetched.

Read in Eureka 1.10: `DiscoveryClient` (HeartbeatThread, CacheRefreshThread, shutdown), `InstanceInfoReplicator`,
`TimedSupervisorTask`, `RetryableEurekaHttpClient`; Ribbon 2.3 `PollingServerListUpdater`.
"""

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING

from sim.core.timer_names import timer_names
from sim.engine.cluster import Cluster
from sim.engine.daemons import Daemon, RpcResult
from sim.systems.base import RegistryUser
from sim.systems.registries.eureka.server import READ_TIMEOUT_S, EurekaResponse, FetchRegistry, LeaseRequest, Members

if TYPE_CHECKING:
    from sim.systems.registries.eureka import Eureka


NAME = "eureka-client"
CLIENT_TRIES = 3
QUARANTINE_SHARE = 0.66
"""`RetryableEurekaHttpClient`'s limits: servers tried per request, and the fraction that may be quarantined at once."""
REPLICATE_INFO_S = 30.0
"""Delay before a failed registration is retried (`instanceInfoReplicationIntervalSeconds`)."""

Then = Callable[[EurekaResponse | None], None]


class EurekaTransport:
    """Sends requests to the server that last answered, failing over to the next one that is not quarantined."""

    def __init__(self, client: EurekaClient, servers: Sequence[str]) -> None:
        self._client, self._servers = client, tuple(servers)
        self._current: str | None = None
        self._quarantine: set[str] = set()

    def request(
        self,
        message: LeaseRequest | FetchRegistry,
        then: Then,
        left: list[str] | None = None,
        tries: int = CLIENT_TRIES,
    ) -> None:
        """Send a request. `then` receives the reply, or None if no server answered."""
        if self._current is None and left is None:
            left = self._candidate_servers()
        if tries == 0 or (self._current is None and not left):
            then(None)
            return
        server = self._current or left.pop(0)  # type: ignore[union-attr]

        def ended(answer: RpcResult) -> None:
            if answer.outcome == "ok" and answer.message.code < 500:
                self._current = server
                then(answer.message)
                return
            self._current = None if self._current == server else self._current
            self._quarantine.add(server)
            self.request(message, then, left, tries - 1)

        self._client.ask(server, message, ended, READ_TIMEOUT_S)

    def _candidate_servers(self) -> list[str]:
        if len(self._quarantine) >= max(1, int(len(self._servers) * QUARANTINE_SHARE)):
            self._quarantine.clear()
        return [server for server in self._servers if server not in self._quarantine]


class EurekaClient(Daemon):
    """The Eureka client of a process that is registered, or that calls registered services."""

    def __init__(self, cluster: Cluster, settings: Eureka, servers: Sequence[str], party: RegistryUser) -> None:
        super().__init__(cluster, party.host, settings._client_name(NAME))
        self.settings, self.registers, self.wanted = settings, party.service is not None, party.wanted
        self.servers = self._shuffled_servers(servers)
        self.renew_phase_s = settings.renew_s * self.uniform()
        """Time of the first renewal."""

    def started(self) -> None:
        settings = self.settings
        self._transports = EurekaTransport(self, self.servers), EurekaTransport(self, self.servers)
        """Separate transports for registration and for fetches."""
        self._is_stopping = False
        self.fetched: Members = ()
        if self.registers:
            self.after(self.renew_phase_s if self.is_old else settings.renew_s, self._renew)
            if not self.is_old:
                self.after(settings.register_after_s, self._register)
        if not self.wanted:
            return
        if self.is_old:
            running = [self.cluster.instances_of(service, spare=False) for service in self.wanted]
            self.fetched = tuple(name for names in running for name in names)
            self.after(settings.fetch_s * self.uniform(), self._fetch)
            self.after(settings.balancer_refresh_s * self.uniform(), self._refresh)
        else:
            self._update_balancer()
            self._fetch()
            self.after(settings.balancer_refresh_s, self._refresh)

    def stopping(self) -> None:
        """Cancel the lease and stop renewing it."""
        if self.registers:
            self._is_stopping = True
            self._transports[0].request(LeaseRequest("cancel", self.host), lambda status: None)

    # Registration

    def _register(self) -> None:
        if self._is_stopping:
            return

        def ended(status: EurekaResponse | None) -> None:
            if status is None:
                self.after(REPLICATE_INFO_S, self._register)

        self._transports[0].request(LeaseRequest("register", self.host), ended)

    def _renew(self) -> None:
        """Renew the lease, and register again on a 404. The next renewal is one interval after this one completes."""
        if self._is_stopping:
            return

        def ended(status: EurekaResponse | None) -> None:
            self.after(self.settings.renew_s, self._renew)
            if status is not None and status.code == 404:
                self._transports[0].request(LeaseRequest("register", self.host), lambda status: None)

        self._transports[0].request(LeaseRequest("renew", self.host), ended)

    # Discovery

    def _fetch(self) -> None:
        def ended(status: EurekaResponse | None) -> None:
            self.after(self.settings.fetch_s, self._fetch)
            if status is not None:
                is_first, self.fetched = not self.fetched, status.members
                if is_first:
                    self._update_balancer()

        self._transports[1].request(FetchRegistry(), ended)

    def _refresh(self) -> None:
        self.after(self.settings.balancer_refresh_s, self._refresh)
        self._update_balancer()

    def _update_balancer(self) -> None:
        timed_by = timer_names(self.settings.name, "response_cache", "fetch", "balancer_refresh")
        for service, names in self.wanted.items():
            self.cluster.publish(self.host, service, [one for one in names if one in self.fetched], timed_by=timed_by)

    def _shuffled_servers(self, servers: Sequence[str]) -> tuple[str, ...]:
        """Return the servers in a per-client random order, as `ResolverUtils.randomize` does by address."""
        left = list(servers)
        return tuple(left.pop(int(self.uniform() * len(left))) for _ in servers)
