"""`every`: batches of arrivals at a fixed interval."""

import math
from dataclasses import dataclass, replace

from sim.core.errors import DsimError
from sim.core.parameters import required_setting, setting
from sim.core.traffic.base import EVERY, Arrivals, CompiledArrivals
from sim.core.units import format_duration


@dataclass(frozen=True)
class Every(Arrivals):
    """Jobs that start together at a fixed interval, such as cron jobs at the full minute.

    As with the timers of systemd 255 (systemd.timer(5)): each job starts at the `OnCalendar` times, after a new uniform
    random delay of up to `RandomizedDelaySec`. Runs of a job may overlap.
    """

    name = "every"
    also = ("periodic",)
    code = EVERY
    single = "period"
    example = "{every: {period: 1min, requests: 20, within: 1s}}"

    period_s: float = required_setting(
        "duration", "the time between two rounds", at_least=1e-6, example="1min", also=("interval",)
    )
    requests: int = setting(
        "integer", "the number of requests in each round", 1, at_least=1, also=("count", "jobs", "clients")
    )
    within_s: float = setting(
        "duration", "the maximum random delay of each request", 0.0, at_least=0.0, also=("jitter", "spread")
    )
    at_s: float = setting(
        "duration", "the time of the first round; 0: after one period", 0.0, at_least=0.0, also=("offset",)
    )
    load: float = 1.0
    """Factor applied to the number of requests. Fractional requests carry over to the next batch."""

    def validate(self) -> None:
        if self.within_s > self.period_s:
            within, period = format_duration(self.within_s), format_duration(self.period_s)
            raise DsimError(f"every.within: got {within}; must be at most the period, {period}")

    @property
    def first_round_s(self) -> float:
        return self.at_s or self.period_s

    @property
    def requests_per_round(self) -> float:
        """Mean number of requests in each periodic batch."""
        return self.requests * self.load

    def scaled(self, load: float) -> Every:
        """Return the arrival process with `load` times as many requests in each periodic batch, at the same times."""
        return replace(self, load=self.load * load)

    def mean_rate(self, until_s: float) -> float:
        if until_s < self.first_round_s:
            return 0.0
        before, into_s = divmod(until_s - self.first_round_s, self.period_s)
        sent, with_last = (math.floor(rounds * self.requests_per_round + 1e-9) for rounds in (before, before + 1))
        share = min(into_s / self.within_s, 1.0) if self.within_s else 1.0
        return (sent + share * (with_last - sent)) / until_s

    def lower(self) -> CompiledArrivals:
        return CompiledArrivals(
            EVERY, a=self.requests_per_round, b=self.period_s, c=self.first_round_s, d=self.within_s
        )
