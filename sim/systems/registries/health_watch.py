"""The settings of one client's active health check of a service."""

from dataclasses import dataclass

from sim.model import HealthCheck

NAME = "health"


@dataclass(frozen=True, slots=True)
class HealthCheckTarget:
    """A health-check relation: the clients at `client` (a service, or `source:NAME`) probe the instances of
    `service`."""

    client: str
    service: str
    check: HealthCheck

    @property
    def probe_name(self) -> str:
        """The name of this health check's requests."""
        return f"{NAME}: {self.client} → {self.service}"
