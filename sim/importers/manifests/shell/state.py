"""The state of a shell on one path through a script."""

import re
from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from tree_sitter import Node

from sim.importers.manifests.syntax.unknown_numbers import UNKNOWN

MAX_VALUE_LENGTH = 4000
_FROM_PLATFORM = re.compile(r"BASH\w*|E?UID|HOME|HOSTNAME|PWD|DYNO|KUBERNETES_\w+|ECS_\w+")


class UnsupportedScriptError(Exception):
    """A script is too complex to follow, or has syntax that is not understood."""


class StartedProgram(NamedTuple):
    words: tuple[str, ...]
    environment: dict[str, str]
    where: str
    folder: str
    has_hidden_values: bool


OTHER_PROGRAMS = StartedProgram((UNKNOWN,), {}, "", "", False)
"""Stands for the foreground programs that are not recognized as services."""


@dataclass
class ShellState:
    """Values contain `UNKNOWN` where the files do not determine them, and `UNSET` for a variable without a value."""

    values: dict[str, str]
    exported: frozenset[str]
    arguments: tuple[str, ...] = ()
    functions: dict[str, tuple[Node, str]] = field(default_factory=dict)
    """The body and the file of each function."""
    script: str = UNKNOWN
    """The value of `$0`."""
    folder: str = ""
    """The working directory, relative to the first one."""
    started: tuple[StartedProgram, ...] = ()
    succeeded: bool | None = True
    """Whether the last command succeeded; None if that is not known."""
    jump: str = ""
    """`exit`, `return`, `break` or `continue` while statements are being skipped."""
    exports_all: bool = False
    has_hidden_values: bool = False
    """Whether code that could not be read may have set any variable."""
    lacks_variables: bool = False
    """Whether a file of variables is missing, so that `${MODE:-dev}` decides no condition."""
    is_restarted: bool = False
    """Whether the script was started by its own `exec "$0" "$@"`."""

    def copy(self) -> ShellState:
        return replace(self, values=dict(self.values), functions=dict(self.functions))

    def get(self, name: str) -> str | None:
        """Return a variable or a special parameter, or None if it is not set."""
        if re.fullmatch("[1-9][0-9]?", name):
            return next(iter(self.arguments[int(name) - 1 :]), None)
        if name in ("@", "*", "#"):
            return str(len(self.arguments)) if name == "#" else " ".join(self.arguments)
        is_open = self.has_hidden_values or _FROM_PLATFORM.fullmatch(name) or not name.isidentifier()
        return self.script if name == "0" else self.values.get(name, UNKNOWN if is_open else None)

    def assign(self, name: str, value: str) -> None:
        self.values[name] = value if len(value) <= MAX_VALUE_LENGTH else UNKNOWN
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
        """Account for an `eval` or a missing file of variables: it may set new ones and change local numbers."""
        self.forget([name for name, value in self.values.items() if value.isdigit() and name not in self.exported])
        self.has_hidden_values = True

    def environment(self) -> dict[str, str]:
        return {name: value for name, value in self.values.items() if name in self.exported}

    def child_process(self, environment: dict[str, str]) -> ShellState:
        state = ShellState(
            environment, frozenset(environment), folder=self.folder, started=self.started, succeeded=None
        )
        state.has_hidden_values, state.lacks_variables = self.has_hidden_values, self.lacks_variables
        return state
