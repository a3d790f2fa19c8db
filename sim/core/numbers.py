"""Format numbers for display: `9.96 ms`, `1.2 s`, `99.49 %`, `160/s`, `89,000`, or with an interval `313 ±9 ms`."""

import math
import re
from typing import Literal, NamedTuple, Protocol

from sim.core.units import format_duration

MISSING, MINUS, INFINITE = "–", "−", "∞"
Kind = Literal["time", "share", "rate", "count"]
"""Kind of a number: a time in seconds, a share from 0 to 1, a rate per second, or a plain count."""
UNITS = {"time": (("s", 1.0), ("ms", 1e-3), ("µs", 1e-6)), "share": (("%", 0.01),), "rate": (("/s", 1.0),)}
DIGITS = 3
"""Default number of significant digits, for numbers of unknown precision."""
MOST_DIGITS = 4
CLOSE_DIGITS = 2
"""Number of significant digits with which the gap to 100 % is shown, for percentages above 99 %."""
LEAST_SHARE = 1e-5
"""Shares below this are written as `< 0.001 %`, and those as close to 1 as `> 99.999 %`."""
LEAST_DECLARED_SHARE = 1e-6
ROUNDING = 1e-9
"""Tolerance for floating-point error in computed shares."""


class DisplayUnit(NamedTuple):
    """A display unit: its symbol, and its size in base units."""

    symbol: str
    scale: float


class ValueWithInterval(Protocol):
    """A value with its interval, such as `sim.core.statistics.Estimate`."""

    @property
    def value(self) -> float: ...
    @property
    def low(self) -> float: ...
    @property
    def high(self) -> float: ...
    @property
    def has_interval(self) -> bool: ...
    @property
    def half_width(self) -> float: ...


def format_quantity(value: float, kind: Kind = "count", digits: int = DIGITS) -> str:
    """Format a number with its unit and `digits` significant digits."""
    if math.isnan(value):
        return MISSING
    if math.isinf(value):
        return INFINITE if value > 0.0 else MINUS + INFINITE
    if kind == "share" and 0.0 < value < LEAST_SHARE:
        return f"< {100.0 * LEAST_SHARE:g} %"
    if kind == "share" and 0.0 < 1.0 - value < LEAST_SHARE:
        return f"> {100.0 - 100.0 * LEAST_SHARE:g} %" if 1.0 - value > ROUNDING else "100 %"
    unit, scale = choose_display_unit(kind, value)
    apart = _significant_part(kind, value)
    digits = min(digits, CLOSE_DIGITS) if apart != abs(value) else digits
    text = _format_fixed(value / scale, _decimal_places(apart / scale, digits))
    return _without_zero_decimals(text) if kind == "count" else _with_unit(text, unit)


def format_configured_duration(seconds: float) -> str:
    """Format a configured duration with at most three significant digits and no trailing zeros: `15.2 ms`, `1 s`."""
    if math.isnan(seconds):
        return "–"
    if math.isinf(seconds):
        return "∞"
    text = format_duration(seconds, 3)
    unit = text.lstrip("0123456789.-")
    return f"{text.removesuffix(unit)} {unit}"


def format_number(value: float, significant: int = DIGITS) -> str:
    """Format a number that has no confidence interval, without trailing zeros: `2,667`, `12.5`, `4`."""
    if not math.isfinite(value):
        return INFINITE if value > 0.0 else MISSING
    if abs(value) >= 10 ** (significant - 1):
        return f"{value:,.0f}"
    return f"{float(f'{value:.{significant}g}'):.{significant}g}"


def format_rate(per_second: float) -> str:
    """Format a rate per second that has no confidence interval: `2,667/s`, `12.5/s`."""
    return f"{format_number(per_second)}/s"


def format_percentage(share: float) -> str:
    """Format a fraction that has no confidence interval as a percentage: `15 %`, `0.42 %`."""
    if 0.0 < share < LEAST_DECLARED_SHARE:
        return f"< {100.0 * LEAST_DECLARED_SHARE:g} %"
    return f"{format_number(100.0 * share, 2 if share < 0.0995 else 3)} %"


def format_factor(value: float) -> str:
    """Return a ratio: `6.67 times`."""
    return f"{format_number(value)} times"


def format_estimate(
    estimate: ValueWithInterval, kind: Kind = "count", *, spread: bool = True, least_digits: int = 1
) -> str:
    """Return an estimate with its unit, as precise as its interval allows.

    With `spread`, the interval follows as `313 ±9 ms`. Where ± would reach below 0 or above 100 %, its ends are
    written instead: `354 ms (120 ms to 1.5 s)`. Times, rates and counts keep `least_digits` significant digits.
    """
    value = estimate.value
    if estimate.has_interval and math.isinf(estimate.high):
        return f"> {format_quantity(estimate.low, kind)}"
    if not estimate.has_interval or not math.isfinite(value) or estimate.half_width == 0.0:
        return format_quantity(value, kind)
    if kind == "share" and value in (0.0, 1.0):  # only the bound is known
        return (
            f"> {_format_lower_bound(estimate.low)} %"
            if value
            else f"< {format_quantity(max(estimate.high, LEAST_SHARE), 'share', 1)}"
        )
    unit, scale = choose_display_unit(kind, value)
    least = _decimal_places(value / scale, least_digits) if least_digits > 1 and kind != "share" else 0
    text = _format_fixed(value / scale, max(least, _significant_decimals(estimate, kind)))
    if spread and not fits_plus_minus(estimate, kind):
        return f"{_with_unit(text, unit)} ({format_interval_ends(estimate, kind)})"
    width = format_half_width(estimate, kind)
    if spread and width:
        return _with_unit(f"{text} ±{width}", unit)
    return _without_zero_decimals(text) if kind == "count" else _with_unit(text, unit)


