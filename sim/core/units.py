"""Parse and format quantities with units: `250ms`, `400/s`, `99.9%`, `10k`, `2kB`, `10Gbps`.

Parsing is exact: the written number is scaled in decimal and rounded to a float once, so `8ms` is the float nearest to
0.008. `format_*` without `digits` round-trips: parsing its output gives the same float. Parsers accept only text; the
caller must report a bare number, which has no unit.
"""

import difflib
import math
import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from decimal import Decimal

from sim.core import readings
from sim.core.errors import DsimError

DURATIONS: dict[str, Decimal] = {
    "ns": Decimal("1e-9"),
    "us": Decimal("1e-6"),
    "µs": Decimal("1e-6"),
    "ms": Decimal("1e-3"),
    "s": Decimal(1),
    "min": Decimal(60),
    "h": Decimal(3600),
    "d": Decimal(86400),
}
"""Length of each duration unit, in seconds."""
PREFIXES: dict[str, Decimal] = {"": Decimal(1), "k": Decimal(1000), "M": Decimal(10) ** 6, "G": Decimal(10) ** 9}
RATES: dict[str, Decimal] = {
    f"{prefix}/{unit}": factor / DURATIONS[unit]
    for prefix, factor in PREFIXES.items()
    for unit in ("s", "min", "h", "d")
}
"""Value of each rate unit in events per second. `/min` and slower units are rounded to 28 digits before the single
rounding to a float."""
SHARES: dict[str, Decimal] = {"%": Decimal("0.01")}
DRIFTS: dict[str, Decimal] = {"ppm": Decimal(10) ** -6}
"""Value of each clock drift unit, in seconds per second."""
SIZES: dict[str, Decimal] = {
    **{unit: Decimal(1000) ** power for power, unit in enumerate(("B", "kB", "MB", "GB", "TB"))},
    "KB": Decimal(1000),
    **{unit: Decimal(1024) ** power for power, unit in enumerate(("KiB", "MiB", "GiB", "TiB"), 1)},
}
"""Number of bytes in each size unit. `KB` is 1000 bytes, as in most current documents; `KiB` is 1024 bytes."""
BYTE_RATES: dict[str, Decimal] = {f"{unit}/s": factor for unit, factor in SIZES.items()}
"""Value of each data rate unit, in bytes per second."""
BIT_RATES: dict[str, Decimal] = {
    unit: Decimal(1000) ** power for power, unit in enumerate(("bps", "kbps", "Mbps", "Gbps", "Tbps"))
}
"""Value of each bit rate unit, in bits per second."""

_NUMBER = r"[+-]?(?:[0-9][0-9_]*(?:\.[0-9]*)?|\.[0-9]+)(?:[eE][+-]?[0-9]{1,3})?"
_QUANTITY = re.compile(rf"\s*({_NUMBER})\s*(.*?)\s*", re.DOTALL)
_LOOSE = re.compile(r"([+-]?) ?([.,]?[0-9](?:[0-9_ .,'’]*[0-9])?)\.?([eE][+-]?[0-9]{1,3})? ?(.*)", re.DOTALL)
_FACTOR = re.compile(r"([0-9.]*)(.*)")


class UnitError(DsimError):
    """A quantity that cannot be parsed. The message starts with the given text."""


class AmbiguousQuantityError(UnitError):
    """A quantity with several possible meanings, which the message lists."""


def format_duration(seconds: float, digits: int | None = None) -> str:
    """Format a duration as `8ms`, `1.5s` or `2min`, rounded to `digits` significant digits if given."""
    if not math.isfinite(seconds):
        return "for ever" if seconds > 0 else str(seconds)
    value = _to_decimal(seconds, None)
    for unit in ("d", "h", "min"):
        if DURATIONS[unit] <= abs(value) < 10**9 and value % DURATIONS[unit] == 0:
            return _format_decimal(value / DURATIONS[unit]) + unit
    value = _to_decimal(seconds, digits)
    if value == 0:
        return "0s"
    for unit in ("s", "ms", "µs"):
        if abs(value) >= DURATIONS[unit]:
            return _format_decimal(value / DURATIONS[unit]) + unit
    return _format_decimal(value / DURATIONS["ns"]) + "ns"


