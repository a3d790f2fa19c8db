"""Kubernetes' Horizontal Pod Autoscaler: its formula for desired replicas, and examples worked out by hand."""

from collections.abc import Callable, Mapping
from types import SimpleNamespace
from typing import Any

import pytest

from sim.systems.scaling.behavior import Behavior, ScalingPolicy, ScalingRules
from sim.systems.scaling.kubernetes import (
    DEFAULT_BAND,
    HorizontalPodAutoscaler,
    desired_count_by_cpu,
    desired_count_by_pod_metric,
    desired_count_by_total,
)
from tests.validation.reference.kernel_mutants import Mutant, planted

pytestmark = pytest.mark.quick


def check_the_count() -> None:
    """⌈instances · use / target⌉, but only where the use is more than 10 % away from its target."""
    for running, target, use, right in (
        (3, 0.50, 0.90, 6),
        (10, 0.50, 0.54, 10),
        (10, 0.50, 0.55, 10),
        (10, 0.50, 0.56, 12),
        (10, 0.50, 0.45, 10),
        (10, 0.50, 0.44, 9),
        (10, 0.50, 0.5699, 12),  # whole per cent, rounded down: 56 / 50 · 10 = 11.2
        (4, 0.80, 1.00, 5),
        (7, 0.60, 0.00, 0),
    ):
        assert desired_count_by_cpu(target, [use] * running) == right, (running, target, use)


def check_the_missing() -> None:
    """Metrics that are missing make every change smaller, and never turn it round."""
    # Three are at 100 % of a target of 50 %. With the fourth at 0 % the use is 75 %: 1.5 · 4.
    assert desired_count_by_cpu(0.5, [1.0] * 3, missing=1) == 6
    assert desired_count_by_cpu(0.5, [0.6] * 3, missing=1) == 4  # 45 %: not more than 10 % away
    assert desired_count_by_cpu(0.5, [0.6] * 3, missing=2) == 5  # 36 % would mean fewer
    # Six are at 10 %. With the others at 100 % the use is 32 %: 0.64 · 8.
    assert desired_count_by_cpu(0.5, [0.1] * 6, missing=2) == 6
    assert desired_count_by_cpu(0.5, [0.1] * 6, missing=6) == 12  # 55 %
    assert desired_count_by_cpu(0.5, [0.12] * 4, missing=4, unready=2) == 10  # 56 % would mean more


def check_the_unready() -> None:
    """New instances that are not ready yet count as idle when there is too much work, and not at all otherwise."""
    assert desired_count_by_cpu(0.5, [1.0] * 4, unready=4) == 8  # 50 %: these are enough
    assert desired_count_by_cpu(0.5, [0.8] * 4, unready=2) == 6  # 53 %: not more than 10 % away
    assert desired_count_by_cpu(0.5, [0.2] * 5, unready=5) == 2


class Pods:
    """As much of a cluster as an autoscaler needs. An instance is ready after `boot_s`, and has metrics 30 s later; the
    `silent` ones have none."""

    def __init__(self, use: Callable[[float, int], float], first: int, boot_s: float, silent: int) -> None:
        self.env = SimpleNamespace(now=0.0, process=lambda _: None)
        self.born = {f"pod-{number}": -1e9 for number in range(first)}
        self.use, self.boot_s, self.silent = use, boot_s, silent

    def load(self, _: str) -> Mapping[str, Any]:
        ages_s = [self.env.now - at_s - self.boot_s for at_s in self.born.values()]
        busy = self.use(self.env.now, sum(age_s >= 0.0 for age_s in ages_s))
        seen = [name for name, age_s in zip(self.born, ages_s, strict=True) if age_s >= 30.0]
        return {name: SimpleNamespace(busy=busy, workers=1.0 - busy, age_s=0.0) for name in seen[self.silent :]}


class Scaler(HorizontalPodAutoscaler):
    queues = property(lambda _: [("broker", "jobs")])
    messages = property(lambda _: None)
    pending = property(lambda _: 0)
    running = property(lambda self: len(self.cluster.born))

    @property
    def names(self) -> list[str]:
        return list(self.cluster.born)

    def scale_to(self, count: int) -> None:
        born = self.cluster.born
        for name in list(born)[count:]:
            del born[name]
        for number in range(len(born), count):
            born[f"pod-{number}"] = self.cluster.env.now


