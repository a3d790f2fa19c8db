"""Stationary arrival processes: Poisson, constant, renewal, MMPP and closed-loop."""

import math
from dataclasses import dataclass, replace
from typing import Any, ClassVar

import numpy as np

from sim.core.distributions import Distribution, Parameter, Scaled
from sim.core.errors import DsimError
from sim.core.parameters import Parameters, required_setting, setting
from sim.core.traffic.base import CLOSED, CONSTANT, MMPP, POISSON, RENEWAL, Arrivals, CompiledArrivals

REGULAR_THINK_CV = 0.55
"""Largest coefficient of variation at which a think time is regular: users who start together stay together."""


@dataclass(frozen=True)
class SteadyArrivals(Arrivals):
    """Base class of arrival processes with a single constant rate."""

    rate_per_s: float = required_setting("rate", "arrivals per second", above=0.0)

    def mean_rate(self, until_s: float) -> float:
        return self.rate_per_s


@dataclass(frozen=True)
class Poisson(SteadyArrivals):
    """Poisson arrivals, as from many independent users: the gaps between requests are exponential.

    Gap i is E_i / rate with the same E_i at every rate, so that runs at different rates are comparable draw by draw.
    """

    name = "poisson"
    code = POISSON
    single = "rate"

    def lower(self) -> CompiledArrivals:
        return CompiledArrivals(POISSON, a=1.0 / self.rate_per_s)


@dataclass(frozen=True)
class ConstantRate(SteadyArrivals):
    """Equal gaps: request i arrives at (i + 1) / rate, so the first one comes after one full gap."""

    name = "constant"
    also = ("const", "fixed")
    code = CONSTANT
    single = "rate"

    def lower(self) -> CompiledArrivals:
        return CompiledArrivals(CONSTANT, a=self.rate_per_s)


@dataclass(frozen=True)
class Renewal(Arrivals):
    """Independent gaps of one distribution; request 0 comes after gap 0 (an ordinary renewal process from time 0)."""

    name = "renewal"
    code = RENEWAL
    single = "gap"

    gap: Distribution = required_setting("distribution", "time between arrivals, of any distribution")

    def validate(self) -> None:
        if self.gap.mean() == 0.0:
            raise DsimError("renewal.gap: got a distribution that is always 0; its mean must be above 0")

    def scaled(self, load: float) -> Renewal:
        return Renewal(Scaled(self.gap, 1.0 / load))

    def mean_rate(self, until_s: float) -> float:
        """Return the long-run rate, 1 / mean gap. The rate from time 0 differs until the process is stationary."""
        return 1.0 / self.gap.mean()

    def lower(self) -> CompiledArrivals:
        return CompiledArrivals(RENEWAL, gap=self.gap)


@dataclass(frozen=True)
class Mmpp(Arrivals):
    """Markov-modulated Poisson process: bursts (Fischer & Meier-Hellstern, Performance Evaluation 18, 1993).

    The states are visited in a cycle; each lasts an exponential time and has its own Poisson rate, which may be 0.
    The process is stationary from time 0: the first state is drawn in proportion to the mean sojourns.
    """

    name = "mmpp"
    code = MMPP
    parameters: ClassVar[Parameters] = {
        "states": Parameter(
            "list[record]",
            "the states, in the order in which they are visited",
            example="[{rate: 100/s, for: 9s}, {rate: 400/s, for: 1s}]",
            item={
                "rate": Parameter("rate", "arrivals per second in this state", at_least=0.0),
                "for": Parameter("duration", "mean time that it lasts", above=0.0),
            },
        )
    }
    single = "states"

    rates_per_s: tuple[float, ...]
    sojourns_s: tuple[float, ...]

    @classmethod
    def from_parameters(cls, **values: Any) -> Mmpp:
        states = values["states"]
        return cls(tuple(state["rate"] for state in states), tuple(state["for"] for state in states))

    def validate(self) -> None:
        assert len(self.rates_per_s) == len(self.sojourns_s)
        if len(self.rates_per_s) < 2 or not any(self.rates_per_s):
            raise DsimError(
                f"mmpp.states: got rates {', '.join(f'{r:g}' for r in self.rates_per_s)}; must be at least two states, "
                "one of them with a rate above 0"
            )

    def mean_rate(self, until_s: float) -> float:
        weighted = math.fsum(r * s for r, s in zip(self.rates_per_s, self.sojourns_s, strict=True))
        return weighted / math.fsum(self.sojourns_s)

    def lower(self) -> CompiledArrivals:
        """Return the compiled form, with (rate, mean sojourn, cumulative share of time) for each state."""
        share = np.cumsum(self.sojourns_s) / math.fsum(self.sojourns_s)
        data = np.column_stack([self.rates_per_s, self.sojourns_s, share])
        return CompiledArrivals(MMPP, data=data.ravel(), length=len(data))


@dataclass(frozen=True)
class Closed(Arrivals):
    """A fixed number of users: each thinks, sends one request, waits for its end, and thinks again.

    Every user begins with a think time. The load adapts to the system: an overload shows as few requests, not as a
    queue. The engine moves the users; the row only carries their number (length), the think distribution (gap) and
    whether they start spread over it (a).
    """

    name = "closed"
    code = CLOSED

    users: int = required_setting("integer", "how many users", at_least=1)
    think: Distribution = required_setting(
        "distribution", "time between a response and the user's next request", example="exponential(1s)"
    )
    convoy: bool = setting("flag", "users with a regular think time start together instead of spread over it", False)

    @property
    def has_regular_think_time(self) -> bool:
        return math.sqrt(self.think.variance()) <= REGULAR_THINK_CV * self.think.mean()

    @property
    def starts_spread(self) -> bool:
        """Whether each user starts at a random point of its first think time, as independent users would."""
        return self.users > 1 and self.has_regular_think_time and not self.convoy

    def scaled(self, load: float) -> Closed:
        """Return the process with `load` times as many users, and at least one."""
        return replace(self, users=max(1, round(load * self.users)))

    def mean_rate(self, until_s: float) -> float:
        """Return the maximum rate, reached with instant responses; inf without think time."""
        think_s = self.think.mean()
        return self.users / think_s if think_s > 0.0 else math.inf

    def lower(self) -> CompiledArrivals:
        return CompiledArrivals(CLOSED, a=float(self.starts_spread), length=self.users, gap=self.think)
