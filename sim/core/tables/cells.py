"""Parse numbers in table cells as users and spreadsheets write them: `1.043,75`, `"1,043"`, `12.5 ms`, `PT30M`.

A column uses one number format. An ambiguous cell such as `1,043` (1043 or 1.043) is therefore resolved by the other
cells. If they do not resolve it, an error asks the user.
"""

import re
from collections.abc import Sequence

from sim.core.errors import DsimError
from sim.core.time_texts import formatted_duration_s, is_formatted_duration
from sim.core.units import MEASURES, UnitError

_GROUPS = re.compile("(?<=[0-9])[ \xa0\u202f'’](?=[0-9]{3}(?![0-9]))")
_NUMBER = re.compile(r"([-+−]?)((?:[0-9][0-9.,]*|[.,][0-9]+)(?:[eE][-+]?[0-9]{1,3})?)\s*(\S.*)?")
_CLOCK = re.compile(r"([0-9]+):([0-5][0-9]):([0-5][0-9](?:[.,][0-9]+)?)")
_BRACKETED = re.compile(r".*[(\[]\s*([^()\[\]]+?)\s*[)\]]\s*")
_UNIT_SUFFIX = re.compile(
    r"(?:.*?[_\s./-]|.*?(?-i:[a-z](?=[A-Z]))|.*?(?:time|latency|duration|delay|elapsed|rtt|stamp|size|p[0-9]+)(?!s$))??"
    r"([uµμnm]?s|m?secs?|seconds?|(?:milli|micro|nano)s?(?:ec(?:ond)?s?)?|mins|minutes|h|hrs?|hours|days|[kMG]i?B)",
    re.IGNORECASE,
)
"""A unit that is a whole name or its last word. The end of a word such as `durations` or `length` is not a unit."""


class CellError(DsimError):
    """A cell that is invalid or ambiguous. `cell` is its index, and the message says what is allowed."""

    def __init__(self, cell: int, text: str) -> None:
        super().__init__(text)
        self.cell = cell


def header_unit(name: str, kind: str) -> float | None:
    """Return the unit in a column's name, in base units, or None: `latency (ms)`, `latency_ms` and `ms` give 0.001.

    Raises: DsimError for `(min)` and `(m)`, which may be minutes, a minimum or milliseconds.
    """
    bracketed = _BRACKETED.fullmatch(name)
    found = bracketed or _UNIT_SUFFIX.fullmatch(name)
    if found is None:
        return None
    unit, measure = found.group(1), MEASURES[kind]
    if kind == "duration" and unit.lower() in ("m", "min"):
        raise DsimError(f"the unit of the column header {name} is ambiguous; write unit: min, ms or s in the scenario")
    for spelling in (unit, unit.lower()):
        try:
            return measure.parse(f"1{spelling}")
        except UnitError:
            continue
    return None


def read_cells(cells: Sequence[str], kind: str, scale: float | None, separator: str) -> list[float]:
    """Parse cells and return their values in base units. Raise CellError for an invalid or ambiguous cell.

    `scale` is the unit of bare numbers, and `separator` is the table's cell separator. Cells of the kind `count` have
    no unit, and are expected to be whole, so `1,200` is not ambiguous.
    """
    texts = [_GROUPS.sub("", cell.strip()) for cell in cells]
    found = [_NUMBER.fullmatch(text) for text in texts]
    are_bytes = kind == "size" and not any(match and match.group(3) for match in found)  # whole ones
    numbers = [match.group(2) if match else "" for match in found]
    are_counts = kind == "count" and not (separator == ";" and any("," in number for number in numbers))
    point = _detect_decimal_separator(numbers, separator, are_bytes or are_counts)
    are_formatted = [kind == "duration" and is_formatted_duration(text) for text in texts]
    has_units = scale is None and (any(are_formatted) or any(match and match.group(3) for match in found))
    values = []
    for index, (text, match) in enumerate(zip(texts, found, strict=True)):
        if clock := _CLOCK.fullmatch(text) if kind == "duration" else None:
            hours, minutes, seconds = clock.groups()
            values.append(int(hours) * 3600 + int(minutes) * 60 + float(seconds.replace(",", ".")))
            continue
        if are_formatted[index]:
            try:
                values.append(formatted_duration_s(text))
            except ValueError as error:
                raise CellError(index, str(error)) from None
            continue
        if match is None:
            raise CellError(index, "must be a number")
        sign, digits, unit = match.groups()
        number = sign.replace("−", "-") + _normalize_digits(digits, point)
        try:
            if unit:
                values.append(MEASURES[kind].parse(number + unit))
            else:
                values.append(float(number) * (1.0 if scale is None else scale))
        except UnitError as error:
            raise CellError(index, str(error).partition("; ")[2] or "must be a number") from None
        except ValueError:
            raise CellError(index, "must be a number") from None
        if has_units and not unit and values[-1]:
            raise CellError(index, "must have a unit, as other cells of the column; or write unit: in the scenario")
    return values


def _normalize_digits(digits: str, point: str) -> str:
    """Rewrite digits with a decimal point and no trailing zeros, which could look like a thousands group."""
    plain = digits.replace("," if point == "." else ".", "").replace(point, ".")
    return plain.rstrip("0").rstrip(".") if "." in plain and "e" not in plain.lower() else plain


def _detect_decimal_separator(numbers: Sequence[str], separator: str, are_whole: bool) -> str:
    """Return a column's decimal separator. Raise CellError if it is ambiguous or inconsistent."""
    votes = {
        sign: next((i for i, text in enumerate(numbers) if _is_only_possible_decimal_separator(text, sign)), None)
        for sign in ",."
    }
    if votes[","] is not None and votes["."] is not None:
        raise CellError(
            max(votes.values(), key=lambda index: index or 0) or 0,
            "must have the same decimal separator as the other cells of the column",
        )
    if votes[","] is not None or votes["."] is not None:
        return "," if votes["."] is None else "."
    unclear = next((i for i, text in enumerate(numbers) if "," in text or (separator == ";" and "." in text)), None)
    if unclear is None:
        return "."
    text = numbers[unclear]
    if are_whole:
        return "." if "," in text else ","
    if separator == ";" and "," in text:  # spreadsheets separate by ; where the comma is the decimal sign
        return ","
    whole, decimal = re.sub("[.,]", "", text), text.replace(",", ".")
    raise CellError(unclear, f"may be {whole} or {decimal}; write {whole} or {decimal}0")


def _is_only_possible_decimal_separator(text: str, point: str) -> bool:
    """Return whether `point` is the only possible decimal separator of a number."""
    other = "." if point == "," else ","
    if text.count(other) > 1 or (other in text and point in text):
        return text.rfind(point) > text.rfind(other) or text.count(other) > 1
    whole, sign, rest = text.partition(point)
    return bool(sign) and other not in text and text.count(point) == 1 and (len(rest) != 3 or whole in ("", "0"))
