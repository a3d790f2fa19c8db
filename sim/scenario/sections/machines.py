"""The scenario sections `nodes` and `network`."""

from collections.abc import Iterator
from pathlib import Path
from typing import Annotated, Any

from pydantic import PrivateAttr

from sim.core.distributions import Parameter
from sim.core.errors import InputProblem
from sim.model.forms import Form, MistakeError, show
from sim.model.forms.base import unknown
from sim.model.forms.clients import TransportField
from sim.model.forms.fields import (
    BitRate,
    Cores,
    DurationOrZero,
    Flag,
    Identifier,
    PositiveNumber,
    Size,
    choice_field,
    count_field,
    declare_optional,
    parameter_field,
)
from sim.model.forms.names import Names, Vertices
from sim.model.forms.parameters import READERS, ValueReader, read_value, value_schema
from sim.model.forms.schemas import ONLY_PATCHES
from sim.model.forms.settings import settings_field
from sim.model.machines import Clock, Disk, Growth
from sim.model.network.geography import ALONG_EDGES, BETWEEN_REGIONS, LatencyEstimator, plain_name
from sim.scenario.sections.geography import Locations, Matrix
from sim.scenario.sections.links import BetweenForm, InheritingLinkForm, LinkForm, SameNodeForm
from sim.scenario.sections.topologies import TopologyField

MAX_NODES = 100_000


DEFAULT_ZONE = "default"


class PoolForm(Form):
    """A group of nodes named pool-1, pool-2 …, assigned to its zones in round-robin order."""

    shape = "a mapping such as {count: 6, zones: [a, b], cores: 4}"
    later = frozenset({"title"})

    count: Annotated[int, *count_field(1, MAX_NODES)] = declare_optional(
        "the number of nodes", 6, 1, left_out="one for each zone, rack or vertex; 1 with `autoscale`"
    )
    zones: Names = declare_optional("the zones of the nodes, assigned round robin", "[a, b]", DEFAULT_ZONE)
    first_zone: Identifier | None = declare_optional(
        "the zone that gets the extra instances of a service that cannot be spread evenly", "a"
    )
    cores: Cores = declare_optional(
        "the cores of each node; may be a fraction", 4, 1.0, left_out="the largest `cores` of its services, at least 1"
    )
    speed: PositiveNumber = declare_optional("relative CPU speed; divides the time that work takes", 1, 1.0)
    racks: Annotated[int, *count_field(1, MAX_NODES)] | None = declare_optional("the number of racks in each zone", 2)
    at: Vertices | None = declare_optional(
        "the nodes' vertices in the topology, assigned round robin", "[host-1, host-2]"
    )
    reserve: Flag = declare_optional("its instances get calls only while no other is healthy", True, False)
    memory: Size | None = declare_optional("the memory of each node, shared by its instances", "8GB")
    bandwidth: BitRate | None = declare_optional(
        "the rate of each node's network interface, in each direction", "10Gbps", left_out="unlimited"
    )
    clock: Annotated[Clock | None, *settings_field(Clock)] = declare_optional(
        "the error of the nodes' clocks", "{drift: 50ppm}"
    )
    disk: Annotated[Disk | None, *settings_field(Disk)] = declare_optional(
        "the disk of each node", "{fsync: exponential(2ms)}"
    )
    autoscale: Annotated[Growth | None, *settings_field(Growth)] = declare_optional(
        "adds nodes for instances that find no room", "{max: 8, provision: 3min}"
    )

    _node_zones: tuple[str, ...] = PrivateAttr(())
    """The zone of each node, if the group is scaled in each region (`sim.scenario.resolution.regional_scalers`)."""

    @property
    def max_nodes(self) -> int:
        """The maximum number of nodes, with autoscaling."""
        return len(self._node_zones) or max(self.count, self.autoscale.max if self.autoscale else 0)

    def problems(self) -> Iterator[InputProblem]:
        if self.first_zone is not None and self.first_zone not in self.zones:
            yield InputProblem(("first_zone",), unknown("zone", self.first_zone, self.zones))
        if self.autoscale is None or self.autoscale.per:
            return
        if self.autoscale.max < self.count:
            text = f"got {self.autoscale.max}; must be at least the count, {self.count}"
            yield InputProblem(("autoscale", "max"), text)
        elif self.autoscale.max == self.count:
            yield InputProblem(
                ("autoscale",), "the group starts at its maximum size; raise max, or remove it", is_idle=True
            )


ZONED = ("same_rack", "same_zone", "across_zones", "across_regions", "between", "matrix")
"""The keys of `network` about zones and racks, which cannot be combined with a topology."""


