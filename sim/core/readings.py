"""Interpret other tools' spellings of numbers and units, such as `1m30s`, `PT1M30S`, `900 rps`, `512Mi` or `0,5%`.

Each function returns the canonical spellings that a text may stand for: one if it is unambiguous, several if the user
must choose, and none if it is not recognized. `sim.core.units` converts them to numbers.
"""

import re
from collections.abc import Collection, Iterator, Mapping
from decimal import Decimal
from functools import cache
from itertools import pairwise

Readings = tuple[str, ...]
"""The canonical units that a unit spelled by the user may stand for, each with an optional factor in front: `min`,
`7d`."""

_TIMES = {
    "ns": "nsec nsecs nano nanos nanosecond nanoseconds",
    "us": "μs µs usec usecs micro micros microsecond microseconds",
    "ms": "msec msecs milli millis millisecond milliseconds",
    "s": "sec secs second seconds",
    "min": "m mins minute minutes",
    "h": "hr hrs hour hours",
    "d": "day days",
    "7d": "w wk wks week weeks",
    "365d": "y yr yrs year years",
}
"""Spellings of time units from Go (`time.ParseDuration`), Prometheus (`w` and `y`), Kubernetes, nginx and English."""
_A_MONTH = ("30d", "31d")
_COUNTED_NOUN = (
    r"(?:r|q|quer(?:y|ies)|(?:req|request|call|message|msg|event|job|op|operation|transaction"
    r"|user|visitor|order|hit)s?) ?"
)
_PREFIX = r"(?P<prefix>k|K|M|G|thousand|million|mio|billion)?"
_PREFIXES = {"K": "k", "thousand": "k", "million": "M", "mio": "M", "billion": "G"}
_PER = re.compile(rf"{_PREFIX} ?(?i:(?:{_COUNTED_NOUN})?(?:/|\bper |\ban? |\beach |\bevery )) ?(?P<time>[a-zµμA-Z]+)")
_PER_SHORT = re.compile(rf"{_PREFIX} ?(?i:(?:[rqt]p(?P<time>[smh]))|hz)")
_DATA = re.compile(
    r"(?P<prefix>(?i:kilo|mega|giga|tera|kibi|mebi|gibi|tebi|[kmgt]i?))??(?P<unit>(?i:bits?|bytes?|b))?"
    r"(?P<per>(?i:ps| ?/ ?s(?:ec(?:ond)?)?| per sec(?:ond)?))?"
)
_PERCENT = {
    "100%": "x × times",
    "%": "% percent percents pct per␣cent ％",
    "0.1%": "‰ permille per␣mille",
    "0.0001%": "ppm",
}
OTHER_NUMBERS = r"[0-9][0-9 .,_']*"
OTHER_TIMES = (
    rf"(?:{OTHER_NUMBERS}(?:[numµμ]?s|[mhdwy]|min|[a-z]*sec[a-z]*|mins|minutes?|hours?|hrs?|days?|weeks?) ?)+"
    r"|P[0-9DTHMSW.,]+"
)
OTHER_RATES = rf"{OTHER_NUMBERS}[kKM]? ?(?:[rqRQ][pP][sSmM]|(?:[rR]eq?[a-z]* ?|r)?(?:/|per ) ?[smhdw][a-z]*)"
OTHER_SHARES = "[0-9.,]+ ?(?:percent|‰)"
OTHER_SIZES = rf"{OTHER_NUMBERS}(?:[KMGT]i|[kKmMgGtT]?[bB]|[a-z]*bytes?)"
OTHER_DATA_RATES = rf"{OTHER_NUMBERS}[kKMGT]?i?(?:[bB]|[bB]it|[bB]ytes?)(?:/s|ps)?"
"""Regular expressions for alternative spellings of quantities that the JSON schema accepts. Rare spellings are omitted,
because the schema repeats each pattern many times."""
_SPACES = re.compile(r"\s+")
_QUOTES = "“”„‟‘’‚«»\"'"


def normalize_text(text: str) -> str:
    """Strip surrounding quotes, including typographic ones, and normalize spaces and minus signs."""
    text = _SPACES.sub(" ", text).strip()
    if len(text) > 1 and text[0] in _QUOTES and text[-1] in _QUOTES:
        text = text[1:-1].strip()
    return text.replace("−", "-")


def normalize_name(name: str) -> str:
    """Return a name in lower case, without `-`, `_` and spaces."""
    return re.sub(r"[\s_-]+", "", normalize_text(name)).lower()


def matching_names(given: str, known: Mapping[str, Collection[str]]) -> list[str]:
    """Return the known names that `given` may be a spelling of. `known` maps each name to its aliases.

    An exact alias wins over one that matches without separators: `least_conn` is nginx's, `leastconn` is HAProxy's, and
    `least-conn` may be either.
    """
    if exact := [name for name, others in known.items() if normalize_text(given) in others]:
        return exact
    bare = normalize_name(given)
    own = [name for name in known if bare in (normalize_name(name), normalize_name(name.partition("@")[0]))]
    return own[:1] or [name for name, others in known.items() if bare in map(normalize_name, others)]


