"""Distributions and arrival processes: read from what their classes declare (`parameters`, `forms`, `single`).

8ms                                     a constant
exponential(8ms)                        the single parameter
{lognormal: {mean: 1ms, cv: 0.3}}       the canonical form
"""

from __future__ import annotations

import math
import re
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Annotated, Any

from sim.core.distributions import DISTRIBUTIONS, Distribution, Parameter, Percentiles
from sim.core.errors import DsimError
from sim.core.parameters import Parameterized
from sim.core.readings import normalize_name
from sim.core.traffic import ARRIVALS, KEYS, Arrivals, Keys
from sim.core.units import UnitError, format_duration, format_rate, parse_duration, parse_rate
from sim.core.words import listed
from sim.model.forms.base import (
    InputProblem,
    Location,
    MistakeError,
    MistakesError,
    inside,
    not_one,
    read_each,
    show,
    unknown,
    with_version,
)
from sim.model.forms.fields import field_of, folder_in, read_by
from sim.model.forms.parameters import (
    MEASURED,
    READERS,
    Reader,
    can_read,
    example,
    is_number,
    mapping_example,
    parameters_schema,
    pattern_schema,
    quantity_pattern,
    read_parameters,
    read_value,
    value_schema,
)
from sim.model.forms.scalar import folder_of, resolve_scalar
from sim.model.forms.schemas import Schema, any_of, one_key, one_way_of, part
from sim.model.forms.spellings import note, usual_of

_CALL = re.compile(r"\s*([A-Za-z_][A-Za-z0-9_-]*)\s*(?:\((.*)\)\s*)?", re.DOTALL)

_PERCENTILE = re.compile(r"[pP][0-9][0-9._]*|[0-9.]+(?:%|th)|[mM]edian")
_SPACED = re.compile(r"\s*([A-Za-z_][A-Za-z0-9_-]*)\s+([0-9].*)", re.DOTALL)
_TIME = r"([0-9][0-9., ]*[a-zµμ]*)"
_FROM_TO = re.compile(rf"\s*{_TIME}\s*(?:\.\.|[-–…]|to)\s*{_TIME}\s*")
_TIME_ABOVE_0 = Parameter("duration", above=0.0)
_PLUS_MINUS = re.compile(rf"\s*{_TIME}\s*(?:±|\+/?-)\s*{_TIME}\s*")


@dataclass(frozen=True)
class Family:
    """A registry whose entries a scenario names."""

    noun: str
    entries: Mapping[str, type[Parameterized]]
    example: str
    lone: str | None = None
    """The entry that a lone quantity stands for."""
    nameless: type[Parameterized] | None = None
    """The entry whose parameters need no name above them."""


DISTRIBUTION = Family("distribution", DISTRIBUTIONS, "exponential(8ms)", lone="constant", nameless=Percentiles)
ARRIVAL = Family("arrival process", ARRIVALS, "poisson(400/s)")
KEY = Family("law of keys", KEYS, "zipf(100000)")


def read_declared(family: Family, value: Any, folder: Path | None) -> Any:
    """An object of the family; file names are relative to `folder`. Raises MistakeError or MistakesError."""
    if isinstance(value, str):
        return _from_text(family, value, folder)
    if family.lone and is_number(value):
        try:
            return _build_alone(family.entries[family.lone], value, folder, ())
        except MistakesError as error:
            raise MistakeError(error.found[0].text) from None
    if family.nameless and (percentiles := _percentiles(value)) is not None:
        return _build(family.nameless, percentiles, folder)
    if not isinstance(value, Mapping) or len(value) != 1:
        raise MistakeError(not_one(value, f"one {family.noun} such as {family.example}"))
    [(name, given)] = value.items()
    cls = _entry(family, name)
    if isinstance(given, Mapping) and not (cls.single and cls.parameters[cls.single].kind == "buckets"):
        with inside(name):
            return _build(cls, _with_cv(cls, given), folder)
    if cls.single is None:
        raise MistakesError([InputProblem((name,), f"got {show(given)}; must be a mapping; write {canonical(cls)}")])
    return _build_alone(cls, given, folder, (name,))


