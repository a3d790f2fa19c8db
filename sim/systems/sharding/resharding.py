"""Move data between shards while they serve: copy a chunk, pause its keys, switch its owner, and take the next.

A batch is two requests of the old shard: `copy_out` to itself, and `copy_in` to the new shard. They compete with other
requests for workers, cores, links and the write-ahead log. Writes during the copy are not copied separately; the pause
stands for catching up with them.
"""

import math
from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from sim.core.distributions import Constant
from sim.core.units import format_size
from sim.model import BalancerChoice, CallPolicy, Component, Endpoint, Probe, Service
from sim.model.forms.sharding import Reshard
from sim.model.steps.cpu import Cpu
from sim.model.steps.replicate import Replicate
from sim.systems.rollouts.strategy import ROLLOUTS
from sim.systems.sharding.maps import ShardMap
from sim.systems.sharding.router import ROUTER

if TYPE_CHECKING:
    from sim.engine.clock import Process
    from sim.engine.cluster import Cluster

WRONG_SHARD = "wrong_shard"
"""The endpoint that stands for a call which a shard rejects, because the key has moved."""
STARTED, CUT_OVER, COMPLETED = "resharding", "cut_over", "resharded"
"""Journal events. Their subject is the name of the rollout."""
COPY_TIMEOUT_S, RETRY_S = 10.0, 1.0


class Chunk(NamedTuple):
    """Segments that move together, between the shards with two ordinals."""

    source: int
    target: int
    segments: np.ndarray
    size_bytes: float


class Stage(NamedTuple):
    """One entry of `rollouts`. `number` counts the reshardings of its service from 1."""

    name: str
    number: int
    at_s: float
    settings: Reshard

    def endpoint(self, direction: str) -> str:
        return f"copy_{direction}" if self.number == 1 else f"copy_{direction}_{self.number}"


