"""Translate the JSON schema of scenarios into Python types."""

import json
import re
from typing import Any

FAMILIES = ("Step", "Distribution", "Arrivals", "Keys")
"""The parts of the schema whose kinds are the functions of `sim.build`."""
TAKES_CODE = ("behaviour", "workload", "Endpoint")
"""The keys and parts that accept Python objects, besides those that accept the name of a plugin."""
SCALARS = {"string": "str", "integer": "Integer", "number": "Number", "boolean": "bool", "null": "None"}
LONGEST_LITERAL = 80  # characters
HEADER = '''\
"""The types of the builder's arguments."""

from collections.abc import Callable, Mapping, Sequence
from datetime import timedelta
from pathlib import Path
from typing import Any, Literal, NewType, Protocol, TypeAlias, TypedDict

import numpy as np

from sim.core.user_code import Extension


class Graph(Protocol):
    def is_multigraph(self) -> bool: ...


Integer: TypeAlias = "int | np.integer[Any]"
Number: TypeAlias = "float | np.floating[Any] | Integer"
Duration: TypeAlias = "str | timedelta | np.timedelta64"
Array: TypeAlias = "np.ndarray[Any, Any]"
UserCode: TypeAlias = "Extension | Callable[..., Any]"
'''


class Types:
    """Names the types of schemas, and collects their definitions."""

    def __init__(self, parts: dict[str, Any]) -> None:
        self.parts = parts
        self.definitions = {f"Built{name}": f'Built{name} = NewType("Built{name}", object)' for name in FAMILIES}
        self._names_by_fields: dict[str, str] = {}

    def module(self) -> str:
        return HEADER + "".join(f"{text}\n" for _, text in sorted(self.definitions.items()))

    def alternatives(self, schema: Any) -> list[Any]:
        """Return the schemas that a union or a reference stands for."""
        if "$ref" in schema:
            return self.alternatives(self.parts[schema["$ref"].rpartition("/")[2]])
        if "anyOf" in schema and "type" not in schema:
            return [leaf for option in schema["anyOf"] for leaf in self.alternatives(option)]
        return [schema]

    def mapping(self, schema: Any) -> Any:
        """Return the first alternative that has fixed keys, or an empty schema."""
        return next((option for option in self.alternatives(schema) if option.get("properties")), {})

    def annotation(self, schema: Any, owner: str, key: str = "") -> str:
        """Return the type of a value. A new `TypedDict` is named after `owner` and `key`."""
        options = self._options(schema, owner + class_name(key))
        options += ["UserCode"] if key in TAKES_CODE else {"topology": ["Graph"], "file": ["Path"]}.get(key, [])
        return " | ".join(dict.fromkeys(options)) or "Any"

    def _options(self, schema: Any, name: str) -> list[str]:
        if isinstance(schema, bool):
            return []
        if "$ref" in schema:
            return [self._part(schema["$ref"].rpartition("/")[2])]
        if "enum" in schema or "const" in schema:
            values = schema.get("enum", [schema.get("const")])
            return [f"Literal[{', '.join(sorted(map(repr, values)))}]"] if values else []
        if "type" not in schema:
            return [option for part in schema.get("anyOf", ()) for option in self._options(part, name)]
        kinds = [schema["type"]] if isinstance(schema["type"], str) else schema["type"]
        return [self._of_kind(kind, schema, name) for kind in kinds]

    def _of_kind(self, kind: str, schema: Any, name: str) -> str:
        if kind == "array":
            item = self.annotation(schema.get("items", {}), name, "item")
            return f"Sequence[{item}]" + (" | Array" if re.match("Number|Integer|Duration", item) else "")
        if kind != "object":
            return "Duration" if kind == "string" and "|ms|" in schema.get("pattern", "") else SCALARS[kind]
        if "enum" in schema.get("propertyNames", {}).get("not", {}):  # any name but those of the built-in kinds
            return "UserCode"
        if schema.get("properties"):
            return self._typed_dict(schema["properties"], name)
        return f"Mapping[Any, {self.annotation(entry_schema(schema), name, 'entry')}]"

    def _typed_dict(self, properties: Any, name: str) -> str:
        annotations = {key: self.annotation(properties[key], name, key) for key in sorted(properties)}
        fields = json.dumps(annotations)
        if fields not in self._names_by_fields:
            name += "Dict"
            while name in self.definitions:
                name += "_"
            self._names_by_fields[fields] = name
            entries = "".join(f"    {json.dumps(key)}: {quoted(text)},\n" for key, text in annotations.items())
            self.definitions[name] = f'{name} = TypedDict("{name}", {{\n{entries}}}, total=False)'
        return self._names_by_fields[fields]

    def _part(self, part: str) -> str:
        name, family = class_name(part), part.partition(".")[0]
        if name not in self.definitions:
            self.definitions[name] = ""  # a part may contain itself
            built = f"Built{family} | " if family in FAMILIES else "UserCode | " if family in TAKES_CODE else ""
            built += "BuiltStep | " if part == "CallForm" else ""
            self.definitions[name] = f"{name}: TypeAlias = {quoted(built + self.annotation(self.parts[part], name))}"
        return name


def quoted(annotation: str) -> str:
    """Return an annotation as a string literal. A long `Literal` gets a line for each value, for small diffs."""

    def spread(literal: re.Match[str]) -> str:
        if len(literal[0]) <= LONGEST_LITERAL:
            return literal[0]
        return "Literal[\n" + "".join(f"        {value},\n" for value in literal[1].split(", ")) + "    ]"

    text = re.sub(r"Literal\[(.*?)\]", spread, annotation)
    return f'"""{text}"""' if "\n" in text else f'"{text}"'


def entry_schema(schema: Any) -> Any:
    """Return the schema of the values of a mapping whose keys are free names."""
    return next(iter(schema.get("patternProperties", {}).values()), schema.get("additionalProperties", {}))


def class_name(key: str) -> str:
    return "".join(word[0].upper() + word[1:] for word in re.findall(r"[A-Za-z0-9]+", key))
