"""Knative's Pod Autoscaler: scales by concurrency, down to zero. While there is no instance, requests wait for one.

Source: `Scale` in `pkg/autoscaler/scaling/autoscaler.go` of Knative Serving 1.18, with the defaults of
`pkg/autoscaler/config`, and `handleScaleToZero` in `pkg/reconciler/autoscaling/kpa`.

Departures: means are over samples of 2 s, not of 1 s, and of all instances, not of some. The activator runs in each
client: it holds attempts only while the client knows no instance, and their `timeout` restarts when they are released.
Instances consume queues themselves, without an event source in between; an unhandled message keeps one running.
With `per: region`, a region without instances does not hold its callers' requests while another region can serve them,
but it wakes up for them. The time for which requests are held counts evenly for all regions.
"""

from collections import deque
from collections.abc import Mapping
from math import ceil, inf
from typing import TYPE_CHECKING, Any, NamedTuple

import numpy as np

from sim.core.distributions import Parameter
from sim.core.parameters import words
from sim.systems.scaling.backlog import Backlog
from sim.systems.scaling.kubernetes import target_parameter
from sim.systems.scaling.regional_view import region_of_view
from sim.systems.scaling.scaler import Scaler, register

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster

DEFAULT_TARGETS = {"concurrency": 100.0, "rps": 200.0}
PANIC_WINDOW, PANIC_THRESHOLD = 0.1, 2.0
"""The panic window as a fraction of the stable window, and the ratio of desired to ready instances that starts a
panic."""
MAX_SCALE_UP_RATE, MAX_SCALE_DOWN_RATE = 1000, 2
"""Maximum factors by which one decision may multiply or divide the number of ready instances."""
TO_ZERO_S = 30.0
"""Time that the last instance stays after the recommendation fell to zero (`scale-to-zero-grace-period`)."""
HOLD_TIMEOUT_S = 300.0
"""Maximum time that the activator holds a request (`revision-timeout-seconds`)."""
WAKE_S = 0.1
"""Polling interval for the first request while scaled to zero. The real activator reports it immediately."""


