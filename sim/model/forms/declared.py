"""Read distributions and arrival processes, using their classes' declarations (`parameters`, `forms`, `single`).

8ms                                     a constant
exponential(8ms)                        the single parameter
{lognormal: {mean: 1ms, cv: 0.3}}       the canonical form
"""

import math
import re
from collections.abc import Mapping
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Annotated, Any

from pydantic import ValidationInfo

from sim.core.distributions import DISTRIBUTIONS, Constant, Distribution, Parameter, Percentiles
from sim.core.errors import DsimError, InputProblem, Location
from sim.core.parameters import Parameterized
from sim.core.readings import normalize_name
from sim.core.traffic import ARRIVALS, KEYS, Arrivals, Keys
from sim.core.units import UnitError, format_duration, format_rate, parse_duration, parse_rate
from sim.core.words import listed
from sim.model.forms.base import (
    MistakeError,
    MistakesError,
    inside,
    not_one_kind_message,
    read_each,
    resolve_name,
    show,
    unknown,
)
from sim.model.forms.fields import custom_parser_metadata, parameter_field, scenario_folder
from sim.model.forms.number_schemas import MEASURED, pattern_schema, quantity_pattern
from sim.model.forms.parameters import (
    ARE_PLAIN,
    ARE_SIZES,
    READERS,
    ValueReader,
    can_read,
    example_value,
    is_number,
    mapping_example,
    parameters_schema,
    read_parameters,
    read_value,
    value_schema,
)
from sim.model.forms.scalar import base_folder_of_text, resolve_scalar
from sim.model.forms.schemas import Schema, any_of, exactly_one_key_set_rule, one_key_schema, shared_schema
from sim.model.forms.spellings import canonical_spelling, record_spelling

_CALL = re.compile(r"\s*([A-Za-z_][A-Za-z0-9_-]*)\s*(?:\((.*)\)\s*)?", re.DOTALL)

_PERCENTILE = re.compile(r"[pP][0-9][0-9._]*|[0-9.]+(?:%|th)|[mM]edian")
_SPACED = re.compile(r"\s*([A-Za-z_][A-Za-z0-9_-]*)\s+([0-9].*)", re.DOTALL)
_TIME = r"([0-9][0-9., ]*[a-zµμ]*)"
_FROM_TO = re.compile(rf"\s*{_TIME}\s*(?:\.\.|(?<![0-9.][eE])-|[–…]|to)\s*{_TIME}\s*")
_TIME_ABOVE_0 = Parameter("duration", above=0.0)
_PLUS_MINUS = re.compile(rf"\s*{_TIME}\s*(?:±|\+/?-)\s*{_TIME}\s*")


@dataclass(frozen=True)
class ClassFamily:
    """A registry of classes that scenarios select by name, such as the distributions."""

    noun: str
    entries: Mapping[str, type[Parameterized]]
    example: str
    lone: str | None = None
    """Name of the class to use when a scenario gives only a quantity, such as `8ms` for a constant distribution."""
    nameless: type[Parameterized] | None = None
    """The class to use when a scenario gives a mapping of parameters without a class name."""


DISTRIBUTION = ClassFamily("distribution", DISTRIBUTIONS, "exponential(8ms)", lone="constant", nameless=Percentiles)
ARRIVAL = ClassFamily("arrival process", ARRIVALS, "poisson(400/s)")
KEY = ClassFamily("key distribution", KEYS, "zipf(100000)")


def read_parameterized(family: ClassFamily, value: Any, folder: Path | None) -> Any:
    """Parse a scenario value into an instance of one of the classes in `family`, such as a distribution. File names are
    relative to `folder`. Raise MistakeError or MistakesError if the value is invalid."""
    if isinstance(value, str):
        return _read_short_form(family, value, folder)
    if family.lone and is_number(value):
        try:
            return _build_from_single_value(family.entries[family.lone], value, folder, ())
        except MistakesError as error:
            raise MistakeError(error.found[0].text) from None
    if family.nameless and (percentiles := _find_percentiles(value)) is not None:
        return _build(family.nameless, percentiles, folder)
    if not isinstance(value, Mapping) or len(value) != 1:
        raise MistakeError(not_one_kind_message(value, f"one {family.noun} such as {family.example}"))
    [(name, given)] = value.items()
    cls = _look_up_class(family, name)
    if isinstance(given, Mapping) and not (cls.single and cls.parameters[cls.single].kind == "buckets"):
        with inside(name):
            return _build(cls, _convert_sd_to_cv(cls, given), folder)
    if cls.single is None:
        raise MistakesError(
            [InputProblem((name,), f"got {show(given)}; must be a mapping; write {canonical_example(cls)}")]
        )
    return _build_from_single_value(cls, given, folder, (name,))