def _percentiles(value: Any) -> Mapping[str, Any] | None:
    """Those of a mapping; two may stand under `lognormal`, since that is what they give. Raises MistakeError."""
    if isinstance(value, Mapping) and len(value) == 1 and normalize_name(str(next(iter(value)))) == "lognormal":
        inner = next(iter(value.values()))
        value = inner if isinstance(inner, Mapping) and len(inner) == 2 else value
    if not isinstance(value, Mapping) or not any(_PERCENTILE.fullmatch(str(key)) for key in value):
        return None
    if mean := next((key for key in value if normalize_name(str(key)) in ("mean", "avg", "average")), None):
        raise MistakeError(
            f"got {mean} beside percentiles, from which the mean follows; write p50 instead, or remove it"
        )
    return value


def _with_cv(cls: type[Parameterized], given: Mapping[str, Any]) -> Mapping[str, Any]:
    """A standard deviation in units of time says the coefficient of variation."""
    spread = next((key for key in given if normalize_name(str(key)) in ("sd", "std", "stddev")), None)
    if spread is None or set(cls.parameters) != {"mean", "cv"} or set(given) != {"mean", spread}:
        return given
    mean, deviation = read_parameters(
        dict.fromkeys(("mean", spread), _TIME_ABOVE_0), {key: given[key] for key in ("mean", spread)}, None
    ).values()
    return {"mean": given["mean"], "cv": deviation / mean}


def canonical(cls: type[Parameterized]) -> str:
    """The entry with example values, as one writes it in full."""
    if cls.example:
        return cls.example
    return f"{{{cls.name}: {mapping_example({name: cls.parameters[name] for name in cls.forms[0].required})}}}"


def _from_text(family: Family, text: str, folder: Path | None) -> Any:
    match = _CALL.fullmatch(text) or _SPACED.fullmatch(text)
    if match is None or (match.re is _SPACED and with_version(match[1], family.entries) not in family.entries):
        if family.lone is None:
            raise MistakeError(f"got {show(text)}; must be an {family.noun}; {_ways_to_arrive(text)}")
        _refuse_spread(text)
        return _build_alone(family.entries[family.lone], text, folder, ())
    name, argument = match.groups()
    cls = _entry(family, name)
    if argument is None or not argument.strip():
        short = f"{cls.name}({example(cls.parameters[cls.single])})" if cls.single else canonical(cls)
        raise MistakeError(f"got {show(text)}, without its parameters; write e.g. {short}")
    if given := _arguments(cls, text, argument):
        found = _build(cls, given, folder)
        note(text, _written(cls, {usual_of(key): usual_of(value) for key, value in given.items()}))
        return found
    found = _build_alone(cls, resolve_scalar(argument.strip()), folder_of(text, folder), ())
    note(text, f"{cls.name}({usual_of(argument.strip())})")
    return found


def _ways_to_arrive(text: str) -> str:
    try:
        rate = format_rate(parse_rate(text))
    except UnitError:
        return "write e.g. poisson(400/s)"
    return f"write poisson({rate}) for random times, or constant({rate}) for even ones"


def _refuse_spread(text: str) -> None:
    """`1ms..5ms` and `8ms ± 2ms` do not say how likely the values are. Raises MistakeError."""
    if match := _FROM_TO.fullmatch(text):
        low, high = (
            match[1] if re.search("[A-Za-z]", match[1]) else match[1] + re.sub("[0-9., ]", "", match[2]),
            match[2],
        )
        ways = f"{{uniform: {{low: {low}, high: {high}}}}} for random times, or try several with --over"
    elif match := _PLUS_MINUS.fullmatch(text):
        try:
            mean, spread = parse_duration(match[1]), parse_duration(match[2])
        except UnitError:
            return
        low, high = format_duration(max(mean - spread, 0.0), 6), format_duration(mean + spread, 6)
        ways = f"{{uniform: {{low: {low}, high: {high}}}}} or {{normal: {{mean: {match[1]}, sd: {match[2]}}}}}"
    else:
        return
    raise MistakeError(f"got {show(text)}, which can mean two things; write {ways}")


