"""Read the names and roles by which faults refer to their targets."""

import re
from collections.abc import Mapping
from typing import Any

from sim.model.forms import MistakeError, inside
from sim.model.forms.base import not_one_kind_message
from sim.model.forms.fields import read_identifier
from sim.model.forms.parameters import IDENTIFIER, IDENTIFIER_SCHEMA
from sim.model.forms.schemas import Schema, any_of, one_key_schema, shared_schema
from sim.systems.failures.members import EVERY_MEMBER
from sim.systems.failures.roles import ROLE_KINDS
from sim.systems.failures.system import LeaderName


def names_role(value: object) -> bool:
    """Return whether a value is a role, as `{leader: db}` and `{node: {leader: db}}` are."""
    if not isinstance(value, Mapping) or len(value) != 1:
        return False
    [(key, name)] = value.items()
    return key in ROLE_KINDS or (key in ("node", "nodes") and isinstance(name, Mapping))


def read_role(value: Mapping[str, Any]) -> LeaderName:
    [(key, name)] = value.items()
    with inside(key):
        if key in ROLE_KINDS:
            return LeaderName(read_identifier(name), key)
        if len(name) != 1 or next(iter(name)) not in ROLE_KINDS:
            raise MistakeError(not_one_kind_message(name, "a name, a leader or a follower; write e.g. {leader: db}"))
        return read_role(name)._replace(is_node=True)


def read_name(value: object) -> str:
    if isinstance(value, str) and value.endswith(EVERY_MEMBER):
        return read_identifier(value.removesuffix(EVERY_MEMBER)) + EVERY_MEMBER
    return read_identifier(value)


def role_schemas() -> dict[str, Schema]:
    return dict.fromkeys(ROLE_KINDS, IDENTIFIER_SCHEMA)


def target_schema(*keys: str) -> Schema:
    """Return the schema of one target: a name, a service, a role, or a mapping with one of `keys`."""
    name = shared_schema(
        "TargetName", lambda: IDENTIFIER_SCHEMA | {"pattern": f"^{IDENTIFIER.pattern}(?:{re.escape(EVERY_MEMBER)})?$"}
    )
    node = any_of(name, one_key_schema(role_schemas()))
    by_key = {key: node if key in ("node", "nodes") else name for key in (*keys, "service")}
    return any_of(name, one_key_schema(by_key | role_schemas()))
