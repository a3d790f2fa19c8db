"""Quantities as people write them: `250ms`, `400/s`, `99.9%`, `10k`, `2kB`, `10Gbps` — and back.

Parsing is exact: the decimal number that was written is scaled as a decimal number and rounded to a float once, so
that `8ms` is the float nearest to 0.008. `format_*` without `digits` is exact too: parsing what it wrote gives the
same float. Parsers take text only; a bare number has no unit and is the caller's mistake to explain.
"""

from __future__ import annotations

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
"""Seconds per unit."""
PREFIXES: dict[str, Decimal] = {"": Decimal(1), "k": Decimal(1000), "M": Decimal(10) ** 6, "G": Decimal(10) ** 9}
RATES: dict[str, Decimal] = {
    f"{prefix}/{unit}": factor / DURATIONS[unit]
    for prefix, factor in PREFIXES.items()
    for unit in ("s", "min", "h", "d")
}
"""Per second, per unit; `/min` and slower are rounded to 28 digits before the one rounding to a float."""
SHARES: dict[str, Decimal] = {"%": Decimal("0.01")}
DRIFTS: dict[str, Decimal] = {"ppm": Decimal(10) ** -6}
"""Seconds per second, per unit."""
SIZES: dict[str, Decimal] = {
    **{unit: Decimal(1000) ** power for power, unit in enumerate(("B", "kB", "MB", "GB", "TB"))},
    "KB": Decimal(1000),
    **{unit: Decimal(1024) ** power for power, unit in enumerate(("KiB", "MiB", "GiB", "TiB"), 1)},
}
"""Bytes per unit. `KB` is 1000 bytes, as in most documents of today; 1024 bytes are a `KiB`."""
BYTE_RATES: dict[str, Decimal] = {f"{unit}/s": factor for unit, factor in SIZES.items()}
"""Bytes per second, per unit."""
BIT_RATES: dict[str, Decimal] = {
    unit: Decimal(1000) ** power for power, unit in enumerate(("bps", "kbps", "Mbps", "Gbps", "Tbps"))
}
"""Bits per second, per unit."""

_NUMBER = r"[+-]?(?:[0-9][0-9_]*(?:\.[0-9]*)?|\.[0-9]+)(?:[eE][+-]?[0-9]{1,3})?"
_QUANTITY = re.compile(rf"\s*({_NUMBER})\s*(.*?)\s*", re.DOTALL)
_LOOSE = re.compile(r"([+-]?) ?([.,]?[0-9](?:[0-9_ .,'’]*[0-9])?)\.?([eE][+-]?[0-9]{1,3})? ?(.*)", re.DOTALL)
_FACTOR = re.compile(r"([0-9.]*)(.*)")


class UnitError(DsimError):
    """A quantity that cannot be read; its text starts with what was given."""


class QuestionError(UnitError):
    """A quantity that has several readings; its text names them."""


def format_duration(seconds: float, digits: int | None = None) -> str:
    """`8ms`, `1.5s`, `2min`; with `digits`, rounded to so many significant digits."""
    if not math.isfinite(seconds):
        return "for ever" if seconds > 0 else str(seconds)
    value = _decimal_of(seconds, None)
    for unit in ("d", "h", "min"):
        if DURATIONS[unit] <= abs(value) < 10**9 and value % DURATIONS[unit] == 0:
            return _plain(value / DURATIONS[unit]) + unit
    value = _decimal_of(seconds, digits)
    if value == 0:
        return "0s"
    for unit in ("s", "ms", "µs"):
        if abs(value) >= DURATIONS[unit]:
            return _plain(value / DURATIONS[unit]) + unit
    return _plain(value / DURATIONS["ns"]) + "ns"


def ascii_duration(seconds: float, digits: int = 3) -> str:
    """Return a rounded duration for a generated file or command line: `250us`, `1.5s`."""
    return format_duration(seconds, digits).replace("µ", "u")


def plain_number(value: float, digits: int = 3, *, most_decimals: int = 12) -> str:
    """Return a number for a generated file or command line: rounded to significant digits, without an exponent."""
    return f"{float(f'{value:.{digits}g}'):.{most_decimals}f}".rstrip("0").rstrip(".")


def format_rate(per_second: float, digits: int | None = None) -> str:
    """`400/s`, `10k/s`."""
    return _prefixed(_decimal_of(per_second, digits)) + "/s" if math.isfinite(per_second) else f"{per_second}/s"


def format_share(share: float, digits: int | None = None) -> str:
    """`99.9%`."""
    return _plain(_decimal_of(share, digits) * 100) + "%" if math.isfinite(share) else str(share)


def format_count(count: int) -> str:
    """`100k` where that is exact, the plain number otherwise."""
    return _prefixed(Decimal(count))


def format_size(size_bytes: float, digits: int | None = None) -> str:
    """`2kB`, `1.5MB`."""
    return _in_largest(size_bytes, SIZES, ("TB", "GB", "MB", "kB", "B"), digits)


