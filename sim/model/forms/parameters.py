"""Parsers, error messages and JSON schemas for the values of declared parameters (`sim.core.parameters.Parameter`).

Errors use the same units as the input. The field types in `sim.model.forms.fields` are built on these parameters.
"""

import math
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, MutableMapping
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import replace
from pathlib import Path
from typing import Any, NamedTuple

from sim.core.distributions import Parameter
from sim.core.errors import DsimError, InputProblem
from sim.core.parameters import format_plain_limit, words
from sim.core.readings import normalize_text, time_units
from sim.core.units import (
    CORES,
    DURATIONS,
    MEASURES,
    NUMBER,
    AmbiguousQuantityError,
    UnitError,
    format_size,
    parse_count,
)
from sim.core.words import listed
from sim.model import CONNECT_TIMEOUT, RETRIED
from sim.model.forms.base import (
    MistakeError,
    MistakesError,
    aliases_of,
    read_each,
    rename_keys,
    resolve_name,
    show,
    suggestion,
)
from sim.model.forms.named_files import resolve_allowed_file
from sim.model.forms.number_schemas import (
    LARGEST_COUNT,
    LARGEST_NUMBER,
    cores_schema,
    integer_schema,
    number_schema,
    pattern_schema,
    quantity_pattern,
    ratio_schema,
)
from sim.model.forms.schemas import ALSO, DEFAULTS, Schema, any_of, choices_schema, list_schema
from sim.model.forms.spellings import is_recording_spellings, means_disabled, record_spelling

_ALPHABETIC = "A-Za-z_À-ÖØ-öø-\u1fff\u3040-\ud7ff"
IDENTIFIER = re.compile(f"(?:[0-9][0-9_-]*)?[{_ALPHABETIC}][{_ALPHABETIC}0-9-]*")
"""Pattern of a name: letters of any script, digits, `-` and `_`, with at least one letter."""
LONGEST_TIME_S = 1e9


class ValueReader(NamedTuple):
    """Parser, schema, example and formatter for one kind of parameter value."""

    example: str
    read: Callable[[Parameter, Any, Path | None], Any]
    schema: Callable[[Parameter], Schema]
    show: Callable[[Any], str] = show
    """Function that formats a default value in scenario syntax."""


def read_parameters(
    parameters: Mapping[str, Parameter], given: Mapping[str, Any], folder: Path | None, written: str = ""
) -> dict[str, Any]:
    """Validate a scenario mapping against declared parameters, and return the parsed values. `written` is a full
    example for error messages.

    Raise MistakesError with every unknown key and invalid value.
    """
    values: dict[str, Any] = {}
    found: list[InputProblem] = []
    if any(name not in parameters for name in given):
        _add_millisecond_units(parameters, given)
        rename_keys(given, aliases_of(parameters))
    for name, value in given.items():
        if name not in parameters:
            advice = f"write {written}" if written else "remove it or correct its name"
            inner = [f"{outer}.{name}" for outer, rule in parameters.items() if name in rule.item and not rule.is_list]
            hint = f"; did you mean {inner[0]}?" if inner else suggestion(name, parameters) or f"; {advice}"
            allowed = ", ".join(parameters) or "none"
            found.append(InputProblem((name,), f"unknown key {show(name)}; allowed here: {allowed}{hint}"))
            continue
        if (needs := parameters[name].needs) and needs not in given:
            text = f"there is no {needs}; add it, or remove this key"
            found.append(InputProblem((name,), text, is_idle=True))
        try:
            values[name] = read_value(parameters[name], value, folder)
        except MistakeError as error:
            sample = example_value(parameters[name])
            found.append(InputProblem((name,), error.with_example(name, sample), sample))
        except MistakesError as error:
            found += [problem.nested_under(name) for problem in error.found]
    if found:
        raise MistakesError(found)
    return values


