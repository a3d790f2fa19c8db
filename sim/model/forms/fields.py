"""Field types of forms. One declaration gives a key its parser, default, schema, error messages and row in
`docs/reference/scenario/`:

    drain: DurationOrZero = declare_optional("the longest final wait for unfinished requests", "30s", "30s")

The type says how a value is read and what the schema allows; most types are a parameter (`sim.model.forms.parameters`).
"""

from collections.abc import Callable, Mapping
from dataclasses import MISSING, fields
from functools import partial
from pathlib import Path
from typing import Annotated, Any, Literal

from pydantic import Field, GetCoreSchemaHandler, PlainValidator, ValidationInfo, WithJsonSchema

from sim.core.distributions import Parameter
from sim.core.parameters import parameters_of, words
from sim.model.forms.base import Form, MistakeError, show
from sim.model.forms.number_schemas import LARGEST_NUMBER
from sim.model.forms.parameters import IDENTIFIER, example_value, read_value, value_schema
from sim.model.forms.schemas import Schema

LEFT_OUT = "x-left-out"
LARGEST_SEED = 2**63 - 1
MOST_LOAD = 1000.0
DURATION_OR_ZERO = Parameter("duration", at_least=0.0)
BIT_RATE = Parameter("bit_rate", at_least=1.0, at_most=LARGEST_NUMBER)
PROBABILITY = Parameter("percentage", at_least=0.0, at_most=1.0)


def declare_optional(
    meaning: str, example: Any, default: Any = None, *, left_out: str = "", alias: str | None = None
) -> Any:
    """Declare an optional key of a form.

    `meaning` is shown in editors and the reference. Error messages offer `example`, which is in scenario syntax. A
    string `default` is parsed as scenario syntax too, and any other is used as is. `left_out` describes the behaviour
    without the key, if the default does not show it. `alias` is the key's name, if it cannot be the field's.
    """
    metadata: dict[str, Any] = {
        "description": meaning,
        "examples": [example],
        "json_schema_extra": {LEFT_OUT: left_out},
    }
    if isinstance(default, dict | list):  # empty; a new one is made faster than a copy
        return Field(default_factory=type(default), alias=alias, **metadata)
    return Field(default, alias=alias, validate_default=isinstance(default, str) and default != "", **metadata)


def require(meaning: str, example: Any, *, alias: str | None = None) -> Any:
    """Declare a required key of a form."""
    return declare_optional(meaning, example, ..., alias=alias)


class _FieldParser(PlainValidator):
    """A plain validator that skips the serialization schema of its field's type, which is slow to build and unused."""

    def __get_pydantic_core_schema__(self, source_type: Any, handler: GetCoreSchemaHandler) -> Any:
        return super().__get_pydantic_core_schema__(Any, handler)


class _DeferredSchema(WithJsonSchema):
    """A field's JSON schema that is made when it is read."""

    def __init__(self, make: Callable[[], Schema]) -> None:
        self._make, self.mode = make, None

    @property
    def json_schema(self) -> Schema:  # type: ignore[override]
        return self._make()


def custom_parser_metadata(read: Callable[..., Any], schema: Schema | Callable[[], Schema]) -> Any:
    """Return the `Annotated` metadata for a field with a custom parser and schema.

    `read` takes the value, and optionally pydantic's `info`. Give `schema` as a function if making it imports stores.
    """
    return (_FieldParser(read), _DeferredSchema(schema) if callable(schema) else WithJsonSchema(schema))


def scenario_folder(info: ValidationInfo) -> Path | None:
    """Return the folder that file names in the scenario are relative to."""
    return (info.context or {}).get("folder")


def parameter_field(rule: Parameter) -> Any:
    """Return the `Annotated` metadata for a pydantic field whose type and limits come from a `Parameter`
    declaration."""
    return custom_parser_metadata(
        lambda value, info: read_value(rule, value, scenario_folder(info)), value_schema(rule)
    )


def form_fields_from_dataclass(cls: Any) -> dict[str, tuple[Any, Any]]:
    """Return a dataclass's parameters as pydantic field definitions: (type, declaration) by scenario key."""
    defaults = {member.name: ... if member.default is MISSING else member.default for member in fields(cls)}
    return {
        key: (
            Annotated[Any, *parameter_field(rule)],
            declare_optional(rule.meaning, example_value(rule), defaults[rule.attribute]),
        )
        for key, rule in parameters_of(cls).items()
    }


