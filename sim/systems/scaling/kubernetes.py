"""Kubernetes' Horizontal Pod Autoscaler: on the use of CPU, on requests, on busy workers, on the length of queues.

Source: `replica_calculator.go` and `horizontal.go` in `pkg/controller/podautoscaler` of Kubernetes 1.35. An instance is
a pod; without a request in `cores` it requests all that it may use.
Growing and shrinking follow the documented defaults of `behavior`.
(Without any `behavior`, an autoscaler may grow to 4 pods at once instead of by 4. From 4 pods on, this is the same.)
Requests and workers are metrics of the type `Pods`, a broker's queues an `External` one, all with an `AverageValue`.
"""

from collections import deque
from collections.abc import Iterator, Mapping, Sequence
from itertools import pairwise
from math import ceil, floor
from statistics import fmean, median
from typing import TYPE_CHECKING, Any, ClassVar

from sim.core.distributions import Parameter
from sim.model.machines import METRICS_EVERY_S, Threads
from sim.systems.scaling.behavior import Behavior, ScalingLimiter
from sim.systems.scaling.scaler import Scaler, register

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster
    from sim.model import Service

TOLERANCE = 0.1
"""The autoscaler changes nothing while a metric is within this fraction of its target."""
DEFAULT_CPU_TARGET = 0.8
"""CPU utilization target if no target is given."""
MAX_TARGET = 0.9
"""Highest usable autoscaling target, as a fraction of an instance's limit. Above it, the metric could never exceed the
target by the tolerance."""
RATIOS_KEPT, NOISE_DEVIATIONS = 60, 2.5
MEDIAN_STEP = 0.954
"""The median distance between two independent normal values, in standard deviations."""
TARGETS = ("cpu", "requests", "workers", "queue")


def target_parameter(kind: Any, meaning: str, example: str, **rule: Any) -> Parameter:
    """Return the parameter for a metric's target; 0 means no target."""
    return Parameter(kind, meaning, 0.0, above=0, example=example, words={"none": 0.0}, **rule)