def _add_millisecond_units(parameters: Mapping[str, Parameter], given: Mapping[str, Any]) -> None:
    """Append `ms`, in place, to numbers whose key is an alias that includes the unit, such as `linger.ms: 5`."""
    names = {name for rule in parameters.values() for name in rule.also if name.endswith(".ms")}
    for key, value in list(given.items()):
        if key in names and isinstance(given, MutableMapping) and re.fullmatch(r"[0-9.]+|-1", str(value)):
            given[key] = "none" if str(value) == "-1" else f"{value}ms"


def read_value(rule: Parameter, value: Any, folder: Path | None = None) -> Any:
    """Parse one value and return it in base units. Raise MistakeError or MistakesError."""
    if rule.words and isinstance(value, str) and (word := resolve_name(value, rule.words)) in rule.words:
        return rule.words[word]
    if "none" in rule.words and means_disabled(
        value, or_endless=rule.kind == "duration" and rule.words["none"] is None
    ):
        return rule.words["none"]
    if rule.is_list:
        if not isinstance(value, list) or not value:
            raise MistakeError(f"got {show(value)}; must be a list with at least one item")
        return read_each(value, lambda item: READERS[rule.item_kind].read(rule, item, folder))
    try:
        return READERS[rule.kind].read(rule, value, folder)
    except MistakeError as error:
        if not rule.words or rule.kind == "word" or error.has_advice:
            raise
        hint = suggestion(value, rule.words) if isinstance(value, str) else ""
        raise MistakeError(f"{error.text}, or {listed(rule.words, 'or')}{hint}") from None


def can_read(parameters: Mapping[str, Parameter], given: Mapping[str, Any]) -> bool:
    try:
        read_parameters(parameters, given, None)
    except MistakesError:
        return False
    return True


def example_value(rule: Parameter) -> str:
    """Return an example value in scenario syntax: the parameter's own example or default, or one for its kind."""
    if rule.of is not None and not rule.example:
        mapping = mapping_example(rule.of.parameters)
        return f"{{mine: {mapping}}}" if rule.kind == "named" else f"[{mapping}]" if rule.is_list else mapping
    if rule.example or (rule.default is not None and not rule.is_list):
        return rule.example or default_as_yaml(rule)
    sample = mapping_example(rule.item) if rule.item else READERS[rule.item_kind].example
    return f"[{sample}]" if rule.is_list else sample


def mapping_example(parameters: Mapping[str, Parameter]) -> str:
    return f"{{{', '.join(f'{name}: {example_value(rule)}' for name, rule in parameters.items())}}}"


def default_as_yaml(rule: Parameter) -> str:
    if rule.kind != "word" and rule.default in rule.words.values():
        return next(word for word, meaning in rule.words.items() if meaning == rule.default)
    return READERS[rule.item_kind].show(rule.default)


def value_schema(rule: Parameter) -> Schema:
    """Return the JSON schema of a parameter's value."""
    schema = READERS[rule.item_kind].schema(rule)
    if rule.is_list:
        schema = list_schema(schema)
    return any_of(choices_schema(*rule.words), schema) if rule.words and rule.kind != "word" else schema


def parameters_schema(parameters: Mapping[str, Parameter], required: Iterable[str] = ()) -> Schema:
    """Return the JSON schema of a mapping with the given parameters as keys."""
    properties = {
        name: {
            "description": rule.meaning,
            ALSO: rule.also,
            DEFAULTS: lambda rule=rule: {"": rule},
            **value_schema(rule),
        }
        for name, rule in parameters.items()
    }
    needed: Schema = {"required": list(required)} if required else {}
    return {"type": "object", "properties": properties, "additionalProperties": False, **needed}


# Numbers with a unit --------------------------------------------------------------------------------------------------

_OFFSET = Parameter("duration", at_least=-LONGEST_TIME_S, at_most=LONGEST_TIME_S)


def is_number(value: Any) -> bool:
    return isinstance(value, int | float) and not isinstance(value, bool)


