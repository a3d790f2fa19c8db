"""A table of classes, such as the kinds of store, that imports a built-in kind when it is first used."""

from collections.abc import Iterator, Mapping, MutableMapping
from importlib import import_module


class KindTable[Kind](MutableMapping[str, Kind]):
    """Maps names in scenarios to classes, which add themselves when they are defined.

    Listing or testing names imports nothing. Reading a value imports its module, so `values()` imports all of them.
    The order is that of the declarations, whatever the order of imports.
    """

    def __init__(self) -> None:
        self._modules: dict[str, str | None] = {}
        """The module of each name; None for a user's kind."""
        self._kinds: dict[str, Kind] = {}

    def declare(self, modules: Mapping[str, str]) -> None:
        """Declare built-in kinds: the module that defines each name."""
        self._modules |= modules

    def _import(self, name: str) -> None:
        if module := self._modules.get(name):
            import_module(module)  # waits if another thread is still running the module

    def __getitem__(self, name: str) -> Kind:
        self._import(name)
        return self._kinds[name]

    def __setitem__(self, name: str, kind: Kind) -> None:
        self._import(name)  # a later import would replace a user's kind of the same name
        self._kinds[name] = kind
        self._modules.setdefault(name)

    def __delitem__(self, name: str) -> None:
        self._import(name)
        del self._kinds[name], self._modules[name]

    def __contains__(self, name: object) -> bool:
        return name in self._modules

    def __iter__(self) -> Iterator[str]:
        return iter(list(self._modules))

    def __len__(self) -> int:
        return len(self._modules)


def imported_kinds[Kind](table: Mapping[str, Kind]) -> dict[str, Kind]:
    """Return the entries of any table of classes that need no import. They include all that users have defined."""
    return dict(table._kinds if isinstance(table, KindTable) else table)