@dataclass(frozen=True)
class Resharding(Component):
    """All reshardings of one service or store. Each waits for the end of the previous one."""

    name: str
    shard_map: ShardMap
    stages: tuple[Stage, ...]

    @property
    def is_disturbance(self) -> bool:
        return True

    def moved_by(self, shift_s: float) -> Resharding:
        return replace(self, stages=tuple(stage._replace(at_s=stage.at_s + shift_s) for stage in self.stages))

    def chunks(self, stage: Stage) -> Iterator[Chunk]:
        """Yield the chunks of a stage in the order in which they move. A dedicated key is one whole chunk."""
        before, after = self.shard_map.owners[stage.number - 1 : stage.number + 1]
        sizes, moved = self.shard_map.sizes * stage.settings.data_bytes, np.flatnonzero(before != after)
        sizes[: self.shard_map.dedicated] = min(stage.settings.chunk_bytes, stage.settings.data_bytes)
        for source, target in sorted(set(zip(before[moved].tolist(), after[moved].tolist(), strict=True))):
            segments = moved[(before[moved] == source) & (after[moved] == target)]
            numbers = (sizes[segments].cumsum() - sizes[segments] / 2) // stage.settings.chunk_bytes
            for part in np.split(segments, np.flatnonzero(np.diff(numbers)) + 1):
                yield Chunk(source, target, part, float(sizes[part].sum()))

    def endpoints(self, shard: Service) -> Iterator[Endpoint]:
        """Yield the endpoints that resharding adds to a shard."""
        yield Endpoint(WRONG_SHARD, ())
        for stage in self.stages:
            work, size = Cpu(Constant(stage.settings.cpu_s)), stage.settings.batch_bytes
            yield Endpoint(stage.endpoint("out"), (work,))
            yield Endpoint(stage.endpoint("in"), (work, Replicate(size)) if shard.log else (work,), request_bytes=size)

    def with_endpoints(self, shard: Service) -> Service:
        """Return a shard with these endpoints, except those that it defines itself."""
        own = {endpoint.name for endpoint in shard.endpoints}
        added = (endpoint for endpoint in self.endpoints(shard) if endpoint.name not in own)
        version = shard.version and self.with_endpoints(shard.version)
        return replace(shard, endpoints=(*shard.endpoints, *added), version=version)

    def probes(self) -> list[Probe]:
        """Return the requests that copy data."""
        pairs = (self._requests(stage, chunk) for stage in self.stages for chunk in self.chunks(stage))
        return list({probe.name: probe for pair in pairs for probe in pair}.values())

    def _requests(self, stage: Stage, chunk: Chunk) -> list[Probe]:
        source, target = self.shard_map.shards[chunk.source], self.shard_map.shards[chunk.target]
        policy = CallPolicy(BalancerChoice("round_robin"), COPY_TIMEOUT_S)
        return [
            Probe(f"resharding {stage.number}: {source} to {callee}", source, callee, stage.endpoint(direction), policy)
            for callee, direction in ((source, "out"), (target, "in"))
        ]

    def start(self, cluster: Cluster) -> None:
        cluster.env.process(self._run(cluster))

    def _run(self, cluster: Cluster) -> Process:
        env, shards = cluster.env, self.shard_map.shards
        for stage in self.stages:
            yield env.at(stage.at_s)
            live, chunks = cluster.component(ROUTER)[self.shard_map.name], list(self.chunks(stage))
            episode, start_s, paused = len(cluster.episodes), env.now, live.paused_calls
            cluster.episodes.append((stage.name, start_s, math.inf))
            env.on_episode_edge()
            cluster.record(ROLLOUTS, STARTED, stage.name, _size_text(sum(chunk.size_bytes for chunk in chunks)))
            for chunk in chunks:
                yield from self._copy(cluster, stage, chunk)
                live.cut_over(chunk.segments, chunk.target, env.now + stage.settings.pause_s)
                detail = f"{_size_text(chunk.size_bytes)} from {shards[chunk.source]} to {shards[chunk.target]}"
                cluster.record(ROLLOUTS, CUT_OVER, stage.name, detail)
                yield env.timeout(stage.settings.pause_s)
            cluster.record(ROLLOUTS, COMPLETED, stage.name, f"{live.paused_calls - paused} calls were paused")
            cluster.episodes[episode] = (stage.name, start_s, env.now)
            env.on_episode_edge()

    def _copy(self, cluster: Cluster, stage: Stage, chunk: Chunk) -> Process:
        """Copy a chunk, one batch at a time and no faster than the rate."""
        env, requests = cluster.env, self._requests(stage, chunk)
        batches = max(round(chunk.size_bytes / stage.settings.batch_bytes), 1)
        for _ in range(batches):
            due_s = env.now + chunk.size_bytes / batches / stage.settings.rate_per_s
            for probe in requests:
                yield from _send_until_successful(cluster, probe)
            yield env.timeout(max(due_s - env.now, 0.0))


def _size_text(size_bytes: float) -> str:
    return format_size(float(f"{size_bytes:.3g}"))


def _send_until_successful(cluster: Cluster, probe: Probe) -> Process:
    env = cluster.env
    while True:
        client, server = _primary(cluster, probe.client), _primary(cluster, probe.service)
        if client and server:
            outcome = env.event()
            cluster.issue(client, probe.name, outcome.succeed, server)  # type: ignore[arg-type]
            yield outcome | env.timeout(COPY_TIMEOUT_S + RETRY_S)  # a paused client reports nothing
            if outcome.triggered and outcome.value == "ok":
                return
        yield env.timeout(RETRY_S)


def _primary(cluster: Cluster, shard: str) -> str | None:
    """Return the instance of a shard that copies its data: its leader, or else the first that is running."""
    leader = getattr(cluster.components.get(shard), "leader", None)
    candidates = [leader()] if leader else cluster.instances_of(shard)
    return next((name for name in candidates if name and cluster.is_up(name)), None)
