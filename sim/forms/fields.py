"""The scalar types of the language, each a parameter (`sim.forms.parameters`) that forms may have as a field."""

from __future__ import annotations

import re
from collections.abc import Callable
from functools import partial
from typing import Annotated, Any, Literal

from pydantic import Field, PlainValidator, ValidationInfo, WithJsonSchema

from sim.distributions import Parameter
from sim.forms.base import MistakeError, show
from sim.forms.parameters import IDENTIFIER, LARGEST_NUMBER, LONGEST_TIME_S, read_value, value_schema
from sim.parameters import Settings, words

LARGEST_SEED = 2**63 - 1
MOST_LOAD = 1000.0
DURATION_OR_ZERO = Parameter("duration", at_least=0.0)
OFFSET = Parameter("duration", at_least=-LONGEST_TIME_S, at_most=LONGEST_TIME_S)
_REFERENCE = re.compile(rf"{IDENTIFIER.pattern}(\.{IDENTIFIER.pattern})?")
PROBABILITY = Parameter("percentage", at_least=0.0, at_most=1.0)


def field_of(rule: Parameter) -> Any:
    """What stands beside the type in the annotation of a field."""

    def read(value: Any, info: ValidationInfo) -> Any:
        return read_value(rule, value, (info.context or {}).get("folder"))

    return (PlainValidator(read), WithJsonSchema(value_schema(rule)))


def count_field(least: int, most: int | None = None) -> Any:
    return field_of(Parameter("integer", at_least=least, at_most=most))


def read_identifier(value: Any) -> str:
    return str(read_value(Parameter("name"), value))


def choice_reader(*allowed: str) -> Callable[[Any], str]:
    return partial(read_value, Parameter("word", words=words(*allowed)))


def choice_field(*allowed: str) -> Any:
    return field_of(Parameter("word", words=words(*allowed)))


def settings_field(cls: type[Settings]) -> Any:
    return field_of(Parameter("settings", of=cls))


def _read_offset(value: Any) -> float:
    offset: float = read_value(OFFSET, value)
    if offset == 0.0:
        raise MistakeError(f"got {show(value)}, which changes nothing; must be above or below 0")
    return offset


def read_label(value: Any) -> str:
    """A free name on one line, such as `app 2 dies`."""
    if not isinstance(value, str) or not value.strip() or not value.isprintable() or len(value) > 100:
        raise MistakeError(f"got {show(value)}; must be a name on one line of at most 100 characters")
    return value


def read_reference(value: Any) -> str:
    if not isinstance(value, str) or not _REFERENCE.fullmatch(value):
        raise MistakeError(f"got {show(value)}; must name a service or one of its endpoints, such as orders.place")
    return str(value)


def _read_function(value: Any) -> str:
    """`module:function`, where the module is a plugin's file name."""
    parts = value.split(":") if isinstance(value, str) else []
    if len(parts) != 2 or not all(part.isidentifier() for part in parts):
        raise MistakeError(f"got {show(value)}; must be module:function, the module being a plugin's file without .py")
    return str(value)


REFERENCE_SCHEMA = {"type": "string", "pattern": f"^{_REFERENCE.pattern}$"}
Reference = Annotated[str, PlainValidator(read_reference), WithJsonSchema(REFERENCE_SCHEMA)]
"""A service, or one of its endpoints as `service.endpoint`."""
NonEmpty = Field(min_length=1)
"""Beside the type of a list or a mapping."""
Duration = Annotated[float, *field_of(Parameter("duration", above=0.0))]
DurationOrZero = Annotated[float, *field_of(DURATION_OR_ZERO)]
TimeoutField = Annotated[float | None, *field_of(Parameter("duration", above=0.0, words={"none": None}))]
Size = Annotated[float, *field_of(Parameter("size", at_least=1.0, at_most=LARGEST_NUMBER))]
BitRate = Annotated[float, *field_of(Parameter("bit_rate", at_least=1.0, at_most=LARGEST_NUMBER))]
Offset = Annotated[float, PlainValidator(_read_offset), WithJsonSchema(value_schema(OFFSET))]
Load = Annotated[float, *field_of(Parameter("percentage", above=0.0, at_most=MOST_LOAD))]
Probability = Annotated[float, *field_of(PROBABILITY)]
PositiveNumber = Annotated[float, *field_of(Parameter("number", above=0.0))]
Cores = Annotated[float, *field_of(Parameter("cores", above=0.0))]
Count = Annotated[int, *count_field(1)]
Whole = Annotated[int, *count_field(0)]
Seed = Annotated[int, *count_field(0, LARGEST_SEED)]
Flag = Annotated[bool, *field_of(Parameter("flag"))]
Text = Annotated[str, *field_of(Parameter("text"))]
Identifier = Annotated[str, *field_of(Parameter("name"))]
FunctionName = Annotated[
    str, PlainValidator(_read_function), WithJsonSchema({"type": "string", "pattern": r"^\w+:\w+$"})
]
LABEL_SCHEMA = {"type": "string", "minLength": 1, "maxLength": 100}
Label = Annotated[str, PlainValidator(read_label), WithJsonSchema(LABEL_SCHEMA)]
Draw = Annotated[Literal["attempt", "request"], *choice_field("attempt", "request")]
Rest = Annotated[Literal["continue", "cancel"], *choice_field("continue", "cancel")]
OwnRegistry = Annotated[Literal["static"], *choice_field("static")]
read_number = partial(read_value, Parameter("number", above=0.0))
