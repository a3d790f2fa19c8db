"""The section `design`: exceptions to the rule of which keys are design choices and which are facts."""

from typing import Annotated, Any

from sim.model.forms import Form, MistakeError, show
from sim.model.forms.base import read_each
from sim.model.forms.fields import custom_parser_metadata, declare_optional


def _read_key(value: Any) -> str:
    if not isinstance(value, str) or not value.strip():
        raise MistakeError(f"got {show(value)}; must be a dotted key, such as services.*.instances")
    return value


def _read_keys(value: Any) -> tuple[str, ...]:
    if not isinstance(value, list) or not value:
        raise MistakeError(f"got {show(value)}; must be a list of dotted keys, such as [services.*.instances]")
    return tuple(read_each(value, _read_key))


_SCHEMA = {"type": "array", "minItems": 1, "items": {"type": "string", "pattern": r"\S"}}
Keys = Annotated[tuple[str, ...], *custom_parser_metadata(_read_keys, _SCHEMA)]


class DesignForm(Form):
    shape = "a mapping such as {choices: [services.api.cpu], facts: [services.db]}"
    choices: Keys = declare_optional("keys that a fix may change, although they are usually facts", "[network]", ())
    facts: Keys = declare_optional("keys that no fix may change", "[services.*.instances]", ())
    only: Keys = declare_optional(
        "the only keys that a fix may change, optionally with their ranges", "[services.*.instances=1..20]", ()
    )
