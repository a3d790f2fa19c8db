"""Base class and registry of autoscalers."""

__lazy_modules__ = ["sim.systems.scaling.backlog"]

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, cast

from sim.core.compiled.draws import draw, stream_key
from sim.core.errors import PluginError
from sim.core.kind_table import KindTable
from sim.core.parameters import Parameter
from sim.kernel.rpc.hooked import HookPlugin, register_hook_plugin
from sim.model import Component, PluginChoice, Service
from sim.model.regional_copies import PER_REGION
from sim.systems.scaling.backlog import consumed_queues, reported_messages
from sim.systems.scaling.regional_view import RegionalView, region_of_view

if TYPE_CHECKING:
    from sim.engine.clock import Process
    from sim.engine.cluster import Cluster
    from sim.model.messaging import Consumption

SCALERS: KindTable[type[Scaler]] = KindTable()
_PER = Parameter(
    "word",
    "`region`: each region has its own autoscaler, with its own `min` and `max`",
    "",
    words=PER_REGION,
    example="region",
    left_out="one for all regions, which keep their proportion",
)


class Scaler(HookPlugin):
    """An autoscaler of one service. Its parameters are its attributes.

    Where `min` and `max` are among them, they say how many instances there may be, and the service needs no `spare:`.

    `look()` is called every `every_s`, with a random phase. It may read the service's metrics
    (`self.cluster.load(self.service)`), and say how many instances should run (`self.scale_to(5)`).

    Every autoscaler has the key `per`. With `per: region` there is one object for each region, whose `cluster` shows
    only that region's instances of the service.
    """

    noun = "scaler"
    every_s: float = 15.0
    _desired: int | None = None

    def __init_subclass__(cls, **kwargs: Any) -> None:
        super().__init_subclass__(**kwargs)
        cls.parameters = {**cls.parameters, "per": cls.parameters.get("per", _PER)}

    def __init__(self, cluster: "Cluster", service: str, params: Mapping[str, Any]) -> None:
        self.cluster, self.service = cluster, service
        vars(self).update(params)
        cluster.load(service)
        self.repeat(self.look, self.every_s, "autoscaler")

    @classmethod
    def objection(cls, params: Mapping[str, Any], service: Service) -> str:
        """Return why this autoscaler cannot scale the service and how to fix it, or an empty string."""
        return ""

    def look(self) -> None:
        """Read the service's metrics and scale it; called every `every_s`."""

    @property
    def is_settled(self) -> bool:
        """Whether no scaling decision is pending, so that a long run may skip time (`run.sampling`)."""
        return False

    @property
    def names(self) -> list[str]:
        """Names of the instances that are running or starting, without canaries and instances that are stopping."""
        names = [name for name in self.cluster.instances_of(self.service) if name not in self.cluster.spares.canaries]
        return [name for name in names if self.cluster.hosts.find_host(name).is_wanted]

    @property
    def running(self) -> int:
        """Current replica count, including pending pods. During a rollout it is the desired count, without the
        surge."""
        desired, region = self.cluster.pods.desired(self.service), region_of_view(self.cluster)
        return desired[region] if region else desired.total()

    @property
    def pending(self) -> int:
        """Number of pods that wait for a node."""
        pods = self.cluster.pods.pods_of(self.service, region_of_view(self.cluster))
        return sum(pod.instance is None for pod in pods)

    @property
    def queues(self) -> list[tuple[str, str]]:
        """The broker and the name of each queue that the service consumes."""
        return [(one.broker, one.queue) for one in consumed_queues(self.cluster, self.service)]

    @property
    def messages(self) -> int | None:
        """Number of messages in the consumed queues, including those being processed; None while a broker is down."""
        cluster, tables = self.cluster, self.cluster.env.tables
        for broker, _ in self.queues:
            if not any(cluster.hosts.find_host(name).is_running for name in cluster.instances_of(broker)):
                return None
        consumed = consumed_queues(cluster, self.service)
        return sum(self.messages_in(one) for one in consumed if one.broker in tables.broker_tables)

    def messages_in(self, consumed: "Consumption") -> int:
        """Return the number of messages in one queue, as its broker counts them."""
        tables, name = self.cluster.env.tables, consumed.backlog(self.service)
        rules, own = tables.broker_rules_and_tables(consumed.broker)
        lag = rules.lag(own, list(tables.queue_row).index(name))
        return reported_messages(tables.state["instance"], tables.queue_row[name]) if lag is None else lag

    def scale_to(self, count: int) -> None:
        """Scale the service to `count` instances, limited by the switched-off instances that it has in reserve. When
        scaling down, the newest instances stop first."""
        region = region_of_view(self.cluster)
        self.cluster.spares.note_desired(self.service, count if self._desired is None else self._desired, region)
        self.cluster.pods.resize(self.service, count, region)

    def _scale_towards(self, desired: int, count: int) -> None:
        """Scale to `count`, which is what the autoscaler's limits have left of the `desired` instances."""
        self._desired = desired
        self.scale_to(count)
        self._desired = None

    def repeat(self, act: Callable[[], None], every_s: float, name: str) -> None:
        """Call `act` every `every_s`, with a random phase drawn from the stream `name`."""
        self.cluster.env.process(self._run(act, every_s, name))

    def _run(self, act: Callable[[], None], every_s: float, name: str) -> Process:
        tables, region = self.cluster.env.tables, region_of_view(self.cluster)
        stream = f"{name}:{self.service} in {region}" if region else f"{name}:{self.service}"
        key = stream_key(tables.model.run.seed, tables.replication, stream)
        yield self.cluster.env.timeout(every_s * draw(key, 0))
        while True:
            act()
            yield self.cluster.env.timeout(every_s)


def register(kind: type[Scaler]) -> type[Scaler]:
    """Register an autoscaler under its name. Raises PluginError if the class is invalid."""
    if kind.look is Scaler.look:
        raise PluginError(f"scaler {kind.__name__}: needs `look(self)`, which says how many instances should run")
    return register_hook_plugin(kind, SCALERS)


@dataclass(frozen=True)
class Autoscaling(Component):
    """The model component that autoscales one service, or its instances in one region."""

    name: str
    service: str
    scaler: PluginChoice
    region: str = ""

    def start(self, cluster: Cluster) -> None:
        seen = cast("Cluster", RegionalView(cluster, self.service, self.region)) if self.region else cluster
        cluster.components[self.name] = SCALERS[self.scaler.name](seen, self.service, self.scaler.params)
