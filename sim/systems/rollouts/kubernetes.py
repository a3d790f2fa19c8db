"""`kubernetes@1.35`: a rolling update of a Deployment, which replaces some pods at a time as the new ones get ready."""

import math
from collections import Counter
from typing import TYPE_CHECKING

from sim.core.distributions import Parameter
from sim.systems.rollouts.strategy import Strategy, register

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from typing import Any

    from sim.engine.clock import Process
    from sim.engine.lifecycle.pods import Pod

READINESS_POLL_S = 1.0
"""Interval at which the kubelet checks its pods' readiness (relistPeriod of its pod lifecycle event generator)."""
SURGE = UNAVAILABLE = 0.25
MIN_READY = Parameter(
    "duration",
    "time for which a new pod must be ready before it counts as available (`minReadySeconds`)",
    default=0.0,
    at_least=0.0,
)


def resolve_surge_and_unavailable(surge: int | float, unavailable: int | float, pods: int) -> tuple[int, int]:
    """Return maxSurge and maxUnavailable as numbers of pods (`ResolveFenceposts`). An int is a count, a float a
    fraction."""
    more = surge if isinstance(surge, int) else math.ceil(round(surge * pods, 9))
    fewer = unavailable if isinstance(unavailable, int) else math.floor(round(unavailable * pods, 9))
    return more, min(fewer, pods) if more or fewer else 1


class RollingUpdate:
    """A rolling update, as performed by the Deployment controller of Kubernetes 1.35
    (`pkg/controller/deployment/rolling.go`).

    An autoscaler only sets the desired number of pods; this controller creates and deletes them, and the scheduler
    places them. Pending pods count, and terminating ones do not. Without `registry: kubernetes` there are no readiness
    probes, so a pod is ready as soon as its process is up.
    """

    def __init__(
        self, strategy: Strategy, surge: int | float, unavailable: int | float, min_ready_s: float = 0.0
    ) -> None:
        self._strategy, self._service = strategy, strategy.service
        self._env, self._scheduler = strategy.cluster.env, strategy.cluster.pods
        self._fences, self._min_ready_s = (surge, unavailable), min_ready_s
        self._ready_since_s = dict.fromkeys(self._scheduler.pods_of(self._service), -math.inf)

    @property
    def pods(self) -> int:
        """The desired number of pods."""
        return self._scheduler.desired(self._service).total()

    @property
    def _old(self) -> list[Pod]:
        return [pod for pod in self._scheduler.pods_of(self._service) if not self._strategy.is_up_to_date(pod)]

    @property
    def _new(self) -> list[Pod]:
        return [pod for pod in self._scheduler.pods_of(self._service) if self._strategy.is_up_to_date(pod)]

    @property
    def is_done(self) -> bool:
        return not self._old and len(self._available(self._new)) >= self.pods

    def run(self) -> Process:
        self._scheduler.begin_update(self._strategy.new)
        while not self._strategy.is_superseded:
            while self.start_new_pods() or self.stop_old_pods():
                pass
            if self.is_done:
                self._scheduler.end_update(self._service)
                return
            yield self._env.timeout(READINESS_POLL_S)

    def start_new_pods(self) -> bool:
        """Create as many new pods as the surge allows (`NewRSNewReplicas`). Return whether any were created."""
        surge, _ = resolve_surge_and_unavailable(*self._fences, self.pods)
        count = min(self.pods + surge - len(self._old), self.pods) - len(self._new)
        if count > 0:
            self._scheduler.create(self._strategy.new, self._regions_of_new_pods(count))
        return count > 0

    def _regions_of_new_pods(self, count: int) -> list[str]:
        """Return the region of each: among those that lack new pods, the one that is furthest below its share."""
        desired = self._scheduler.desired(self._service)
        lacking = desired - Counter(pod.region for pod in self._new)
        old, regions = Counter(pod.region for pod in self._old), []
        for _ in range(count):
            regions.append(max(+lacking, key=lambda region: lacking[region] - old[region]))
            lacking[regions[-1]] -= 1
        return regions

    def stop_old_pods(self) -> bool:
        """Delete old pods, unready ones first, while enough stay ready (`reconcileOldReplicaSets`). Return whether any
        were."""
        _, unavailable = resolve_surge_and_unavailable(*self._fences, self.pods)
        old, available, least = self._old, len(self._available(self._new)), self.pods - unavailable
        room = len(old) + available - least
        if room <= 0:
            return False
        ready = list(filter(self._scheduler.is_ready, old))
        unready = [pod for pod in old if pod not in ready][:room]
        chosen = [*unready, *self._most_dispensable(ready, len(ready) + available - least)]
        for pod in chosen:
            self._scheduler.delete(pod)
        return bool(chosen)

    def _most_dispensable(self, old: Sequence[Pod], count: int) -> list[Pod]:
        """Return `count` of the old pods, which have nodes. Each is from the region that is furthest above its share,
        and there from the node with the most pods of the service (`ActivePodsWithRanks`), and the newest there."""
        pods = self._scheduler.pods_of(self._service)
        nodes = {pod: pod.instance.node for pod in pods if pod.instance}
        surplus, on_node = Counter(pod.region for pod in pods), Counter(nodes.values())
        surplus.subtract(self._scheduler.desired(self._service))
        left, chosen = list(reversed(old)), []
        for _ in range(min(count, len(old))):
            pod = max(left, key=lambda one: (surplus[one.region], on_node[nodes[one]]))
            left.remove(pod)
            chosen.append(pod)
            surplus[pod.region] -= 1
            on_node[nodes[pod]] -= 1
        return chosen

    def _available(self, pods: Sequence[Pod]) -> list[Pod]:
        """Return the pods that have been ready without interruption for `minReadySeconds`."""
        ready, now_s = list(filter(self._scheduler.is_ready, pods)), self._env.now
        for pod in set(pods).difference(ready):
            self._ready_since_s.pop(pod, None)
        return [pod for pod in ready if now_s - self._ready_since_s.setdefault(pod, now_s) >= self._min_ready_s - 1e-9]


@register
class Kubernetes(Strategy):
    """A rolling update without metric checks: a bad version that starts replaces all pods."""

    name = "kubernetes@1.35"
    parameters = {
        "surge": Parameter(
            "pods", "extra pods allowed during the update (`maxSurge`)", default=SURGE, also=("maxSurge",)
        ),
        "unavailable": Parameter(
            "pods", "pods that may be missing (`maxUnavailable`)", default=UNAVAILABLE, also=("maxUnavailable",)
        ),
        "min_ready": MIN_READY,
    }

    @classmethod
    def mistake(cls, params: Mapping[str, Any]) -> str:
        if params["surge"] == params["unavailable"] == 0:
            return "got surge: 0 and unavailable: 0, so no pod could ever be replaced; give one of them a value above 0"
        return ""

    def run(self) -> Process:
        update = RollingUpdate(
            self, self.params["surge"], self.params["unavailable"], self.params.get("min_ready", 0.0)
        )
        yield from update.run()
        self.record("completed")
