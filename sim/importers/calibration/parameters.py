"""The values that calibration may vary. Each is an ordered list of candidates, from pessimistic to optimistic."""

import math
import re
from collections.abc import Sequence
from dataclasses import dataclass
from typing import NamedTuple

import numpy as np

from sim.scenario.variants.unknowns import Unknown

RESOLUTION = 0.01
"""Relative difference between neighbouring candidates of a continuous value."""
DERIVATIVE_STEP = 0.1
"""Approximate relative step of finite differences."""
SCALE_RANGE, SCALE_DEVIATION = 200.0, 0.8
"""The factor by which a CPU or I/O time in the scenario may be wrong at most, and the standard deviation of that
factor's logarithm in the calibration's prior."""
OPEN_END = 64.0
"""If one end of an uncertain parameter's range is "no limit", candidate values are tried up to this multiple of the
other end."""

_QUANTITY = re.compile(r"(?<![\w.@-])(\d+(?:\.\d+)?(?:e-?\d+)?) ?(%|us|µs|ms|min|s|m|[A-Za-z/]*)")
_FACTORS = {"%": 0.01, "m": 1e-3, "us": 1e-6, "µs": 1e-6, "ms": 1e-3, "s": 1.0, "min": 60.0}
_CONTINUOUS_KEYS = re.compile(r"(_scale|_share|speed|cv|factor)$")


@dataclass(frozen=True, eq=False)
class CalibrationParameter:
    """A scenario key that calibration may vary, with its candidate values. A position is an index into `values`."""

    key: str
    values: tuple[str | None, ...]
    """Candidate values in `--set` syntax. None is the file's own value, and `null` removes the key."""
    deviations: np.ndarray
    """The distance of each candidate from the file's value in standard deviations of the prior, ascending."""
    start: int
    """The index in `values` of the value that the scenario file has."""
    written: str | None
    """The value in the file, or None if the key is not set."""
    stride: int = 1
    """The number of positions over which a derivative is taken; 1 for integers and choices."""
    unknown: Unknown | None = None
    """The entry of the scenario's `unknowns:` that declares this key as uncertain, or None."""
    is_open_ended: bool = False
    """Whether the first and last candidates are only the limits of the search, and not plausible values."""

    @property
    def last_position(self) -> int:
        """The position of the most optimistic candidate."""
        return len(self.values) - 1

    def nearest_position(self, deviation: float) -> int:
        """Return the index of the candidate value whose distance from the file's value, in standard deviations of the
        prior, is closest to `deviation`."""
        return int(np.abs(self.deviations - deviation).argmin())

    def candidate_text(self, position: int) -> str:
        """Return the candidate at a position in `--set` syntax, even if it is the file's own value."""
        return self.values[position] or self.written or "null"


class _ValueTemplate(NamedTuple):
    """A value with one number that varies, such as `{threads: {workers: 4}}` or `exponential(20ms)`."""

    before: str
    unit: str
    after: str
    is_integer: bool

    def fill_in_number(self, number: float) -> str:
        in_unit = number / _FACTORS.get(self.unit, 1.0)
        is_whole = self.is_integer or self.unit == "m"
        digits = str(round(in_unit)) if is_whole else np.format_float_positional(float(f"{in_unit:.3g}"), trim="-")
        return f"{self.before}{digits}{self.unit}{self.after}"


