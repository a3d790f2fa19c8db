"""The JSON schema of scenario files, for editors: written by the forms and the registries, looser than the reader.

It knows keys, types, units, limits, keys that exclude each other, and the names of registered things. It does not know
what names refer to, nor what several values add up to. It takes any name as a balancing policy, since a plugin may
bring it.
"""

from __future__ import annotations

from typing import Any

from pydantic.json_schema import GenerateJsonSchema, JsonSchemaValue, models_json_schema
from pydantic_core.core_schema import WithDefaultSchema

from sim.model.forms import Form
from sim.model.forms.base import FORMS
from sim.model.forms.fields import LEFT_OUT
from sim.model.forms.schemas import ALSO, ONLY_PATCHES, PARTS, any_of
from sim.scenario.document import ScenarioForm
from sim.scenario.renames import RENAMES
from sim.scenario.schema_patch import Patches, ref
from sim.systems.failures import FAULT_FORMS

DIALECT = "https://json-schema.org/draft/2020-12/schema"
_NO_DELETIONS = {
    "additionalProperties": {"not": {"type": "null"}},
    "properties": {"variants": {"additionalProperties": {"type": "object"}}},
}
"""Where nothing is included, there are no sections and no variants to delete."""
_NOISE = ("title", "x-schema-of", LEFT_OUT, ALSO)


class _WithoutDefaults(GenerateJsonSchema):
    """Some defaults are held in base units, not as one writes them."""

    def default_schema(self, schema: WithDefaultSchema) -> JsonSchemaValue:
        return self.generate_inner(schema["schema"])


def schema() -> dict[str, Any]:
    """JSON Schema, draft 2020-12.

    A file that includes others is a patch on them: nothing is required of it, and null deletes. Nor is a file with
    variants complete without them.
    """
    parts = {name: _tidy(part) for name, part in _parts().items()}
    scenario = parts["ScenarioForm"]
    keys = scenario["properties"]
    keys |= {old: {**keys[new], "deprecated": True} for (old,), new in RENAMES.items()}
    patches = Patches(parts)
    scenario["properties"]["variants"]["patternProperties"] = dict.fromkeys(
        scenario["properties"]["variants"]["patternProperties"], patches.variant(scenario)
    )
    incomplete = patches.incomplete(scenario)
    ways = {
        "if": {"anyOf": [{"required": ["include"]}, {"required": ["variants"]}]},
        "then": {**incomplete, "if": {"required": ["include"]}, "else": _NO_DELETIONS},
        "else": ref("ScenarioForm"),
    }
    used = _used(ways, parts | patches.parts)
    return {"$schema": DIALECT, "title": "dsim scenario", **ways, "$defs": dict(sorted(used.items()))}


def _parts() -> dict[str, Any]:
    """All by their names. Making one may declare others."""
    parts: dict[str, Any] = {}
    while missing := [name for name in PARTS if name not in parts]:
        parts |= {name: PARTS[name]() for name in missing}
    parts = _of_forms([ScenarioForm, *FORMS.values()]) | parts
    return parts | {"Fault": _fault([parts[form.__name__] for form in FAULT_FORMS.values()])}


def _of_forms(roots: list[type[Form]]) -> dict[str, Any]:
    """Every form by its name, with the rules between its keys; one with a shorthand also as its mapping alone."""
    _, written = models_json_schema([(form, "validation") for form in roots], schema_generator=_WithoutDefaults)
    parts: dict[str, Any] = written["$defs"]
    for form in dict.fromkeys(_all_forms(Form)):
        name = form.__name__
        if name not in parts:
            continue
        parts[name].pop("description", None)
        if rules := [rule for rule in form.rules if ONLY_PATCHES not in rule]:
            parts[name]["allOf"] = rules
        if form.shorthand is not None:
            parts[f"{name}.mapping"] = parts[name]
            parts[name] = any_of(form.shorthand, ref(f"{name}.mapping"))
    return parts


def _fault(kinds: list[Any]) -> dict[str, Any]:
    """One part for all kinds of faults, since a patch may turn one into another."""
    properties = {name: value for part in kinds for name, value in part["properties"].items()}
    ways = [
        {
            "required": part.get("required", []),
            "properties": {name: False for name in properties if name not in part["properties"]},
            "allOf": part.get("allOf", []),
        }
        for part in kinds
    ]
    return {"type": "object", "properties": properties, "additionalProperties": False, "oneOf": ways}


def _tidy(part: Any) -> Any:
    """With references where the forms left places, without null (a key without a value is a mistake), and with no
    other keys than those of the right pattern."""
    if isinstance(part, list):
        return [_tidy(item) for item in part if item != {"type": "null"}]
    if not isinstance(part, dict):
        return part
    result = {key: _tidy(value) for key, value in part.items() if key not in (*_NOISE, "properties")}
    if "properties" in part:
        result["properties"] = {name: _tidy(value) for name, value in part["properties"].items()}
    if "patternProperties" in result:
        result["additionalProperties"] = False
    if len(result.get("anyOf", ())) == 1:
        result |= result.pop("anyOf")[0]
    name = part.get("x-schema-of")
    return result | ref(name) if name else result


def _used(root: Any, parts: dict[str, Any]) -> dict[str, Any]:
    """The parts that references lead to, from `root` on."""
    found: dict[str, Any] = {}
    open_ends = [root]
    while open_ends:
        part = open_ends.pop()
        name = part["$ref"].rpartition("/")[2] if isinstance(part, dict) and "$ref" in part else None
        if name is not None and name not in found:
            found[name] = parts[name]
            open_ends.append(parts[name])
        open_ends += part.values() if isinstance(part, dict) else part if isinstance(part, list) else ()
    return found


def _all_forms(form: type[Form]) -> list[type[Form]]:
    return [below for child in form.__subclasses__() for below in (child, *_all_forms(child))]
