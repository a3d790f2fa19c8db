"""`recreate@1.35` and `statefulset@1.35`: Kubernetes updates that start a new pod only after an old one has ended."""

import math
from typing import TYPE_CHECKING

from sim.core.distributions import Parameter
from sim.systems.rollouts.kubernetes import MIN_READY, RollingUpdate
from sim.systems.rollouts.strategy import Strategy, register

if TYPE_CHECKING:
    from collections.abc import Mapping
    from typing import Any

    from sim.engine.clock import Process


class RecreateUpdate(RollingUpdate):
    """The `Recreate` strategy of a Deployment (`oldPodsRunning` in `pkg/controller/deployment/recreate.go`)."""

    def __init__(self, strategy: Strategy) -> None:
        super().__init__(strategy, 0, 1.0)
        self._stopped: list[str] = []

    def start_new_pods(self) -> bool:
        have_ended = all(map(self._scheduler.is_known_to_have_ended, self._stopped))
        return not self._old and have_ended and super().start_new_pods()

    def stop_old_pods(self) -> bool:
        old = self._old[::-1]
        self._stopped += [pod.instance.name for pod in old if pod.instance]
        for pod in old:
            self._scheduler.delete(pod)
        return bool(old)


class StatefulSetUpdate(RollingUpdate):
    """The rolling update of a StatefulSet (`pkg/controller/statefulset/stateful_set_control.go`)."""

    def stop_old_pods(self) -> bool:
        """Replace old pods, the highest ordinal first, while fewer than `maxUnavailable` are missing. A percentage is
        rounded up. A pod that an autoscaler no longer wants gets no successor."""
        limit = self._fences[1]
        allowed = limit if isinstance(limit, int) else math.ceil(round(limit * self.pods, 9))
        missing = self.pods - len(self._available(self._old)) - len(self._available(self._new))
        chosen = self._old[::-1][: max(allowed - missing, 0)]
        for pod in chosen:
            desired = self._scheduler.desired(self._service)[pod.region]
            if len(self._scheduler.pods_of(self._service, pod.region)) > desired:
                self._scheduler.delete(pod)
            else:
                self._scheduler.replace(pod)
        return bool(chosen)


@register
class Recreate(Strategy):
    """Stops all old pods, and starts the new ones when the last has ended. The service is down in between."""

    name = "recreate@1.35"

    def run(self) -> Process:
        yield from RecreateUpdate(self).run()
        self.record("completed")


@register
class StatefulSet(Strategy):
    """Replaces pods in place: each new pod starts when its predecessor has ended, so one is missing all the time."""

    name = "statefulset@1.35"
    keeps_identity = True
    parameters = {
        "unavailable": Parameter(
            "pods", "pods that may be missing (`maxUnavailable`)", default=1, also=("maxUnavailable",)
        ),
        "min_ready": MIN_READY,
    }

    @classmethod
    def mistake(cls, params: Mapping[str, Any]) -> str:
        return "" if params["unavailable"] else "got unavailable: 0, so no pod could be replaced; must be above 0"

    def run(self) -> Process:
        yield from StatefulSetUpdate(self, 0, self.params["unavailable"], self.params.get("min_ready", 0.0)).run()
        self.record("completed")
