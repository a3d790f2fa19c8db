"""The spellings of time zones and durations that all readers of files share."""

import re
from datetime import datetime

from sim.core.units import MEASURES, UnitError

_NAMED_OFFSET = re.compile(
    r"\s*\(?(?<![a-z/])(?:UTC?|GMT|Z)\s*(?P<sign>[-+−])\s*(?P<hours>[0-9]{1,2})(?::?(?P<minutes>[0-5][0-9]))?\b\)?",
    re.IGNORECASE,
)
"""`UTC+02:00` or `GMT-5`, but not the zone `Etc/GMT+2`, whose sign is reversed."""
_OFFSET = r"[-+][0-9]{2}:?[0-9]{2}"
_ZONE_AFTER_OFFSET = re.compile(
    rf"(:[0-9.,]+(?:\s*[AP]M)?\s*{_OFFSET})"
    r"(?: (?:[A-Z]{2,5}|[-+][0-9]{2,4})(?: m=[-+][0-9.]+)?| \([^()]+\)|\[[\w/+-]+\])$"
)
"""The name that Go (`+0000 UTC`), JavaScript (`+0100 (CET)`) and Java (`+01:00[Europe/Berlin]`) add to an offset."""
_SPACE_BEFORE_OFFSET = re.compile(rf"(:[0-9.,]+)\s+(?={_OFFSET}$)")
_UTC_NAME = re.compile(r"(:[0-9.,]+)\s*(?:UTC|GMT)$")

_ISO_DURATION = re.compile(r"P(?=T?[0-9])(?:[0-9.,]+[YMWD])*(?:T(?:[0-9.,]+[HMS])+)?", re.IGNORECASE)
_DAYS_AND_CLOCK = re.compile(r"-?[0-9]{1,5} days?,? \+?[0-9]{1,2}:[0-5][0-9]:[0-5][0-9](?:\.[0-9]{1,9})?")


def with_plain_offset(text: str) -> str:
    """Return a date whose offset from UTC is written as in ISO 8601.

    pandas would refuse a zone's name after an offset, and would read `GMT+2` as POSIX does: two hours behind UTC.
    """
    text = _NAMED_OFFSET.sub(_plain_offset, text)
    text = _ZONE_AFTER_OFFSET.sub(r"\1", text)
    return _UTC_NAME.sub(r"\1Z", _SPACE_BEFORE_OFFSET.sub(r"\1", text))


def _plain_offset(found: re.Match[str]) -> str:
    sign = "+" if found["sign"] == "+" else "-"
    return f" {sign}{found['hours']:0>2}:{found['minutes'] or '00'}"


def parse_iso_date(text: str) -> datetime:
    """Parse a date of ISO 8601, with any spelling of its offset. Raises: ValueError."""
    try:
        return datetime.fromisoformat(text)
    except ValueError:
        return datetime.fromisoformat(with_plain_offset(text))


def is_formatted_duration(text: str) -> bool:
    """Return whether a text is a duration as ISO 8601 (`PT30M`) or pandas and Python (`0 days 01:12:00`) write it."""
    return bool(_ISO_DURATION.fullmatch(text) or _DAYS_AND_CLOCK.fullmatch(text))


def formatted_duration_s(text: str) -> float:
    """Return the seconds of a text that `is_formatted_duration`. Raises: ValueError."""
    if _ISO_DURATION.fullmatch(text):  # pandas reads PT1.5H as five hours and a second, and P1M as a minute
        try:
            return MEASURES["duration"].parse(text)
        except UnitError:
            allowed = "must be a duration such as P1DT2H30M, without months or years, which have no fixed length"
            raise ValueError(allowed) from None
    import pandas as pd

    return float(pd.Timedelta(text) / pd.Timedelta(seconds=1))
