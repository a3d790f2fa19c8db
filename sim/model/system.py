"""The `Model` of a whole system, with its run plan and its control plane."""

from abc import ABC, abstractmethod
from dataclasses import dataclass, field
from typing import Any, Literal

from sim.core.names import RegionalUsers
from sim.core.stored_names import StoredRecord, stored_names
from sim.model.auxiliaries import AuxiliaryService
from sim.model.effect_rules import EffectRules
from sim.model.faults import ChaosDraw, Fault
from sim.model.network.links import Network
from sim.model.nodes.instances import Node
from sim.model.policies.calls import (
    CallPolicy,
)
from sim.model.regional_copies import RegionalCopies
from sim.model.reporting.billing import Billing
from sim.model.reporting.claims import Claim
from sim.model.services import Service
from sim.model.sources import ClientGroup, Source


@dataclass(frozen=True, slots=True)
class Probe:
    """Declaration of requests that daemons may send to a service, in addition to the traffic (`Cluster.issue`).

    `client` is a service or `source:NAME`, and `policy` sets the timeouts and the transport.
    """

    name: str
    client: str
    service: str
    endpoint: str
    policy: CallPolicy


@dataclass(frozen=True, slots=True)
class RunPlan:
    """Duration, sampling and measurement settings of a run.

    Requests are measured if their intended arrival time is in [warmup_s, duration_s]. The run then drains for at most
    `drain_s`. With `warmup_auto`, `warmup_s` is 0 and the warm-up is detected afterwards (MSER-5).

    `window_s` is the step of the time series. `record` writes one row per request: for none, all, or a share
    `record_share`. `max_in_flight` stops an overloaded run. `spans` are intervals [from, to), in seconds, whose traffic
    is also measured separately. `judged_by` names the main metric of the scenario's question, and `judged_as` is its
    text in the file; both may be empty.
    """

    duration_s: float
    warmup_s: float
    drain_s: float
    window_s: float
    seed: int
    replications: int
    record: Literal["none", "sample", "all"] = "none"
    record_share: float = 0.01
    max_in_flight: int = 100_000
    depth_limit: int = 64
    warmup_auto: bool = False
    spans: tuple[tuple[float, float], ...] = ()
    judged_by: str = ""
    judged_as: str = ""
    sampling: Literal["auto", "always", "none"] = "auto"
    """Whether steady periods are sampled instead of being simulated in full; with `auto`, only in long, busy runs."""

    def span(self, after_s: float | None, before_s: float | None) -> tuple[float, float] | None:
        """Return the interval that a claim names, or None if it names none.

        The interval starts with the measurement and ends with the run, unless `after_s` or `before_s` is given.
        """
        if after_s is None and before_s is None:
            return None
        return self.warmup_s if after_s is None else after_s, self.duration_s if before_s is None else before_s


RUN_PLAN = StoredRecord(
    RunPlan,
    stored_names(
        "duration_s warmup_s drain_s window_s seed replications record record_share max_in_flight depth_limit "
        "warmup_auto spans judged_by judged_as sampling"
    ),
    has_tuples=True,
)


@dataclass(frozen=True, slots=True)
class Directory:
    """Description of a registry or a store, for reports. Its running parts are among the model's components.

    `services` are discovered through it (none for a store), and `members` are the instances of its own first service.
    """

    name: str
    kind: str
    version: str
    services: tuple[str, ...]
    members: tuple[str, ...]
    keeps: str = "keys"
    settings: Component | None = None
    """The registry or store object, which holds all its other settings."""


class Component(ABC):
    """A part of the control plane that runs for the whole simulation, such as a registry, a store or health checks."""

    name: str

    @property
    def is_disturbance(self) -> bool:
        """Whether the component is a planned change, such as a rollout, and not part of the normal state."""
        return False

    def _auxiliary_services(self) -> tuple[AuxiliaryService, ...]:
        """Return the services that the component adds to the model under other names than its own.

        This is no field, because saved results are explained only while their scenario resolves to the same fields.
        """
        return ()

    @abstractmethod
    def start(self, cluster: Any) -> None:
        """Create the component's daemons and give clients their initial server lists, before time 0."""