def make_form_subclass(
    keys: Mapping[str, tuple[Any, Any]], name: str, base: type[Form], body: Mapping[str, Any]
) -> Any:
    """Create a subclass of `base` with the given class `body` and additional fields `keys`."""
    types = {key: kind for key, (kind, _) in keys.items()}
    return type(name, (base,), {**body, **{key: info for key, (_, info) in keys.items()}, "__annotations__": types})


def count_field(least: int, most: int | None = None) -> Any:
    return parameter_field(Parameter("integer", at_least=least, at_most=most))


def read_identifier(value: Any) -> str:
    return str(read_value(Parameter("name"), value))


def choice_reader(*allowed: str) -> Callable[[Any], str]:
    return partial(read_value, Parameter("word", words=words(*allowed)))


def choice_field(*allowed: str) -> Any:
    return parameter_field(Parameter("word", words=words(*allowed)))


def read_label(value: Any) -> str:
    """Read a free-text name on one line, such as `app 2 dies`."""
    if not isinstance(value, str) or not value.strip() or not value.isprintable() or len(value) > 100:
        raise MistakeError(f"got {show(value)}; must be a name on one line of at most 100 characters")
    return value


def read_reference(value: Any) -> str:
    if not isinstance(value, str) or not all(map(IDENTIFIER.fullmatch, value.split(".", 1))):
        raise MistakeError(f"got {show(value)}; must name a service or one of its endpoints, such as orders.place")
    return str(value)


def _read_function(value: Any) -> str:
    """Read `module:function`, where the module is a plugin's file name."""
    parts = value.split(":") if isinstance(value, str) else []
    if len(parts) != 2 or not all(part.isidentifier() for part in parts):
        raise MistakeError(f"got {show(value)}; must be module:function, the module being a plugin's file without .py")
    return str(value)


REFERENCE_SCHEMA = {"type": "string", "pattern": rf"^{IDENTIFIER.pattern}(\.{IDENTIFIER.pattern})?$"}
Reference = Annotated[str, *custom_parser_metadata(read_reference, REFERENCE_SCHEMA)]
"""A service, or one of its endpoints as `service.endpoint`."""
NonEmpty = Field(min_length=1)
"""`Annotated` metadata that requires a list or mapping to be non-empty."""
Duration = Annotated[float, *parameter_field(Parameter("duration", above=0.0))]
DurationOrZero = Annotated[float, *parameter_field(DURATION_OR_ZERO)]
TimeoutField = Annotated[float | None, *parameter_field(Parameter("duration", above=0.0, words={"none": None}))]
Size = Annotated[float, *parameter_field(Parameter("size", at_least=1.0, at_most=LARGEST_NUMBER))]
SizeLimit = Annotated[
    float | None, *parameter_field(Parameter("size", at_least=1.0, at_most=LARGEST_NUMBER, words={"none": None}))
]
BitRate = Annotated[float, *parameter_field(BIT_RATE)]
Load = Annotated[float, *parameter_field(Parameter("percentage", above=0.0, at_most=MOST_LOAD))]
Probability = Annotated[float, *parameter_field(PROBABILITY)]
PositiveNumber = Annotated[float, *parameter_field(Parameter("number", above=0.0))]
Cores = Annotated[float, *parameter_field(Parameter("cores", above=0.0))]
Count = Annotated[int, *count_field(1)]
Whole = Annotated[int, *count_field(0)]
Seed = Annotated[int, *count_field(0, LARGEST_SEED)]
Flag = Annotated[bool, *parameter_field(Parameter("flag"))]
Text = Annotated[str, *parameter_field(Parameter("text"))]
Identifier = Annotated[str, *parameter_field(Parameter("name"))]
FunctionName = Annotated[str, *custom_parser_metadata(_read_function, {"type": "string", "pattern": r"^\w+:\w+$"})]
LABEL_SCHEMA = {"type": "string", "minLength": 1, "maxLength": 100}
Label = Annotated[str, *custom_parser_metadata(read_label, LABEL_SCHEMA)]
Draw = Annotated[Literal["attempt", "request"], *choice_field("attempt", "request")]
Rest = Annotated[Literal["continue", "cancel"], *choice_field("continue", "cancel")]
read_number = partial(read_value, Parameter("number", above=0.0))
