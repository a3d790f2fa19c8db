"""Generate the JSON schema of scenario files, for editors, from the forms and the registries.

The schema is looser than the loader. It covers keys, types, units, limits, keys that exclude each other, and registered
names. It does not check references or sums of values. It accepts any balancing policy, since a plugin may provide it.
"""

from typing import Any

from pydantic.json_schema import GenerateJsonSchema, JsonSchemaValue, models_json_schema
from pydantic_core.core_schema import WithDefaultSchema

from sim.model.forms import Form
from sim.model.forms.base import FORMS, fields_by_key
from sim.model.forms.fields import LEFT_OUT
from sim.model.forms.schemas import ALSO, DEFAULTS, ONLY_PATCHES, PARTS, any_of
from sim.scenario.defaults import field_default, schema_defaults
from sim.scenario.sections.document import ScenarioForm
from sim.scenario.variants.renames import RENAMES
from sim.scenario.variants.schema_patch import PatchSchemas, schema_reference
from sim.systems.failures import FAULT_FORMS

DIALECT = "https://json-schema.org/draft/2020-12/schema"
_NO_DELETIONS = {
    "additionalProperties": {"not": {"type": "null"}},
    "properties": {"variants": {"additionalProperties": {"type": "object"}}},
}
"""JSON schema rule that a file without includes may not delete sections or variants."""
_NOISE = ("title", "x-schema-of", LEFT_OUT, ALSO)


class _WithoutDefaults(GenerateJsonSchema):
    """A schema generator that omits defaults, since some are stored in base units and not as they are written."""

    def default_schema(self, schema: WithDefaultSchema) -> JsonSchemaValue:
        return self.generate_inner(schema["schema"])


def schema() -> dict[str, Any]:
    """Return the JSON Schema (draft 2020-12) of scenario files.

    A file with includes is a patch on them: no key is required, and null deletes. A file with variants also need not be
    complete by itself.
    """
    parts = {name: _clean_schema(part) for name, part in _all_parts().items()}
    scenario = parts["ScenarioForm"]
    keys = scenario["properties"]
    keys |= {old: {**keys[new], "deprecated": True} for (old,), new in RENAMES.items()}
    patches = PatchSchemas(parts)
    scenario["properties"]["variants"]["patternProperties"] = dict.fromkeys(
        scenario["properties"]["variants"]["patternProperties"], patches.variant_schema(scenario)
    )
    incomplete = patches.incomplete_file_schema(scenario)
    for whole_file in (scenario, incomplete):
        whole_file["patternProperties"] = {"^x-": {}}  # extension keys, which the reader ignores
    conditions = {
        "if": {"anyOf": [{"required": ["include"]}, {"required": ["variants"]}]},
        "then": {**incomplete, "if": {"required": ["include"]}, "else": _NO_DELETIONS},
        "else": schema_reference("ScenarioForm"),
    }
    used = _referenced_parts(conditions, parts | patches.parts)
    return {"$schema": DIALECT, "title": "dsim scenario", **conditions, "$defs": dict(sorted(used.items()))}


def _all_parts() -> dict[str, Any]:
    """Return all schema parts by name. Creating one may declare others."""
    parts: dict[str, Any] = {}
    while missing := [name for name in PARTS if name not in parts]:
        parts |= {name: PARTS[name]() for name in missing}
    parts = _form_schemas([ScenarioForm, *FORMS.values()]) | parts
    return parts | {"Fault": _fault_schema([parts[form.__name__] for form in FAULT_FORMS.values()])}


def _form_schemas(roots: list[type[Form]]) -> dict[str, Any]:
    """Return the JSON schema of every pydantic class of the scenario language, by name, with its constraints between
    keys. A class with a short syntax also gets a second schema for its mapping syntax alone."""
    _, written = models_json_schema([(form, "validation") for form in roots], schema_generator=_WithoutDefaults)
    parts: dict[str, Any] = written["$defs"]
    for form in dict.fromkeys(_all_forms(Form)):
        name = form.__name__
        if name not in parts:
            continue
        parts[name].pop("description", None)
        for key, info in fields_by_key(form).items():
            if key in parts[name]["properties"] and info.json_schema_extra:
                parts[name]["properties"][key][DEFAULTS] = {"": field_default(info).replace("`", "")}
        if rules := [rule for rule in form.rules if ONLY_PATCHES not in rule]:
            parts[name]["allOf"] = rules
        if form.shorthand is not None:
            parts[f"{name}.mapping"] = parts[name]
            parts[name] = any_of(form.shorthand, schema_reference(f"{name}.mapping"))
    return parts


def _fault_schema(kinds: list[Any]) -> dict[str, Any]:
    """Return one schema for all kinds of faults, since a patch may turn one into another."""
    properties = {name: value for part in kinds for name, value in part["properties"].items()}
    alternatives = [
        {
            "required": part.get("required", []),
            "properties": {name: False for name in properties if name not in part["properties"]},
            "allOf": part.get("allOf", []),
        }
        for part in kinds
    ]
    return {"type": "object", "properties": properties, "additionalProperties": False, "oneOf": alternatives}


def _clean_schema(part: Any) -> Any:
    """Clean up a generated schema: insert references, forbid null values, and forbid keys that match no pattern."""
    if isinstance(part, list):
        return [_clean_schema(item) for item in part if item != {"type": "null"}]
    if not isinstance(part, dict):
        return part
    result = {key: _clean_schema(value) for key, value in part.items() if key not in (*_NOISE, "properties")}
    if callable(result.get(DEFAULTS)):
        result[DEFAULTS] = schema_defaults(result[DEFAULTS]())
    if result.get(DEFAULTS) == {"": "none"}:
        del result[DEFAULTS]
    if "properties" in part:
        result["properties"] = {name: _clean_schema(value) for name, value in part["properties"].items()}
    if "patternProperties" in result:
        result["additionalProperties"] = False
    if len(result.get("anyOf", ())) == 1:
        result |= result.pop("anyOf")[0]
    name = part.get("x-schema-of")
    return result | schema_reference(name) if name else result


def _referenced_parts(root: Any, parts: dict[str, Any]) -> dict[str, Any]:
    """Return the parts that are reachable by references from `root`."""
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