def _quantity_reader(kind: str, most: float = math.inf) -> ValueReader:
    """Return the reader for a kind of quantity. `most` is the upper limit for parameters that set none."""
    measure = MEASURES[kind]

    def read(rule: Parameter, value: Any, folder: Path | None) -> float:
        if is_number(value) and not math.isfinite(value):
            raise MistakeError(f"got {show(value)}, which has no unit")
        if not isinstance(value, str) and not is_number(value):
            raise MistakeError(f"got {show(value)}; must be {measure.noun} such as {measure.example}")
        try:
            number = measure.parse(str(value), rule.is_within_limits)
        except DsimError as error:
            raise MistakeError(str(error)) from None
        if is_recording_spellings():
            record_spelling(value, measure.usual_spelling(str(value), number))
        return float(_check_limits(rule, number, value, measure.noun, measure.show, most))

    def schema(rule: Parameter) -> Schema:
        text = pattern_schema(quantity_pattern(rule), rule.describe_allowed_values(measure.noun, measure.show))
        if math.isinf(measure.bare_from):
            return text
        unclear = {"exclusiveMinimum": 0, "exclusiveMaximum": measure.bare_from}
        return {"anyOf": [{"type": "number", "minimum": 0, "not": unclear}, text]}

    return ValueReader(measure.example, read, schema, measure.show)


ARE_PLAIN = ContextVar("quantities are plain numbers", default=False)
ARE_SIZES = ContextVar("quantities are sizes", default=False)
_DURATION_READER = _quantity_reader("duration", LONGEST_TIME_S)
_ENDS_IN_UNIT = re.compile(r"\d\s*(?![kMG]\s*$)[^\W\d]+\s*$")
"""Matches `5ms`, but not the count `5k`."""


@contextmanager
def plain_numbers() -> Iterator[None]:
    """Let the distributions that are read within the `with` block have plain numbers, besides durations."""
    token = ARE_PLAIN.set(True)
    try:
        yield
    finally:
        ARE_PLAIN.reset(token)


def _read_quantity(rule: Parameter, value: Any, folder: Path | None) -> float:
    if ARE_SIZES.get():
        return float(READERS["size"].read(replace(rule, kind="size", at_most=LARGEST_NUMBER), value, folder))
    if not ARE_PLAIN.get() or _ENDS_IN_UNIT.search(str(value)):
        return float(_DURATION_READER.read(rule, value, folder))
    is_count = isinstance(value, str) and value.rstrip().endswith(("k", "M", "G"))
    return float((_read_integer if is_count else _read_number)(rule, value, folder))


def _format_size_default(size_bytes: float) -> str:
    return f"{size_bytes / 2**20:g}MiB" if size_bytes and size_bytes % 2**20 == 0 else format_size(size_bytes)


def _read_offset(rule: Parameter, value: Any, folder: Path | None) -> float:
    offset_s: float = read_value(_OFFSET, value)
    if offset_s == 0.0:
        raise MistakeError(f"got {show(value)}, which changes nothing; must be above or below 0")
    return offset_s


def _check_limits(
    rule: Parameter, number: float, value: Any, noun: str, show_as: Callable[[float], str], most: float
) -> float:
    if not rule.is_within_limits(number):
        raise MistakeError(f"got {show(value)}; must be {rule.describe_allowed_values(noun, show_as)}")
    if rule.at_most is None and not abs(number) <= most:
        raise MistakeError(f"got {show(value)}; must be {noun} of at most {show_as(most)}")
    return number


# Other values ---------------------------------------------------------------------------------------------------------


_MEASURES_OF = {"ratio": (NUMBER, MEASURES["percentage"]), "cores": (CORES,)}


def _parse_number_text(rule: Parameter, text: str) -> float | None:
    """Parse a number that was written as a string, or return None if the string is not a number."""
    for measure in _MEASURES_OF.get(rule.item_kind, (NUMBER,)):
        try:
            number = measure.parse(text, rule.is_within_limits)
            if is_recording_spellings():
                record_spelling(
                    text, measure.usual_spelling(text, number) if "" not in measure.units else f"{number:.15g}"
                )
            return number
        except AmbiguousQuantityError as error:
            raise MistakeError(str(error)) from None
        except UnitError:
            continue
    return None


