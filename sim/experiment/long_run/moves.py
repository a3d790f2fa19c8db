"""Instances that an outage or a drain moves to other nodes stay there, so that later outages meet another placement.

The estimate assumes the scenario's placement, which a deployment restores. A second study repeats the latest moves
before each excerpt, and its result widens the interval.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING

from sim.experiment.long_run.planned_work import Change
from sim.experiment.long_run.timeline import Timeline, Track
from sim.model import Fault, Model, Once, Undo
from sim.scenario.resolution.lost_nodes import replacement_delay_s

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster

MOST_MOVES = 8
MOVE_S, BOOT_MARGIN = 60.0, 3.0


@dataclass(frozen=True, slots=True)
class Move(Fault):
    """Replaces the instances of some nodes elsewhere, as after an outage, but without its wait and its other harm."""

    hosts: tuple[str, ...]

    condition = "vacated"

    def start(self, cluster: Cluster) -> Undo:
        pods = cluster.pods
        pods.drains.update(self.hosts)
        for pod in [pod for node in self.hosts for pod in pods.pods_on(node)]:
            if pod.replica_set.service.standby is not None:
                pods.replace(pod)

        def uncordon() -> None:
            pods.drains.subtract(self.hosts)
            pods.schedule_pending_pods()

        return uncordon


class Moves:
    """The outages and drains of a model that move instances."""

    def __init__(self, model: Model) -> None:
        movable = [service for service in model.services if service.standby]
        self._services = {service.name for service in movable}
        self._nodes = {instance.node for service in movable for instance in service.all_instances}
        self._delay_s = replacement_delay_s(model)
        boots_s = (one.start.boot.mean() for one in movable if one.start and one.start.boot)
        self._boot_s = BOOT_MARGIN * max(boots_s, default=0.0)

    def _hosts(self, track: Track) -> tuple[str, ...]:
        if track.fault is None:
            return ()
        lost = (name for kind, name in track.fault.takes_down if kind == "node")
        return tuple(name for name in (*lost, *track.fault._drained_nodes) if name in self._nodes)

    def occur_on(self, timeline: Timeline) -> bool:
        return next(self._latest(timeline, float("inf")), None) is not None

    def _latest(self, timeline: Timeline, until_s: float) -> Iterator[tuple[float, tuple[str, ...]]]:
        """Yield the end and the nodes of each track's latest moves."""
        for track, spans_s in zip(timeline.tracks, timeline.spans_s, strict=True):
            if hosts := self._hosts(track):
                is_long = track.is_whole | (spans_s[:, 1] - spans_s[:, 0] > self._delay_s)
                ends_s = spans_s[is_long & (spans_s[:, 1] < until_s), 1]
                yield from ((end_s, hosts) for end_s in ends_s[-MOST_MOVES:].tolist())

    def before(self, timeline: Timeline, until_s: float) -> tuple[list[Fault], float]:
        """Return the latest moves since all their services were deployed, from time 0 on, and the time they need."""
        deployed_s = dict.fromkeys(self._services, -float("inf"))
        for track, spans_s in zip(timeline.tracks, timeline.spans_s, strict=True):
            if isinstance(track.fault, Change) and (service := track.fault.target) in deployed_s:
                deployed_s[service] = spans_s[spans_s[:, 1] < until_s, 1].max(initial=deployed_s[service])
        latest = sorted(one for one in self._latest(timeline, until_s) if one[0] > min(deployed_s.values()))
        moves: list[Fault] = [
            Move("move", "move", "several", "", Once(1.0 + number * MOVE_S, MOVE_S / 2.0), hosts)
            for number, (_, hosts) in enumerate(latest[-MOST_MOVES:])
        ]
        return moves, (len(moves) + 1) * MOVE_S + self._boot_s if moves else 0.0
