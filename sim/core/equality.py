"""Equality of dataclasses that use nan for a missing number."""

import math
from dataclasses import fields
from typing import Any

_MISSING = object()


def equal_nan[Class: type[Any]](cls: Class) -> Class:
    """Make a frozen dataclass treat nan fields as equal in `==` and `hash`. Write it above `@dataclass`.

    Without it, the outcome depends on the Python version, and on whether both fields hold the same nan object, which
    they do not after pickling. A nan inside a container is not affected.
    """
    names = [field.name for field in fields(cls) if field.compare]

    def key(instance: object) -> tuple[object, ...]:
        values = (getattr(instance, name) for name in names)
        return tuple(_MISSING if isinstance(value, float) and math.isnan(value) else value for value in values)

    def equals(self: object, other: object) -> Any:
        return key(self) == key(other) if type(other) is type(self) else NotImplemented

    target: Any = cls  # mypy does not allow assigning to methods
    target.__eq__ = equals
    target.__hash__ = lambda self: hash(key(self))
    return cls