def ascii_duration(seconds: float, digits: int = 3) -> str:
    """Return a rounded duration for a generated file or command line: `250us`, `1.5s`."""
    return format_duration(seconds, digits).replace("µ", "u")


def plain_number(value: float, digits: int = 3, *, most_decimals: int = 12) -> str:
    """Return a number for a generated file or command line: rounded to significant digits, without an exponent."""
    return f"{float(f'{value:.{digits}g}'):.{most_decimals}f}".rstrip("0").rstrip(".")


def format_rate(per_second: float, digits: int | None = None) -> str:
    """Format a rate as `400/s` or `10k/s`."""
    return _with_si_prefix(_to_decimal(per_second, digits)) + "/s" if math.isfinite(per_second) else f"{per_second}/s"


def format_share(share: float, digits: int | None = None) -> str:
    """Format a share as a percentage: `99.9%`."""
    return _format_decimal(_to_decimal(share, digits) * 100) + "%" if math.isfinite(share) else str(share)


def format_count(count: int) -> str:
    """Format a count as `100k` if that is exact, and otherwise as a plain number."""
    return _with_si_prefix(Decimal(count))


def format_size(size_bytes: float, digits: int | None = None) -> str:
    """Format a size in bytes as `2kB` or `1.5MB`."""
    return _format_in_largest_unit(size_bytes, SIZES, ("TB", "GB", "MB", "kB", "B"), digits)


def format_bit_rate(bits_per_s: float, digits: int | None = None) -> str:
    """Format a bandwidth in bits per second as `10Gbps`."""
    return _format_in_largest_unit(bits_per_s, BIT_RATES, ("Tbps", "Gbps", "Mbps", "kbps", "bps"), digits)


def _quote_input(text: str) -> str:
    shown = text.strip()
    shown = shown if len(shown) <= 40 else shown[:37] + "…"
    return shown if shown.isprintable() and shown and " " not in shown else ascii(shown)


def _to_decimal(value: float, digits: int | None) -> Decimal:
    exact = Decimal(repr(float(value)))
    if digits is None or exact == 0:
        return exact
    return exact.quantize(Decimal(1).scaleb(exact.adjusted() - digits + 1))


def _with_si_prefix(value: Decimal) -> str:
    for prefix in ("G", "M", "k"):
        scaled = value / PREFIXES[prefix]
        if abs(scaled) >= 1 and scaled == scaled.quantize(Decimal("0.001")):
            return _format_decimal(scaled) + prefix
    return _format_decimal(value)


def _format_in_largest_unit(
    value: float, units: Mapping[str, Decimal], names: tuple[str, ...], digits: int | None
) -> str:
    """Format a value in the largest unit in which it is at least 1. `names` lists the units from largest to
    smallest."""
    if not math.isfinite(value):
        return f"{value}{names[-1]}"
    exact = _to_decimal(value, digits)
    unit = next((name for name in names if abs(exact) >= units[name]), names[-1])
    return _format_decimal(exact / units[unit]) + unit


def _format_decimal(value: Decimal) -> str:
    """Format a decimal without trailing zeros, and without an exponent unless it is very large or small."""
    if value == 0:
        return "0"
    reduced = value.normalize()
    return f"{reduced:f}" if -9 <= reduced.adjusted() <= 15 else f"{reduced}"


