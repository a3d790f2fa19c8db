"""`cron`: arrivals at the times given by a cron expression."""

import math
import re
from dataclasses import dataclass, replace
from datetime import date, timedelta
from functools import lru_cache
from typing import NamedTuple

import numpy as np

from sim.core.errors import DsimError
from sim.core.parameters import required_setting, setting
from sim.core.traffic.base import EVERY, Arrivals, CompiledArrivals
from sim.core.units import format_duration

DAY_S = 86_400.0
FIRST_DAY, DAYS = date(2024, 1, 1), 366
"""First day of the simulated calendar, a Monday, and the number of days in its year."""
NICKNAMES = {
    "@hourly": "0 * * * *",
    "@daily": "0 0 * * *",
    "@midnight": "0 0 * * *",
    "@weekly": "0 0 * * 0",
    "@monthly": "0 0 1 * *",
    "@yearly": "0 0 1 1 *",
    "@annually": "0 0 1 1 *",
}
_ITEM = re.compile(r"(?:\*|([0-9]{1,2}|[a-z]{3})(?:-([0-9]{1,2}|[a-z]{3}))?)(?:/([0-9]{1,4}))?")


class CronField(NamedTuple):
    noun: str
    low: int
    high: int
    names: str = ""

    def parse_values(self, text: str) -> set[int]:
        """Parse a list of `*`, `5` and `1-5` items with optional steps. `5/15` runs to the maximum, as in
        Kubernetes."""
        found: set[int] = set()
        for item in text.split(","):
            if (match := _ITEM.fullmatch(item)) is None:
                raise self._error(item)
            first, last, step = match.groups()
            low = self._number(first) if first else self.low
            high = self._number(last) if last else low if first and not step else self.high
            if not self.low <= low <= high <= self.high or int(step or 1) < 1:
                raise self._error(item)
            found.update(range(low, high + 1, int(step or 1)))
        return found

    def _number(self, word: str) -> int:
        """Return the value of a number or name, or a value below `low` if the name is unknown."""
        names = self.names.split()
        return int(word) if word.isdecimal() else self.low + (names.index(word) if word in names else -1)

    def _error(self, item: str) -> DsimError:
        rule = f"must be *, a number from {self.low} to {self.high}, a rising range such as 1-5, or a step such as */5"
        return DsimError(f"cron.schedule: the {self.noun} is {item!r}; {rule}")


FIELDS = (
    CronField("minute", 0, 59),
    CronField("hour", 0, 23),
    CronField("day of the month", 1, 31),
    CronField("month", 1, 12, "jan feb mar apr may jun jul aug sep oct nov dec"),
    CronField("day of the week", 0, 7, "sun mon tue wed thu fri sat"),
)


@lru_cache(maxsize=16)
def firing_times(schedule: str, clock_s: float) -> tuple[np.ndarray, float]:
    """Return a schedule's firing times in (0, cycle] and the cycle length, in seconds.

    Time 0 is `clock_s` seconds after the start of FIRST_DAY.
    """
    texts = NICKNAMES.get(schedule.strip().lower(), schedule).lower().replace("?", "*").split()
    if len(texts) != len(FIELDS):
        rule = 'must have five fields: minute, hour, day, month and day of the week; write e.g. "*/5 * * * *"'
        raise DsimError(f"cron.schedule: the expression {schedule!r} {rule}")
    minutes, hours, of_month, months, of_week = (
        cron_field.parse_values(text) for cron_field, text in zip(FIELDS, texts, strict=True)
    )
    both = all if texts[2].startswith("*") or texts[4].startswith("*") else any
    length = 7 if len(of_month) == 31 and len(months) == 12 else DAYS
    dates = [FIRST_DAY + timedelta(days) for days in range(length)]
    days = [
        number
        for number, day in enumerate(dates)
        if day.month in months
        and both([day.day in of_month, day.isoweekday() % 7 in {weekday % 7 for weekday in of_week}])
    ]
    if not days:
        raise DsimError(f"cron.schedule: no day of 2024 matches {schedule!r}; write another day or month")
    cycle_s, in_day_s = DAY_S * length, [3600.0 * hour + 60.0 * minute for hour in hours for minute in minutes]
    times_s = np.add.outer(DAY_S * np.array(days), in_day_s).ravel()
    return np.sort(cycle_s - (clock_s - times_s) % cycle_s), cycle_s


@dataclass(frozen=True)
class Cron(Arrivals):
    """Jobs that start when the clock matches a cron expression.

    As in crontab(5) of cronie 1.7: if both the day of the month and the day of the week are given, either one matches.
    The clock starts on Monday, 1 January 2024, has no daylight saving time, and repeats that year. Runs of a job may
    overlap.
    """

    name = "cron"
    code = EVERY
    single = "schedule"
    example = '{cron: {schedule: "*/5 * * * *", requests: 20}}'

    schedule: str = required_setting("text", "minute, hour, day, month and day of the week", example='"*/5 * * * *"')
    requests: int = setting(
        "integer", "the number of requests in each round", 1, at_least=1, also=("count", "jobs", "clients")
    )
    within_s: float = setting(
        "duration", "the maximum random delay of each request", 0.0, at_least=0.0, also=("jitter", "spread")
    )
    clock_s: float = setting("duration", "the time since Monday 0:00 when the run begins", 0.0, at_least=0.0)
    load: float = 1.0
    """Factor applied to the number of requests. Fractional requests carry over to the next time that the schedule
    fires."""

    def validate(self) -> None:
        if self.within_s > self.period_s:
            within, period = format_duration(self.within_s), format_duration(self.period_s)
            raise DsimError(f"cron.within: got {within}; must be at most the time between two rounds, {period}")

    @property
    def period_s(self) -> float:
        """Shortest time between two firings of the cron schedule, in seconds."""
        times_s, cycle_s = firing_times(self.schedule, 0.0)
        return float(np.diff(times_s, append=times_s[0] + cycle_s).min())

    @property
    def requests_per_round(self) -> float:
        """Mean number of requests each time that the cron schedule fires."""
        return self.requests * self.load

    def scaled(self, load: float) -> Cron:
        """Return the arrival process with `load` times as many requests each time that the cron schedule fires."""
        return replace(self, load=self.load * load)

    def mean_rate(self, until_s: float) -> float:
        times_s, cycle_s = firing_times(self.schedule, self.clock_s)
        cycles, into_s = divmod(until_s, cycle_s)
        index = int(np.searchsorted(times_s, into_s, side="right")) - 1
        before = int(cycles) * len(times_s) + index
        if before < 0:
            return 0.0
        since_s = (into_s - float(times_s[index])) % cycle_s
        sent, with_last = (math.floor(rounds * self.requests_per_round + 1e-9) for rounds in (before, before + 1))
        return (sent + (min(since_s / self.within_s, 1.0) if self.within_s else 1.0) * (with_last - sent)) / until_s

    def lower(self) -> CompiledArrivals:
        times_s, cycle_s = firing_times(self.schedule, self.clock_s)
        return CompiledArrivals(
            EVERY, a=self.requests_per_round, b=cycle_s, d=self.within_s, data=times_s, length=len(times_s)
        )
