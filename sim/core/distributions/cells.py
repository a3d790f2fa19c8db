"""Numbers as people and spreadsheets write them in the cells of a table: `1.043,75`, `"1,043"`, `12.5 ms`, `0:00:12`.

One column has one way to write numbers. So a cell such as `1,043`, which alone may be 1043 or 1.043, is understood by
the others. Where they do not tell, the person is asked.
"""

from __future__ import annotations

import re
from collections.abc import Sequence

from sim.core.errors import DsimError
from sim.core.units import MEASURES, UnitError

_GROUPS = re.compile("(?<=[0-9])[ \xa0\u202f'’](?=[0-9]{3}(?![0-9]))")
_NUMBER = re.compile(r"([-+−]?)((?:[0-9][0-9.,]*|[.,][0-9]+)(?:[eE][-+]?[0-9]{1,3})?)\s*(\S.*)?")
_CLOCK = re.compile(r"([0-9]+):([0-5][0-9]):([0-5][0-9](?:[.,][0-9]+)?)")
_BRACKETED = re.compile(r".*[(\[]\s*([^()\[\]]+?)\s*[)\]]\s*")
_ENDING = re.compile(
    r".+?(?:[_\s./-]|(?<=[a-z])(?=[A-Z]))"
    r"([uµμnm]?s|secs?|seconds?|(?:milli|micro|nano)s?(?:ec(?:ond)?s?)?|[kMG]i?B)",
    re.IGNORECASE,
)


class Unclear(DsimError):
    """A cell that has several meanings, or none. `cell` is its place; the text says what is allowed."""

    def __init__(self, cell: int, text: str) -> None:
        super().__init__(text)
        self.cell = cell


def header_unit(name: str, kind: str) -> float | None:
    """What the name of a column says about its numbers: `latency (ms)` and `latency_ms` are in milliseconds.

    Raises: DsimError for `(min)` and `(m)`, which may be minutes, a minimum or milliseconds.
    """
    bracketed = _BRACKETED.fullmatch(name)
    found = bracketed or _ENDING.fullmatch(name)
    if found is None:
        return None
    unit, measure = found.group(1), MEASURES[kind]
    if kind == "duration" and unit.lower() in ("m", "min"):
        raise DsimError(
            f"the header {name} may mean minutes or something else; write unit: min, ms or s in the scenario"
        )
    for spelling in (unit, unit.lower()):
        try:
            return measure.parse(f"1{spelling}")
        except UnitError:
            continue
    return None


def read_cells(cells: Sequence[str], kind: str, scale: float | None, separator: str) -> list[float]:
    """The numbers in base units. `scale` is that of bare numbers, `separator` stands between the table's cells.

    Raises: Unclear.
    """
    texts = [_GROUPS.sub("", cell.strip()) for cell in cells]
    found = [_NUMBER.fullmatch(text) for text in texts]
    are_bytes = kind == "size" and not any(match and match.group(3) for match in found)  # whole ones
    point = _decimal_sign([match.group(2) if match else "" for match in found], separator, are_bytes)
    has_units = scale is None and any(match and match.group(3) for match in found)
    values = []
    for place, (text, match) in enumerate(zip(texts, found, strict=True)):
        if clock := _CLOCK.fullmatch(text) if kind == "duration" else None:
            hours, minutes, seconds = clock.groups()
            values.append(int(hours) * 3600 + int(minutes) * 60 + float(seconds.replace(",", ".")))
            continue
        if match is None:
            raise Unclear(place, "must be a number")
        sign, digits, unit = match.groups()
        number = sign.replace("−", "-") + _plain(digits, point)
        try:
            if unit:
                values.append(MEASURES[kind].parse(number + unit))
            else:
                values.append(float(number) * (1.0 if scale is None else scale))
        except UnitError as error:
            raise Unclear(place, str(error).partition("; ")[2] or "must be a number") from None
        except ValueError:
            raise Unclear(place, "must be a number") from None
        if has_units and not unit and values[-1]:
            raise Unclear(place, "must have a unit, as other cells of the column; or write unit: in the scenario")
    return values


def _plain(digits: str, point: str) -> str:
    """With a decimal point, and without zeros at the end, which may look like thousands."""
    plain = digits.replace("," if point == "." else ".", "").replace(point, ".")
    return plain.rstrip("0").rstrip(".") if "." in plain and "e" not in plain.lower() else plain


def _decimal_sign(numbers: Sequence[str], separator: str, are_whole: bool) -> str:
    """The decimal sign of a column. Raises Unclear."""
    votes = {sign: next((i for i, text in enumerate(numbers) if _shows(text, sign)), None) for sign in ",."}
    if votes[","] is not None and votes["."] is not None:
        raise Unclear(
            max(votes.values(), key=lambda place: place or 0) or 0,
            "must have the same decimal sign as the other cells of the column",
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
    raise Unclear(unclear, f"may be {whole} or {decimal}; write {whole} or {decimal}0")


def _shows(text: str, point: str) -> bool:
    """Can only this sign be the decimal one in a number?"""
    other = "." if point == "," else ","
    if text.count(other) > 1 or (other in text and point in text):
        return text.rfind(point) > text.rfind(other) or text.count(other) > 1
    whole, sign, rest = text.partition(point)
    return bool(sign) and other not in text and text.count(point) == 1 and (len(rest) != 3 or whole in ("", "0"))
