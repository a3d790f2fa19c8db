"""`every`: arrivals that know the clock."""

from __future__ import annotations

import math
from dataclasses import dataclass, replace

from sim.core.errors import DsimError
from sim.core.parameters import needed, setting
from sim.core.traffic.base import EVERY, Arrivals, Process
from sim.core.units import format_duration


@dataclass(frozen=True)
class Every(Arrivals):
    """Jobs that all start by the clock, such as cron jobs at the full minute.

    As timers of systemd 255 (systemd.timer(5)): each job starts at the times of `OnCalendar`, after a delay that is
    uniform up to `RandomizedDelaySec` and drawn anew each time. No job waits for its last run.
    """

    name = "every"
    also = ("periodic",)
    code = EVERY
    single = "period"
    example = "{every: {period: 1min, requests: 20, within: 1s}}"

    period_s: float = needed(
        "duration", "from one round to the next", at_least=1e-6, example="1min", also=("interval",)
    )
    requests: int = setting(
        "integer", "how many arrive in each round", 1, at_least=1, also=("count", "jobs", "clients")
    )
    within_s: float = setting(
        "duration", "each comes at a random time up to so much later", 0.0, at_least=0.0, also=("jitter", "spread")
    )
    at_s: float = setting("duration", "the first round; 0: after one period", 0.0, at_least=0.0, also=("offset",))
    load: float = 1.0
    """Times as many requests. A fraction of one is left for the next round."""

    def validate(self) -> None:
        if self.within_s > self.period_s:
            within, period = format_duration(self.within_s), format_duration(self.period_s)
            raise DsimError(f"every.within: got {within}; must be at most the period, {period}")

    @property
    def first_s(self) -> float:
        return self.at_s or self.period_s

    @property
    def each(self) -> float:
        """Requests in a round, on average."""
        return self.requests * self.load

    def scaled(self, load: float) -> Every:
        """More requests in each round, at the same times."""
        return replace(self, load=self.load * load)

    def mean_rate(self, until_s: float) -> float:
        if until_s < self.first_s:
            return 0.0
        before, into_s = divmod(until_s - self.first_s, self.period_s)
        sent, with_last = (math.floor(rounds * self.each + 1e-9) for rounds in (before, before + 1))
        share = min(into_s / self.within_s, 1.0) if self.within_s else 1.0
        return (sent + share * (with_last - sent)) / until_s

    def lower(self) -> Process:
        return Process(EVERY, a=self.each, b=self.period_s, c=self.first_s, d=self.within_s)