def possible_number_values(digits: str) -> Readings:
    """Return the possible values of digits with separators: `1,500` is 1500 or 1.5, `1 500` is 1500.

    A comma before three zeros only makes sense in thousands. A point is the decimal point, but `1.000` may be a German
    thousand.
    """
    digits = re.sub(r"(?<=[0-9])_(?=[0-9])", "", digits)
    if grouped := re.fullmatch(r"([0-9]{1,3}(?:([ '’])[0-9]{3})(?:\2[0-9]{3})*)(?:[.,]([0-9]+))?", digits):
        return (re.sub("[ '’]", "", grouped[1]) + (f".{grouped[3]}" if grouped[3] else ""),)
    if re.fullmatch(r"[0-9]+|[0-9]*\.[0-9]*", digits) and not re.fullmatch(r"[1-9][0-9]{0,2}\.000", digits):
        return (digits,)
    for group, point in (",.", ".,"):
        thousands = rf"[1-9][0-9]{{0,2}}(?:\{group}[0-9]{{2,3}})*\{group}[0-9]{{3}}"
        if re.fullmatch(rf"{thousands}\{point}[0-9]+|{thousands}", digits) and (
            digits.count(group) > 1 or point in digits
        ):
            return (digits.replace(group, "").replace(point, "."),)
    whole, mark, part = digits.partition("," if "," in digits else ".")
    if not (mark and re.fullmatch("[0-9]*", whole) and re.fullmatch("[0-9]+", part)):
        return ()
    if len(part) != 3 or not re.fullmatch("[1-9][0-9]{0,2}", whole):
        return (f"{whole or 0}.{part}",)
    thousand, other = whole + part, f"{whole}.{part}".rstrip("0").rstrip(".")
    return (thousand,) if mark == "," and part == "000" else (thousand, other)


@cache
def _units_by_spelling(table: tuple[tuple[str, str], ...]) -> Mapping[str, str]:
    return {word.replace("␣", " "): unit for unit, words in table for word in (unit, *words.split(" "))}


def time_units(unit: str) -> Readings:
    known = _units_by_spelling(tuple(_TIMES.items()))
    if unit == "M":  # of nginx
        return ("min", "30d")
    if unit.lower() in ("mo", "month", "months"):
        return _A_MONTH
    found = known.get(unit) or known.get(unit.lower())
    return (found,) if found else ()


def rate_units(unit: str) -> Readings:
    """Return the canonical units for a rate unit such as `requests per second`, `k req/min` or `rps`."""
    if match := _PER_SHORT.fullmatch(unit):
        time = (match["time"] or "s").lower()
    elif every := re.fullmatch(r"/ ?([1-9][0-9]*) ?([a-z]+)", unit):
        return tuple(
            f"{1 / Decimal(every[1]):.20f}/{time_unit}"
            for time_unit in time_units(every[2])
            if time_unit in ("s", "min", "h", "d")
        )
    elif match := _PER.fullmatch(unit):
        time = match["time"]
    else:
        return ()
    prefix = _PREFIXES.get(match["prefix"] or "", match["prefix"] or "")
    return tuple(_rate_unit(prefix, time_unit) for time_unit in time_units(time))


def _rate_unit(prefix: str, time: str) -> str:
    """Return a supported rate unit, converting periods longer than a day or shorter than a second."""
    faster = {"ms": "k", "us": "M", "ns": "G"}
    if time in faster and not prefix:
        return f"{faster[time]}/s"
    count = Decimal(time[:-1] or 1) if time[-1] == "d" and time != "d" else Decimal(1)
    return f"{prefix}/{time}" if count == 1 else f"{1 / count:.20f}{prefix}/d"


def count_units(unit: str) -> Readings:
    """Return the canonical prefix for a count suffix such as `K` or `million`."""
    prefix = _PREFIXES.get(unit) or _PREFIXES.get(unit.lower())
    return (prefix,) if prefix else ()


def core_units(unit: str) -> Readings:
    """Return the factor for a CPU unit: Kubernetes millicores, or a word such as `cores` or `vcpu`."""
    if unit.lower() in ("core", "cores", "cpu", "cpus", "vcpu", "vcpus"):
        return ("",)
    return ("0.001",) if unit in ("m", "millicores", "millicpu") else ()


def share_units(unit: str) -> Readings:
    found = _units_by_spelling(tuple(_PERCENT.items())).get(unit.lower())
    return (found,) if found else ()


def size_units(unit: str) -> Readings:
    """Return the possible byte units for a size unit. `M` alone is 10⁶ in Kubernetes, but 2²⁰ in Docker and Java."""
    match = _DATA.fullmatch(unit)
    if match is None or match["per"] or (match["unit"] or "b").lower().startswith("bit"):
        return ()
    prefix = _prefix_of(match["prefix"] or "")
    if match["unit"] == "b" and (match["prefix"] or "").isupper():  # 2Mb: most people mean bytes, some bits
        return (f"{prefix}B", f"0.125{prefix}B")
    is_clear = match["unit"] or "i" in prefix
    return (f"{prefix}B",) if is_clear else (f"{prefix}B", f"{prefix.upper()}iB")


