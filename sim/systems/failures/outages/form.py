"""The scenario keys of `outages`."""

from collections.abc import Iterator, Mapping
from typing import Annotated, Any

from sim.core.distributions import Parameter
from sim.core.errors import InputProblem
from sim.core.words import listed
from sim.model.forms import Form, MistakeError, show
from sim.model.forms.base import read_each
from sim.model.forms.fields import (
    Duration,
    Flag,
    Text,
    custom_parser_metadata,
    declare_optional,
    parameter_field,
    require,
)
from sim.model.forms.schemas import any_of, one_or_list_schema

NO_COLUMN = "none"
"""The value of `target` that switches off the detection of that column."""
_SPAN_KEYS = ("start", "end", "duration")
_EVENT_KEYS = ("time", "event", "start_event", "end_event")
_LAYOUTS = "write start with end or duration for one row per outage, or time with event for separate rows"


def _read_cell(value: Any) -> str:
    if not isinstance(value, str | int | float):
        raise MistakeError(f"got {show(value)}; must be a text or a number")
    return str(value)


def _read_cells(value: Any) -> tuple[str, ...]:
    return tuple(read_each(value, _read_cell)) if isinstance(value, list) and value else (_read_cell(value),)


def _read_filter(value: Any) -> dict[str, tuple[str, ...]]:
    """Read the accepted values of each column. `{type: {level: x}}` is the same as `{type.level: x}`."""
    if not isinstance(value, Mapping) or not value:
        raise MistakeError(f"got {show(value)}; must be a mapping such as {{impact: [major, critical]}}")
    return {column: cells for entry in read_each(value, _read_condition) for column, cells in entry.items()}


def _read_condition(pair: tuple[Any, Any]) -> dict[str, tuple[str, ...]]:
    column, value = pair
    if isinstance(value, Mapping):
        return {f"{column}.{member}": cells for member, cells in _read_filter(value).items()}
    return {str(column): _read_cells(value)}


_CELLS_SCHEMA = one_or_list_schema({"type": ["string", "number", "boolean"]})
_FILTER_SCHEMA = {
    "type": "object",
    "minProperties": 1,
    "additionalProperties": any_of(_CELLS_SCHEMA, {"type": "object", "minProperties": 1}),
}
Cells = Annotated[tuple[str, ...], *custom_parser_metadata(_read_cells, _CELLS_SCHEMA)]
RowFilter = Annotated[dict[str, tuple[str, ...]], *custom_parser_metadata(_read_filter, _FILTER_SCHEMA)]
Instant = Annotated[str, *custom_parser_metadata(_read_cell, {"type": ["string", "number"]})]
TimeUnit = Annotated[float, *parameter_field(Parameter("unit"))]


class OutagesForm(Form):
    """Recorded outages: one row for each outage, or separate rows for its start and its end."""

    shape = "the path of a file, or a mapping such as {file: outages.csv, start: began, end: resolved}"
    alone = "file"
    shorthand = {"type": "string", "minLength": 1}  # noqa: RUF012
    also = {"filter": "where"}  # noqa: RUF012
    rules = tuple(
        {"not": {"required": list(keys)}}
        for keys in (("end", "duration"), *((span, event) for span in _SPAN_KEYS for event in _EVENT_KEYS))
    )

    file: Text = require("a CSV, JSON, JSON Lines or Parquet file", "outages.csv")
    start: Text | None = declare_optional("the column with the start of each outage", "began", left_out="detected")
    end: Text | None = declare_optional("the column with the end of each outage", "resolved", left_out="detected")
    duration: Text | None = declare_optional("the column of durations, instead of `end`", "hours", left_out="detected")
    time: Text | None = declare_optional(
        "the column of times, if starts and ends have separate rows", "event_time", left_out="detected"
    )
    event: Text | None = declare_optional(
        "the column that says whether a row is a start or an end", "event_type", left_out="detected"
    )
    start_event: Cells | None = declare_optional(
        "the values of `event` that start an outage", "ALARM", left_out="words such as `start` and `down`"
    )
    end_event: Cells | None = declare_optional(
        "the values of `event` that end an outage", "OK", left_out="words such as `end`, `up` and `resolved`"
    )
    target: Text | None = declare_optional(
        "the column with the target of each outage; with `none`, every outage affects all targets",
        "node_id",
        left_out="detected",
    )
    unit: TimeUnit | None = declare_optional("the unit of numbers in columns whose name states no unit", "d")
    where: RowFilter | None = declare_optional(
        "the values that a row must have, by column", "{impact: [major, critical]}", left_out="all rows"
    )
    from_: Instant | None = declare_optional(
        "the time in the file at which the record starts",
        "2025-01-01",
        left_out="half a mean gap before the first date, or 0 for elapsed times",
        alias="from",
    )
    length: Duration | None = declare_optional(
        "the length of the record", "365d", left_out="up to half a mean gap after the last time"
    )
    resample: Flag = declare_optional("draw random weeks of the record instead of replaying it", "true", False)

    @property
    def names_spans(self) -> bool:
        """Whether a key says that each row is a whole outage."""
        return not self.model_fields_set.isdisjoint(_SPAN_KEYS)

    @property
    def names_events(self) -> bool:
        """Whether a key says that starts and ends have separate rows."""
        return not self.model_fields_set.isdisjoint(_EVENT_KEYS)

    def problems(self) -> Iterator[InputProblem]:
        if self.names_spans and self.names_events:
            keys = [key for key in (*_SPAN_KEYS, *_EVENT_KEYS) if key in self.model_fields_set]
            yield InputProblem((keys[-1],), f"got {listed(keys)}; must be the keys of one layout; {_LAYOUTS}")
        elif self.end is not None and self.duration is not None:
            yield InputProblem(("duration",), "got duration with end; must be one of the two; remove duration")