def format_bit_rate(bits_per_s: float, digits: int | None = None) -> str:
    """`10Gbps`."""
    return _in_largest(bits_per_s, BIT_RATES, ("Tbps", "Gbps", "Mbps", "kbps", "bps"), digits)


def _shown(text: str) -> str:
    shown = text.strip()
    shown = shown if len(shown) <= 40 else shown[:37] + "…"
    return shown if shown.isprintable() and shown and " " not in shown else ascii(shown)


def _decimal_of(value: float, digits: int | None) -> Decimal:
    exact = Decimal(repr(float(value)))
    if digits is None or exact == 0:
        return exact
    return exact.quantize(Decimal(1).scaleb(exact.adjusted() - digits + 1))


def _prefixed(value: Decimal) -> str:
    for prefix in ("G", "M", "k"):
        scaled = value / PREFIXES[prefix]
        if abs(scaled) >= 1 and scaled == scaled.quantize(Decimal("0.001")):
            return _plain(scaled) + prefix
    return _plain(value)


def _in_largest(value: float, units: Mapping[str, Decimal], names: tuple[str, ...], digits: int | None) -> str:
    """In the first of some units, from the largest to the smallest, of which there is a whole one."""
    if not math.isfinite(value):
        return f"{value}{names[-1]}"
    exact = _decimal_of(value, digits)
    unit = next((name for name in names if abs(exact) >= units[name]), names[-1])
    return _plain(exact / units[unit]) + unit


def _plain(value: Decimal) -> str:
    """Without an exponent where that stays readable, and without trailing zeros."""
    if value == 0:
        return "0"
    reduced = value.normalize()
    return f"{reduced:f}" if -9 <= reduced.adjusted() <= 15 else f"{reduced}"


@dataclass(frozen=True)
class Measure:
    """A kind of quantity, and the one reader of it."""

    noun: str
    example: str
    units: Mapping[str, Decimal]
    allowed: str
    """The units, as a sentence lists them."""
    usual: tuple[str, ...]
    """What somebody who wrote no unit may have meant."""
    show: Callable[[float], str]
    spoken: Callable[[str], readings.Readings] = lambda unit: ()
    """The units that another spelling of one stands for."""
    other: str = readings.OTHER_NUMBERS
    """A regular expression for what editors shall accept besides the usual spelling."""
    whole: Callable[[str], tuple[readings.Readings, ...]] = lambda text: ()
    """Texts that are more than a number and a unit, as their parts."""
    bare_from: float = math.inf
    """Numbers from here on mean the first of `usual` if they have no unit."""

    def parse(self, text: str, admits: Callable[[float], bool] = lambda number: True) -> float:
        """In base units. What has one reading is read; a reading that `admits` refuses does not count beside others.

        The sign and the size are the caller's to judge. Raises UnitError; QuestionError, if there are several readings.
        """
        match = _QUANTITY.fullmatch(text)
        is_thousand = match is not None and match[1].endswith(".000") and (match[2] == "" or match[2][0] == "/")
        if match is not None and match[2] in self.units and not is_thousand:  # of 1.000s, programs write the decimals
            value = float(Decimal(match[1]) * self.units[match[2]])
        else:
            value = float(self.only(text, admits))
        if math.isinf(value):
            raise UnitError(f"got {_shown(text)}, which is too large; must be {self.noun} such as {self.example}")
        return value

    def meanings(self, text: str) -> dict[Decimal, str]:
        """All numbers that a text may mean, each with its usual spelling."""
        text = readings.tidy(text)
        found: dict[Decimal, str] = {}
        for parts in self.whole(text.lstrip("+-")):
            each = [self.meanings(part) for part in parts]
            values = [next(iter(of)) for of in each if len(of) == 1]
            if len(values) == len(parts):
                found[sum(values, Decimal(0)) * (-1 if text[0] == "-" else 1)] = "".join(parts)
        match = _LOOSE.fullmatch(text)
        if found or match is None:
            return found
        sign, digits, exponent, unit = match.groups()
        unit = unit if unit in self.units else unit.rstrip(".")
        for number in (sign + number + (exponent or "") for number in readings.numbers(digits)):
            usual = self.usual if abs(Decimal(number)) < self.bare_from else self.usual[:1]
            for written in (unit,) if unit in self.units else self.spoken(unit) if unit else usual:
                factor, name = _FACTOR.fullmatch(written).groups()  # type: ignore[union-attr]
                amount = Decimal(number) * Decimal(factor or 1)
                found.setdefault(amount * self.units[name], (_plain(amount) if factor else number) + name)
        return found

    def usual_spelling(self, text: str, number: float) -> str:
        """Of a text that was read as this number: in its own unit, where dsim has that."""
        for spelt in (text, *(of for value, of in self.meanings(text).items() if float(value) == number)):
            if (match := _QUANTITY.fullmatch(spelt)) and match[2] in self.units and spelt == match[1] + match[2]:
                return spelt
        return self.show(number)

    def only(self, text: str, admits: Callable[[float], bool]) -> Decimal:
        """The one reading of a text. Raises UnitError."""
        found = self.meanings(text)
        fitting = [value for value in found if admits(float(value))] if len(found) > 1 else list(found)
        if len(fitting) == 1:
            return fitting[0]
        if not found:
            raise UnitError(self._mistake(text))
        match = _QUANTITY.fullmatch(text)
        why = "has no unit" if match and not match[2] and "" not in self.units else "can mean two things"
        raise QuestionError(f"got {_shown(text)}, which {why}; write {' or '.join(found.values())}")

    def _mistake(self, text: str) -> str:
        match = _QUANTITY.fullmatch(text)
        if match is None or not match[2]:
            return f"got {_shown(text)}; must be {self.noun} such as {self.example}"
        number, unit = match.groups()
        close = [name for name in self.units if name.lower() == unit.lower()]
        close = close or difflib.get_close_matches(unit if unit.isalpha() else "", self.units, 1)
        hint = f"did you mean {number}{close[0]}?" if close else f"write e.g. {self.example}"
        what = f"must be {self.noun} in {self.allowed}; {hint}"
        return f"got {_shown(text)}, with the unknown unit {_shown(unit)}; {what}"