def _find_percentiles(value: Any) -> Mapping[str, Any] | None:
    """Return the percentiles with which a scenario value defines a distribution, or None if it has none. Two
    percentiles may also be nested under `lognormal`."""
    if isinstance(value, Mapping) and len(value) == 1 and normalize_name(str(next(iter(value)))) == "lognormal":
        inner = next(iter(value.values()))
        value = inner if isinstance(inner, Mapping) and len(inner) == 2 else value
    if not isinstance(value, Mapping) or not any(_PERCENTILE.fullmatch(str(key)) for key in value):
        return None
    if mean := next((key for key in value if normalize_name(str(key)) in ("mean", "avg", "average")), None):
        raise MistakeError(
            f"got {mean} together with percentiles, which determine the mean; write p50 instead, or remove it"
        )
    return value


def _convert_sd_to_cv(cls: type[Parameterized], given: Mapping[str, Any]) -> Mapping[str, Any]:
    """Replace a standard deviation, given as a time, with the equivalent coefficient of variation."""
    spread = next((key for key in given if normalize_name(str(key)) in ("sd", "std", "stddev")), None)
    if spread is None or set(cls.parameters) != {"mean", "cv"} or set(given) != {"mean", spread}:
        return given
    rule = Parameter("quantity", above=0.0) if ARE_PLAIN.get() or ARE_SIZES.get() else _TIME_ABOVE_0
    mean, deviation = read_parameters(
        dict.fromkeys(("mean", spread), rule), {key: given[key] for key in ("mean", spread)}, None
    ).values()
    return {"mean": given["mean"], "cv": deviation / mean}


def canonical_example(cls: type[Parameterized]) -> str:
    """Return an example of a class in full scenario syntax."""
    if cls.example:
        return cls.example
    return f"{{{cls.name}: {mapping_example({name: cls.parameters[name] for name in cls.forms[0].required})}}}"


def _read_short_form(family: ClassFamily, text: str, folder: Path | None) -> Any:
    match = _CALL.fullmatch(text) or _SPACED.fullmatch(text)
    if match is None or (match.re is _SPACED and resolve_name(match[1], family.entries) not in family.entries):
        if family.lone is None:
            raise MistakeError(f"got {show(text)}; must be an {family.noun}; {_arrival_advice(text)}")
        _reject_ambiguous_range(text)
        return _build_from_single_value(family.entries[family.lone], text, folder, ())
    name, argument = match.groups()
    cls = _look_up_class(family, name)
    if argument is None or not argument.strip():
        short = f"{cls.name}({example_value(cls.parameters[cls.single])})" if cls.single else canonical_example(cls)
        raise MistakeError(f"got {show(text)}, without its parameters; write e.g. {short}")
    if given := _parse_arguments(cls, text, argument):
        found = _build(cls, given, folder)
        record_spelling(
            text,
            _format_mapping(cls, {canonical_spelling(key): canonical_spelling(value) for key, value in given.items()}),
        )
        return found
    found = _build_from_single_value(cls, resolve_scalar(argument.strip()), base_folder_of_text(text, folder), ())
    record_spelling(text, f"{cls.name}({canonical_spelling(argument.strip())})")
    return found


def _arrival_advice(text: str) -> str:
    try:
        rate = format_rate(parse_rate(text))
    except UnitError:
        return "write e.g. poisson(400/s)"
    return f"write poisson({rate}) for random times, or constant({rate}) for even ones"


def _reject_ambiguous_range(text: str) -> None:
    """Raise MistakeError for `1ms..5ms` or `8ms ± 2ms`, which do not specify a distribution."""
    if match := _FROM_TO.fullmatch(text):
        low, high = (
            match[1] if re.search("[A-Za-z]", match[1]) else match[1] + re.sub("[0-9., ]", "", match[2]),
            match[2],
        )
        options = f"{{uniform: {{low: {low}, high: {high}}}}} for random times, or try several with --over"
    elif match := _PLUS_MINUS.fullmatch(text):
        try:
            mean, spread = parse_duration(match[1]), parse_duration(match[2])
        except UnitError:
            return
        low, high = format_duration(max(mean - spread, 0.0), 6), format_duration(mean + spread, 6)
        options = f"{{uniform: {{low: {low}, high: {high}}}}} or {{normal: {{mean: {match[1]}, sd: {match[2]}}}}}"
    else:
        return
    raise MistakeError(f"got {show(text)}, which is ambiguous; write {options}")


