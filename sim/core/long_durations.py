"""Format measured durations of minutes to years."""

from sim.core.units import DURATIONS, format_duration, plain_number

DIGITS = 3


def format_rounded_duration(seconds: float) -> str:
    """Format a duration in the largest unit that it reaches, with about three significant digits: `5.69d`, `349d`."""
    for unit in ("d", "h", "min"):
        if (amount := seconds / float(DURATIONS[unit])) >= 1.0:
            return plain_number(amount, max(DIGITS, len(str(round(amount))))) + unit
    return format_duration(seconds, DIGITS)
