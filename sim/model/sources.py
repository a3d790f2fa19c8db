"""Traffic sources, and the client groups that send their requests."""

from __future__ import annotations

from dataclasses import dataclass

from sim.core.traffic import Arrivals, Keys
from sim.model.calls import (
    CallPolicy,
)


@dataclass(frozen=True, slots=True)
class Target:
    """One endpoint of a traffic mix; weights are positive and sum to 1."""

    service: str
    endpoint: str
    weight: float


RESOLVERS = 10
"""Crowds of a region: its clients ask so many resolvers for names, whose answers expire at different times."""


def clients_site(region: str) -> str:
    """Where the clients of a region stand: in none of its zones."""
    return f"region {region}"


def crowds_of(source: str, region: str = "") -> list[str]:
    """Names of the clients who send the requests of a source, or those from one of its regions."""
    return [f"source:{source}@{region}-{n}" for n in range(1, RESOLVERS + 1)] if region else [f"source:{source}"]


@dataclass(frozen=True, slots=True)
class Crowd:
    """Clients of a source who stand in one place and know the same: they share a resolver and a balancer's state. The
    control plane knows them by `name`. `site` None: at the service's door."""

    name: str
    site: str | None
    region: str = ""
    """Empty where clients stand in one zone."""
    share: float = 1.0
    """Of the source's requests."""


@dataclass(frozen=True, slots=True)
class Source:
    """A class of traffic. `zone` None: the clients stand at the service's door (no network between), or in `regions`,
    each with its share of the requests."""

    name: str
    arrivals: Arrivals
    targets: tuple[Target, ...]
    zone: str | None
    policy: CallPolicy
    keys: Keys | None = None
    """What its requests are about; None: what the trace says, or each about something of its own."""
    priorities: tuple[tuple[int, float], ...] = ((0, 1.0),)
    """Each priority of its requests, and the share of them that has it. Higher is more important."""
    labels: tuple[str, ...] = ()
    slo_latency_s: float | None = None
    slo_availability: float | None = None
    """The share of requests that has to be good: answered well, and within `slo_latency_s` where that is declared."""
    regions: tuple[tuple[str, float], ...] = ()

    @property
    def crowds(self) -> tuple[Crowd, ...]:
        if not self.regions:
            return (Crowd(crowds_of(self.name)[0], self.zone),)
        return tuple(
            Crowd(name, clients_site(region), region, share / RESOLVERS)
            for region, share in self.regions
            for name in crowds_of(self.name, region)
        )

    @property
    def sites(self) -> dict[str, float]:
        """Where its clients stand in the network, and the share of each place; empty at the service's door."""
        if not self.regions:
            return {} if self.zone is None else {self.zone: 1.0}
        return {clients_site(region): share for region, share in self.regions}
