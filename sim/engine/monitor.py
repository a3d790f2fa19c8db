"""What a monitor knows of instances: what they said when they were last asked.

As Prometheus and the metrics-server of Kubernetes do it: all are asked every so often, and whoever reads the metrics
gets those of the last time, however old. 15 s is `--metric-resolution` in the manifests that metrics-server releases.
CPU use is what a counter has grown by between two answers, so an instance that has answered once has none yet, and one
that is dead or stands still has no metrics at all.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

from sim.core.compiled.draws import draw, stream_key
from sim.engine.clock import Environment, Process
from sim.engine.hosts import Hosts
from sim.model.machines import METRICS_EVERY_S


@dataclass(frozen=True, slots=True)
class Load:
    """Of one instance, `age_s` ago."""

    age_s: float
    busy: float
    """What it used of the cores that it requests, or else may use, on average since the answer before."""
    present: int
    """Requests in work or waiting."""
    waiting: int
    requests_per_s: float = 0.0
    """That reached it since the answer before."""
    workers: float = 0.0
    """The share of its workers that held a request when it answered; 0 without a pool of them."""


class Monitor:
    """Asks the instances of one service, from when it is made on."""

    def __init__(self, env: Environment, hosts: Hosts, service: str, instances: list[str]) -> None:
        self._env, self._hosts, self._names = env, hosts, instances
        everyone = (of for service in env.tables.model.services for of in service.all_instances)
        self._requested = {of.name: of.cgroup.requested for of in everyone if of.cgroup is not None}
        self._counters: dict[str, float] = {}
        """Core-seconds, of those that answered."""
        self._arrived: dict[str, int] = {}
        """Requests, likewise."""
        self._last: dict[str, Load] = {}
        self._asked_s = env.now
        self._ask()
        tables = env.tables
        self._phase = draw(stream_key(tables.model.run.seed, tables.replication, f"monitor:{service}"), 0)
        env.process(self._run())

    def loads(self) -> dict[str, Load]:
        """Of each instance that had metrics."""
        age_s = self._env.now - self._asked_s
        return {name: replace(of, age_s=age_s) for name, of in self._last.items()}

    def _run(self) -> Process:
        yield self._env.timeout(METRICS_EVERY_S * self._phase)
        while True:
            self._ask()
            yield self._env.timeout(METRICS_EVERY_S)

    def _ask(self) -> None:
        now_s, tables = self._env.now, self._env.tables
        before, since_s = self._counters, now_s - self._asked_s
        self._counters, self._last, self._asked_s = {}, {}, now_s
        for name in self._names:
            host = self._hosts.find(name)
            if host.is_running:
                of = tables.state["instance"][tables.instance_row[name]]
                counter = float(of["busy_area"] + of["share"] * (now_s - of["settled"]))
                self._counters[name] = counter
                earlier, self._arrived[name] = self._arrived.get(name, 0), _arrived(self._env, name)
                if name in before:
                    busy = (counter - before[name]) / since_s / self._requested.get(name, float(of["own_cores"]))
                    rate_per_s = (self._arrived[name] - earlier) / since_s
                    workers = float(of["busy_workers"] / of["workers"]) if of["workers"] > 0 else 0.0
                    self._last[name] = Load(
                        0.0, busy, int(of["in_system"]), int(of["queue_length"]), rate_per_s, workers
                    )


def _arrived(env: Environment, name: str) -> int:
    """How many requests have reached an instance so far."""
    state = env.tables.state
    of = state["instance"][env.tables.instance_row[name]]
    first, count = int(of["stats"]), len(env.tables.model.services[int(of["service"])].endpoints)
    return int(state["stat"]["offered"][first : first + count, 0].sum())
