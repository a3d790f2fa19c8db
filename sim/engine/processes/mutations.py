"""Detect changes that code makes in place to the values of a disk, without comparing all values at each sync."""

import gc
import sys
from collections import Counter
from datetime import date, timedelta
from decimal import Decimal
from enum import Enum
from types import BuiltinFunctionType, FunctionType, ModuleType, NoneType
from typing import Any
from uuid import UUID

from sim.engine.processes.messages import serialized

BATCH = 32
_SCALARS = frozenset({str, int, float, bool, bytes, complex, NoneType, Decimal, UUID})
_CONSTANTS = type, FunctionType, BuiltinFunctionType, ModuleType, Enum, date, timedelta


class Mutations:
    """Watches the entries of a dict for as long as other code can reach a mutable part of them."""

    def __init__(self, values: dict[Any, Any]) -> None:
        self._values, self._images = values, dict[Any, bytes | None]()
        self._recent: dict[Any, None] = {}
        self._batches: list[tuple[list[Any], bytes | None]] = []
        """Older keys, and the joint image of their values, which is faster to compare."""
        self.most_batches = 2

    def watch(self, key: Any) -> None:
        if key not in self._images and not _is_constant(self._values[key]):
            self._images[key], self._recent[key] = serialized(self._values[key]), None

    def forget(self, key: Any) -> None:
        self._images.pop(key, None)

    def changed_keys(self) -> list[Any]:
        """Return the keys whose values have changed since they were last returned or first watched."""
        batches, self._batches = self._batches, []
        is_review_due = len(batches) > self.most_batches
        for keys, image in batches:
            if is_review_due or image is None or image != self._joint_image(keys):
                self._recent.update(dict.fromkeys(keys))
            else:
                self._batches.append((keys, image))
        images = {key: serialized(self._values[key]) for key in self._recent if key in self._images}
        changed = [key for key, image in images.items() if image is None or image != self._images[key]]
        self._images.update(images)
        if len(self._recent) > BATCH:
            self._retire(list(images), set(changed))
        if is_review_due:
            self.most_batches = 2 * len(self._batches) + 2
        return changed

    def _retire(self, keys: list[Any], changed: set[Any]) -> None:
        self._recent, held = {}, []
        for key in keys:
            if key in changed:
                self._recent[key] = None
            elif _is_shared(self._values, key):
                held.append(key)
            else:
                self.forget(key)
        for start in range(0, len(held), 2 * BATCH):
            self._batches.append((batch := held[start : start + 2 * BATCH], self._joint_image(batch)))

    def _joint_image(self, keys: list[Any]) -> bytes | None:
        return serialized(list(map(self._values.get, keys)))


def _is_constant(value: Any, depth: int = 5) -> bool:
    if type(value) is tuple:
        parts: Any = value
    elif type(value) in _SCALARS or isinstance(value, _CONSTANTS):
        return True
    elif isinstance(value, tuple | frozenset) and not hasattr(value, "__dict__"):
        parts = value
    elif getattr(getattr(type(value), "__dataclass_params__", None), "frozen", False):
        parts = [getattr(value, name, None) for name in value.__dataclass_fields__]
    else:
        return False
    return depth > 0 and (
        _SCALARS.issuperset(map(type, parts))
        or all(_is_constant(part, depth - 1) for part in parts if type(part) not in _SCALARS)
    )


def _mutable_parts(value: Any) -> tuple[list[Any], Counter[int]]:
    """Return the mutable objects in a value, and by their ids the references from the value and its one owner."""
    parts, references = [value], Counter([id(value)])
    for part in parts:
        for child in gc.get_referents(part):
            if not _is_constant(child):
                references[id(child)] += 1
                if references[id(child)] == 1:
                    parts.append(child)
    return parts, references


def _is_shared(values: dict[Any, Any], key: Any) -> bool:
    """Return whether other code may refer to a mutable part of a value. NumPy's arrays hide what they refer to."""
    parts, references = _mutable_parts(values[key])
    parts.append(object())  # its count is the references that this function itself holds
    *counts, own = map(sys.getrefcount, parts)
    return any(
        count - own > references[id(part)] or hasattr(type(part), "__array__")
        for part, count in zip(parts, counts, strict=False)
    )
