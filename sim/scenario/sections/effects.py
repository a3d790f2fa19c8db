"""The scenario section `effects`: the rules for the business effects of each request."""

from typing import Annotated, Any

from sim.kernel.state.effect_tables import MAX_GROUPS
from sim.model.forms import Form, MistakeError, show
from sim.model.forms.base import read_each
from sim.model.forms.fields import Duration, custom_parser_metadata, declare_optional, read_identifier
from sim.model.forms.names import Names
from sim.model.forms.parameters import IDENTIFIER_SCHEMA
from sim.model.forms.schemas import any_of, list_schema

GROUP_SCHEMA = {"type": "array", "items": IDENTIFIER_SCHEMA, "minItems": 2, "uniqueItems": True}


def _read_group(value: Any) -> tuple[str, ...]:
    names = tuple(read_each(value, read_identifier)) if isinstance(value, list) else ()
    if len(set(names)) < max(len(names), 2):
        raise MistakeError(f"got {show(value)}; must be two or more different effects; write e.g. [charge, ship]")
    return names


def _read_groups(value: Any) -> tuple[tuple[str, ...], ...]:
    if not (isinstance(value, list) and value and isinstance(value[0], list)):
        return (_read_group(value),)
    if len(value) > MAX_GROUPS:
        raise MistakeError(f"got {len(value)} groups; must be at most {MAX_GROUPS}")
    return tuple(read_each(value, _read_group))


class EffectsForm(Form):
    shape = "a mapping such as {exactly_once: [charge]}"

    at_most_once: Names = declare_optional("effects that a request must not have twice", "[charge]", ())
    at_least_once: Names = declare_optional("effects that it must have if its user saw a success", "[charge]", ())
    exactly_once: Names = declare_optional("effects under both of these rules", "[charge]", ())
    all_or_none: Annotated[
        tuple[tuple[str, ...], ...],
        *custom_parser_metadata(_read_groups, any_of(GROUP_SCHEMA, list_schema(GROUP_SCHEMA, maxItems=MAX_GROUPS))),
    ] = declare_optional("effects that must happen together, or several such lists", "[charge, ship]", ())
    within: Duration | None = declare_optional(
        "the time from a request's start in which its effects must be consistent", "5s", left_out="no limit"
    )
