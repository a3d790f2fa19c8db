"""Index the resources of a Terraform plan or state, and resolve the references between them.

A state has the identifiers of other resources in its values. A plan lacks those that are not known yet, but lists the
references of each expression, except those in `locals` and `dynamic` blocks.
"""

import json
import re
from collections import defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from sim.importers.products import PRODUCTS

QUEUE = PRODUCTS["aws"]["queue_resource"]
_INDEX = re.compile(r"\[[^\]]*\]")
_IDENTIFIERS = (
    "arn",
    "id",
    "url",
    "address",
    "endpoint",
    "dns_name",
    "function_name",
    "reader_endpoint",
    "primary_endpoint_address",
    "configuration_endpoint_address",
    "family",
    "cluster_identifier",
)


@dataclass(eq=False)
class Resource:
    """One instance of a managed resource. Its values may hold secrets."""

    address: str
    type: str
    label: str
    values: dict[str, Any]

    @property
    def module(self) -> tuple[str, ...]:
        return tuple(_INDEX.sub("", self.address).split(".")[1:-2:2])

    @property
    def keys(self) -> list[str]:
        """The keys of `count` and `for_each` in its address."""
        return [key.strip('["]') for key in _INDEX.findall(self.address)]

    def blocks(self, name: str) -> list[dict[str, Any]]:
        return [block for block in self.values.get(name) or () if block]


class ResourceIndex:
    """The resources of one plan or state."""

    def __init__(self, document: Mapping[str, Any]) -> None:
        root = (document.get("planned_values") or document.get("values") or {}).get("root_module", {})
        self.resources = [*_module_resources(root), *_raw_state_resources(document)]
        self._configuration = document.get("configuration", {}).get("root_module", {})
        self._by_address, self._by_identifier = (
            defaultdict[object, list[Resource]](list),
            defaultdict[str, list[Resource]](list),
        )
        for resource in self.resources:
            self._by_address[resource.module, resource.type, resource.label].append(resource)
            keys = (*_IDENTIFIERS, "name") if resource.type in ("aws_dynamodb_table", QUEUE) else _IDENTIFIERS
            for identifier in {str(resource.values[key]) for key in keys if resource.values.get(key)}:
                self._by_identifier[identifier].append(resource)

    def of_type(self, *types: str) -> list[Resource]:
        return [resource for resource in self.resources if resource.type in types]

    def referenced(self, resource: Resource, *attributes: str, kind: str = "") -> list[Resource]:
        """Return the resources to which some attributes refer. `kind` selects those whose type ends with it."""
        entries = self._module(resource.module).get("resources", ())
        expressions: dict[str, Any] = next(
            (
                entry.get("expressions", {})
                for entry in entries
                if entry["address"].replace("aws_alb", "aws_lb", 1) == f"{resource.type}.{resource.label}"
            ),
            {},
        )
        found = list(self._resolve([expressions.get(name) for name in attributes], resource.module, set()))
        paired = {other.type for other in found if resource.keys and other.keys == resource.keys}
        found = [other for other in found if other.type not in paired or other.keys in ([], resource.keys)]
        text = json.dumps([resource.values.get(name) for name in attributes])
        words = re.findall(r"[\w.:/-]+", text) + re.findall(r"(?:function:|//|@)([\w.-]+)", text)
        found += [
            other
            for word in words
            for key in (word, word.rpartition(":")[0])
            for other in self._by_identifier.get(key, ())
        ]
        return [other for other in dict.fromkeys(found) if other is not resource and other.type.endswith(kind)]

    def _module(self, path: tuple[str, ...]) -> Any:
        module = self._configuration
        for name in path:
            module = module.get("module_calls", {}).get(name, {}).get("module", {})
        return module

    def _resolve(self, expression: object, module: tuple[str, ...], visited: set[object]) -> Iterator[Resource]:
        """Yield the resources of an expression, following the variables and outputs of modules."""
        references = list(_references(expression))
        for reference in references:
            if (module, reference) in visited or any(other.startswith(f"{reference}[") for other in references):
                continue
            visited.add((module, reference))
            first, second, third, *_ = *_INDEX.sub("", reference).split("."), "", ""
            if first == "var" and module:
                call = self._module(module[:-1])["module_calls"][module[-1]]
                found = list(self._resolve(call.get("expressions", {}).get(second), module[:-1], visited))
            elif first == "module":
                output = self._module((*module, second)).get("outputs", {}).get(third)
                found = list(self._resolve(output, (*module, second), visited))
            else:
                found = self._by_address.get((module, first.replace("aws_alb", "aws_lb"), second), [])
            keys = _INDEX.findall(reference)
            yield from [other for other in found if keys and keys[0] in other.address] or found


def _references(expression: object) -> Iterator[str]:
    if isinstance(expression, dict) and "constant_value" not in expression:
        yield from expression.get("references") or _references(list(expression.values()))
    elif isinstance(expression, list):
        for item in expression:
            yield from _references(item)


def _resource(address: str, entry: Mapping[str, Any], values: dict[str, Any] | None) -> Resource:
    return Resource(address, entry["type"].replace("aws_alb", "aws_lb"), entry["name"], values or {})


def _module_resources(module: Mapping[str, Any]) -> Iterator[Resource]:
    for entry in module.get("resources", ()):
        if entry.get("mode") != "data":
            yield _resource(entry["address"], entry, entry.get("values"))
    for child in module.get("child_modules", ()):
        yield from _module_resources(child)


def _raw_state_resources(document: Mapping[str, Any]) -> Iterator[Resource]:
    for entry in document.get("resources", ()):
        address = ".".join(filter(None, (entry.get("module"), entry["type"], entry["name"])))
        for instance in entry["instances"] if entry["mode"] == "managed" else ():
            key = f"[{instance['index_key']}]" if "index_key" in instance else ""
            yield _resource(address + key, entry, instance.get("attributes"))
