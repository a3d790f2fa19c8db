"""Inject faults into a running simulation at exactly the times at which a scenario with those faults would."""

import math
from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import dataclass
from random import Random

from sim.engine.cluster import Cluster
from sim.engine.processes.interception import Envelope, Interception, Interceptor
from sim.search.counterexamples import faults, weights
from sim.search.counterexamples.faults import PlannedFault
from sim.search.counterexamples.weights import weighted
from sim.systems.failures.impairment import TrafficDirection

TICKS_PER_S = 1_000_000
LEAD_S = 0.005
"""An interception begins up to so long before its message, so that it still applies if shrinking shifts the timing."""
DRIFT_PERCENT, LARGEST_GROUP = 2, 5


@dataclass(eq=False)
class _Episode:
    fault: PlannedFault
    undo: Callable[[], object] | None = None


class Injector(Interceptor):
    """`decide` gets each message that can be intercepted. No two actions share a time, so their order is fixed."""

    def __init__(
        self,
        cluster: Cluster,
        random: Random,
        spared: Collection[str],
        outage_limits_s: Mapping[str, float],
        decide: Callable[[Envelope], Interception | None],
    ) -> None:
        self._cluster, self._env, self._runtime = cluster, cluster.env, cluster.components["processes"]
        super().__init__(self._runtime.scheduler.run)
        self._random, self._spared, self._decide, model = random, spared, decide, cluster.env.tables.model
        self.members = {service.name: [one.name for one in service.instances] for service in model.services}
        self._node_of = {one.name: one.node for service in model.services for one in service.instances}
        self.victims = [name for name in self._runtime.hosts if name in self._node_of and name not in spared]
        self._outage_limits_s = outage_limits_s
        self.kinds: set[str] = set()
        self._episodes: list[_Episode] = []
        self._latest: dict[str, _Episode] = {}
        """The last partition, the last fault of each store, and the last crash or pause of each instance."""
        self._ticks: set[int] = set()
        self._passed_s = defaultdict[Envelope, list[float]](list)
        self._runtime.network.interceptor = self

    @property
    def faults(self) -> tuple[PlannedFault, ...]:
        return tuple(sorted((one.fault for one in self._episodes), key=lambda fault: fault.at_s))

    def tick(self, time_s: float) -> float:
        """Return an unused whole microsecond after now, and after a time."""
        tick = math.floor(max(time_s, self._env.now) * TICKS_PER_S + 1.01)
        while tick in self._ticks:
            tick += 1
        self._ticks.add(tick)
        return tick / TICKS_PER_S

    def match(self, envelope: Envelope) -> Interception | None:
        if not (envelope.sender in self._runtime.hosts or envelope.receiver in self._runtime.hosts):
            return None
        caught = self._decide(envelope)
        self._passed_s[envelope].append(self._env._now)
        return caught

    def intercept(self, envelope: Envelope, fate: str, until_s: float) -> Interception | None:
        """Catch the message that passes now, if that fate is possible for it."""
        sender, receiver, _, is_reply = envelope
        if sender in self._spared or receiver in self._spared or (sender == receiver and fate == "drop"):
            return None
        if fate == "repeat" and (is_reply or receiver not in self._runtime.hosts):
            return None
        now_s, earlier_s = self._env.now, self._passed_s[envelope]
        at_s = max(now_s - LEAD_S, (now_s + earlier_s[-1]) / 2 if earlier_s else 0.0)
        at_s = max(math.floor(at_s * TICKS_PER_S) - 1, 0) / TICKS_PER_S
        fault = faults.intercept(envelope, fate, sum(time_s >= at_s for time_s in earlier_s))
        caught = Interception(envelope, fate)
        self._episodes.append(episode := _Episode(fault._replace(at_s=at_s), lambda: self.end(caught)))
        self._end_at(episode, until_s)
        return caught

    def strike(self, kind: str, victim: str | None, until_s: float, scale_s: float, *, alone: bool) -> bool:
        """Begin a fault of machines at the next tick, and return whether that was possible.

        Unless the victim is struck `alone`, a crash or a pause may hit a group of instances.
        """
        if kind == "failover":
            drawn = list(self._failover())
        elif victim is None or victim not in self.victims:
            return False
        elif kind in ("crash", "pause"):
            drawn = list(self._stops(kind, victim, alone=alone))
        else:
            drawn = list(self._draw(kind, victim, scale_s))
        for slot, fault in drawn:
            if slot == "partition" and self._is_active(slot):
                self._end_at(self._latest[slot], self._latest[slot].fault.at_s)
            episode = self._latest[slot] = _Episode(fault._replace(at_s=self.tick(0.0)))
            self._episodes.append(episode)
            self._at(episode.fault.at_s, self._start, episode)
            self._end_at(episode, min(until_s, self._env.now + self._outage_limits_s.get(slot, math.inf)))
            self.kinds.add(kind)
        return bool(drawn)

    def _at(self, time_s: float, function: Callable[[_Episode], None], episode: _Episode) -> None:
        self._env.urgent_event(time_s).callbacks.append(lambda _: function(episode))

    def _start(self, episode: _Episode) -> None:
        episode.undo = episode.fault.resolved.start(self._cluster)

    def _end_at(self, episode: _Episode, time_s: float) -> None:
        at_s = episode.fault.at_s
        for_s = round(self.tick(max(time_s, at_s)) - at_s, 6)
        if not 0.0 < episode.fault.for_s <= for_s:
            episode.fault = episode.fault._replace(for_s=for_s)
            self._at(at_s + (at_s + for_s - at_s), self._finish, episode)  # SimPy's timeout rounds like this

    def _finish(self, episode: _Episode) -> None:
        undo, episode.undo = episode.undo, None
        if undo:
            undo()

    def _is_active(self, slot: str) -> bool:
        episode = self._latest.get(slot)
        return episode is not None and self._env.now <= episode.fault.until_s

    def _draw(self, kind: str, victim: str, scale_s: float) -> Iterator[tuple[str, PlannedFault]]:
        random, node, slot = self._random, self._node_of[victim], f"{kind} {victim}"
        if self._is_active(slot):
            return
        elif kind == "clock_drift":
            yield slot, faults.clock_drift(victim, random.choice((-DRIFT_PERCENT, DRIFT_PERCENT)))
        elif self._hosts_spared(node):
            return
        elif kind == "clock_jump":
            unit_s = scale_s + weighted(random, weights.CLOCK_JUMP_UNITS_S)
            by_s = random.choice((-1, 1)) * weights.CLOCK_JUMP.draw(random, unit_s)
            yield slot, faults.clock_jump(victim, node, round(by_s, 6))
        elif others := self._other_nodes(node):
            if kind == "partition":
                yield kind, self._partition(node, others)
            elif not self._is_active(kind):
                yield kind, self._impairment(kind, victim, others, scale_s)

    def _stops(self, kind: str, victim: str, *, alone: bool) -> Iterator[tuple[str, PlannedFault]]:
        random, others = self._random, [name for name in self.victims if name != victim]
        others = random.sample(others, min(len(others), LARGEST_GROUP - 1))
        groups = {"victim": [victim], "others": others, "all": [victim, *others]}
        for name in groups["victim" if alone else weighted(random, weights.STOPPED_GROUPS)]:
            if not self._is_active(name) and (life := self._runtime.hosts[name].life):
                kept = weighted(random, weights.KEPT_UNSYNCED_PERCENTS) if life.disk.unsynced else 0
                yield name, faults.crash(name, kept) if kind == "crash" else faults.pause(name)

    def _stores(self) -> list[str]:
        """Return the stores that have been used so far."""
        used = *self._runtime.network.commands.stores, *(one.receiver for one in self._passed_s)
        return [name for name in dict.fromkeys(used) if name in self.members]

    def _hosts_spared(self, node: str) -> bool:
        return any(self._node_of.get(name) == node for name in self._spared)

    def _other_nodes(self, node: str) -> list[str]:
        names = *self._runtime.hosts, *(name for store in self._stores() for name in self.members[store])
        return [other for other in dict.fromkeys(map(self._node_of.get, names)) if other and other != node]

    def _partition(self, node: str, others: list[str]) -> PlannedFault:
        """Isolate a node or a minority, or cut one link; sometimes in only one direction."""
        random = self._random
        random.shuffle(others)
        allies = random.randrange(max(len(others) // 2, 1)) if random.random() < weights.MINORITY_CHANCE else 0
        near = [one for one in others[:allies] if any(self._node_of[name] == one for name in self.victims)]
        far = [one for one in others if one not in near]
        sides = [[node, *near], far[-1:] if random.random() < weights.ONE_LINK_CHANCE else far]
        if is_one_way := random.random() < weights.ONE_WAY_CHANCE:
            random.shuffle(sides)
        return faults.partition(sides, self._node_of, is_one_way=is_one_way)

    def _impairment(self, kind: str, victim: str, others: list[str], scale_s: float) -> PlannedFault:
        random, near, far = self._random, (self._node_of[victim],), tuple(sorted(others))
        route, way = random.choice(
            ((f"from {victim}", TrafficDirection(near, far)), (f"to {victim}", TrafficDirection(far, near)))
        )
        if kind == "loss":
            return faults.loss(route, way, weighted(random, weights.LOSS_PERCENTS))
        return faults.latency(route, way, round(weights.ADDED_LATENCY.draw(random, scale_s), 6))

    def _failover(self) -> Iterator[tuple[str, PlannedFault]]:
        """Crash or pause a store's leader, or cut it off from all but some processes. One server fails at a time."""
        random = self._random
        used_up = self._outage_limits_s.keys() & self._latest.keys()  # several outages could add up to a long one
        stores = [name for name in self._stores() if not self._is_active(name) and name not in used_up]
        if not stores:
            return
        members = self.members[store := random.choice(stores)]
        leader = getattr(self._cluster.components.get(store), "leader", lambda: None)()
        if (server := leader if leader in members else random.choice(members)) in self._spared:
            return
        node, callers = self._node_of[server], [self._node_of.get(name) for name in self._runtime.hosts]
        share = weighted(random, weights.CONNECTED_CALLER_CHANCES)
        near = {node, *(one for one in callers if random.random() < share)}
        near -= {self._node_of[name] for name in members} - {node}
        far = sorted(set(self._node_of.values()) - near)
        can_be_cut_off = len(members) > 1 and far and not self._hosts_spared(node)
        if can_be_cut_off and random.random() < weights.STORE_PARTITION_CHANCE:
            yield store, faults.partition([[node], far], self._node_of, is_one_way=False)
        else:
            yield store, faults.crash(server) if random.random() < weights.STORE_CRASH_CHANCE else faults.pause(server)