def _read_number(rule: Parameter, value: Any, folder: Path | None) -> float:
    number = _parse_number_text(rule, value) if isinstance(value, str) else value
    noun = "a ratio" if rule.item_kind == "ratio" else "a number"
    if number is None or not is_number(number) or not math.isfinite(number):
        raise MistakeError(f"got {show(value)}; must be {rule.describe_allowed_values(noun)}")
    return float(_check_limits(rule, number, value, noun, format_plain_limit, LARGEST_NUMBER))


def _read_integer(rule: Parameter, value: Any, folder: Path | None) -> int:
    """Read an integer. `10k` is accepted, and so is `3.0`, as spreadsheets write it."""
    try:
        number = parse_count(value, rule.is_within_limits) if isinstance(value, str) else value
    except AmbiguousQuantityError as error:
        raise MistakeError(str(error)) from None
    except DsimError:
        number = None
    if isinstance(number, float) and number.is_integer():
        number = int(number)
    if isinstance(number, bool) or not isinstance(number, int):
        raise MistakeError(f"got {show(value)}; must be {rule.describe_allowed_values()}")
    if not re.fullmatch("[1-9][0-9_.]*[kMG]", str(value)):
        record_spelling(value, str(number))
    return int(_check_limits(rule, number, value, "an integer", format_plain_limit, LARGEST_COUNT))


_FLAGS = {
    **dict.fromkeys(("true", "yes", "y", "on", "enabled"), True),
    **dict.fromkeys(("false", "no", "n", "off", "disabled"), False),
}
"""Spellings of booleans in YAML 1.1 and most configuration files."""


def _read_flag(rule: Parameter, value: Any, folder: Path | None) -> bool:
    flag = _FLAGS.get(normalize_text(value).lower()) if isinstance(value, str) else value
    if not isinstance(flag, bool):
        raise MistakeError(f"got {show(value)}; must be true or false")
    record_spelling(value, str(flag).lower())
    return flag


def _read_text(rule: Parameter, value: Any, folder: Path | None) -> str:
    if isinstance(value, list) and value and all(isinstance(item, str) for item in value):
        return "\n".join(value)
    if not isinstance(value, str) or not value.strip():
        raise MistakeError(f"got {show(value)}; must be text")
    return str(value)


def _read_word(rule: Parameter, value: Any, folder: Path | None) -> Any:
    if isinstance(value, bool) and str(value).lower() in rule.words:
        return rule.words[str(value).lower()]
    hint = suggestion(value, rule.words) if isinstance(value, str) else ""
    raise MistakeError(f"got {show(value)}; must be {' | '.join(rule.words)}{hint}")


def _read_name(rule: Parameter, value: Any, folder: Path | None) -> str:
    if not isinstance(value, str):
        raise MistakeError(f"got {show(value)}; must be a name with at least one letter")
    if (near := as_identifier(value)) != value or not value:
        text = f"got {show(value)}; must be a name of at most 64 letters, digits, - and _ that has a letter"
        raise MistakeError(text + (f"; write e.g. {near}" if near and len(value) <= 64 else ""))
    return str(value)


def as_identifier(text: str, between: str = "_") -> str:
    """Convert a text to the closest valid name, or to an empty string if it has no letters or digits."""
    if IDENTIFIER.fullmatch(text) and len(text) <= 64 and text.isprintable():
        return text
    tidy = re.sub(f"[^{_ALPHABETIC}0-9-]+", between, "".join(filter(str.isprintable, text))).strip("_-")[:63]
    return tidy if not tidy or IDENTIFIER.fullmatch(tidy) else f"n{tidy}"


def _read_time_unit(rule: Parameter, value: Any, folder: Path | None) -> float:
    unit = next((candidate for candidate in (str(value), *time_units(str(value))) if candidate in DURATIONS), "")
    if not unit:
        raise MistakeError(f"got {show(value)}; must be a unit of time: {listed(DURATIONS, 'or')}")
    return float(DURATIONS[unit])


