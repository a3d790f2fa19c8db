"""A `dataclass` decorator that generates the methods of a frozen class when they are first used.

Every command imports about 350 frozen dataclasses and uses few of them. Deferring their methods saves a tenth of a
short run. The standard library still collects the fields and writes the methods, and nothing in it is patched.
"""

from __future__ import annotations

import dataclasses
from functools import partial
from typing import TYPE_CHECKING, Any

_OPTION_OF = {"__init__": "init", "__repr__": "repr", "__eq__": "eq", "__hash__": "eq"}
_NO_METHODS = dict.fromkeys(_OPTION_OF.values(), False)


class _DeferredMethod:
    """Replaces itself with the method that the standard library generates for a class with the same fields."""

    def __init__(self, kind: type, name: str, options: dict[str, bool]) -> None:
        self.kind, self.name, self.options = kind, name, options

    def __get__(self, instance: object, owner: type | None = None) -> Any:
        kind, inherited = self.kind, ("__dataclass_fields__", "__dataclass_params__", "__post_init__")
        base = type("Fields", (), {name: getattr(kind, name) for name in inherited if hasattr(kind, name)})
        base.__annotations__ = {field.name: field.type for field in vars(base)["__dataclass_fields__"].values()}
        template = type(kind.__qualname__, (base,), {"__module__": kind.__module__, "__doc__": "-"})
        options = self.options | _NO_METHODS | {_OPTION_OF[self.name]: True}
        method = vars(dataclasses.dataclass(**options)(template))[self.name]
        setattr(kind, self.name, method)
        return method.__get__(instance, owner)


def _deferring_dataclass(kind: type | None = None, /, **options: bool) -> Any:
    if kind is None:
        return partial(_deferring_dataclass, **options)
    is_plain = options.keys() <= {"frozen", "slots", "kw_only"} and vars(kind).keys().isdisjoint(_OPTION_OF)
    if not (options.get("frozen") and is_plain):
        return dataclasses.dataclass(**options)(kind)
    kind.__doc__ = kind.__doc__ or f"{kind.__name__}(...)"  # the default needs the signature of `__init__`
    made: Any = dataclasses.dataclass(**options, **_NO_METHODS)(kind)
    for name, option in _OPTION_OF.items():
        setattr(made, name, _DeferredMethod(made, name, options))
        setattr(made.__dataclass_params__, option, True)
    return made


if TYPE_CHECKING:
    from dataclasses import dataclass
else:
    dataclass = _deferring_dataclass

__all__ = ["dataclass"]
