"""What an autoscaler is, and where autoscalers are registered."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from sim.compiled.draws import draw, stream_key
from sim.errors import PluginError
from sim.kernel.hooked import Hooked, enter
from sim.model import Component, Use

if TYPE_CHECKING:
    from sim.engine.clock import Process
    from sim.engine.cluster import Cluster

SCALERS: dict[str, type[Scaler]] = {}


class Scaler(Hooked):
    """An autoscaler of one service. Its parameters are its attributes.

    Where `min` and `max` are among them, they say how many instances there may be, and the service needs no `spare:`.

    `look()` is called every `every_s`, from a time on that is drawn. It may ask what a monitor knows
    (`self.cluster.load(self.service)`), and say how many instances should run (`self.scale_to(5)`).
    """

    noun = "scaler"
    every_s: float = 15.0

    def __init__(self, cluster: Cluster, service: str, params: Mapping[str, Any]) -> None:
        self.cluster, self.service = cluster, service
        vars(self).update(params)
        cluster.load(service)
        cluster.env.process(self._run())

    def look(self) -> None:
        """Look at the service, and scale it."""

    @property
    def names(self) -> list[str]:
        """Instances that run, or are about to. One that was told to stop is not among them."""
        names = self.cluster.instances_of(self.service)
        return [name for name in names if self.cluster.hosts.find(name).is_wanted]

    @property
    def running(self) -> int:
        """How many these are; during a roll-out, how many there should be, as some more may run meanwhile."""
        update = self.cluster.spares.updates.get(self.service)
        return len(self.names) if update is None else update.pods

    def scale_to(self, count: int) -> None:
        """Let so many instances run, or as near to that as there are spare ones. The last of them stop first."""
        if self.service in self.cluster.spares.updates:
            self.cluster.spares.updates[self.service].resize(count)
            return
        more = count - self.running
        for name in self._spares(on=False)[: max(more, 0)]:
            self.cluster.start_instance(name)
        for name in self._spares(on=True)[::-1][: max(-more, 0)]:
            self.cluster.stop_instance(name)

    def _spares(self, *, on: bool) -> list[str]:
        return self.cluster.spares.of(self.service, on=on)

    def _run(self) -> Process:
        tables = self.cluster.env.tables
        key = stream_key(tables.model.run.seed, tables.replication, f"autoscaler:{self.service}")
        yield self.cluster.env.timeout(self.every_s * draw(key, 0))
        while True:
            self.look()
            yield self.cluster.env.timeout(self.every_s)


def register(kind: type[Scaler]) -> type[Scaler]:
    """Make an autoscaler known by its name. Raises PluginError where the class is not a usable one."""
    if kind.look is Scaler.look:
        raise PluginError(f"scaler {kind.__name__}: needs `look(self)`, which says how many instances should run")
    return enter(kind, SCALERS)


@dataclass(frozen=True)
class Autoscaling(Component):
    """The autoscaler of a service, as a part of a model."""

    name: str
    service: str
    scaler: Use

    def start(self, cluster: Cluster) -> None:
        cluster.components[self.name] = SCALERS[self.scaler.name](cluster, self.service, self.scaler.params)
