"""Base class and registry of rollout strategies."""

from __future__ import annotations

from abc import abstractmethod
from collections.abc import Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, ClassVar

from sim.core.errors import PluginError
from sim.kernel.rpc.hooked import HookPlugin, register_hook_plugin
from sim.model import Component, PluginChoice, Service

if TYPE_CHECKING:
    from sim.engine.clock import Process
    from sim.engine.cluster import Cluster

STRATEGIES: dict[str, type[Strategy]] = {}
ROLLOUTS = "rollouts"
"""The component name under which rollout events appear in the run's event log."""


class Strategy(HookPlugin):
    """Base class of strategies that roll out a new version of one service. Its parameters are in `params`.

    `run()` is a SimPy process that begins when the version is released. It starts and stops instances: `old` run at
    first; `new` have the new version and are off, and so are the `canaries`, to which `cluster.route` sends requests.
    """

    noun = "strategy"
    has_canaries: ClassVar[bool] = False

    def __init__(self, cluster: Cluster, service: Service, params: Mapping[str, Any]) -> None:
        self.cluster, self.service, self.params = cluster, service.name, params
        new = [instance.name for instance in service.new_instances]
        old_instances = service.all_instances[: len(service.all_instances) - len(new)]
        self.old = [instance.name for instance in old_instances if cluster.hosts.find_host(instance.name).is_wanted]
        self.canaries, self.new = new[: service.canaries], new[service.canaries :]

    @classmethod
    def mistake(cls, params: Mapping[str, Any]) -> str:
        """Return an error message if the parameters are invalid in combination, else an empty string."""
        return ""

    @abstractmethod
    def run(self) -> Process:
        """Replace the old version by the new one."""

    def record(self, event: str, detail: str = "") -> None:
        """Add an event of this rollout to the run's event log."""
        self.cluster.record(ROLLOUTS, event, self.service, detail)

    def are_ready(self, instances: list[str]) -> bool:
        """Return whether all the instances are ready."""
        return all(self.cluster.spares.is_ready(name) for name in instances)


def register(kind: type[Strategy]) -> type[Strategy]:
    """Register a rollout strategy under its name. Raises PluginError if the class is invalid."""
    if kind.run is Strategy.run:
        raise PluginError(f"strategy {kind.__name__}: needs `run(self)`, which replaces the old version")
    return register_hook_plugin(kind, STRATEGIES)


@dataclass(frozen=True)
class Rollout(Component):
    """The model component for one entry of a scenario's `rollouts`."""

    name: str
    service: str
    at_s: float
    by: PluginChoice

    @property
    def is_disturbance(self) -> bool:
        return True

    def start(self, cluster: Cluster) -> None:
        cluster.env.process(self._run(cluster))

    def _run(self, cluster: Cluster) -> Process:
        yield cluster.env.at(self.at_s)
        service = next(known for known in cluster.env.tables.model.services if known.name == self.service)
        strategy = STRATEGIES[self.by.name](cluster, service, self.by.params)
        cluster.components[self.name] = strategy
        index, start_s = len(cluster.episodes), self.at_s - cluster.env.skipped_s
        cluster.episodes.append((self.name, start_s, float("inf")))
        strategy.record("released", self.name)
        yield from strategy.run()
        cluster.episodes[index] = (self.name, start_s, cluster.env.now)
