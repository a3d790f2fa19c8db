"""`behavior` of a Horizontal Pod Autoscaler: stabilization windows and limits on the scaling rate.

Source: `stabilizeRecommendationWithBehaviors` and `convertDesiredReplicasWithBehaviorRate` in
`pkg/controller/podautoscaler/horizontal.go` of Kubernetes 1.35; the defaults are in `pkg/apis/autoscaling/v2`.
"""

from dataclasses import dataclass
from math import ceil, floor

from sim.core.parameters import Settings, choice_setting, required_setting, setting, words

MAX_WINDOW_S = 3600.0
"""Upper limit of any stabilization window or policy period."""
TIME_TOLERANCE_S = 1e-6
"""Rounding margin in seconds, so that scaling events exactly one period old fall outside that period."""


@dataclass(frozen=True, slots=True)
class ScalingPolicy(Settings):
    """A limit on the change of the replica count within a period."""

    type: str = required_setting("word", "what `value` counts", words=words("pods", "percent"), example="pods")
    value: int = required_setting("integer", "the allowed change, in instances or per cent", at_least=1, example="4")
    period_s: float = required_setting(
        "duration", "within this time", above=0, at_most=1800.0, example="1min", also=("period seconds",)
    )

    def replica_limit(self, start: int, sign: int) -> int:
        """Return the replica limit for a period that began with `start`. `sign` is 1 to scale up, -1 to scale down."""
        if self.type == "pods":
            return start + sign * self.value
        return (ceil if sign > 0 else floor)(start * (100 + sign * self.value) / 100)


@dataclass(frozen=True, slots=True)
class ScalingRules(Settings):
    """Scaling rules for one direction. None means Kubernetes' default for that direction."""

    window_s: float | None = setting(
        "duration",
        "stabilization window: a change must have been recommended for this long",
        None,
        at_least=0,
        at_most=MAX_WINDOW_S,
        example="1min",
        also=("stabilization", "stabilization window", "stabilization window seconds"),
        left_out="`0s` up, `5min` down",
    )
    policies: tuple[ScalingPolicy, ...] | None = setting(
        "list[settings]", "how fast it may change", None, of=ScalingPolicy, left_out="100 % in 15 s; up also 4 pods"
    )
    select_policy: str = choice_setting(
        "which policy applies: the one that allows the largest change, the smallest, or none", "max", "min", "disabled"
    )
    tolerance: float | None = setting(
        "ratio",
        "the tolerance in this direction",
        None,
        at_least=0,
        at_most=10,
        example="5%",
        left_out="the autoscaler's",
    )


@dataclass(frozen=True, slots=True)
class Behavior(Settings):
    scale_up: ScalingRules = setting("settings", "how it grows", ScalingRules(), of=ScalingRules, also=("up",))
    scale_down: ScalingRules = setting("settings", "how it shrinks", ScalingRules(), of=ScalingRules, also=("down",))


FULL_STEP = ScalingPolicy("percent", 100, 15.0)
UP, DOWN = ScalingRules(0.0, (ScalingPolicy("pods", 4, 15.0), FULL_STEP)), ScalingRules(300.0, (FULL_STEP,))


class ScalingLimiter:
    """Limits scaling by the stabilization windows and policies, from the history of recommendations and changes."""

    def __init__(self, behavior: Behavior) -> None:
        self._rules = {1: (behavior.scale_up, UP), -1: (behavior.scale_down, DOWN)}
        self._recommendations: list[tuple[float, int]] = []
        self._changes: list[tuple[float, int]] = []

    def record_recommendation(self, now_s: float, count: int) -> None:
        self._recommendations = [*_events_since(self._recommendations, now_s - MAX_WINDOW_S), (now_s, count)]

    def record_scaling(self, now_s: float, by: int) -> None:
        if by:
            self._changes = [*_events_since(self._changes, now_s - MAX_WINDOW_S), (now_s, by)]

    def allowed_replicas(self, now_s: float, running: int, recommended: int) -> int:
        """Return the replica count closest to `recommended` that the stabilization window and the policies allow."""
        sign = 1 if recommended > running else -1
        rules, usual = self._rules[sign]
        if rules.select_policy == "disabled":
            return running
        window_s = (usual.window_s or 0.0) if rules.window_s is None else rules.window_s
        steps = [
            sign * (count - running)
            for _, count in [*_events_since(self._recommendations, now_s - window_s), (now_s, recommended)]
        ]
        reaches = [
            sign * (policy.replica_limit(running - self._change_since(now_s - policy.period_s), sign) - running)
            for policy in rules.policies or usual.policies or ()
        ]
        most = max(reaches) if rules.select_policy == "max" else min(reaches)
        return running + sign * max(min(*steps, most), 0)

    def _change_since(self, time_s: float) -> int:
        return sum(by for _, by in _events_since(self._changes, time_s))


def _events_since(events: list[tuple[float, int]], time_s: float) -> list[tuple[float, int]]:
    return [event for event in events if event[0] > time_s + TIME_TOLERANCE_S]