def _parse_arguments(cls: type[Parameterized], text: str, argument: str) -> dict[str, Any]:
    """Return the named parameters of `normal(8ms, 2ms)` or `exponential(mean=8ms)`; empty for one positional argument.

    Raise MistakeError, listing all readings, if the arguments are ambiguous.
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
    options = [
        dict(zip(form.required, values, strict=False)) for form in cls.forms if len(form.required) == len(values)
    ]
    options = [option for option in options if can_read(cls.parameters, option)]
    if not options and set(cls.parameters) == {"mean", "cv"} and len(values) == 2 and isinstance(values[1], str):
        return dict(_convert_sd_to_cv(cls, {"mean": values[0], "sd": values[1]}))
    if not options:
        written = canonical_example(cls)
        if re.fullmatch(r"\s*[\d.]+\s*\w+\s*", argument):
            written = re.sub(r"\bmean: [^,}]+", f"mean: {argument.strip()}", written)
        raise MistakeError(f"got {show(text)}; several parameters are written as a mapping; write {written}")
    found = [_format_mapping(cls, option) for option in options]
    for other, changed in cls.unclear.items():
        mean, last = read_parameters(cls.parameters, options[0], None).values()
        first, second = changed(mean, last)
        same = [values[0] if first == mean else format_duration(first, 4), f"{second:.4g}"]
        found.append(f"{_format_mapping(cls, dict(zip(options[0], same, strict=True)))} for a {other}")
    if len(found) > 1:
        raise MistakeError(f"got {show(text)}, which is ambiguous; write {listed(found, 'or')}")
    return options[0]


def _format_mapping(cls: type[Parameterized], given: Mapping[str, Any]) -> str:
    return f"{{{cls.name}: {{{', '.join(f'{name}: {value}' for name, value in given.items())}}}}}"


def _look_up_class(family: ClassFamily, name: str) -> type[Parameterized]:
    name = resolve_name(name, family.entries)
    if name not in family.entries:
        raise MistakeError(unknown(family.noun, name, family.entries, f"write e.g. {family.example}"))
    return family.entries[name]


def _build_from_single_value(cls: type[Parameterized], value: Any, folder: Path | None, at: Location) -> Parameterized:
    """Build a distribution or arrival process from a bare value, which sets the class's main (`single`) parameter."""
    try:
        return _build(cls, {str(cls.single): value}, folder)
    except MistakesError as error:
        named = f"write e.g. {cls.single}: "
        found = [InputProblem((*at, *m.location[1:]), m.text.replace(named, "write e.g. ")) for m in error.found]
        raise MistakesError(found) from None


def _build(cls: type[Parameterized], given: Mapping[str, Any], folder: Path | None) -> Parameterized:
    values = read_parameters(cls.parameters, given, folder, canonical_example(cls))
    _check_names(cls, given)
    try:
        return cls.build(**values)
    except DsimError as error:
        problem = _locate_error(cls, str(error))
        lacks_unit = problem.text.startswith("got ") and not re.match(r"got [\d.,]+ ?[a-zµ]+;", problem.text)
        units = "bytes" if ARE_SIZES.get() else "seconds"
        unit = f" (the numbers are {units})" if lacks_unit and not ARE_PLAIN.get() else ""
        raise MistakesError([problem._replace(text=problem.text + unit)]) from None


def _check_names(cls: type[Parameterized], given: Mapping[str, Any]) -> None:
    if any(form.accepts_parameters(given) for form in cls.forms):
        return
    missing = [name for name in cls.forms[0].required if name not in given]
    if len(cls.forms) == 1 and missing:
        template = "keys {} are" if len(missing) > 1 else "key {} is"
        raise MistakeError(f"the {template.format(listed(missing))} missing; write e.g. {canonical_example(cls)}")
    options = "; or ".join(listed(form.required) for form in cls.forms)
    has = f"got {listed(given)}" if given else "got no keys"
    raise MistakeError(f"{has}; must have {options}; write e.g. {canonical_example(cls)}")


def _locate_error(cls: type[Parameterized], text: str) -> InputProblem:
    """Convert an error message with a prefix such as `uniform.high: ` into an InputProblem located at that key."""
    head, colon, rest = text.partition(": ")
    name, _, parameter = head.partition(".")
    if not colon or name != cls.name:
        return InputProblem((), text)
    parameter = parameter.partition("[")[0]
    return InputProblem((parameter,) if parameter in cls.parameters else (), rest)


