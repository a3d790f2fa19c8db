"""The cache of generated methods that 0.1.0 used at startup."""

from __future__ import annotations

import marshal
from importlib.util import MAGIC_NUMBER
from types import CodeType
from typing import Any

from sim.core.cache import read_cached, writable_root, write_cached

MOST_METHODS = 10_000


class Methods:
    """A cache of compiled source texts, such as the methods that `dataclasses` generates."""

    def __init__(self) -> None:
        self._path = writable_root() / "methods" / MAGIC_NUMBER.hex()
        kept = read_cached(self._path)
        self._kept: dict[str, CodeType] = marshal.loads(kept) if kept else {}
        self._used: dict[str, CodeType] = {}

    def run(self, text: str, *namespaces: Any) -> None:
        """Execute a text, as `exec` does."""
        if text not in self._used:
            self._used[text] = self._kept.get(text) or compile(text, "<string>", "exec", dont_inherit=True)
        exec(self._used[text], *namespaces)

    def keep(self) -> None:
        if not self._used.keys() <= self._kept.keys():
            write_cached(self._path, marshal.dumps(self._used | (self._kept if len(self._kept) < MOST_METHODS else {})))
