"""The key `replicas` of a database: a number, or the region of each replica."""

from dataclasses import replace
from pathlib import Path
from typing import Any, Final

from sim.core.parameters import Parameter
from sim.model.forms.base import MistakeError, read_each
from sim.model.forms.fields import read_identifier
from sim.model.forms.parameters import IDENTIFIER_SCHEMA, READERS, ValueReader, read_value, value_schema
from sim.model.forms.schemas import Schema, any_of

KIND: Final = "replicas"


def _read(rule: Parameter, value: Any, folder: Path | None) -> int | tuple[str, ...]:
    count = replace(rule, kind="integer")
    if isinstance(value, dict):
        raise MistakeError("got a mapping; must be a number, or the region of each replica; write e.g. [us, eu, eu]")
    if not isinstance(value, list):
        return int(read_value(count, value))
    read_value(count, len(value))
    return tuple(read_each(value, read_identifier))


def _schema(rule: Parameter) -> Schema:
    regions = {"type": "array", "items": IDENTIFIER_SCHEMA, "maxItems": rule.at_most}
    return any_of(value_schema(replace(rule, kind="integer")), regions)


READERS[KIND] = ValueReader("1", _read, _schema)