class NetworkForm(Form):
    shape = "a mapping such as {across_zones: {latency: 1ms}}"
    rules = (
        {"if": {"required": ["topology"]}, "then": {"properties": dict.fromkeys(ZONED, False)}, ONLY_PATCHES: True},
    )

    transport: TransportField | None = declare_optional(
        "the transport protocol of all calls", "tcp", left_out="`ideal`"
    )
    same_node: SameNodeForm | None = declare_optional(
        "the link between instances on the same node; only a `latency`",
        "{latency: 20us}",
        left_out="as between nodes of the rack or the zone",
    )
    same_rack: LinkForm | None = declare_optional(
        "between nodes of one rack", "{latency: 50us}", left_out="as `same_zone`"
    )
    same_zone: InheritingLinkForm | None = declare_optional(
        "within one zone", "{latency: 0.25ms}", left_out="as `same_rack` or `same_node`, or else no time"
    )
    across_zones: InheritingLinkForm | None = declare_optional(
        "between zones; with regions, zones of one region",
        "{latency: 1ms}",
        left_out="as `same_zone`, without its bandwidth",
    )
    across_regions: InheritingLinkForm | None = declare_optional(
        "between zones of different `regions`", "{latency: 40ms}", left_out="as `across_zones`"
    )
    regions: dict[Identifier, Names] = declare_optional("which zones are in which region", "{eu: [a, b], us: [c]}", {})
    between: list[BetweenForm] = declare_optional(
        "links between the given zones or regions; each overrides the keys that it gives",
        "[{zones: [a, b], latency: 5ms}]",
        [],
    )
    locations: Locations = declare_optional(
        "the city or `[latitude, longitude]` of regions, zones or vertices, for estimated latencies",
        "{eu: Frankfurt, us: Ashburn}",
        {},
    )
    route_factor: Annotated[float, *parameter_field(Parameter("number", at_least=1.0, at_most=100.0))] | None = (
        declare_optional(
            "the length of a route divided by the distance, in estimated latencies",
            2,
            left_out="uncertain: 1.6; in a graph, 1",
        )
    )
    matrix: Matrix | None = declare_optional(
        "measured latencies between regions or zones", "{file: ping.csv, values: round_trip, unit: ms}"
    )
    topology: TopologyField | None = declare_optional(
        "a graph of links, instead of zones", "{star: {leaves: 6, latency: 0.1ms}}"
    )
    subnet: Annotated[str | None, *choice_field("zone", "all")] = declare_optional(
        "the hosts of each `zone`, or `all` hosts, share a subnet, on which a dead machine gives No route to host",
        "zone",
        left_out="a dead machine stays silent",
    )
    convergence: DurationOrZero | None = declare_optional(
        "in a `topology`: the time until routes change after a link has failed or recovered",
        "500ms",
        left_out="at once",
    )

    def problems(self) -> Iterator[InputProblem]:
        if self.convergence is not None and self.topology is None:
            yield InputProblem(("convergence",), "only a topology has routes; add one, or remove it", is_idle=True)
        for key in ZONED if self.topology is not None else ():
            if key in self.given:
                yield InputProblem((key,), "the topology defines all links; remove it", is_idle=True)
        if self.across_regions is not None and not (self.regions or self.locations or self.matrix):
            text = "there are no regions; add regions: {eu: [a, b], us: [c]}, or remove it"
            yield InputProblem(("across_regions",), text, is_idle=True)
        region_of: dict[str, str] = {}
        for region, zones in self.regions.items():
            for i, zone in enumerate(zones):
                if zone in region_of:
                    yield InputProblem(
                        ("regions", region, i), f"got {zone}, which is in {region_of[zone]} already; remove it from one"
                    )
                region_of[zone] = region

    @property
    def estimator(self) -> LatencyEstimator:
        usual = BETWEEN_REGIONS if self.topology is None else ALONG_EDGES
        return usual._replace(route_factor=self.route_factor or usual.route_factor)

    def has_place(self, name: str) -> bool:
        """Return whether `locations` or `matrix` names a region or zone."""
        readings = (self.matrix, self.matrix.alternative) if self.matrix else ()
        return name in self.locations or any(plain_name(name) in table.places for table in readings if table)

    @property
    def region_by_zone(self) -> dict[str, str]:
        """The region of each zone that belongs to one."""
        return {zone: region for region, zones in self.regions.items() for zone in zones}


_SHARE = Parameter("percentage", at_least=0.0, at_most=1.0)
_PODS = Parameter("integer", at_least=0, at_most=MAX_NODES)


def _read_pods(rule: Parameter, value: Any, folder: Path | None) -> int | float:
    """Read a number of pods as Kubernetes does: `1` is one pod, `25%` a quarter of them."""
    if isinstance(value, str) and "%" in value:
        return float(read_value(_SHARE, value))
    try:
        return int(read_value(_PODS, value))
    except MistakeError:
        text = f"got {show(value)}; must be a number of instances such as 1, or a share such as 25%"
        raise MistakeError(text) from None


READERS["pods"] = ValueReader(
    "1",
    _read_pods,
    lambda _: {"anyOf": [value_schema(_SHARE), value_schema(_PODS)]},
    lambda value: str(value) if isinstance(value, int) else f"{100.0 * value:g}%",
)
