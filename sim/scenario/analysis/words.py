"""Format names and schedules for sentences. Numbers are formatted by `sim.core.numbers`, and re-exported here."""

from collections.abc import Sequence
from itertools import groupby

from sim.core.distributions import Constant
from sim.core.long_durations import format_rounded_duration
from sim.core.names import BacklogName, NumberedName
from sim.core.numbers import format_factor as format_factor
from sim.core.numbers import format_number as format_number
from sim.core.numbers import format_percentage as format_percentage
from sim.core.numbers import format_rate as format_rate
from sim.core.station_kinds import resource_kind
from sim.core.units import format_duration
from sim.core.words import listed, truncate_names
from sim.model import Recorded, Recurring, Renewal, When

MAX_NAMES, MAX_PARTS = 3, 4


def capacity(kind: str, name: str, worker_noun: str = "worker") -> str:
    """Return the name of the resource that limits a queueing station, such as `cores`."""
    if kind == "workers":
        return f"{worker_noun}s"
    return "consumers" if kind == "queue" and BacklogName.parse(name).group else resource_kind(kind).capacity


def join_first_few(parts: Sequence[str]) -> str:
    """Return `a, b, c, d and 5 more`."""
    return listed(truncate_names(parts, MAX_PARTS, least_hidden=2))


def compact_name_list(names: Sequence[str]) -> str:
    """List names compactly, as `app-1…9 and db-1`, or as `app-1 and 5 more` if that would be long."""
    kinds = groupby(names, key=lambda name: NumberedName.parse(name).group)
    parts = [part for _, kind in kinds for part in _collapse_numbered_names(list(kind))]
    return listed(parts) if len(parts) <= MAX_NAMES else f"{names[0]} and {len(names) - 1} more"


def _collapse_numbered_names(names: Sequence[str]) -> Sequence[str]:
    """Collapse three or more names with consecutive numbers into one range."""
    numbers = [NumberedName.parse(name).number for name in names]
    if len(names) < 3 or numbers[0] is None:
        return names
    follow = list(range(numbers[0], numbers[0] + len(names)))
    return [f"{names[0]}…{numbers[-1]}"] if numbers == follow else names


def describe_schedule(schedule: When) -> str:
    """Describe a schedule, as in `at 40s for 20s` or `at random: after 10min, for 30s, on average`."""
    if isinstance(schedule, Recorded):
        length, means = format_rounded_duration(schedule.length_s), schedule.independent
        order = f"in random weeks of its {length}" if schedule.is_resampled else f"repeated every {length}"
        after, lasts = format_rounded_duration(means.mtbf.mean()), format_rounded_duration(means.mttr.mean())
        return f"as recorded in {schedule.origin or 'a file'}, {order}: after {after}, for {lasts}, on average"
    if isinstance(schedule, Renewal):
        after_s, for_s = schedule.mtbf.mean(), schedule.mttr.mean()
        if isinstance(schedule.mtbf, Constant) and isinstance(schedule.mttr, Constant):
            return f"periodically: after {format_duration(after_s, 3)}, for {format_duration(for_s, 3)}"
        return f"at random: after {format_duration(after_s, 3)}, for {format_duration(for_s, 3)}, on average"
    until = "" if schedule.for_s is None else f" for {format_duration(schedule.for_s)}"
    if isinstance(schedule, Recurring):
        return f"at {format_duration(schedule.at_s)}{until}, and again every {format_duration(schedule.repeat_s)}"
    return f"{'from' if schedule.for_s is None else 'at'} {format_duration(schedule.at_s)}{until or ' on'}"