def bit_rate_units(unit: str) -> Readings:
    """Return the possible units in bits per second for a data rate unit. `mb/s` may mean bits or bytes."""
    return tuple(
        f"{prefix}bps"
        if not is_bytes
        else f"8{prefix}bps"
        if "i" not in prefix
        else f"{_bits_per_binary_unit(prefix)}bps"
        for prefix, is_bytes in _data_rates(unit)
    )


def byte_rate_units(unit: str) -> Readings:
    """Return the possible units in bytes per second for a data rate unit."""
    return tuple(f"{prefix}B/s" if is_bytes else f"0.125{prefix}B/s" for prefix, is_bytes in _data_rates(unit))


def _data_rates(unit: str) -> Iterator[tuple[str, bool]]:
    """Yield each possible reading of a data rate unit as (prefix, whether it is in bytes)."""
    match = _DATA.fullmatch(unit)
    if match is None or not (match["unit"] or match["prefix"]):
        return
    prefix, symbol, per = _prefix_of(match["prefix"] or ""), match["unit"] or "b", match["per"] or ""
    if len(symbol) > 1:
        if per or symbol.lower().startswith("bit"):
            yield prefix, symbol.lower().startswith("byte")
        return
    if not per and not (match["prefix"] or "").isupper():
        return
    is_ambiguous = prefix and (not per if symbol == "B" else "/" in per and unit == unit.lower())
    is_ambiguous = is_ambiguous or (symbol == "B" and per == "PS")
    if symbol == "b" or is_ambiguous:
        yield prefix, False
    if symbol == "B" or is_ambiguous:
        yield prefix, True


def _bits_per_binary_unit(prefix: str) -> Decimal:
    return Decimal(8) * Decimal(1024) ** ("KMGT".index(prefix[0].upper()) + 1)


def _prefix_of(text: str) -> str:
    """Return the canonical prefix: `K`, `mega` and `gibi` give `k`, `M` and `Gi`."""
    short = text[:1].upper() + (
        "i" if (text[1:2].lower() == "i" and len(text) == 2) or text[2:4].lower() == "bi" else ""
    )
    return "k" if short == "K" else short


# Whole texts --------------------------------------------------------------------------------------------------------

_PART = re.compile(r"([0-9]+(?:[.,][0-9]+)?) ?([A-Za-zµμ]+)(?: ?(?:,|and) | ?)")
_ISO = re.compile(
    r"P(?:0Y)?(?:0M)?(?:(?P<w>[0-9.,]+)W)?(?:(?P<d>[0-9.,]+)D)?"
    r"(?:T(?=[0-9])(?:(?P<h>[0-9.,]+)H)?(?:(?P<min>[0-9.,]+)M)?(?:(?P<s>[0-9.,]+)S)?)?",
    re.IGNORECASE,
)
_CLOCK = re.compile(r"([0-9]{1,3}):([0-5][0-9])(?::([0-5][0-9](?:[.,][0-9]+)?)|([.,][0-9]+))?")
_HOURS = re.compile(r"([0-9]{1,3}) ?[hH] ?([0-5][0-9])")
_ORDER = tuple(_TIMES)
_FRACTION = re.compile(r"([0-9]+) ?(?:in|of|out of|/) ?([1-9][0-9 ,]*)")


def compound_durations(text: str) -> tuple[tuple[str, ...], ...]:
    """Split a compound duration such as `1m30s`, `PT1M30S` or `1:30` into its parts, once for each possible reading."""
    if iso := _ISO.fullmatch(text):
        parts = [f"{number.replace(',', '.')}{unit}" for unit, number in iso.groupdict().items() if number]
        return (tuple(parts),) if parts else ()
    if clock := _CLOCK.fullmatch(text):
        first, second, third, tenths = clock.groups()
        if third or tenths:
            units = ("h", "min", "s") if third else ("min", "s")
            second += (tenths or "").replace(",", ".")
            return (tuple(f"{n.replace(',', '.')}{u}" for n, u in zip((first, second, third), units, strict=False)),)
        return ((f"{first}m", f"{second}s"), (f"{first}h", f"{second}m"))
    if hours := _HOURS.fullmatch(text):
        return ((f"{hours[1]}h", f"{hours[2]}m"),)
    found = _PART.findall(text)
    is_whole = "".join(match.group() for match in _PART.finditer(text)) == text
    ranks = [
        _ORDER.index(candidates[0]) if (candidates := time_units(unit)) and candidates[0] in _ORDER else 0
        for _, unit in found
    ]
    is_falling = len(ranks) > 1 and all(later < earlier for earlier, later in pairwise(ranks))
    return (tuple(f"{number.replace(',', '.')}{unit}" for number, unit in found),) if is_whole and is_falling else ()


def fraction_as_percentage(text: str) -> tuple[tuple[str, ...], ...]:
    """Return the percentage for a fraction such as `1 in 1000` or `1/3`."""
    match = _FRACTION.fullmatch(text)
    whole = possible_number_values(match[2].strip()) if match else ()
    return ((f"{Decimal(match[1]) * 100 / Decimal(whole[0])}%",),) if match and len(whole) == 1 else ()
