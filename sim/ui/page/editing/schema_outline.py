"""Reduce the scenario schema to the outline behind the page's forms and completion (`frontend/src/editor/schema.ts`).

The page loads the outline as data, so a new key or policy needs no new build of its scripts.
"""

import json
from functools import cache
from typing import Any

from sim.model.balancing import POLICIES
from sim.model.forms.schemas import with_unversioned_names
from sim.scenario.gallery import FIRST, gallery_scenarios
from sim.scenario.profiles.catalog import written_client_keys, written_service_keys
from sim.scenario.sections.profile_names import BUILT_IN
from sim.ui.descriptions import kind_description

OUTLINE_FILE = "schema-outline.json"
"""The name under which the page finds the outline beside its scripts."""
ROOT_REFERENCE = "#/$defs/ScenarioForm"
ALTERNATIVES = ("anyOf", "oneOf", "allOf", "then", "else")
TEXT_TYPES = {"string", "number", "integer"}
BALANCE_REFERENCE = "#/$defs/Balance"
COMMON_POLICIES = ("round_robin", "least_outstanding", "power_of_two", "random", "weighted_round_robin", "ring_hash")
"""The balancing policies with which the menu begins. The others follow in alphabetical order."""
OWN_LINES = {"power_of_two": "Of two random instances, the one with the fewest open requests from this client."}
"""The lines for policies whose description has a parameter. A choice in the menu gives that parameter its default."""

type JsonSchema = dict[str, Any]


@cache
def outline_json() -> str:
    """Return the outline of the schema that is shipped beside the gallery, which is free of plugins."""
    schema = json.loads(gallery_scenarios()[FIRST].with_name("schema.json").read_bytes())
    root, *others = Outline(schema["$defs"]).nodes
    profiles = {
        name: {"service": written_service_keys(name, {}), "client": written_client_keys(name, {})} for name in BUILT_IN
    }
    return json.dumps([root | {"profiles": profiles}, *others], separators=(",", ":"))


class Outline:
    """The nodes of a schema, which refer to each other by index. The first is the root; equal nodes are stored once."""

    def __init__(self, definitions: dict[str, JsonSchema]) -> None:
        # A variant has the keys of a scenario. Its own schema also allows null everywhere, which no form offers.
        variant = {
            "allOf": [{"$ref": ROOT_REFERENCE}],
            "properties": {"replace": definitions["Variant"]["properties"]["replace"]},
        }
        self._definitions = definitions | {"Variant": variant}
        self._indexes: dict[str, int] = {}  # by reference, or by the node's JSON text
        self.nodes: list[dict[str, object]] = []
        self._add_reference(ROOT_REFERENCE)

    def _add_reference(self, reference: str) -> int:
        if reference not in self._indexes:
            # The node gets its index first, because a definition may contain itself.
            node: dict[str, object] = {}
            self._indexes[reference] = len(self.nodes)
            self.nodes.append(node)
            node["either"] = [self._add(self._definitions[reference.rpartition("/")[2]])]
            if reference == BALANCE_REFERENCE:
                node["choices"] = _policy_lines(self._definitions["Balance"])
        return self._indexes[reference]

    def _add(self, schema: JsonSchema) -> int:
        node = {name: value for name, value in (self._children(schema) | _details(schema)).items() if value}
        text = json.dumps(node)
        if text not in self._indexes:
            self._indexes[text] = len(self.nodes)
            self.nodes.append(node)
        return self._indexes[text]

    def _add_all(self, candidates: list[object]) -> list[int]:
        """Add the candidates that are schemas, as opposed to booleans or None, and return their distinct indexes."""
        return list(dict.fromkeys(self._add(schema) for schema in candidates if isinstance(schema, dict)))

    def _children(self, schema: JsonSchema) -> dict[str, object]:
        properties = schema.get("properties", {})
        keys = {key: self._add(value) for key, value in properties.items() if _is_offered(value)}
        named = [value for pattern, value in schema.get("patternProperties", {}).items() if pattern != "^x-"]
        other = self._add_all([schema.get("additionalProperties"), *named])
        items = self._add_all([schema.get("items")])
        # In a mapping with fixed keys, alternatives are rules such as "either cpu or steps". They declare nothing.
        has_fixed_keys = schema.get("type") == "object" and "properties" in schema
        alternatives = [] if has_fixed_keys else [one for key in ALTERNATIVES for one in _as_list(schema.get(key))]
        either = self._add_all(alternatives)
        if "$ref" in schema:
            either.append(self._add_reference(schema["$ref"]))
        return {"keys": keys, "other": other, "items": items, "either": either}


def _policy_lines(balance: JsonSchema) -> dict[str, str]:
    """Return the line that explains each balancing policy of the schema, in the order of the menu."""
    names = {name for alternative in balance["anyOf"] for name in alternative.get("properties", ())}
    policies = with_unversioned_names(POLICIES)
    lines = {}
    for name in dict.fromkeys([*COMMON_POLICIES, *sorted(names)]):
        text = OWN_LINES.get(name) or kind_description(policies[name].name, policies[name]).replace("`", "")
        text = text.removeprefix(f"{name.replace('_', ' ').capitalize()}: ")  # the entry already shows its name
        lines[name] = text[0].upper() + text[1:] if text.split()[0].islower() else text  # gRPC keeps its case
    return lines


def _details(schema: JsonSchema) -> dict[str, object]:
    """Return the fields of a node that refer to no other node."""
    types = _as_list(schema.get("type"))
    values = [True, False] if "boolean" in types else schema.get("enum", _as_list(schema.get("const")))
    return {
        "values": [_as_text(value) for value in values],
        "required": schema.get("required"),
        "description": schema.get("description"),
        "example": _as_text(schema["examples"][0]) if schema.get("examples") else None,
        "defaults": schema.get("x-defaults"),
        "isText": "enum" not in schema and not TEXT_TYPES.isdisjoint(types),
        "isChoice": schema.get("maxProperties") == 1,
    }


def _is_offered(schema: JsonSchema | bool) -> bool:
    return isinstance(schema, dict) and not schema.get("deprecated")


def _as_list(value: object) -> list[object]:
    if value is None:
        return []
    return value if isinstance(value, list) else [value]


def _as_text(value: object) -> str:
    return value if isinstance(value, str) else json.dumps(value)
