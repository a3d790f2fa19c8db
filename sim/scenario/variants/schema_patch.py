"""Derive the JSON schema of patches, which are variants and files with includes.

A patch has the keys of what it changes; none is required, and null deletes. Lists are replaced as a whole, so their
items are not patches.
"""

from typing import Any

from sim.model.forms.schemas import choices_schema
from sim.scenario.sections.document import FILE_ONLY
from sim.scenario.variants.patch import FIXED

_NULL = {"type": "null"}
_RULES = ("required", "minProperties", "maxProperties", "oneOf", "allOf", "not", "if", "then", "else")
"""Schema keywords that constrain a complete mapping, and do not apply to a patch."""


def schema_reference(name: str) -> dict[str, Any]:
    return {"$ref": f"#/$defs/{name}"}


class PatchSchemas:
    """Derives, for each shared definition in the scenario schema, the schema of a merge patch on it, and collects these
    as further definitions."""

    def __init__(self, parts: dict[str, Any]) -> None:
        self.complete = parts
        self.parts: dict[str, Any] = {}

    def variant_schema(self, scenario: dict[str, Any]) -> dict[str, Any]:
        """Return a reference to the schema of everything that a variant may change."""
        patch: dict[str, Any] = self._as_patch(scenario)
        for path in FIXED:
            self._remove_key(patch, path)
        sections = [key for key in patch["properties"] if key not in FILE_ONLY]
        dotted = rf"^({'|'.join(sections)})\."
        names = {"anyOf": [choices_schema(*sections), {"type": "string", "pattern": dotted}]}
        patch["properties"]["replace"] = {"anyOf": [names, {"type": "array", "items": names}]}
        meaning = "sets one value, or merges into a whole entry such as nodes.app"
        patch.setdefault("patternProperties", {})[dotted] = {"description": meaning}
        self.parts["Variant"] = patch
        return schema_reference("Variant")

    def incomplete_file_schema(self, scenario: dict[str, Any]) -> dict[str, Any]:
        """Return the schema of a file that is completed by its variants or includes."""
        patch: dict[str, Any] = self._as_patch(scenario)
        patch["properties"]["include"] = scenario["properties"]["include"]
        patch["properties"]["variants"]["anyOf"][0]["minProperties"] = 1
        return patch

    def _as_patch(self, part: Any) -> Any:
        if not isinstance(part, dict):
            return part
        if "$ref" in part:
            return {**part, **self._patch_ref(part["$ref"].rpartition("/")[2])}
        if part.get("type") == "array":
            return part
        result = {key: value for key, value in part.items() if key not in _RULES}
        for key in ("properties", "patternProperties"):
            if key in result:
                result[key] = {name: self._or_null(value) for name, value in result[key].items()}
        if isinstance(result.get("additionalProperties"), dict):
            result["additionalProperties"] = self._or_null(result["additionalProperties"])
        if "anyOf" in result:
            result["anyOf"] = [self._as_patch(option) for option in result["anyOf"]]
        return result

    def _patch_ref(self, name: str) -> dict[str, Any]:
        patch = name if name.endswith(".patch") or name == "Variant" else f"{name}.patch"
        if patch not in self.parts and patch != "Variant":
            self.parts[patch] = {}
            self.parts[patch] = self._as_patch(self.complete[name])
        return schema_reference(patch)

    def _or_null(self, value: Any) -> Any:
        patch = self._as_patch(value)
        if not isinstance(patch, dict):
            return patch
        described = {"description": patch.pop("description")} if "description" in patch else {}
        return {**described, "anyOf": [patch, _NULL]}

    def _remove_key(self, patch: dict[str, Any], path: tuple[str | int, ...]) -> None:
        """Remove a key from the schema of variant patches. Shared definitions on the key's path are copied first, so
        that other uses keep the key."""
        *above, last = path
        for key in above:
            [section, _] = patch["properties"][key]["anyOf"]
            name = section["$ref"].rpartition("/")[2]
            own = f"{name.removesuffix('.patch').removesuffix('.variant')}.variant"
            self.parts.setdefault(own, {**self.parts[name], "properties": dict(self.parts[name]["properties"])})
            patch["properties"][key] = {"anyOf": [schema_reference(own), _NULL]}
            patch = self.parts[own]
        patch["properties"].pop(last)