@dataclass(frozen=True)
class QuantityKind:
    """A kind of quantity, such as a duration or a size, with its units, parser and formatter."""

    noun: str
    example: str
    units: Mapping[str, Decimal]
    allowed: str
    """List of the units for error messages."""
    usual: tuple[str, ...]
    """Units to suggest for a number that has none."""
    show: Callable[[float], str]
    spoken: Callable[[str], readings.Readings] = lambda unit: ()
    """Function that returns the canonical units for an alternative spelling of a unit."""
    other: str = readings.OTHER_NUMBERS
    """Regular expression for the alternative spellings of this kind of quantity that the JSON schema accepts."""
    whole: Callable[[str], tuple[readings.Readings, ...]] = lambda text: ()
    """Function that splits a compound text, such as `1m30s`, into its parts."""
    bare_from: float = math.inf
    """Threshold from which a number without a unit is taken to be in the first of the `usual` units."""

    def parse(self, text: str, admits: Callable[[float], bool] = lambda number: True) -> float:
        """Parse a quantity into base units. If the text has several meanings, `admits` rules out the impossible ones.

        The caller checks sign and range. Raise UnitError if the text is invalid, or AmbiguousQuantityError if several
        readings remain.
        """
        match = _QUANTITY.fullmatch(text)
        is_thousand = match is not None and match[1].endswith(".000") and (match[2] == "" or match[2][0] == "/")
        if match is not None and match[2] in self.units and not is_thousand:  # in 1.000s, the point is a decimal point
            value = float(Decimal(match[1]) * self.units[match[2]])
        else:
            value = float(self.unique_value(text, admits))
        if math.isinf(value):
            raise UnitError(f"got {_quote_input(text)}, which is too large; must be {self.noun} such as {self.example}")
        return value

    def possible_values(self, text: str) -> dict[Decimal, str]:
        """Return all values that a text may mean, each with its canonical spelling."""
        text = readings.normalize_text(text)
        found: dict[Decimal, str] = {}
        for parts in self.whole(text.lstrip("+-")):
            each = [self.possible_values(part) for part in parts]
            values = [next(iter(candidates)) for candidates in each if len(candidates) == 1]
            if len(values) == len(parts):
                found[sum(values, Decimal(0)) * (-1 if text[0] == "-" else 1)] = "".join(parts)
        match = _LOOSE.fullmatch(text)
        if found or match is None:
            return found
        sign, digits, exponent, unit = match.groups()
        unit = unit if unit in self.units else unit.rstrip(".")
        for number in (sign + number + (exponent or "") for number in readings.possible_number_values(digits)):
            usual = self.usual if abs(Decimal(number)) < self.bare_from else self.usual[:1]
            for written in (unit,) if unit in self.units else self.spoken(unit) if unit else usual:
                factor, name = _FACTOR.fullmatch(written).groups()  # type: ignore[union-attr]
                amount = Decimal(number) * Decimal(factor or 1)
                found.setdefault(amount * self.units[name], (_format_decimal(amount) if factor else number) + name)
        return found

    def usual_spelling(self, text: str, number: float) -> str:
        """Return the canonical spelling of a text that was parsed as `number`, keeping its unit if that is
        supported."""
        for spelt in (
            text,
            *(spelling for value, spelling in self.possible_values(text).items() if float(value) == number),
        ):
            if (match := _QUANTITY.fullmatch(spelt)) and match[2] in self.units and spelt == match[1] + match[2]:
                return spelt
        return self.show(number)

    def unique_value(self, text: str, admits: Callable[[float], bool]) -> Decimal:
        """Return the only admissible value of a text. Raise UnitError if there is none, or several."""
        found = self.possible_values(text)
        fitting = [value for value in found if admits(float(value))] if len(found) > 1 else list(found)
        if len(fitting) == 1:
            return fitting[0]
        if not found:
            raise UnitError(self._error_message(text))
        match = _QUANTITY.fullmatch(text)
        why = "has no unit" if match and not match[2] and "" not in self.units else "is ambiguous"
        raise AmbiguousQuantityError(f"got {_quote_input(text)}, which {why}; write {' or '.join(found.values())}")

    def _error_message(self, text: str) -> str:
        match = _QUANTITY.fullmatch(text)
        if match is None or not match[2]:
            return f"got {_quote_input(text)}; must be {self.noun} such as {self.example}"
        number, unit = match.groups()
        close = [name for name in self.units if name.lower() == unit.lower()]
        close = close or difflib.get_close_matches(unit if unit.isalpha() else "", self.units, 1)
        hint = f"did you mean {number}{close[0]}?" if close else f"write e.g. {self.example}"
        advice = f"must be {self.noun} in {self.allowed}; {hint}"
        return f"got {_quote_input(text)}, with the unknown unit {_quote_input(unit)}; {advice}"


