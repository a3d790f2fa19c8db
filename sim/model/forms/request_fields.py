"""Read the `fields` of a traffic class, which are drawn, and those of a trace, which are columns."""

from collections.abc import Mapping
from keyword import iskeyword
from pathlib import Path
from typing import Annotated

from pydantic import ValidationInfo

from sim.core.distributions import Parameter
from sim.core.traffic.fields import DrawnField, OneOf
from sim.model.forms.base import MistakeError, inside, read_each, show
from sim.model.forms.declared import DISTRIBUTION_READER
from sim.model.forms.fields import custom_parser_metadata, scenario_folder
from sim.model.forms.parameters import READERS, TEXT_SCHEMA, ValueReader, plain_numbers, read_value
from sim.model.forms.schemas import any_of
from sim.model.forms.weights import read_weight, shares

_NAME_SCHEMA = {"type": "string", "pattern": r"^(?!(key|self)$)[^\s\d.-][^\s.-]*$"}
_COLUMNS = "{prompt: input_tokens}"
_DISTRIBUTION = Parameter("distribution")
_ONE_OF = "one_of"


def _read_name(name: object) -> str:
    if name == "key":
        raise MistakeError("got key, which is the request's key; give this field another name, or write key: beside it")
    if not isinstance(name, str) or not name.isidentifier() or iskeyword(name) or name == "self":
        raise MistakeError(f"got {show(name)}; must be a name that a Python parameter can have, such as input_tokens")
    return str(name)


def _read_columns(rule: Parameter, value: object, folder: Path | None) -> dict[str, str]:
    """Read the column of each field. A list names columns that are called as their fields."""
    if isinstance(value, str | list) and value:
        names = read_each(value, _read_name) if isinstance(value, list) else [_read_name(value)]
        return {name: name for name in names}
    if not isinstance(value, Mapping) or not value:
        raise MistakeError(f"got {show(value)}; must be a list of columns, or the column of each field")
    return dict(read_each(value, lambda pair: (_read_name(pair[0]), read_value(Parameter("text"), pair[1]))))


def _read_one_of(value: object) -> OneOf:
    if not isinstance(value, Mapping) or not value:
        raise MistakeError(f"got {show(value)}; must be texts with their shares, such as {{free: 80%, paid: 20%}}")
    return OneOf(tuple(map(str, value)), shares(read_each(value, lambda pair: read_weight(pair[1]))))


def _read_drawn_field(value: object, folder: Path | None) -> DrawnField:
    if isinstance(value, Mapping) and list(value) == [_ONE_OF]:
        with inside(_ONE_OF):
            return _read_one_of(value[_ONE_OF])
    if isinstance(value, Mapping) and list(value) == ["column"]:
        raise MistakeError(f"got a column; name it in the trace, as in trace: {{file: …, fields: {_COLUMNS}}}")
    with plain_numbers():
        distribution: DrawnField = DISTRIBUTION_READER.read(_DISTRIBUTION, value, folder)
    return distribution


def _read_drawn_fields(value: object, info: ValidationInfo) -> dict[str, DrawnField]:
    if not isinstance(value, Mapping):
        allowed = "must be the distribution of each field, such as {tokens: exponential(200)}"
        raise MistakeError(f"got {show(value)}; {allowed}; columns belong under the trace's own fields")
    folder = scenario_folder(info)
    return dict(read_each(value, lambda pair: (_read_name(pair[0]), _read_drawn_field(pair[1], folder))))


READERS["fields"] = ValueReader(
    _COLUMNS,
    _read_columns,
    lambda _: any_of(
        _NAME_SCHEMA,
        {"type": "array", "items": _NAME_SCHEMA, "minItems": 1},
        {"type": "object", "propertyNames": _NAME_SCHEMA, "additionalProperties": TEXT_SCHEMA, "minProperties": 1},
    ),
)
_UNITLESS_SCHEMAS = {"type": "number", "minimum": 0}, {"type": "string"}, {"type": "object", "minProperties": 1}
"""The schema of distributions demands units, so it cannot check those of plain numbers."""
_DRAWN_SCHEMA = {
    "type": "object",
    "propertyNames": _NAME_SCHEMA,
    "additionalProperties": any_of(DISTRIBUTION_READER.schema(_DISTRIBUTION), *_UNITLESS_SCHEMAS),
}
DrawnFields = Annotated[dict[str, DrawnField], *custom_parser_metadata(_read_drawn_fields, _DRAWN_SCHEMA)]
