"""Base class and registry of rollout strategies."""

from abc import abstractmethod
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, ClassVar

from sim.core.errors import PluginError
from sim.core.kind_table import KindTable
from sim.kernel.rpc.hooked import HookPlugin, register_hook_plugin
from sim.model import Component, PluginChoice, Service

if TYPE_CHECKING:
    from sim.engine.clock import Process
    from sim.engine.cluster import Cluster
    from sim.engine.lifecycle.pods import Pod

STRATEGIES: KindTable[type[Strategy]] = KindTable()
ROLLOUTS = "rollouts"
"""The component name under which rollout events appear in the run's event log."""
_ACTIVE = "rollouts in progress"


class Strategy(HookPlugin):
    """Base class of strategies that roll out a new version of one service. Its parameters are in `params`.

    `run()` is a SimPy process that begins when the version is released. It has the scheduler (`cluster.pods`) delete
    the old pods, and create pods of the replica sets `new` and `canaries`. `cluster.route` sends requests to canaries.
    """

    noun = "strategy"
    has_canaries: ClassVar[bool] = False
    keeps_identity: ClassVar[bool] = False
    """Whether it updates a StatefulSet, in which the instances of a process keep their names and disks."""
    is_superseded = False

    def __init__(self, cluster: Cluster, service: Service, rollout: Rollout) -> None:
        from sim.engine.lifecycle.pods import ReplicaSet  # reading a scenario needs no engine

        self.cluster, self.service, self.params = cluster, service.name, rollout.by.params
        before, version = service.versions[rollout.number - 1 : rollout.number + 1]
        slots = cluster.pods.current[service.name].slots if version.instances else version.own_spare[before.canaries :]
        self.new = ReplicaSet(service, version, slots)
        self.canaries = ReplicaSet(service, version, version.own_spare[: before.canaries], is_canary=True)
        self.equal_versions = [version, *(service.versions[number] for number in rollout.equal_versions)]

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

    def is_up_to_date(self, pod: Pod) -> bool:
        """Return whether a pod has the new version, or in a rollback still has the restored one."""
        return any(pod.replica_set.version is version for version in self.equal_versions)

    def delete_canaries(self) -> None:
        for pod in self.cluster.pods.pods_in(self.canaries):
            self.cluster.pods.delete(pod)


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
    number: int = 1
    """The position of its version among those of the service, of which the original is 0."""
    equal_versions: tuple[int, ...] = ()
    """In a rollback, the earlier versions that it restores."""
    repeat_s: float | None = None
    """The time to the next release of the same entry. The model has those that begin within the run."""
    is_repetition: bool = False

    @property
    def is_disturbance(self) -> bool:
        return True

    def moved_by(self, shift_s: float) -> Rollout:
        return replace(self, at_s=self.at_s + shift_s)

    def start(self, cluster: Cluster) -> None:
        cluster.env.process(self._run(cluster))

    def _run(self, cluster: Cluster) -> Process:
        yield cluster.env.at(self.at_s)
        service = next(known for known in cluster.env.tables.model.services if known.name == self.service)
        strategy = cluster.components[self.name] = self._create_strategy(cluster, service)
        index, start_s = len(cluster.episodes), self.at_s - cluster.env.skipped_s
        cluster.episodes.append((self.name, start_s, float("inf")))
        cluster.env.on_episode_edge()
        active = cluster.components.setdefault(_ACTIVE, {})
        if self.service in active:
            _supersede(*active[self.service])
        active[self.service] = strategy, cluster.env.active_process
        strategy.record("released", self.name)
        from simpy import Interrupt  # reading a scenario needs no engine

        with suppress(Interrupt):
            yield from strategy.run()
            del active[self.service]
        cluster.episodes[index] = (self.name, start_s, cluster.env.now)
        cluster.env.on_episode_edge()

    def _create_strategy(self, cluster: Cluster, service: Service) -> Strategy:
        before = service.versions[self.number - 1]
        if before.canaries:
            row, first = cluster._service_row(self.service), len(service.all_instances) - len(before.new_instances)
            row.canary_start, row.canary_end = first, first + before.canaries
        return STRATEGIES[self.by.name](cluster, service, self)


def _supersede(strategy: Strategy, process: Any) -> None:
    """End a rollout because the next one of its service begins, which replaces all instances that it leaves."""
    strategy.is_superseded = True
    strategy.record("superseded")
    process.interrupt()
    strategy.cluster.route(strategy.service, 0.0)
    strategy.delete_canaries()
