"""`drain`: nodes are emptied one after the other, as in the upgrade of a cluster.

As `kubectl drain` 1.35 (`pkg/drain/drain.go`): it closes the node, asks for the eviction of all its pods side by side,
asks again every 5 s where a budget forbids it, and looks once a second whether they are gone. The API server's rule is
that of `pkg/registry/core/pod/storage/eviction.go`, with the policy `IfHealthyBudget`.
"""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass
from typing import TYPE_CHECKING, ClassVar

from sim.core.words import listed
from sim.engine.observed.journal import BLOCKED, DRAIN, DRAIN_BEGUN, DRAIN_ENDED, EVICTION, FOR_EVER, FORCED, UNBLOCKED
from sim.model import Fault, Instance, Once, Service, Undo
from sim.model.forms import MistakeError, inside
from sim.model.forms.base import unknown
from sim.model.forms.fields import Count, Duration, declare, require
from sim.model.forms.names import Names
from sim.systems.failures.form import FaultForm, Strike
from sim.systems.failures.system import System

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from sim.engine.clock import Process
    from sim.engine.cluster import Cluster
    from sim.model import Node

RETRY_S, LOOK_S = 5.0, 1.0


@dataclass(frozen=True, slots=True)
class Drain(Fault):
    """So many of the `hosts` at once are emptied, are down for `down_s`, and take pods again. None: they stay up, and
    closed. The episode ends when the last one is done."""

    hosts: tuple[str, ...]
    at_once: int = 1
    down_s: float | None = None
    force_after_s: float | None = None

    condition = "drained"

    @property
    def subject(self) -> str:
        return self.target

    def start(self, cluster: Cluster) -> Undo:
        cluster.env.process(Draining(self, cluster).run())
        return lambda: None


class Draining:
    """A drain that is under way."""

    def __init__(self, drain: Drain, cluster: Cluster) -> None:
        self._drain, self._cluster, self._env, self._pods = drain, cluster, cluster.env, cluster.pods
        self._left = deque(drain.hosts)

    def run(self) -> Process:
        name, at_s, episodes = self._drain.name, self._env.now, self._cluster.episodes
        self._cluster.record(DRAIN, DRAIN_BEGUN, name)
        yield self._env.all_of(
            [self._env.process(self._take_turns()) for _ in self._drain.hosts[: self._drain.at_once]]
        )
        self._cluster.record(DRAIN, DRAIN_ENDED, name)
        episodes[[episode[0] for episode in episodes].index(name)] = name, at_s, self._env.now

    def _take_turns(self) -> Process:
        while self._left:
            node = self._left.popleft()
            if node in self._pods.absent:
                continue
            yield from self._empty(node)
            if self._drain.down_s is not None:
                restore = self._cluster.crash("node", node)
                yield self._env.timeout(self._drain.down_s)
                restore()
                self._cluster.record(DRAIN, "uncordoned", node)
                self._pods.open(node)

    def _empty(self, node: str) -> Process:
        self._pods.close(node)
        self._cluster.record(DRAIN, "cordoned", node)
        pods = [(of, i) for of in self._pods.services.values() for i in of.all_instances if i.node == node]
        yield self._env.all_of([self._env.process(self._evict(*pod)) for pod in pods])
        self._cluster.record(DRAIN, "drained", node)

    def _evict(self, service: Service, instance: Instance) -> Process:
        """Until an instance is off. An autoscaler may stop it meanwhile."""
        force_s = self._env.now + (self._drain.force_after_s or float("inf"))
        running, told = self._pods.running[service.name], ""
        while instance in running and (why := self._objection(service, instance)):
            if self._env.now >= force_s - 1e-9:
                self._cluster.record(DRAIN, FORCED, instance.name)
                break
            if why != told:
                self._cluster.record(DRAIN, BLOCKED, instance.name, told := why)
            yield self._env.timeout(min(RETRY_S, force_s - self._env.now))
        if told:
            self._cluster.record(DRAIN, UNBLOCKED, instance.name)
        if instance in running:
            self._cluster.record(DRAIN, EVICTION, instance.name, instance.node)
            self._pods.replace(service.name, instance)
        while not self._cluster.spares.is_off(instance.name):
            yield self._env.timeout(LOOK_S)

    def _objection(self, service: Service, instance: Instance) -> str:
        """Why the budget forbids an eviction now; empty if it does not."""
        if service.budget is None:
            return ""
        running, is_ready = self._pods.running[service.name], self._cluster.spares.is_ready
        pods = len(running) + self._pods.waiting(service.name)
        needed, ready = service.budget.needed(pods), sum(is_ready(other.name) for other in running)
        if ready > needed or (ready == needed > 0 and not is_ready(instance.name)):
            return ""
        text = f"the budget of {service.name} needs {needed} of {pods} instances ready"
        return f"{text}{FOR_EVER}" if needed >= pods and self._drain.force_after_s is None else text


class DrainForm(FaultForm):
    kind = "drain"
    example = "{at: 40s, drain: app, at_once: 1, for: 2min}"
    also: ClassVar = {**FaultForm.also, "parallel": "at_once"}

    drain: Names = require("their instances are evicted node by node, and replaced on others", "app")
    at_once: Count = declare("nodes at one time", 1, 1)
    force_after: Duration | None = declare("budgets hold a node up for so long at most", "1h", left_out="for ever")

    def hosts(self, pools: Mapping[str, Sequence[Node]]) -> tuple[str, ...]:
        """The nodes that it names, by themselves or by their group."""
        named = (n.name for name in self.drain for pool, of in pools.items() for n in of if name in (pool, n.name))
        return tuple(dict.fromkeys(named))

    def strikes(self, cause: str, system: System) -> list[Strike]:
        assert self.at is not None
        self._check(system)
        hosts, target = self.hosts(system.pools), listed(self.drain)
        drain = Drain(cause, cause, "several", target, Once(self.at), hosts, self.at_once, self.for_, self.force_after)
        there = [of for of in system.services.values() if any(i.node in hosts for i in of.all_instances)]
        is_felt = any(self.for_ is not None or of.standby is not None for of in there)
        return [
            Strike((self.kind,), drain, "" if is_felt else f"no service runs on {target}; name others, or remove it")
        ]

    def _check(self, system: System) -> None:
        known = {*system.pools, *(node.name for pool in system.pools.values() for node in pool)}
        with inside(self.kind):
            for name in (name for name in self.drain if name not in known):
                if not known or name in system.nodes or name in system.instances:
                    way = "write e.g. nodes: {app: {count: 3}}, nodes: app in the service, and drain: app"
                    raise MistakeError(f"got {name}; must be a group of nodes, or nodes of one; {way}")
                raise MistakeError(unknown("node or group of nodes", name, known))