@register
class Knative(Scaler):
    """Knative's autoscaler, which compares the requests in flight with the target every 2 s. After a sudden rise, it
    enters panic mode, in which it only scales up."""

    name = "knative@1.18"
    also = ("kpa",)
    every_s = 2.0
    parameters = {
        "min": Parameter("integer", "how many instances run at least", 0, at_least=0, also=("min scale",)),
        "max": Parameter("integer", "how many instances run at most", at_least=1, example="16", also=("max scale",)),
        "metric": Parameter(
            "word", "requests in flight, or requests per second", "concurrency", words=words(*DEFAULT_TARGETS)
        ),
        "target": target_parameter(
            "number", "the target per instance; by default 100 requests in flight, or 200 a second", "10"
        ),
        "utilization": Parameter(
            "percentage",
            "target utilization: the share of the target to aim at",
            0.7,
            at_least=0.01,
            at_most=1.0,
            also=("target utilization",),
        ),
        "window": Parameter(
            "duration", "the averaging window", 60.0, at_least=6.0, at_most=3600.0, also=("stable window",)
        ),
        "scale_down_delay": Parameter(
            "duration", "time for which the load must stay lower before it scales down", 0.0, at_least=0, at_most=3600.0
        ),
    }
    min: int
    max: int
    metric: str
    target: float
    utilization: float
    window: float
    scale_down_delay: float

    def __init__(self, cluster: Cluster, service: str, params: Mapping[str, Any]) -> None:
        super().__init__(cluster, service, params)
        self._recommender = KnativeRecommender(
            self.utilization * (self.target or DEFAULT_TARGETS[self.metric]), self.window
        )
        self._row = cluster.hold_requests(service, HOLD_TIMEOUT_S)
        tables = cluster.env.tables
        number = [candidate.name for candidate in tables.model.services].index(service)
        to_it = np.flatnonzero(tables.state["edge"]["service"][: len(tables.edges)] == number)
        self._edges = [edge for edge in to_it if edge not in tables.probe_row.values()]
        """Kernel table indices of the call edges that lead to the scaled service, excluding health probes."""
        self._instances = [tables.instance_row[name] for name in cluster.instances_of(service)]
        self._region_count = len(tables.services[service].scaled_regions) or 1
        self._demand, self._is_unserved = None, False
        if region := region_of_view(cluster):
            from sim.systems.scaling.regional_demand import RegionalDemand  # reading a scenario needs no engine

            self._demand = RegionalDemand(cluster, service, region, list(map(int, self._edges)))
        self._before, self._wanted_s = self._read_counters(), 0.0
        self._is_asleep = False
        self._backlog = Backlog(cluster, service)
        self._recent: deque[int] = deque(maxlen=max(ceil(self.scale_down_delay / self.every_s), 1))
        """The desired instance counts during the last `scale_down_delay`, of which the autoscaler applies the highest
        (Knative's `delayWindow`)."""

    @property
    def is_settled(self) -> bool:
        return self._is_asleep or (bool(self._recent) and 0 < self._recent[-1] == max(self._recent))

    def look(self) -> None:
        now, before = self._read_counters(), self._before
        if self._is_asleep or now.at_s <= before.at_s:
            return
        self._before = now
        more = now.sent - before.sent if self.metric == "rps" else now.spent_s - before.spent_s
        self._recommender.record_sample(more / (now.at_s - before.at_s) if now.was_used_since(before) else 0.0)
        desired = self._recommender.desired_count(now.at_s, sum(map(self.cluster.spares.is_ready, self.names)))
        self._recent.append(desired)
        desired = max(self._recent)
        if desired or now.held_s > before.held_s or self._backlog.concurrency():
            self._wanted_s = now.at_s
        last = int(now.at_s - self._wanted_s <= TO_ZERO_S)
        desired = max(desired, self.min, last)
        self._scale_towards(desired, min(desired, self.max))
        if not self.running:
            self._is_asleep, self._is_unserved = True, False
            if self._demand:
                self._demand.reset()
            self._poll_for_first_request()

    def _poll_for_first_request(self) -> None:
        """Poll for the first request or message while scaled to zero. The averaging window restarts with it."""
        env = self.cluster.env
        if not self._has_requests() and not self._backlog.concurrency():
            env.call_later(WAKE_S, self._poll_for_first_request)
        else:
            self._is_asleep, self._wanted_s = False, env.now
            self._before = self._read_counters()._replace(held_s=self._before.held_s)
            self._recommender.reset_samples()
            self.scale_to(1)

    def _has_requests(self) -> bool:
        """Return whether a request needs the sleeping service, or this region of it."""
        is_held = self._held_s != self._before.held_s
        if self._demand is None:
            sent = self.cluster.env.tables.state["edge"]["started"][self._edges].sum()
            return bool(is_held or sent != self._before.sent)  # clients that still know an instance do not hold
        # The requests of other regions wake this one only if their own has not woken up since the previous poll.
        instances = self.cluster.env.tables.services[self.service].all_instances
        hosts = (self.cluster.hosts.find_host(instance.name) for instance in instances)
        was_unserved = self._is_unserved
        self._is_unserved = is_held and not any(host.is_wanted and host.node_up for host in hosts)
        if not self._is_unserved:
            self._before = self._before._replace(held_s=self._held_s)
        return (was_unserved and self._is_unserved) or self._demand.has_calls()

    @property
    def _held_s(self) -> float:
        return float(self._row.held_area) / self._region_count

    def _read_counters(self) -> Counters:
        state, now_s = self.cluster.env.tables.state, self.cluster.env.now
        instances, edges, held_s = state["instance"][self._instances], state["edge"][self._edges], self._held_s
        served_s = float((instances["in_system_area"] + instances["in_system"] * (now_s - instances["settled"])).sum())
        sent, ended = int(edges["started"].sum()), int(edges["attempt"].sum())
        if self._demand:  # the edges count the attempts of all regions
            count = len(self.cluster.env.tables.services[self.service].endpoints)
            sent = sum(int(state["stat"]["offered"][first : first + count, 0].sum()) for first in instances["stats"])
            ended = sent - int(instances["in_system"].sum())
        return Counters(now_s, sent, ended, held_s, held_s + served_s)


class Counters(NamedTuple):
    """Cumulative counters of a service's attempts: number sent and ended, and total seconds held and in the system."""

    at_s: float
    sent: int
    ended: int
    held_s: float
    spent_s: float

    def was_used_since(self, before: Counters) -> bool:
        return self.sent > before.ended or self.held_s > before.held_s


class KnativeRecommender:
    """Knative's scaling algorithm: the desired instance count from a service-wide metric and a per-instance target."""

    def __init__(self, each: float, window_s: float) -> None:
        self._each, self._window_s = each, window_s
        self._samples: deque[float] = deque(maxlen=ceil(window_s / Knative.every_s))
        self._short = ceil(round(PANIC_WINDOW * window_s / Knative.every_s, 9))
        self._panic_s, self._most = -inf, 0
        """Last time that the panic threshold was reached, and the highest desired count during the current panic."""

    def record_sample(self, value: float) -> None:
        self._samples.append(value)

    def reset_samples(self) -> None:
        self._samples.clear()

    def desired_count(self, now_s: float, ready: int) -> int:
        ready, samples = max(ready, 1), list(self._samples)
        stable, sudden = (
            ceil(round(sum(window) / len(window) / self._each, 9)) for window in (samples, samples[-self._short :])
        )
        if sudden >= PANIC_THRESHOLD * ready:
            self._panic_s = now_s
        stable, sudden = (
            min(max(count, ready // MAX_SCALE_DOWN_RATE), MAX_SCALE_UP_RATE * ready) for count in (stable, sudden)
        )
        if now_s > self._panic_s + self._window_s + 1e-6:
            self._most = 0
            return stable
        self._most = max(self._most, stable, sudden)
        return self._most
