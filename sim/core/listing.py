"""Keep internal members out of tab completion and out of the Python reference."""

from typing import ClassVar


class HidesInternals:
    """A documented class with members that other packages of dsim use, but that are not for users."""

    __slots__ = ()

    _internal: ClassVar[frozenset[str]] = frozenset()
    """The members that neither `dir` nor the Python reference lists."""

    def __dir__(self) -> list[str]:
        return [name for name in super().__dir__() if name not in self._internal]
