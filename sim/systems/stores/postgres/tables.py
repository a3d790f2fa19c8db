"""The scenario key `tables`: the unique columns and the initial rows that processes find."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from sim.core.errors import InputProblem
from sim.core.parameters import Parameter, Settings, setting
from sim.model.forms import MistakeError, show
from sim.model.forms.parameters import READERS, ValueReader


def _read_columns(rule: Parameter, value: Any, folder: Path | None) -> dict[str, Any]:
    if not isinstance(value, Mapping) or not all(isinstance(one, str | int | float) for one in value.values()):
        raise MistakeError(f"got {show(value)}; must be columns with numbers or text, such as {{left: 10}}")
    plain = {one: next(kind for kind in (bool, int, float, str) if isinstance(value[one], kind)) for one in value}
    return {str(column): kind(value[column]) for column, kind in plain.items()}


READERS["columns"] = ValueReader("{left: 10}", _read_columns, lambda _: {"type": "object"})


@dataclass(frozen=True)
class Table(Settings):
    """A table that has initial rows or unique columns. Other tables need no declaration."""

    rows: int = setting("integer", "initial rows, with keys from 0", 0, at_least=0, at_most=100_000, example="10")
    columns: Mapping[str, Any] | None = setting("columns", "the values of each initial row", None, needs="rows")
    unique: tuple[str, ...] | None = setting(
        "names", "columns in which no two rows may be equal", None, example="email"
    )

    def contradictions(self, given: Mapping[str, Any]) -> Iterator[InputProblem]:
        for column in self.unique or ():
            if self.rows > 1 and column in (self.columns or {}):
                yield InputProblem(("unique",), f"got {column}, but all initial rows are equal there; remove one")

    def initial_rows(self) -> dict[int, dict[str, Any]]:
        return {key: dict(self.columns or {}) for key in range(self.rows)}
