"""KEDA: starts the first consumer of a queue and stops the last one. A Horizontal Pod Autoscaler does the rest.

Source: `RequestScale` in `pkg/scaling/executor/scale_scaledobjects.go` of KEDA 2.17, and its RabbitMQ scaler with
`protocol: http`, which counts messages that consumers have too. Its Kafka scaler reads the lag behind the
committed offsets, and asks for no more consumers than there are partitions. At time 0 the queue has just been active.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from sim.core.distributions import Parameter
from sim.systems.scaling.kubernetes import HorizontalPodAutoscaler
from sim.systems.scaling.scaler import register

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster
    from sim.model import Service
    from sim.model.messaging import Consumption

_HPA_PARAMETERS = HorizontalPodAutoscaler.parameters


@register
class Keda(HorizontalPodAutoscaler):
    """KEDA's autoscaler, which scales consumers by the length of their queues, down to zero instances."""

    name = "keda@2.17"
    parameters = {
        "min": replace(_HPA_PARAMETERS["min"], default=0, at_least=0, also=("minReplicaCount",)),
        "max": replace(_HPA_PARAMETERS["max"], also=("maxReplicaCount",)),
        "queue": Parameter(
            "number",
            "messages for each instance",
            above=0,
            example="30",
            also=("queue length", "value", "lag threshold"),
        ),
        "activation": Parameter(
            "integer",
            "message count above which the first instance starts",
            0,
            at_least=0,
            also=("activation value", "activation lag threshold"),
        ),
        "polling": Parameter(
            "duration", "how often it looks for messages", 30.0, at_least=0.1, also=("polling interval",)
        ),
        "cooldown": Parameter(
            "duration",
            "time from the last poll with messages to scaling to zero",
            300.0,
            at_least=0,
            also=("cooldown period",),
        ),
        "behavior": _HPA_PARAMETERS["behavior"],
    }
    shown = ("min", "max", "queue")
    activation: int
    polling: float
    cooldown: float

    @classmethod
    def objection(cls, params: Mapping[str, Any], service: Service) -> str:
        return "" if service.consumes else f"{service.name} consumes no queue; add consume:, or write knative instead"

    def __init__(self, cluster: Cluster, service: str, params: Mapping[str, Any]) -> None:
        super().__init__(cluster, service, params)
        self._active_s = 0.0
        self.repeat(self.poll, self.polling, "keda")

    @property
    def is_settled(self) -> bool:
        is_cooling_down = not self.min and self.cluster.env.now - self._active_s > self.polling
        return not self.running or (super().is_settled and not is_cooling_down)

    def messages_in(self, consumed: Consumption) -> int:
        """Return the queue length that KEDA reports, capped so that scaling never creates idle consumers
        (`allowIdleConsumers: false`)."""
        most = (
            self.cluster.env.tables.broker_rules_and_tables(consumed.broker)[0].most_at_once(consumed.queue)
            * self.queue
        )
        return int(min(super().messages_in(consumed), max(most, self.activation + 1)))

    def poll(self) -> None:
        messages, now_s = self.messages, self.cluster.env.now
        if messages is None:
            return
        if messages > self.activation:
            self._active_s = now_s
            if not self.running:
                self.scale_to(1)
        elif not self.min and now_s > self._active_s + self.cooldown + 1e-6:
            self.scale_to(0)

    def look(self) -> None:
        if self.running:
            super().look()