def story(
    use: Callable[[float, int], float],
    looks: int,
    *,
    first: int = 4,
    boot_s: float = 0.0,
    silent: int = 0,
    most: int = 50,
    cpu: float = 0.5,
    **more: Any,
) -> list[int]:
    """How many instances run after each look, one every 15 s. `use` says how busy each is, at a time, of so many."""
    pods: Any = Pods(use, first, boot_s, silent)
    scaler = Scaler(pods, "api", {"min": 2, "max": most, "cpu": cpu, **more})
    counts = []
    for look in range(looks):
        pods.env.now = 15.0 * look
        scaler.look()
        counts.append(scaler.running)
    return counts


def work(*steps: tuple[float, float]) -> Callable[[float, int], float]:
    """So many cores of work from a time on, shared by those that run."""
    return lambda now_s, ready: min(1.0, next(cores for at_s, cores in steps[::-1] if now_s >= at_s) / ready)


def check_growth() -> None:
    """Overloaded from the start. It adds 4 at a time, or doubles if that is more. The new ones have metrics after 30 s,
    and count as idle until then: 1 instance at 100 % and 4 at 0 %, with a target of 10 %, call for 10."""
    assert story(lambda *_: 1.0, 5, first=1, cpu=0.1) == [5, 10, 20, 40, 50]
    assert story(lambda *_: 1.0, 6, first=1) == [2, 2, 4, 4, 8, 8]
    assert story(lambda *_: 1.0, 2, first=6, most=9) == [9, 9]


def check_a_burst() -> None:
    """From 1:00 to 2:00 there is work for 6 cores instead of 2. At 1:00 all 4 are full: 4 more. At 1:30 these have
    metrics, and 75 % of use call for 12. They are wanted for the last time at 1:45, and stopped 5 min later."""
    counts = story(work((0.0, 2.0), (60.0, 6.0), (120.0, 2.0)), 30)
    assert counts == [4] * 4 + [8] * 2 + [12] * 21 + [4] * 3


def check_the_boot() -> None:
    """It waits for instances that boot for 2 min. Some that are never ready do not keep it from shrinking: at 0:30 the
    use of 4 is 100 %, then 20 %, which is work for 2."""
    assert story(work((0.0, 2.0), (30.0, 4.0)), 14, boot_s=120.0) == [4] * 2 + [8] * 12
    assert story(work((0.0, 2.0), (30.0, 4.0), (45.0, 0.8)), 24, boot_s=1e6) == [4] * 2 + [8] * 20 + [2] * 2


def check_the_dead() -> None:
    """Two of 4 are dead. The others, at 10 %, are not stopped. At 100 % they call for 4, which there are; all four at
    100 % call for 8."""
    assert story(lambda *_: 0.1, 30, silent=2) == [4] * 30
    assert story(lambda *_: 1.0, 1, silent=2) == [4]
    assert story(lambda *_: 1.0, 1) == [8]


def check_the_night() -> None:
    """Without any work it stops all but `min` after 5 min. Without any metrics it does nothing."""
    assert story(lambda *_: 0.0, 22) == [4] * 20 + [2] * 2
    assert story(lambda *_: 0.0, 22, silent=4) == [4] * 22


def check_the_policies() -> None:
    """The example of Kubernetes' documentation: 4 pods or 10 % a minute, whichever is more. Of 80, first 8 go, then 8
    of 72, and below 40 pods 4 at a time. With `min` it is 4 from the start."""
    policies = ScalingPolicy("pods", 4, 60.0), ScalingPolicy("percent", 10, 60.0)

    def shrinking(select: str) -> list[int]:
        behavior = Behavior(scale_down=ScalingRules(0.0, policies, select))
        return story(lambda *_: 0.0, 36, first=80, most=80, behavior=behavior)

    assert shrinking("max") == [count for count in (72, 64, 57, 51, 45, 40, 36, 32, 28) for _ in range(4)]
    assert shrinking("min")[:8] == [76] * 4 + [72] * 4
    assert shrinking("disabled") == [80] * 36