def _arguments(cls: type[Parameterized], text: str, argument: str) -> dict[str, Any]:
    """The parameters of `normal(8ms, 2ms)` or `exponential(mean=8ms)` by name; none for a single one without its name.

    Raises MistakeError, with all readings, where the numbers may be several parameters.
    """
    pairs = [part.partition("=") for part in re.split(r"[;,](?=[\w\s-]+=)", argument)]
    parts = re.split(r";|,\s+" if re.search(r",\s", argument) else "[;,]", argument)
    if "low" in cls.parameters and len(cls.parameters) == 2 and (ends := _FROM_TO.fullmatch(argument)):
        parts = list(ends.groups())
    if all(equals and ", " not in value for _, equals, value in pairs):
        return {name.strip(): resolve_scalar(value.strip()) for name, _, value in pairs}
    if "(" in argument or (
        cls.single is not None and (len(parts) == 1 or can_read(cls.parameters, {cls.single: argument}))
    ):
        return {}
    values = [resolve_scalar(part.strip()) for part in parts]
    ways = [dict(zip(form.required, values, strict=False)) for form in cls.forms if len(form.required) == len(values)]
    ways = [way for way in ways if can_read(cls.parameters, way)]
    if not ways and set(cls.parameters) == {"mean", "cv"} and len(values) == 2 and isinstance(values[1], str):
        return dict(_with_cv(cls, {"mean": values[0], "sd": values[1]}))
    if not ways:
        written = canonical(cls)
        if re.fullmatch(r"\s*[\d.]+\s*\w+\s*", argument):
            written = re.sub(r"\bmean: [^,}]+", f"mean: {argument.strip()}", written)
        raise MistakeError(f"got {show(text)}; several parameters are written as a mapping; write {written}")
    found = [_written(cls, way) for way in ways]
    for other, changed in cls.unclear.items():
        mean, last = read_parameters(cls.parameters, ways[0], None).values()
        first, second = changed(mean, last)
        same = [values[0] if first == mean else format_duration(first, 4), f"{second:.4g}"]
        found.append(f"{_written(cls, dict(zip(ways[0], same, strict=True)))} for a {other}")
    if len(found) > 1:
        raise MistakeError(f"got {show(text)}, which can mean two things; write {listed(found, 'or')}")
    return ways[0]


def _written(cls: type[Parameterized], given: Mapping[str, Any]) -> str:
    return f"{{{cls.name}: {{{', '.join(f'{name}: {value}' for name, value in given.items())}}}}}"


def _entry(family: Family, name: str) -> type[Parameterized]:
    name = with_version(name, family.entries)
    if name not in family.entries:
        raise MistakeError(unknown(family.noun, name, family.entries, f"write e.g. {family.example}"))
    return family.entries[name]


def _build_alone(cls: type[Parameterized], value: Any, folder: Path | None, at: Location) -> Parameterized:
    """With the one value of the single parameter, which stands where the mapping of parameters could."""
    try:
        return _build(cls, {str(cls.single): value}, folder)
    except MistakesError as error:
        named = f"write e.g. {cls.single}: "
        found = [InputProblem((*at, *m.location[1:]), m.text.replace(named, "write e.g. ")) for m in error.found]
        raise MistakesError(found) from None


def _build(cls: type[Parameterized], given: Mapping[str, Any], folder: Path | None) -> Parameterized:
    values = read_parameters(cls.parameters, given, folder, canonical(cls))
    _check_names(cls, given)
    try:
        return cls.build(**values)
    except DsimError as error:
        mistake = _placed(cls, str(error))
        unit = " (the numbers are seconds)" if mistake.text.startswith("got ") else ""
        raise MistakesError([mistake._replace(text=mistake.text + unit)]) from None


def _check_names(cls: type[Parameterized], given: Mapping[str, Any]) -> None:
    if any(form.fits(given) for form in cls.forms):
        return
    missing = [name for name in cls.forms[0].required if name not in given]
    if len(cls.forms) == 1 and missing:
        what = "keys {} are" if len(missing) > 1 else "key {} is"
        raise MistakeError(f"the {what.format(listed(missing))} missing; write e.g. {canonical(cls)}")
    ways = "; or ".join(listed(form.required) for form in cls.forms)
    has = f"got {listed(given)}" if given else "got no keys"
    raise MistakeError(f"{has}; must have {ways}; write e.g. {canonical(cls)}")


def _placed(cls: type[Parameterized], text: str) -> InputProblem:
    """Take `uniform.high: ` off the sentence and make it a location."""
    head, colon, rest = text.partition(": ")
    name, _, parameter = head.partition(".")
    if not colon or name != cls.name:
        return InputProblem((), text)
    parameter = parameter.partition("[")[0]
    return InputProblem((parameter,) if parameter in cls.parameters else (), rest)