@register
class HorizontalPodAutoscaler(Scaler):
    """Kubernetes' Horizontal Pod Autoscaler. Every 15 s it compares metrics that are up to 15 s old with their targets,
    and takes the highest recommendation."""

    name = "kubernetes@1.35"
    also = ("hpa",)
    parameters = {
        "min": Parameter("integer", "how many instances run at least", default=1, at_least=1, also=("minReplicas",)),
        "max": Parameter("integer", "how many instances run at most", at_least=1, example="16", also=("maxReplicas",)),
        "cpu": target_parameter(
            "percentage", "the share of the requested CPU to aim at; 80% if there is no other target", "60%"
        ),
        "requests": target_parameter(
            "rate", "requests a second for each instance", "100/s", also=("rps", "requests per second")
        ),
        "workers": target_parameter(
            "percentage", "the share of busy workers", "70%", at_most=MAX_TARGET, also=("threads", "busy workers")
        ),
        "queue": target_parameter(
            "number", "the target number of queued messages or requests per instance", "30", also=("queue length",)
        ),
        "tolerance": Parameter(
            "ratio", "relative deviation from the target that causes no scaling", TOLERANCE, at_least=0, at_most=10
        ),
        "behavior": Parameter(
            "settings",
            "how fast it grows and shrinks",
            Behavior(),
            of=Behavior,
            also=("behaviour",),
            example="{scale_down: {window: 1min}}",
            left_out="Kubernetes' defaults",
        ),
    }
    shown: ClassVar[tuple[str, ...]] = ("min", "max", "cpu")
    min: int
    max: int
    cpu = requests = workers = queue = 0.0
    tolerance, behavior = TOLERANCE, Behavior()

    @classmethod
    def objection(cls, params: Mapping[str, Any], service: Service) -> str:
        first = service.instances[0]
        most = MAX_TARGET * (max(first.cores / first.cgroup.requested_cores, 1.0) if first.cgroup else 1.0)
        if params["cpu"] > most + 1e-9:
            text = f"got cpu: {100 * params['cpu']:g}%, which an instance can never exceed by 10 %; must be at most"
            return f"{text} {100 * most:.4g}%; lower it, or request less than it may use: cores: {{request: 100m}}"
        has_pool = isinstance(service.concurrency, Threads)
        if not has_pool and (params["workers"] or (params["queue"] and not service.consumes)):
            missing = "no workers" if params["workers"] else "no queue"
            return f"{service.name} has {missing} to measure; write e.g. concurrency: {{threads: {{workers: 64}}}}"
        return ""

    def __init__(self, cluster: Cluster, service: str, params: Mapping[str, Any]) -> None:
        super().__init__(cluster, service, params)
        if not any(getattr(self, name) for name in TARGETS):
            self.cpu = DEFAULT_CPU_TARGET
        self._limiter, self._is_first = ScalingLimiter(self.behavior), True
        down, up = (rules.tolerance for rules in (self.behavior.scale_down, self.behavior.scale_up))
        self._band = 1.0 - (self.tolerance if down is None else down), 1.0 + (self.tolerance if up is None else up)
        """Range of the ratio of a metric to its target within which nothing changes."""
        self._new: dict[str, float] = {}
        """Start times of the instances that have no metrics yet."""
        self._agreed_s = 0.0
        """The last time at which the recommendation, within `min` and `max`, was the current count."""
        self._ratios: deque[float] = deque(maxlen=RATIOS_KEPT)
        """The highest ratio of a metric to its target, at each of the latest looks."""

    @property
    def is_settled(self) -> bool:
        """Whether no scaling is pending, and no metric is so close to its limit that its noise could start one. A
        sample has fewer looks than the time that it stands for, so it would scale up too late."""
        if self.cluster.env.now - self._agreed_s > 2 * self.every_s or len(self._ratios) < 4:
            return False
        ratios = list(self._ratios)
        deviation = median(abs(after - before) for before, after in pairwise(ratios)) / MEDIAN_STEP
        return self.running >= self.max or fmean(ratios[-4:]) + NOISE_DEVIATIONS * deviation < self._band[1]

    def look(self) -> None:
        running, names, now_s = self.running, self.names, self.cluster.env.now
        if self._is_first:
            self._limiter.record_recommendation(now_s, running)
            self._is_first = False
        self._ratios.append(0.0)
        recommendations = list(self._recommended_counts(names))
        recommended = max((count for count in recommendations if count is not None), default=None)
        if recommended is None or (None in recommendations and recommended < running):
            return
        if min(max(recommended, self.min, 1), self.max) == running:
            self._agreed_s = now_s
        self._limiter.record_recommendation(now_s, recommended)
        count = self._limiter.allowed_replicas(now_s, running, recommended)
        allowed = min(count, self.max) if count > running else min(running, max(count, self.min, 1))
        self._scale_towards(max(recommended, self.min, 1), allowed)
        self._limiter.record_scaling(now_s, self.running - running)
        self._new |= dict.fromkeys(set(self.names) - set(names), now_s)

    def _recommended_counts(self, names: Sequence[str]) -> Iterator[int | None]:
        """Yield the desired instance count for each metric, or None where the metric is unavailable."""
        if self.cpu:
            yield self._recommend_by_cpu(names)
        loads, is_consumer = self.cluster.load(self.service), bool(self.queue and self.queues)
        waiting = 0.0 if is_consumer else self.queue
        for target, metric in ((self.requests, "requests_per_s"), (self.workers, "workers"), (waiting, "waiting")):
            if target:
                values = [getattr(loads[name], metric) for name in names if name in loads]
                self._note_ratio(sum(values), target * len(values))
                yield desired_count_by_pod_metric(
                    target, values, len(names) - len(values), self.running, self._band, self.pending
                )
        if is_consumer:
            self._note_ratio(self.messages or 0, self.queue * self.running)
            yield desired_count_by_total(self.queue, self.messages, self.running, self._band)

    def _note_ratio(self, total: float, target_total: float) -> None:
        if target_total and self._ratios:
            self._ratios[-1] = max(self._ratios[-1], total / target_total)

    def _recommend_by_cpu(self, names: Sequence[str]) -> int | None:
        """Return the desired instance count by CPU utilization, or None without metrics."""
        loads = self.cluster.load(self.service)
        used = [loads[name].busy for name in names if name in loads]
        self._new = {name: at_s for name, at_s in self._new.items() if name in names and name not in loads}
        self._note_ratio(sum(used), self.cpu * len(used))
        if not used:
            return None
        asked_s = self.cluster.env.now - next(iter(loads.values())).age_s
        unready = sum(at_s <= asked_s - METRICS_EVERY_S for at_s in self._new.values())
        missing = len(names) - len(used) - unready
        unready += self.pending
        return desired_count_by_cpu(
            self.cpu, used, missing=missing, unready=unready, wanted=self.running, band=self._band
        )


