"""The locations of nodes and clients, and the network between them: zones and racks, or the vertices of a graph."""

from abc import ABC, abstractmethod
from collections.abc import Iterable
from itertools import chain, cycle, islice
from typing import NamedTuple

from sim.model import Network, Node, Service, Source
from sim.model.forms.base import MistakeError, inside, unknown
from sim.scenario.findings import Findings
from sim.scenario.infrastructure.regions import NO_REGIONS, user_regions
from sim.scenario.sections.document import ScenarioForm
from sim.scenario.sections.machines import PoolForm
from sim.scenario.sections.traffic import FromForm


class NodePosition(NamedTuple):
    """The position of a node in the network. The fields are as in `sim.model.Node`."""

    zone: str
    site: str
    rack: str | None = None
    region: str | None = None
    bandwidth_bps: float | None = None


class Sites(ABC):
    """The network locations (zones, racks or graph vertices) of one variant. Position all nodes first, in the order of
    the file, before calling other methods."""

    def __init__(self, form: ScenarioForm, findings: Findings) -> None:
        self.form = form
        self.findings = findings
        self.region_of = form.network.region_by_zone
        """The region of each zone."""
        self.clients_in_regions = set(user_regions(form))
        self.places_by_region = False
        """Whether a service or store is placed by region, so that the zones of regions need no other use."""

    @abstractmethod
    def pool_positions(self, name: str, pool: PoolForm) -> list[NodePosition]:
        """Return the position of each node of a group."""

    @abstractmethod
    def host_position(self, zone: str) -> NodePosition:
        """Return the position of a dedicated host."""

    @abstractmethod
    def client_site(self, where: FromForm) -> str:
        """Return the site of clients in a single location. Raises: MistakeError or MistakesError."""

    def regions_of_clients(self, where: FromForm) -> tuple[tuple[str, float], ...]:
        """Return the regions of clients with their shares. Raises: MistakeError or MistakesError."""
        regions = self.form.network.regions
        with inside("region"):
            for region in where.region or ():
                is_only_for_users = regions and region not in self.region_of and self.form.network.has_place(region)
                if region not in regions and not is_only_for_users:
                    raise MistakeError(unknown("region", region, regions, NO_REGIONS if not regions else ""))
        return tuple((where.region or {}).items())

    @abstractmethod
    def network(self) -> Network:
        """Return the links between the sites, and add any errors to the findings."""

    @abstractmethod
    def check(self, nodes: Iterable[Node], services: Iterable[Service], sources: Iterable[Source]) -> None:
        """Validate the declared network against the placement of instances and their calls."""


def node_zones(pool: PoolForm) -> list[str]:
    """Return the zone of each node of a group, assigned round robin.

    If the last round of the initial nodes would end before it reaches `first_zone`, it begins with that zone.
    """
    if pool._node_zones:
        return list(pool._node_zones)
    full_rounds, extra_nodes = divmod(pool.count, len(pool.zones))
    last_round = list(pool.zones)
    if extra_nodes and pool.first_zone not in (None, *last_round[:extra_nodes]):
        last_round.sort(key=lambda zone: zone != pool.first_zone)
    zones = chain(list(pool.zones) * full_rounds, last_round, cycle(pool.zones))
    return list(islice(zones, pool.max_nodes))
