"""The scenario keys `network.locations` and `network.matrix`."""

__lazy_modules__ = ["sim.model.network.attributes"]

from collections.abc import Mapping
from typing import Annotated, Any

from pydantic import ValidationInfo

from sim.core.errors import DsimError
from sim.core.words import listed
from sim.model.forms import Form, MistakeError, inside, show, suggestion
from sim.model.forms.base import validate_form
from sim.model.forms.fields import (
    LABEL_SCHEMA,
    Text,
    choice_field,
    custom_parser_metadata,
    declare_optional,
    require,
    scenario_folder,
)
from sim.model.forms.named_files import resolve_allowed_file
from sim.model.forms.names import read_vertex
from sim.model.network.attributes import number_pair
from sim.model.network.geography import Place, cities_by_name, find_cities, plain_name
from sim.model.network.latency_matrix import LatencyMatrix

UNITS_S = {"ms": 1e-3, "us": 1e-6, "s": 1.0}
COORDINATES = "[latitude, longitude] in degrees, such as [50.1, 8.7]"


def read_place(value: Any) -> Place:
    """Read a city's name or coordinates. Raises: MistakeError."""
    if isinstance(value, str):
        return _read_city(value)
    try:
        latitude, longitude = (float(str(one)) for one in (value if isinstance(value, list) else []))
    except ValueError:
        raise MistakeError(f"got {show(value)}; must be a city, or {COORDINATES}") from None
    if not (abs(latitude) <= 90.0 and abs(longitude) <= 180.0):
        text = "must be a latitude from -90 to 90, then a longitude from -180 to 180"
        raise MistakeError(f"got [{latitude:g}, {longitude:g}]; {text}")
    return Place(latitude, longitude)


def _read_city(text: str) -> Place:
    if len(cities := find_cities(text)) == 1:
        return cities[0]
    if choices := [f'"{one.city}"' for one in cities or find_cities(text.partition(",")[0])]:
        problem = "which names several cities" if cities else "but no such city is listed there"
        raise MistakeError(f"got {show(text)}, {problem}; write {listed(choices, 'or')}, or {COORDINATES}")
    hint = suggestion(plain_name(text), cities_by_name())
    raise MistakeError(
        f"got {show(text)}; must be a capital, a city of at least 100,000 people, or {COORDINATES}{hint}"
    )


def _read_locations(value: Any) -> dict[str, Place]:
    if not isinstance(value, Mapping):
        raise MistakeError(f"got {show(value)}; must be a mapping such as {{eu: Frankfurt, us: [39.0, -77.5]}}")
    places = {}
    for name, given in value.items():
        with inside(name):
            places[read_vertex(name)] = read_place(given)
    return places


def _read_position(value: Any) -> tuple[float, float]:
    if (position := number_pair(value)) is None:
        raise MistakeError(f"got {show(value)}; must be two numbers, such as [0.5, 2]")
    return position


_DEGREES = {"type": "array", "items": {"type": "number"}, "minItems": 2, "maxItems": 2}
_PLACES = {"type": "object", "propertyNames": LABEL_SCHEMA, "additionalProperties": {"anyOf": [LABEL_SCHEMA, _DEGREES]}}
Location = Annotated[Place, *custom_parser_metadata(read_place, {"anyOf": [LABEL_SCHEMA, _DEGREES]})]
Position = Annotated[tuple[float, float], *custom_parser_metadata(_read_position, _DEGREES)]
Locations = Annotated[dict[str, Place], *custom_parser_metadata(_read_locations, _PLACES)]


class MatrixForm(Form):
    shape = "a mapping such as {file: ping.csv, values: round_trip, unit: ms}"

    file: Text = require("a table of latencies between regions or zones", "ping.csv")
    values: Annotated[str, *choice_field("round_trip", "one_way")] = require("`round_trip` or `one_way`", "round_trip")
    unit: Annotated[str, *choice_field(*UNITS_S)] | None = declare_optional(
        "the unit of bare numbers", "ms", left_out="that of the header"
    )
    column: Text | None = declare_optional("the column of latencies in a list of pairs", "avg", left_out="detected")
    from_column: Text | None = declare_optional("the column of senders", "src_region", left_out="detected")
    to_column: Text | None = declare_optional("the column of receivers", "dst_region", left_out="detected")


def _read_matrix(value: Any, info: ValidationInfo) -> LatencyMatrix:
    """Return the one-way latencies in seconds."""
    from sim.model.network.latency_columns import ColumnChoice
    from sim.model.network.latency_tables import read_latency_matrix  # few scenarios name such a file

    form = validate_form(MatrixForm, value, info.context)
    choice = ColumnChoice(form.from_column, form.to_column, form.column)
    with inside("file"):
        path = resolve_allowed_file(form.file, scenario_folder(info))
        try:
            return read_latency_matrix(
                path, UNITS_S.get(form.unit or ""), choice, round_trip=form.values == "round_trip"
            )
        except DsimError as error:
            raise MistakeError(str(error)) from None


Matrix = Annotated[LatencyMatrix, *custom_parser_metadata(_read_matrix, MatrixForm.schema_part())]