def check_windows_and_tolerances() -> None:
    """With a window of a minute it grows at the fourth look that calls for it. KEP-4951: 50 pods at 76 % of 75 %."""
    assert story(work((0.0, 2.0), (30.0, 4.0)), 6, behavior=Behavior(ScalingRules(60.0))) == [4] * 5 + [8]
    eager = Behavior(ScalingRules(tolerance=0.0))
    for more, right in (({}, 50), ({"tolerance": 0.01}, 51), ({"behavior": eager}, 51)):
        assert story(lambda *_: 0.76, 1, first=50, most=99, cpu=0.75, **more) == [right]


def check_other_metrics() -> None:
    """Pods without metrics count as 0 when it grows, and as at the target when it shrinks."""
    assert desired_count_by_pod_metric(100.0, [250.0] * 3, 0, 3, DEFAULT_BAND) == 8
    assert desired_count_by_pod_metric(100.0, [140.0] * 3, 1, 4, DEFAULT_BAND) == 4
    assert desired_count_by_pod_metric(100.0, [10.0] * 6, 2, 8, DEFAULT_BAND) == 3
    assert [desired_count_by_total(30.0, total, 4, DEFAULT_BAND) for total in (0, 107, 131, 133, None)] == [
        0,
        4,
        4,
        5,
        None,
    ]


def check_several_metrics() -> None:
    """The one that asks for most decides. While one is not known, it grows but does not shrink."""
    assert story(lambda *_: 0.25, 1, workers=0.5) == [6]
    assert story(lambda *_: 0.0, 22, queue=5.0) == [4] * 22
    assert story(lambda *_: 1.0, 1, queue=5.0) == [8]


CHECKS = (
    check_the_policies,
    check_windows_and_tolerances,
    check_other_metrics,
    check_several_metrics,
    check_the_count,
    check_the_missing,
    check_the_unready,
    check_growth,
    check_a_burst,
    check_the_boot,
    check_the_dead,
    check_the_night,
)


def check_all() -> None:
    for check in CHECKS:
        check()


@pytest.mark.parametrize("check", CHECKS)
def test_the_autoscaler_follows_its_source(check: Callable[[], None]) -> None:
    check()


@pytest.mark.parametrize(
    "function, right, wrong",
    [
        ("_utilization_ratio", "floor(", "float("),
        ("_desired_count", "<= ratio <= band[1]", "<= ratio <= 1.0"),
        ("_desired_count", "ceil(", "round("),
        ("_desired_count", " or (ratio > 1.0) != grows", ""),
        ("desired_count_by_cpu", "0.0 if grows else max(1.0, target)", "0.0"),
        ("desired_count_by_cpu", "unready if grows else 0", "unready"),
        ("desired_count_by_cpu", "unready if grows else 0", "0"),
        ("ScalingPolicy.replica_limit", "start + sign * self.value", "start + sign"),
        ("ScalingPolicy.replica_limit", "100 + sign * self.value", "100 + min(sign, 0) * self.value"),
        ("HorizontalPodAutoscaler.look", "min(count, self.max)", "count"),
        ("ScalingLimiter.allowed_replicas", "min(*steps, most)", "min(steps[-1], most)"),
        ("ScalingLimiter.allowed_replicas", "now_s - window_s", "now_s - window_s + 15.0"),
        ("HorizontalPodAutoscaler._recommend_by_cpu", "missing=missing, ", ""),
        ("HorizontalPodAutoscaler.look", "self._limiter.record_scaling(now_s, self.running - running)", "pass"),
        ("HorizontalPodAutoscaler.look", " or (None in recommendations and recommended < running)", ""),
        ("ScalingLimiter.allowed_replicas", '== "max"', '!= "max"'),
        ("desired_count_by_pod_metric", "target * missing", "0.0"),
        ("desired_count_by_total", "ceil(", "floor("),
        ("HorizontalPodAutoscaler.look", "recommended is None", "not recommended"),
        ("HorizontalPodAutoscaler._recommend_by_cpu", "return None", "return 0"),
        ("HorizontalPodAutoscaler._recommend_by_cpu", "at_s <= asked_s - METRICS_EVERY_S", "False"),
    ],
)
def test_autoscaler_mutants_are_caught(function: str, right: str, wrong: str) -> None:
    module = "behavior" if function.startswith("Scaling") else "kubernetes"
    with planted(Mutant(f"sim.systems.scaling.{module}", function, right, wrong)), pytest.raises(AssertionError):
        check_all()
