"""The names under which results folders store values. They belong to the format, and not to the classes.

A stored name never changes. After renaming an attribute, keep its stored name and say where the value is now:
`stored_names("name zone", cores="core_count")`. `tests/compatibility/test_stored_names.py` lists all stored names.
"""

import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

MODEL_FIELDS: dict[type, Mapping[str, str]] = {}
"""The attribute of each stored name, by class of the model. `sim.scenario.description_names` adds most classes, and
each store or fault adds its own."""
MODEL_KINDS: dict[type, str] = {}
"""The classes of the model that are described as `{kind: {…}}`, because several kinds can appear in the same place."""


def stored_names(names: str = "", /, **attributes: str) -> dict[str, str]:
    """Return the attribute of each stored name. Each word in `names` is the name of its attribute too."""
    return {name: name for name in names.split()} | attributes


@dataclass(frozen=True)
class StoredRecord[Value]:
    """Converts the objects of one class to mappings with stored names, and back."""

    cls: Callable[..., Value]
    attributes: Mapping[str, str]
    """The attribute of each stored name; see `stored_names`."""
    nested: Mapping[str, StoredRecord[Any]] = field(default_factory=dict)
    """The record of each stored name that holds an object, a sequence of objects, or None."""
    has_tuples: bool = False
    """Whether the sequences of the class are tuples, which JSON has turned into lists."""

    def write(self, value: Value) -> dict[str, Any]:
        """Return an object's attributes by their stored names."""
        stored = {name: getattr(value, attribute) for name, attribute in self.attributes.items()}
        return stored | {name: record.write_nested(stored[name]) for name, record in self.nested.items()}

    def read(self, stored: Mapping[str, Any], **others: object) -> Value:
        """Rebuild an object, with `others` as further arguments.

        An attribute that the data lacks gets its default, and a stored name without an attribute is ignored.

        Raises: TypeError or AttributeError for damaged data.
        """
        arguments = dict(others)
        for name, value in stored.items():
            if name in self.attributes:
                restored = self.nested[name].read_nested(value) if name in self.nested else value
                arguments[self.attributes[name]] = _with_tuples(restored) if self.has_tuples else restored
        return self.cls(**arguments)

    def write_nested(self, value: Any) -> object:
        """Write an object, a plain list or tuple of objects, or None."""
        if type(value) in (list, tuple):
            return [self.write_nested(item) for item in value]
        return None if value is None else self.write(value)

    def read_nested(self, stored: Any) -> object:
        """Undo `write_nested`."""
        if isinstance(stored, list | tuple):
            return [self.read_nested(item) for item in stored]
        return None if stored is None else self.read(stored)

    def from_json(self, text: str) -> Value:
        """Rebuild an object from JSON, such as the detail of an entry in the journal."""
        return self.read(json.loads(text))


def _with_tuples(value: object) -> object:
    return tuple(map(_with_tuples, value)) if isinstance(value, list) else value
