"""Scrape the load of instances periodically, as Prometheus and Kubernetes' metrics-server do.

Readers get the last scrape, however old it is. The 15 s period is `--metric-resolution` in metrics-server's released
manifests. CPU use is the growth of a counter between two scrapes, so an instance has metrics only from its second
scrape on, and none while it is dead or paused.
"""

from dataclasses import dataclass, replace

from sim.core.compiled.draws import draw, stream_key
from sim.engine.clock import Environment, Process
from sim.engine.control.hosts import HostTable
from sim.model.machines import METRICS_EVERY_S


@dataclass(frozen=True, slots=True)
class InstanceLoad:
    """The load of one instance, as scraped `age_s` seconds ago."""

    age_s: float
    busy: float
    """Mean CPU utilization since the previous scrape, relative to the requested cores, or else to the usable ones."""
    present: int
    """Number of requests in service or waiting."""
    waiting: int
    requests_per_s: float = 0.0
    """Arrival rate since the previous scrape."""
    workers: float = 0.0
    """The share of busy workers at the scrape; 0 without a worker pool."""


class LoadMonitor:
    """Scrapes the instances of one service, starting when it is created."""

    def __init__(self, env: Environment, hosts: HostTable, service: str, instances: list[str]) -> None:
        self._env, self._hosts, self._names = env, hosts, instances
        everyone = env.tables.services[service].all_instances
        self._requested = {
            instance.name: instance.cgroup.requested_cores for instance in everyone if instance.cgroup is not None
        }
        self._counters: dict[str, float] = {}
        """The CPU counter of each scraped instance, in core-seconds."""
        self._arrived: dict[str, int] = {}
        """The request counter of each scraped instance."""
        self._last: dict[str, InstanceLoad] = {}
        self._asked_s = env.now
        self._scrape()
        tables = env.tables
        self._phase = draw(stream_key(tables.model.run.seed, tables.replication, f"monitor:{service}"), 0)
        env.process(self._scrape_periodically())

    def loads(self) -> dict[str, InstanceLoad]:
        """Return the last load of each instance that has metrics."""
        age_s = self._env.now - self._asked_s
        return {name: replace(load, age_s=age_s) for name, load in self._last.items()}

    def _scrape_periodically(self) -> Process:
        yield self._env.timeout(METRICS_EVERY_S * self._phase)
        while True:
            self._scrape()
            yield self._env.timeout(METRICS_EVERY_S)

    def _scrape(self) -> None:
        now_s, tables = self._env.now, self._env.tables
        before, since_s = self._counters, now_s - self._asked_s
        self._counters, self._last, self._asked_s = {}, {}, now_s
        for name in self._names:
            host = self._hosts.find_host(name)
            if host.is_running:
                row = tables.state["instance"][tables.instance_row[name]]
                counter = float(row["busy_area"] + row["share"] * (now_s - row["settled"]))
                self._counters[name] = counter
                earlier, self._arrived[name] = self._arrived.get(name, 0), requests_received(self._env, name)
                if name in before:
                    busy = (counter - before[name]) / since_s / self._requested.get(name, float(row["own_cores"]))
                    rate_per_s = (self._arrived[name] - earlier) / since_s
                    workers = float(row["busy_workers"] / row["workers"]) if row["workers"] > 0 else 0.0
                    self._last[name] = InstanceLoad(
                        0.0, busy, int(row["in_system"]), int(row["queue_length"]), rate_per_s, workers
                    )


def requests_received(env: Environment, name: str) -> int:
    """Return the number of requests that have reached an instance so far."""
    state = env.tables.state
    row = state["instance"][env.tables.instance_row[name]]
    service = env.tables.model.services[int(row["service"])]
    first, count = int(row["stats"]), len(service.endpoints) + (service.name in env.tables.default_health)
    return int(state["stat"]["offered"][first : first + count, 0].sum())
