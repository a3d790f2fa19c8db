"""Keep internal members out of tab completion and out of the Python reference."""

from __future__ import annotations

from typing import ClassVar


class HidesInternals:
    """A class with members that only dsim uses, but that were released without an underscore and so keep working."""

    __slots__ = ()

    _internal: ClassVar[frozenset[str]] = frozenset()
    """The members that neither `dir` nor the Python reference lists."""

    def __dir__(self) -> list[str]:
        return [name for name in super().__dir__() if name not in self._internal]


def internal_members(cls: type) -> frozenset[str]:
    """Return the names without an underscore that a class hides."""
    return cls._internal if issubclass(cls, HidesInternals) else frozenset()