@dataclass(frozen=True, slots=True, weakref_slot=True)
class Model:
    scenario: str
    variant: str
    title: str
    run: RunPlan
    nodes: tuple[Node, ...]
    network: Network
    services: tuple[Service, ...]
    sources: tuple[Source, ...]
    faults: tuple[Fault, ...] = ()
    """All injected faults, with those drawn by `chaos` at the end."""
    chaos: ChaosDraw | None = None
    components: tuple[Component, ...] = ()
    """The registry, if there is one, the stores, and health checks."""
    directories: tuple[Directory, ...] = ()
    probes: tuple[Probe, ...] = ()
    checks: tuple[str, ...] = ()
    """Names of the invariants that are checked during a run, such as `raft` and `linearizable`."""
    billing: Billing = field(default_factory=Billing)
    effects: EffectRules | None = None
    regional_copies: RegionalCopies = field(default_factory=dict, kw_only=True)
    """The copies that have replaced the stores with `per: region`."""
    public_entries: tuple[str, ...] = field(default=(), kw_only=True)
    """The services that callers in no region find as regional users do: through DNS and a load balancer."""
    long_run: Literal["auto", "always", "none"] = field(default="auto", kw_only=True)
    """Whether availability is estimated over months of faults; with `auto`, only if the runs see too few of them."""
    preferred_leaders: tuple[str, ...] = field(default=(), kw_only=True)
    """Instances in the order in which they win the elections at time 0. If it is empty, the winners are drawn."""
    _claims: tuple[Claim, ...] = field(default=(), kw_only=True, compare=False, metadata={"is_exported": False})
    """The claims that the long run must answer. They do not affect any run."""

    @property
    def consumers(self) -> list[str]:
        """The names of the services that consume a queue."""
        return [service.name for service in self.services if service.consumes]

    def instance_regions(self, service: str) -> dict[str, str]:
        """Return the region of each instance of a service, including its spares; empty for one outside all regions."""
        regions = {node.name: node.region or "" for node in self.nodes}
        instances = next(one for one in self.services if one.name == service).all_instances
        return {instance.name: regions[instance.node] for instance in instances}

    @property
    def regional_users(self) -> list[RegionalUsers]:
        """The users of each traffic class in each of its regions, as claims name them: `feed.eu`."""
        return [RegionalUsers(source.name, region) for source in self.sources for region, _ in source.regions]

    @property
    def auxiliaries(self) -> dict[str, AuxiliaryService]:
        """The auxiliary services of all stores, registries and other components, by name."""
        owners = *(one.settings for one in self.directories if one.settings), *self.components
        found = {service.name: service for owner in owners for service in owner._auxiliary_services()}
        # The store of a plugin declares none, but its services follow the naming rule of `RegistryScope`. Unlike the
        # scenario's own services, they have no endpoints.
        stores = {one.name for one in self.directories}
        for name in (one.name for one in self.services if not one.endpoints):
            if name not in found and name not in stores:
                prefixes = [store for store in stores if name.startswith(f"{store}-")]
                if owner := max(prefixes, key=len, default=""):
                    found[name] = AuxiliaryService(owner, name.removeprefix(f"{owner}-"))
        return found

    @property
    def listed_across_regions(self) -> set[str]:
        """The services of a registry that, unlike DNS, gives its clients the instances of all regions."""
        registries = (part for part in self.components if getattr(part, "kind", "") != "dns")
        return {service for registry in registries for service in getattr(registry, "registered", ())}

    @property
    def client_groups(self) -> list[tuple[ClientGroup, int]]:
        """All client groups, each with the index of its traffic source. The first group of every source comes first,
        followed by all other groups."""
        found = [(group, number) for number, source in enumerate(self.sources) for group in source.client_groups]
        first = {number: group for group, number in reversed(found)}
        return [
            *((first[n], n) for n in range(len(self.sources))),
            *(pair for pair in found if pair[0] is not first[pair[1]]),
        ]
