"""The scenario section `profiles`, whose entries have the same form as the files of the built-in profiles."""

from collections.abc import Mapping
from typing import Annotated

from sim.core.errors import InputProblem
from sim.core.parameters import Parameter
from sim.model.forms import CallPolicyForm, Form, MistakeError, MistakesError, show, unknown
from sim.model.forms.base import fields_by_key, rename_keys
from sim.model.forms.fields import (
    DURATION_OR_ZERO,
    Text,
    choice_field,
    custom_parser_metadata,
    declare_optional,
    read_identifier,
    require,
)
from sim.model.forms.parameters import IDENTIFIER_SCHEMA, read_value, value_schema
from sim.model.forms.schemas import any_of
from sim.scenario.sections.services import ServiceForm
from sim.systems.base import STORES

_COUNT = Parameter("number", at_least=0.0)


def read_amount(value: object) -> float:
    """Read a count, or a duration in seconds. Raises: MistakeError."""
    return float(read_value(DURATION_OR_ZERO if isinstance(value, str) else _COUNT, value))


_AMOUNT_SCHEMA = any_of(value_schema(_COUNT), value_schema(DURATION_OR_ZERO))
Amount = Annotated[float, *custom_parser_metadata(read_amount, _AMOUNT_SCHEMA)]


def _read_service_keys(value: object) -> Mapping[str, object]:
    """Check the names of the keys. Their values are read in each service, after its own keys have been merged in."""
    if not isinstance(value, Mapping):
        raise MistakeError(f"got {show(value)}; must be a mapping of a service's keys")
    rename_keys(value, ServiceForm.names())
    known = fields_by_key(ServiceForm)
    if problems := [InputProblem((key,), unknown("key", key, list(known))) for key in value if key not in known]:
        raise MistakesError(problems)
    return value


def _read_store_kind(value: object) -> str:
    if (kind := read_identifier(value)) not in STORES:
        raise MistakeError(unknown("kind of store", kind, STORES))
    return kind


class AcceptedForm(Form):
    """The values that a product accepts for one key. Counts are numbers, and times are durations."""

    shape = "a mapping such as {at_most: 5, because: gRPC makes at most 5 attempts}"

    at_least: Amount | None = declare_optional("the smallest value", "6s")
    at_most: Amount | None = declare_optional("the largest value", 5)
    multiple_of: Amount | None = declare_optional("the product's unit, of which a value must be a multiple", "1s")
    because: Text = require(
        "the product's rule; without a bound, every value but `none` breaks it", "it has no hedging"
    )


class ProfileForm(Form):
    shape = "a mapping such as {service: {keep_alive: 60s}, client: {timeout: 1s}}"

    description: Text = declare_optional("what the profile stands for", "Our Go services.", "")
    version: Text = declare_optional("the version of the product", "v2.4", "")
    evidence: Annotated[str | None, *choice_field("measured", "documentation")] = declare_optional(
        "whether the profile was compared with the running product, or only read from its documentation", "measured"
    )
    sources: list[Text] = declare_optional("where its values come from", "[our service template]", [])
    service: Annotated[Mapping[str, object], *custom_parser_metadata(_read_service_keys, {"type": "object"})] = (
        declare_optional(
            "the default keys of a service with this profile; `profile` among them builds on another",
            "{profile: go-net-http, keep_alive: 60s}",
            {},
        )
    )
    client: CallPolicyForm | None = declare_optional(
        "the default call policy of a service, a traffic class or a call with this profile", "{timeout: 1s}"
    )
    client_of: Annotated[str | None, *custom_parser_metadata(_read_store_kind, IDENTIFIER_SCHEMA)] = declare_optional(
        "the kind of store to whose calls `client` applies", "redis", left_out="calls to services"
    )
    accepts: dict[str, AcceptedForm] = declare_optional(
        "the product's limits, by the end of a dotted key; a value outside them gets a note",
        "{retry.attempts: {at_most: 5, because: gRPC makes at most 5 attempts}}",
        {},
    )