def _schema(family: Family) -> Schema:
    calls = [call for name, cls in family.entries.items() if (call := _call_pattern(name, cls))]
    lone = [quantity_pattern(_BOUND)] if family.lone else []
    short = pattern_schema(f"(?:{'|'.join(calls + lone)})", f"one {family.noun} such as {family.example}")
    nameless = [parameters_schema(family.nameless.parameters) | {"minProperties": 2}] if family.nameless else []
    return any_of(short, one_key({name: _entry_schema(cls) for name, cls in family.entries.items()}), *nameless)


def _call_pattern(name: str, cls: type[Parameterized]) -> str:
    """`exponential(8ms)`, where there is one parameter that can stand alone."""
    if cls.single is None or cls.parameters[cls.single].is_list:
        return ""
    parameter = cls.parameters[cls.single]
    inner = quantity_pattern(parameter) if parameter.kind in MEASURED else r"[^=]*[^=\s][^=]*"
    return rf"{name}\s*\(\s*{inner}\s*\)"


def _entry_schema(cls: type[Parameterized]) -> Schema:
    """All parameters, with those of one form together; or the single one alone."""
    mapping = parameters_schema(cls.parameters) | one_way_of(*cls.forms)
    return any_of(mapping, value_schema(cls.parameters[cls.single])) if cls.single else mapping


def _field(family: Family, name: str) -> Any:
    schema = part(name, lambda: _schema(family))
    return read_by(lambda value, info: read_declared(family, value, folder_in(info)), schema)


def _read_distribution(rule: Parameter, value: Any, folder: Path | None) -> Any:
    law = read_declared(DISTRIBUTION, value, folder)
    if rule.above == 0.0 and law.mean() <= 0.0:
        raise MistakeError("got a mean of 0s; must be above 0s")
    return law


_COUNT = Parameter("number", at_least=0.0)
_BUCKETS = "{0.1s: 240, 0.5s: 280, inf: 300}"


def _read_buckets(rule: Parameter, value: Any, folder: Path | None) -> tuple[tuple[float, float], ...]:
    """By rising bounds, which are seconds where they have no unit, as in Prometheus. They may stand under `counts`."""
    if isinstance(value, Mapping) and list(value) == ["counts"]:
        value = value["counts"]
    if not isinstance(value, Mapping) or len(value) < 2:
        raise MistakeError(f"got {show(value)}; must be bounds with the number of values up to each; write {_BUCKETS}")

    def read(pair: tuple[Any, Any]) -> tuple[float, float]:
        bound, count = str(pair[0]).strip(), read_value(_COUNT, pair[1])
        if bound.lower().lstrip("+.") in ("inf", "infinity"):
            return math.inf, count
        return read_value(_BOUND, f"{bound}s" if bound[-1:].isdigit() else bound), count

    counts = read_each(value, read)
    for (bound, count), (higher, more), key in zip(counts, counts[1:], [*value][1:], strict=False):
        if higher <= bound or more < count:
            text = "bounds must rise, and counts must not fall, since each has all values up to its bound"
            raise MistakesError([InputProblem((key,), f"got {show(value[key])}; {text}; write e.g. {_BUCKETS}")])
    return tuple(counts)


_BOUND = Parameter("duration", at_least=0.0)
READERS["buckets"] = Reader(
    _BUCKETS,
    _read_buckets,
    lambda rule: {"type": "object", "additionalProperties": {"type": "number", "minimum": 0}, "minProperties": 2},
)
READERS["distribution"] = Reader(
    DISTRIBUTION.example,
    _read_distribution,
    lambda rule: part("Distribution", lambda: _schema(DISTRIBUTION)),
    lambda law: format_duration(law.mean()) + ("" if law.variance() == 0.0 else " on average"),
)
DistributionField = Annotated[Distribution, *field_of(Parameter("distribution"))]
PositiveDistribution = Annotated[Distribution, *field_of(Parameter("distribution", above=0.0))]
KeysField = Annotated[Keys, *_field(KEY, "Keys")]
ArrivalsField = Annotated[Arrivals, *_field(ARRIVAL, "Arrivals")]