def _read_file(rule: Parameter, value: Any, folder: Path | None) -> Path:
    if not isinstance(value, str) or not value.strip() or not value.isprintable():
        raise MistakeError(f"got {show(value)}; must be the path of a file, relative to the scenario file")
    return resolve_allowed_file(value, folder)


def _read_record(rule: Parameter, value: Any, folder: Path | None) -> dict[str, Any]:
    if not isinstance(value, Mapping) or set(value) != set(rule.item):
        text = f"got {show(value)}; must be a mapping with the keys {listed(rule.item)}"
        raise MistakeError(f"{text}; write e.g. {mapping_example(rule.item)}")
    return read_parameters(rule.item, value, folder)


FAILURES: Mapping[str, tuple[str, ...]] = {"outcomes": RETRIED, "failures": (*RETRIED, CONNECT_TIMEOUT)}
"""The failure outcomes (such as `timeout`) that a list-valued parameter may name, by kind of parameter."""


def _read_outcomes(rule: Parameter, value: Any, folder: Path | None) -> tuple[str, ...]:
    if isinstance(value, str) and resolve_name(value, dict.fromkeys(FAILURES[rule.kind])) in FAILURES[rule.kind]:
        value = [value]
    if not isinstance(value, list) or not value:
        raise MistakeError(f"got {show(value)}; must be a list of outcomes")
    allowed = FAILURES[rule.kind]
    outcome = Parameter("word", words=words(*allowed))
    given = read_each(value, lambda item: read_value(outcome, item))
    return tuple(outcome for outcome in allowed if outcome in given)


FLAG_SCHEMA = {"type": ["boolean", "string"], "pattern": "^(?:[yY]es|[nN]o|[oO]n|[oO]ff|[tT]rue|[fF]alse)$"}
IDENTIFIER_SCHEMA = {"type": "string", "pattern": f"^{IDENTIFIER.pattern}$", "maxLength": 64}
TEXT_SCHEMA = {"type": ["string", "array"], "items": {"type": "string"}, "minLength": 1, "minItems": 1}
READERS: dict[str, ValueReader] = {
    **{kind: _quantity_reader(kind) for kind in MEASURES},
    "duration": _DURATION_READER._replace(example="1s"),
    "quantity": _DURATION_READER._replace(example="8ms", read=_read_quantity),
    "size": _quantity_reader("size")._replace(show=_format_size_default),
    "offset": ValueReader("-500ms", _read_offset, lambda _: value_schema(_OFFSET)),
    "ratio": ValueReader("0.3", _read_number, ratio_schema, "{:g}".format),
    "number": ValueReader("1.5", _read_number, lambda rule: number_schema(rule, LARGEST_NUMBER), "{:g}".format),
    "cores": ValueReader("1.5", _read_number, cores_schema, "{:g}".format),
    "integer": ValueReader("3", _read_integer, integer_schema),
    "flag": ValueReader("true", _read_flag, lambda _: FLAG_SCHEMA),
    "text": ValueReader("latency", _read_text, lambda _: TEXT_SCHEMA),
    "word": ValueReader("", _read_word, lambda rule: choices_schema(*rule.words)),
    "name": ValueReader("main", _read_name, lambda _: IDENTIFIER_SCHEMA),
    "label": ValueReader("mobile", _read_name, lambda _: IDENTIFIER_SCHEMA),
    "unit": ValueReader("ms", _read_time_unit, lambda _: choices_schema(*DURATIONS), lambda _: "s"),
    "file": ValueReader("data.csv", _read_file, lambda _: {"type": "string", "minLength": 1}),
    **{
        kind: ValueReader(
            "[timeout, refused]",
            _read_outcomes,
            lambda rule: list_schema(choices_schema(*FAILURES[rule.kind])),
            lambda outcomes: f"[{', '.join(outcomes)}]",
        )
        for kind in FAILURES
    },
    "record": ValueReader("", _read_record, lambda rule: parameters_schema(rule.item, rule.item)),
}
"""Value readers by parameter kind. Other modules add the readers of structured kinds."""
