"""Traffic sources, and the client groups that send their requests."""

from dataclasses import dataclass

from sim.core.traffic import Arrivals, Cron, Keys, Trace
from sim.core.traffic.fields import DrawnField
from sim.core.traffic.once import OneJob
from sim.model.policies.calls import (
    CallPolicy,
)
from sim.model.policies.long_lived import LongLived


@dataclass(frozen=True, slots=True)
class Target:
    """One endpoint of a traffic mix; weights are positive and sum to 1."""

    service: str
    endpoint: str
    weight: float
    shard_of: str = ""
    """The sharded service, if the request's key selects among its shards. Their weights may be 0."""
    region: str = ""
    """The region whose clients call it, if it is one copy of a store. Its weight includes their share."""


RESOLVERS = 10
"""Number of client groups per region. Each uses its own DNS resolver, so their cached answers expire at different
times."""


def clients_site(region: str) -> str:
    """Return the network location of the users in a region. That location lies outside all of the region's zones."""
    return f"region {region}"


def client_group_names(source: str, region: str = "", groups: int = RESOLVERS) -> list[str]:
    """Return the names of a source's client groups, or of the `groups` in one of its regions."""
    return [f"source:{source}@{region}-{n}" for n in range(1, groups + 1)] if region else [f"source:{source}"]


@dataclass(frozen=True, slots=True)
class ClientGroup:
    """Clients of a traffic source that share a location, a DNS resolver and a balancer's state.

    The control plane knows the group by `name`. If `site` is None, there is no network between it and the service.
    """

    name: str
    site: str | None
    region: str = ""
    """Region of the clients; empty if the source is in a single zone."""
    share: float = 1.0
    """Share of the source's requests that this group sends."""
    from_site: str = ""
    """The zone or vertex in which it counts, if `site` is its own because of its `latency`."""


@dataclass(frozen=True, slots=True)
class Source:
    """A traffic source: its arrival process, target endpoints, client location and call policy.

    If `zone` is None, the clients are in `regions`, each with its share of the requests, or else have no network
    between them and the service.
    """

    name: str
    arrivals: Arrivals
    targets: tuple[Target, ...]
    zone: str | None
    policy: CallPolicy
    keys: Keys | None = None
    """Distribution of request keys. If None, keys come from the trace, or each request has a unique key."""
    priorities: tuple[tuple[int, float], ...] = ((0, 1.0),)
    """Pairs of (priority, share of the requests). A higher priority is more important."""
    labels: tuple[str, ...] = ()
    slo_latency_s: float | None = None
    slo_availability: float | None = None
    """Target share of good requests: those that succeed, within `slo_latency_s` if that is set."""
    regions: tuple[tuple[str, float], ...] = ()
    has_tenants: bool = False
    """Whether availability is also counted for each key."""
    long_lived: LongLived | None = None
    over: str | None = None
    """The source whose long-lived connections carry these requests."""
    named_keys: tuple[tuple[str, Keys], ...] = ()
    """The further keys of each request, which steps select with `by`."""
    main_key: str = ""
    """The named key that `keys` repeats, if any."""
    has_workload: bool = False
    is_keyed_by_connection: bool = False
    """Whether a request's key is the number of the client, among those of `over`, whose connection carries it."""
    _fields: tuple[tuple[str, DrawnField], ...] = ()
    """The drawn fields of each request. A trace may bring others."""
    names_backend: bool = False
    """Whether the scenario says where its long-lived connections end."""
    site_suffix: str = ""
    """If the clients have a `latency` of their own: what follows their zone or region in the names of their sites."""
    from_site: str = ""
    """The zone or vertex that such clients are near to, if any. `zone` is then their own site."""
    slo_period_s: float | None = None
    """The period over which `slo_availability` is judged; None for the measured time."""
    groups_per_region: int = RESOLVERS
    """The number of client groups in each of `regions`."""

    @property
    def regions_by_site(self) -> dict[str, str]:
        return {clients_site(region) + self.site_suffix: region for region, _ in self.regions}

    @property
    def has_keys(self) -> bool:
        """Whether several requests can have the same key."""
        is_recorded = isinstance(self.arrivals, Trace) and self.arrivals.keys is not None
        return self.keys is not None or is_recorded or self.has_workload

    @property
    def is_scheduled(self) -> bool:
        """Whether each request is a job that starts alone, `once` or by `cron`, and is judged by its duration."""
        return isinstance(self.arrivals, OneJob) or (isinstance(self.arrivals, Cron) and self.arrivals.requests == 1)

    @property
    def regions_by_copy(self) -> dict[str, str]:
        """The targets that only the clients of one region call, each with that region."""
        return {target.service: target.region for target in self.targets if target.region}

    def target_weights(self, region: str) -> list[float]:
        """Return the weight of each target for the clients of one region."""
        shares = dict(self.regions)
        return [
            one.weight if not one.region else one.weight / shares[region] if one.region == region else 0.0
            for one in self.targets
        ]

    @property
    def client_groups(self) -> tuple[ClientGroup, ...]:
        if not self.regions:
            return (ClientGroup(client_group_names(self.name)[0], self.zone, from_site=self.from_site),)
        return tuple(
            ClientGroup(name, clients_site(region) + self.site_suffix, region, share / self.groups_per_region)
            for region, share in self.regions
            for name in client_group_names(self.name, region, self.groups_per_region)
        )

    @property
    def sites(self) -> dict[str, float]:
        """Share of the clients at each network site; empty if there is no network between them and the service."""
        if not self.regions:
            return {} if self.zone is None else {self.zone: 1.0}
        return {clients_site(region) + self.site_suffix: share for region, share in self.regions}