def fits_plus_minus(estimate: ValueWithInterval, kind: Kind) -> bool:
    """Return whether value ± half-width, as printed, stays in the possible range. Signed differences always do."""
    width = format_half_width(estimate, kind)
    if not width or estimate.low < 0.0:
        return True
    scale = choose_display_unit(kind, estimate.value).scale
    value, reach = round(estimate.value / scale, _significant_decimals(estimate, kind)), float(width.replace(",", ""))
    exceeds_all = kind == "share" and estimate.high <= 1.0 and value + reach > 100.0 + ROUNDING
    return reach <= value and not exceeds_all


def format_interval_ends(estimate: ValueWithInterval, kind: Kind) -> str:
    """Return both ends of an interval: `120 ms to 1.5 s`, or `62 to 100 %` where they have the same unit.

    If the whole interval of a share is too close to 0 or 100 % to be written, return one bound: `> 99.999 %`.
    """
    low, high = (format_quantity(end, kind, CLOSE_DIGITS) for end in (estimate.low, estimate.high))
    if estimate.low == 0.0:
        return f"0 to {high}"
    if kind == "share" and 1.0 - LEAST_SHARE < estimate.low <= estimate.high <= 1.0:
        return low
    if kind == "share" and 0.0 < estimate.low <= estimate.high < LEAST_SHARE:
        return high
    symbol = choose_display_unit(kind, estimate.high).symbol
    if symbol == choose_display_unit(kind, estimate.low).symbol:
        low = low.removesuffix(symbol).rstrip()
    return f"{low} to {high}"


def format_half_width(estimate: ValueWithInterval, kind: Kind) -> str:
    """Return the half-width of an interval as it is printed after ±; empty if it rounds to 0 or there is none."""
    if not 0.0 < estimate.half_width < math.inf:
        return ""
    width = _format_fixed(
        estimate.half_width / choose_display_unit(kind, estimate.value).scale, _significant_decimals(estimate, kind)
    )
    return width if float(width.replace(",", "")) > 0.0 else ""


def _significant_decimals(estimate: ValueWithInterval, kind: Kind) -> int:
    scale = choose_display_unit(kind, estimate.value).scale
    half_width, size = estimate.half_width / scale, _significant_part(kind, estimate.value) / scale
    least = _decimal_places(size, 1) if estimate.value > 0.0 else 0  # 99.6 % must not read 100 %, nor 0.3 % read 0 %
    return max(least, min(-math.floor(math.log10(half_width)), _decimal_places(size, MOST_DIGITS)))


def format_share_estimate(share: ValueWithInterval) -> str:
    """Format a share as precisely as its interval allows: `99.49 %`, or `100 %` if nothing failed."""
    return (
        format_quantity(share.value, "share")
        if share.value in (0.0, 1.0)
        else format_estimate(share, "share", spread=False)
    )


def format_range(low: float, high: float, kind: Kind, *, signed: bool = False) -> str:
    """Format the interval of a difference: by magnitude as `498–548 ms`, or as `−3 to 8 ms` if it contains 0.

    Shares are in percentage points without a unit, so that a verdict fits on one line. With `signed`, both ends keep
    their sign.
    """
    unit, scale = choose_display_unit(kind, max(abs(low), abs(high)))
    decimals = _decimal_places(max(high - low, 0.1 * max(abs(low), abs(high))) / scale, 1 if low * high > 0.0 else 2)
    if signed or low < 0.0 < high:
        if kind == "share":  # an end at the edge of the possible range must not be rounded beyond it
            decimals = max(decimals, min(_decimal_places(min(abs(low), abs(high)) / scale, 1), decimals + 1))
        text = f"{_format_fixed(low / scale, decimals)} to {_format_fixed(high / scale, decimals)}"
    else:
        ends = [_format_fixed(end / scale, decimals) for end in sorted((abs(low), abs(high)))]
        text = "–".join(dict.fromkeys(ends))
    return _with_unit(text, "" if kind == "share" else unit)


def choose_display_unit(kind: Kind, size: float) -> DisplayUnit:
    """Return the largest unit in which a number of this size is at least 1."""
    units = UNITS.get(kind, (("", 1.0),))
    return DisplayUnit(
        *next((unit for unit in units if abs(size) >= unit[1] * (1.0 - 1e-9)), units[-1] if size else units[0])
    )


def _significant_part(kind: Kind, value: float) -> float:
    """Return the magnitude that a number's digits must resolve: 1 - value for a share close to 1, otherwise its
    size."""
    return 1.0 - value if kind == "share" and 0.99 < value < 1.0 else abs(value)


def _decimal_places(size: float, digits: int) -> int:
    return max(0, digits - 1 - math.floor(math.log10(size))) if size > 0.0 else 0


def _format_fixed(value: float, decimals: int) -> str:
    return f"{value:,.{decimals}f}".replace("-", MINUS)


def _without_zero_decimals(number: str) -> str:
    return re.sub(r"\.0+$", "", number)


def _format_lower_bound(low: float) -> str:
    """Format the lower bound of a share as a percentage, rounded down so that it remains a lower bound."""
    decimals = _decimal_places(100.0 * (1.0 - low), 1)
    text = f"{math.floor(100.0 * low * 10**decimals) / 10**decimals:.{decimals}f}"
    return text.rstrip("0").rstrip(".") if decimals else text


def format_utilization(utilization: float) -> str:
    """Format a utilization. Unlike for an availability, its distance from 100 % is not worth more digits."""
    return format_quantity(round(utilization, 2) if utilization > 0.99 else utilization, "share", 2)


def _with_unit(text: str, unit: str) -> str:
    return f"{text}{unit}" if unit in ("", "/s") else f"{text} {unit}"