Band = tuple[float, float]
DEFAULT_BAND = 1.0 - TOLERANCE, 1.0 + TOLERANCE


def desired_count_by_cpu(
    target: float,
    used: Sequence[float],
    *,
    missing: int = 0,
    unready: int = 0,
    wanted: int | None = None,
    band: Band = DEFAULT_BAND,
) -> int:
    """Return the instance count that brings CPU utilization to its target (`GetResourceReplicas`).

    Args:
        used: the share of its cores that each instance with metrics uses.
        missing: how many have no metrics, though they should. They count as idle when there is too much work for the
            others, and as using their request, or a higher target, when there is too little.
        unready: how many are still starting. They count as idle when there is too much work, and not at all otherwise.
        wanted: how many there should be now (`spec.replicas`); by default all of these. A roll-out runs some more.
        band: the lowest and the highest ratio of use to target that changes nothing.
    """
    wanted = len(used) + missing + unready if wanted is None else wanted
    grows = _utilization_ratio(target, used) > 1.0
    counted = [*used, *[0.0 if grows else max(1.0, target)] * missing, *[0.0] * (unready if grows else 0)]
    return _desired_count(_utilization_ratio(target, counted), grows, len(used), len(counted), wanted, band)


def desired_count_by_pod_metric(
    target: float, values: Sequence[float], missing: int, wanted: int, band: Band, pending: int = 0
) -> int | None:
    """Return the desired instance count for a per-pod metric (`calcPlainMetricReplicas`), or None without values.

    When scaling down, `missing` pods count as being at the target, and `pending` pods are ignored.
    """
    if not values:
        return None
    grows = sum(values) / len(values) > target
    counted = len(values) + missing + (pending if grows else 0)
    total = sum(values) + (0.0 if grows else target * missing)
    return _desired_count(total / counted / target, grows, len(values), counted, wanted, band)


def desired_count_by_total(target: float, total: int | None, wanted: int, band: Band) -> int | None:
    """Return the desired instance count for a service-wide metric with a per-pod target
    (`GetExternalPerPodMetricReplicas`)."""
    if total is None:
        return None
    return wanted if band[0] <= total / (target * wanted) <= band[1] else ceil(total / target)


def _desired_count(ratio: float, grows: bool, measured: int, counted: int, wanted: int, band: Band) -> int:
    """Return the desired pod count for a metric-to-target `ratio` over all counted pods. Pods without metrics never
    reverse the direction of scaling."""
    if band[0] <= ratio <= band[1] or (ratio > 1.0) != grows:
        return wanted
    count = ceil(ratio * counted)
    if counted == measured:
        return count
    return max(count, wanted) if grows else min(count, wanted)


def _utilization_ratio(target: float, used: Sequence[float]) -> float:
    """Return the ratio of mean utilization to its target. Kubernetes rounds utilization down to whole per cent."""
    return floor(100.0 * sum(used) / len(used) + 1e-6) / round(100.0 * target, 6)
