"""The key `instances` of a service: a number, or a number for each region."""

from collections.abc import Mapping
from typing import Annotated, Any

from sim.core.parameters import Parameter
from sim.model.forms import MistakeError
from sim.model.forms.base import read_each
from sim.model.forms.fields import custom_parser_metadata, read_identifier
from sim.model.forms.parameters import IDENTIFIER_SCHEMA, read_value, value_schema
from sim.model.forms.schemas import any_of
from sim.scenario.sections.machines import MAX_NODES

_TOTAL = Parameter("integer", at_least=1, at_most=MAX_NODES)
_IN_A_REGION = Parameter("integer", at_least=0, at_most=MAX_NODES)


def read_counts_by_region(value: Mapping[str, Any]) -> dict[str, int]:
    """Read `{us: 3, eu: 2}`. Raises: MistakesError."""
    return dict(read_each(value, lambda pair: (read_identifier(pair[0]), read_value(_IN_A_REGION, pair[1]))))


def read_total(value: Any) -> int:
    """Read the number of instances in all regions together. Raises: MistakeError or MistakesError."""
    if not isinstance(value, Mapping):
        return int(read_value(_TOTAL, value))
    total = sum(read_counts_by_region(value).values())
    if not _TOTAL.is_within_limits(total):
        raise MistakeError(f"got {total:,} in all regions together; must be from 1 to {MAX_NODES:,}")
    return total


_BY_REGION_SCHEMA = {
    "type": "object",
    "minProperties": 1,
    "propertyNames": IDENTIFIER_SCHEMA,
    "additionalProperties": value_schema(_IN_A_REGION),
}
InstanceCount = Annotated[int, *custom_parser_metadata(read_total, any_of(value_schema(_TOTAL), _BY_REGION_SCHEMA))]
"""The number of instances in all regions together."""