def parse_count(text: str, admits: Callable[[float], bool] = lambda number: True) -> int:
    """Parse a whole number with an optional suffix `k`, `M` or `G`."""
    value = COUNT.unique_value(text, lambda number: number.is_integer() and admits(number))
    if value != value.to_integral_value():
        raise UnitError(f"got {text.strip()}; must be a whole number such as 10k")
    return int(value)


def _format_drift(drift: float) -> str:
    return f"{drift * 1e6:g}ppm"


def _format_byte_rate(bytes_per_s: float) -> str:
    return f"{format_size(bytes_per_s)}/s"


_TIME = QuantityKind(
    "a time",
    "250ms",
    DURATIONS,
    "ns, us, ms, s, min, h or d",
    ("ms", "s"),
    format_duration,
    readings.time_units,
    readings.OTHER_TIMES,
    whole=readings.compound_durations,
)
_RATE = QuantityKind(
    "a rate",
    "400/s",
    RATES,
    "/s, /min, /h or /d (10k/s, 2M/s for large ones)",
    ("/s", "/min"),
    format_rate,
    readings.rate_units,
    readings.OTHER_RATES,
)
_SHARE = QuantityKind(
    "a percentage",
    "99.9%",
    SHARES,
    "%",
    ("%", "100%"),
    format_share,
    readings.share_units,
    readings.OTHER_SHARES,
    whole=readings.fraction_as_percentage,
    bare_from=10,
)
_SIZE = QuantityKind(
    "a size",
    "2kB",
    SIZES,
    "B, kB, MB, GB or TB, or in KiB, MiB, GiB or TiB",
    ("B", "kB"),
    format_size,
    readings.size_units,
    readings.OTHER_SIZES,
    bare_from=1000,
)
_BYTE_RATE = QuantityKind(
    "a throughput",
    "500MB/s",
    BYTE_RATES,
    "B/s, kB/s, MB/s, GB/s or TB/s",
    ("MB/s", "GB/s"),
    _format_byte_rate,
    readings.byte_rate_units,
    readings.OTHER_DATA_RATES,
)
_BIT_RATE = QuantityKind(
    "a bandwidth",
    "10Gbps",
    BIT_RATES,
    "bps, kbps, Mbps, Gbps or Tbps (bits; a byte has 8)",
    ("Mbps", "Gbps"),
    format_bit_rate,
    readings.bit_rate_units,
    readings.OTHER_DATA_RATES,
)
MEASURES: dict[str, QuantityKind] = {
    "duration": _TIME,
    "rate": _RATE,
    "percentage": _SHARE,
    "drift": QuantityKind("a drift", "50ppm", DRIFTS, "ppm (parts per million)", ("ppm",), _format_drift),
    "size": _SIZE,
    "byte_rate": _BYTE_RATE,
    "bit_rate": _BIT_RATE,
}
"""Quantities by parameter kind. Their base units are, in order: seconds, per second, share from 0 to 1, seconds per
second, bytes, bytes per second, and bits per second."""
parse_duration = MEASURES["duration"].parse
parse_rate = MEASURES["rate"].parse
parse_share = MEASURES["percentage"].parse
parse_size = MEASURES["size"].parse
parse_bandwidth = MEASURES["bit_rate"].parse
COUNT = QuantityKind("a number", "10k", PREFIXES, "k, M or G", ("",), "{:g}".format, readings.count_units)
CORES = QuantityKind("a number", "1.5", {"": Decimal(1)}, "cores", ("",), "{:g}".format, readings.core_units)
NUMBER = QuantityKind("a number", "1.5", {"": Decimal(1)}, "no unit", ("",), "{:g}".format)
"""Quantities that need no unit."""
