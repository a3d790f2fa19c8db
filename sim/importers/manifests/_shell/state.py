"""The state of a shell on one path through a script."""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from tree_sitter import Node

from sim.importers.manifests._unknown_numbers import UNKNOWN

MAX_LENGTH = 4000


class UnsupportedScriptError(Exception):
    """A script is too complex to follow, or has syntax that is not understood."""


class StartedProgram(NamedTuple):
    words: tuple[str, ...]
    environment: dict[str, str]
    where: str


@dataclass
class ShellState:
    """Values contain `UNKNOWN` where the files do not determine them, and `UNSET` for a variable without a value."""

    values: dict[str, str]
    exported: frozenset[str]
    arguments: tuple[str, ...] = ()
    functions: dict[str, tuple[Node, str]] = field(default_factory=dict)
    """The body and the file of each function."""
    started: tuple[StartedProgram, ...] = ()
    succeeded: bool | None = True
    """Whether the last command succeeded; None if that is not known."""
    jump: str = ""
    """`exit`, `return`, `break` or `continue` while statements are being skipped."""
    exports_all: bool = False
    has_hidden_values: bool = False
    """Whether code that could not be read may have set any variable."""
    is_aborted: bool = False
    """Whether the path passed an `exit 1`. It continues, because the files often lack a required variable."""

    def copy(self) -> ShellState:
        return replace(self, values=dict(self.values), functions=dict(self.functions))

    def get(self, name: str) -> str | None:
        """Return a variable or a special parameter, or None if it is not set."""
        if re.fullmatch("[1-9][0-9]?", name):
            return next(iter(self.arguments[int(name) - 1 :]), None)
        if name in ("@", "*", "#"):
            return str(len(self.arguments)) if name == "#" else " ".join(self.arguments)
        return self.values.get(name, UNKNOWN if self.has_hidden_values or not name.isidentifier() else None)

    def assign(self, name: str, value: str) -> None:
        self.values[name] = value if len(value) <= MAX_LENGTH else UNKNOWN
        if self.exports_all:
            self.exported |= {name}

    def with_value(self, name: str, value: str) -> ShellState:
        state = self.copy()
        state.assign(name, value)
        return state

    def forget(self, names: Iterable[str]) -> None:
        for name in names:
            self.assign(name, UNKNOWN)

    def load_hidden_values(self) -> None:
        """Account for an `eval` or a missing file of variables: it may change any number, and set anything unset."""
        self.forget([name for name, value in self.values.items() if value.isdigit()])
        self.has_hidden_values = True

    def environment(self) -> dict[str, str]:
        return {name: value for name, value in self.values.items() if name in self.exported}