def parameter_from_unknown(unknown: Unknown, written: str | None, default: float | None = None) -> CalibrationParameter:
    """Return the calibration parameter, with its candidate values, for an entry of `unknowns:`. `default` is the number
    that applies if the file does not set the key."""
    own = written or "null"
    ends = [unknown.pessimistic or own, own, unknown.optimistic or own]
    template, numbers = _template_and_numbers(unknown.key, ends)
    if template is None:
        return _discrete_parameter(unknown, written, ends)
    if written is None and default is not None:
        numbers = [default if text == "null" else number for text, number in zip(ends, numbers, strict=True)]
    known = [number for number in numbers if number is not None]
    first, middle, last = numbers
    if first is None or last is None:  # a number against "no limit", or against another kind of value
        if first is None or (len(set(known)) == 1 and not template.is_integer):
            return _discrete_parameter(unknown, written, ends)
        last = max(known) * OPEN_END if template.is_integer and max(known) == known[-1] else known[-1]
    ladder = _geometric_grid(first, last, middle, template.is_integer)
    if len(ladder) < 2:
        return _discrete_parameter(unknown, written, ends)
    values: list[str | None] = [template.fill_in_number(number) for number in ladder]
    logs = np.log(np.maximum(ladder, ladder[ladder > 0.0].min() * 0.9)) * (1.0 if last > first else -1.0)
    deviations = logs / (np.ptp(logs) / 2.0)
    values[0] = ends[0] if ladder[0] == first else values[0]
    if numbers[2] is None:
        values, deviations = [*values, ends[2]], np.append(deviations, deviations[-1] + 0.1)
    elif ladder[-1] == last:
        values[-1] = ends[2]
    if middle is not None:
        start = int(np.abs(ladder - middle).argmin())
    else:
        start = len(values) - 1 if ends[2] == own else len(values) // 2
    values[start] = None
    stride = max(min(round(DERIVATIVE_STEP / float(np.abs(np.diff(logs)).mean())), len(values) // 2), 1)
    return CalibrationParameter(
        unknown.key, tuple(values), deviations - deviations[start], start, written, stride, unknown
    )


def time_scale_parameter(
    key: str, written: str | None, factor: float, unknown: Unknown | None = None
) -> CalibrationParameter:
    """Return a calibration parameter with a wide range of candidate values for `cpu_scale` or `io_scale`, whose current
    value is `factor`."""
    ladder = _geometric_grid(min(factor * SCALE_RANGE, 1000.0), factor / SCALE_RANGE, factor, is_integer=False)
    return _percentage_parameter(
        key, written, ladder, factor, -np.log(ladder / factor) / SCALE_DEVIATION, unknown, True
    )


def nearest_scale_position(parameter: CalibrationParameter, text: str) -> int:
    """Return the position of the scale that is closest to a factor such as `150%` or `1.5`."""

    def factor(value: str | None) -> float:
        match = _QUANTITY.search(value or "")
        return float(match[1]) * _FACTORS.get(match[2], 1.0) if match else 1.0

    return int(np.argmin([abs(factor(value or parameter.written) - factor(text)) for value in parameter.values]))


def cpu_share_parameter(key: str, written: str | None, share: float) -> CalibrationParameter:
    """Return a calibration parameter with all candidate values for the `cpu_share` of a service whose steps currently
    spend the fraction `share` of their time on a CPU."""
    ladder = _geometric_grid(1.0, 0.0, share, is_integer=False)
    logs = -np.log(np.maximum(ladder, 0.009))
    return _percentage_parameter(key, written, ladder, share, logs / 2.0, None, False)


def _percentage_parameter(
    key: str,
    written: str | None,
    ladder: np.ndarray,
    own: float,
    deviations: np.ndarray,
    unknown: Unknown | None,
    is_open_ended: bool,
) -> CalibrationParameter:
    start, template = int(np.abs(ladder - own).argmin()), _ValueTemplate("", "%", "", is_integer=False)
    values = tuple(
        None if position == start else template.fill_in_number(number) for position, number in enumerate(ladder)
    )
    stride = round(DERIVATIVE_STEP / RESOLUTION)
    return CalibrationParameter(
        key, values, deviations - deviations[start], start, written, stride, unknown, is_open_ended
    )


def _discrete_parameter(unknown: Unknown, written: str | None, ends: Sequence[str]) -> CalibrationParameter:
    texts = list(dict.fromkeys(ends))
    start = texts.index(ends[1])
    values = tuple(None if position == start else text for position, text in enumerate(texts))
    return CalibrationParameter(unknown.key, values, 1.5 * (np.arange(len(texts)) - start), start, written, 1, unknown)


def _geometric_grid(first: float, last: float, own: float | None, is_integer: bool) -> np.ndarray:
    """Return numbers from `first` to `last` in geometric steps, among them the file's `own`."""
    numbers = [first, last] if own is None else [first, last, own]
    high = max(numbers)
    if high <= 0.0:
        return np.zeros(1)
    low = min(numbers) or (1.0 if is_integer else high / 100.0)
    steps = np.geomspace(low, high, math.ceil(math.log(high / low) / RESOLUTION) + 1)
    steps = np.round(steps) if is_integer else steps[1:-1]
    ladder = np.unique(np.concatenate([steps, numbers]))
    return ladder if last > first else ladder[::-1]


def _template_and_numbers(key: str, texts: Sequence[str]) -> tuple[_ValueTemplate | None, list[float | None]]:
    """Return the template that the texts share, and the one number in which each differs (None if it does not
    match)."""
    splits = [_QUANTITY.split(text) for text in texts]
    model = next((split for split in splits if len(split) > 1), None)
    if model is None:
        return None, []
    alike = [split if split[::3] == model[::3] else None for split in splits]
    slots = range(1, len(model), 3)
    varying = [n for n in slots if len({(split[n], split[n + 1]) for split in alike if split}) > 1] or list(slots)
    if len(varying) != 1:
        return None, []
    slot = varying[0]
    quantities = [(float(split[slot]), split[slot + 1]) for split in alike if split]
    units = {unit for _, unit in quantities}
    if len(units) > 1 and not units <= {"", *_FACTORS}:
        return None, []
    is_whole = units == {""} and all(number.is_integer() for number, _ in quantities)
    is_integer = is_whole and not _CONTINUOUS_KEYS.search(key) and max(quantities)[0] + min(quantities)[0] > 1.0
    template = _ValueTemplate("".join(model[:slot]), max(units), "".join(model[slot + 2 :]), is_integer)
    return template, [float(split[slot]) * _FACTORS.get(split[slot + 1], 1.0) if split else None for split in alike]
