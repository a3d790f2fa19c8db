"""The result of `Workload.stored`. It notes which keys a check looks up, for the picture of its violation."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

MOST_KEYS = 100


@dataclass
class Lookups:
    keys: set[object] = field(default_factory=set)
    has_read_all: bool = False
    ttls_s: Mapping[Any, float | None] = field(default_factory=dict)

    def ttls_by_text(self) -> list[tuple[str, float | None]]:
        """Return the `repr` and the time to live of some keys, if the check has read those. Permanent ones lead."""
        read = [(repr(key), ttl_s) for key, ttl_s in self.ttls_s.items() if self.has_read_all or key in self.keys]
        return sorted(read, key=lambda item: item[1] is not None)[:MOST_KEYS]

    def texts(self) -> list[str]:
        """Return the `repr` of each key, or nothing if the check has read all keys or many."""
        return [] if self.has_read_all or len(self.keys) > MOST_KEYS else sorted(map(repr, self.keys))


class StoredValues(dict[Any, Any]):
    def __init__(self, values: Mapping[Any, Any], lookups: Lookups | None = None) -> None:
        super().__init__(values)
        self._lookups = lookups or Lookups()

    def __getitem__(self, key: Any) -> Any:
        self._lookups.keys.add(key)
        return super().__getitem__(key)

    def __contains__(self, key: object) -> bool:
        self._lookups.keys.add(key)
        return super().__contains__(key)

    def get(self, key: Any, default: Any = None, /) -> Any:
        self._lookups.keys.add(key)
        return super().get(key, default)

    def __iter__(self) -> Iterator[Any]:
        self._lookups.has_read_all = True
        return super().__iter__()

    def keys(self) -> Any:
        self._lookups.has_read_all = True
        return super().keys()

    def values(self) -> Any:
        self._lookups.has_read_all = True
        return super().values()

    def items(self) -> Any:
        self._lookups.has_read_all = True
        return super().items()