def _family_schema(family: ClassFamily) -> Schema:
    calls = [call for name, cls in family.entries.items() if (call := _call_pattern(name, cls))]
    lone = [quantity_pattern(_BOUND)] if family.lone else []
    short = pattern_schema(f"(?:{'|'.join(calls + lone)})", f"one {family.noun} such as {family.example}")
    nameless = [parameters_schema(family.nameless.parameters) | {"minProperties": 2}] if family.nameless else []
    return any_of(short, one_key_schema({name: _entry_schema(cls) for name, cls in family.entries.items()}), *nameless)


def _call_pattern(name: str, cls: type[Parameterized]) -> str:
    """Return the regular expression for the short form `exponential(8ms)`, or an empty string if the class has none."""
    if cls.single is None or cls.parameters[cls.single].is_list:
        return ""
    parameter = cls.parameters[cls.single]
    inner = quantity_pattern(parameter) if parameter.kind in MEASURED else r"[^=]*[^=\s][^=]*"
    return rf"{name}\s*\(\s*{inner}\s*\)"


def _entry_schema(cls: type[Parameterized]) -> Schema:
    """Return the JSON schema of a distribution or arrival process class: a mapping with one of its accepted sets of
    parameters, or a bare value for its main (`single`) parameter."""
    mapping = parameters_schema(cls.parameters) | exactly_one_key_set_rule(*cls.forms)
    return any_of(mapping, value_schema(cls.parameters[cls.single])) if cls.single else mapping


def _family_field(family: ClassFamily, name: str) -> Any:
    schema = shared_schema(name, lambda: _family_schema(family))
    return custom_parser_metadata(lambda value, info: read_parameterized(family, value, scenario_folder(info)), schema)


def _read_distribution(rule: Parameter, value: Any, folder: Path | None) -> Any:
    distribution = read_parameterized(DISTRIBUTION, value, folder)
    if rule.above == 0.0 and distribution.mean() <= 0.0:
        raise MistakeError("got a mean of 0s; must be above 0s")
    return distribution


def _read_mean_interval(value: Any, info: ValidationInfo) -> Distribution:
    """Read the time between random events. A plain time is their mean interval, as the name MTBF says."""
    folder = scenario_folder(info)
    distribution: Distribution = read_value(_POSITIVE_DISTRIBUTION, value, folder)
    if isinstance(distribution, Constant):
        distribution = read_parameterized(replace(DISTRIBUTION, lone="exponential"), value, folder)
    return distribution


_POSITIVE_DISTRIBUTION = Parameter("distribution", above=0.0)
_COUNT = Parameter("number", at_least=0.0)
_BUCKETS = "{0.1s: 240, 0.5s: 280, inf: 300}"


def _read_buckets(rule: Parameter, value: Any, folder: Path | None) -> tuple[tuple[float, float], ...]:
    """Read histogram buckets, optionally under `counts`. Bounds must rise, and are seconds by default, as in
    Prometheus."""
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
            text = "bucket bounds must rise, and counts must not fall, because the histogram is cumulative"
            raise MistakesError([InputProblem((key,), f"got {show(value[key])}; {text}; write e.g. {_BUCKETS}")])
    return tuple(counts)


_BOUND = Parameter("duration", at_least=0.0)
READERS["buckets"] = ValueReader(
    _BUCKETS,
    _read_buckets,
    lambda rule: {"type": "object", "additionalProperties": {"type": "number", "minimum": 0}, "minProperties": 2},
)
READERS["distribution"] = DISTRIBUTION_READER = ValueReader(
    DISTRIBUTION.example,
    _read_distribution,
    lambda rule: shared_schema("Distribution", lambda: _family_schema(DISTRIBUTION)),
    lambda distribution: (
        format_duration(distribution.mean()) + ("" if distribution.variance() == 0.0 else " on average")
    ),
)
DistributionField = Annotated[Distribution, *parameter_field(Parameter("distribution"))]
PositiveDistribution = Annotated[Distribution, *parameter_field(_POSITIVE_DISTRIBUTION)]
MeanInterval = Annotated[
    Distribution, *custom_parser_metadata(_read_mean_interval, value_schema(_POSITIVE_DISTRIBUTION))
]
KeysField = Annotated[Keys, *_family_field(KEY, "Keys")]
ArrivalsField = Annotated[Arrivals, *_family_field(ARRIVAL, "Arrivals")]