def parse_count(text: str, admits: Callable[[float], bool] = lambda number: True) -> int:
    """A whole number, with `k`, `M` or `G` if it is large."""
    value = COUNT.only(text, lambda number: number.is_integer() and admits(number))
    if value != value.to_integral_value():
        raise UnitError(f"got {text.strip()}; must be a whole number such as 10k")
    return int(value)


def _format_drift(drift: float) -> str:
    return f"{drift * 1e6:g}ppm"


def _format_byte_rate(bytes_per_s: float) -> str:
    return f"{format_size(bytes_per_s)}/s"


_TIME = Measure(
    "a time",
    "250ms",
    DURATIONS,
    "ns, us, ms, s, min, h or d",
    ("ms", "s"),
    format_duration,
    readings.times,
    readings.OTHER_TIMES,
    whole=readings.long_times,
)
_RATE = Measure(
    "a rate",
    "400/s",
    RATES,
    "/s, /min, /h or /d (10k/s, 2M/s for large ones)",
    ("/s", "/min"),
    format_rate,
    readings.rates,
    readings.OTHER_RATES,
)
_SHARE = Measure(
    "a percentage",
    "99.9%",
    SHARES,
    "%",
    ("%", "100%"),
    format_share,
    readings.shares,
    readings.OTHER_SHARES,
    whole=readings.parts_of,
    bare_from=10,
)
_SIZE = Measure(
    "a size",
    "2kB",
    SIZES,
    "B, kB, MB, GB or TB, or in KiB, MiB, GiB or TiB",
    ("B", "kB"),
    format_size,
    readings.sizes,
    readings.OTHER_SIZES,
    bare_from=1000,
)
_BYTE_RATE = Measure(
    "a throughput",
    "500MB/s",
    BYTE_RATES,
    "B/s, kB/s, MB/s, GB/s or TB/s",
    ("MB/s", "GB/s"),
    _format_byte_rate,
    readings.byte_rates,
    readings.OTHER_DATA_RATES,
)
_BIT_RATE = Measure(
    "a bandwidth",
    "10Gbps",
    BIT_RATES,
    "bps, kbps, Mbps, Gbps or Tbps (bits; a byte has 8)",
    ("Mbps", "Gbps"),
    format_bit_rate,
    readings.bit_rates,
    readings.OTHER_DATA_RATES,
)
MEASURES: dict[str, Measure] = {
    "duration": _TIME,
    "rate": _RATE,
    "percentage": _SHARE,
    "drift": Measure("a drift", "50ppm", DRIFTS, "ppm (parts per million)", ("ppm",), _format_drift),
    "size": _SIZE,
    "byte_rate": _BYTE_RATE,
    "bit_rate": _BIT_RATE,
}
"""By the kind of parameter. Base units: seconds, per second, shares, seconds per second, bytes, bytes or bits per
second."""
parse_duration = MEASURES["duration"].parse
parse_rate = MEASURES["rate"].parse
parse_share = MEASURES["percentage"].parse
parse_size = MEASURES["size"].parse
COUNT = Measure("a number", "10k", PREFIXES, "k, M or G", ("",), "{:g}".format, readings.counts)
CORES = Measure("a number", "1.5", {"": Decimal(1)}, "cores", ("",), "{:g}".format, readings.cores)
NUMBER = Measure("a number", "1.5", {"": Decimal(1)}, "no unit", ("",), "{:g}".format)
"""Those that need no unit."""
