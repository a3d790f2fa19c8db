"""`latency`: messages take longer, everywhere or between some places.

A fail-slow network (Gunawi et al., Fail-Slow at Scale, FAST 2018): a detour, a congested uplink, a failing optic. Each
message gets its own random extra delay.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from sim.core.distributions import Distribution
from sim.core.parameters import required_setting
from sim.core.units import format_duration
from sim.systems.failures.form import fault
from sim.systems.failures.impairment import Impairment, ImpairmentForm
from sim.systems.failures.random_draws import CandidateTargets, ChaosRandomSource


@fault("latency", ImpairmentForm)
@dataclass(frozen=True, slots=True)
class Latency(Impairment):
    """Delays each message by a sample of `extra`, in seconds."""

    extra: Distribution = required_setting(
        "distribution", "extra delay of each message", key="latency", above=0, example="50ms"
    )

    @property
    def condition(self) -> str:
        average = "" if self.extra.variance() == 0.0 else " on average"
        return f"slower by {format_duration(self.extra.mean(), 3)}{average}"

    def harm(self) -> Mapping[str, Any]:
        return {"latency": self.extra}

    @staticmethod
    def drawn(dice: ChaosRandomSource, places: CandidateTargets) -> dict[str, Any] | None:
        """Return the settings of a random latency fault for `chaos`: between two groups of nodes or, with probability
        1/3, everywhere."""
        groups = places.apart(dice)
        extra = {"latency": f"exponential({dice.between(5, 200):.0f}ms)"}
        return extra if groups is None or dice.number() < 1 / 3 else {**extra, "between": groups}
