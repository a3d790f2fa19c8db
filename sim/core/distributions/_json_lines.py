"""Read a JSON Lines file as a table, with one row for each object."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import TYPE_CHECKING

from sim.core.encodings import _decode
from sim.core.errors import DsimError

if TYPE_CHECKING:
    import pandas as pd

SUFFIXES = (".jsonl", ".ndjson")
INDEX_IS_LINE = "index_is_line"
"""The key in a frame's `attrs` which says that its index holds line numbers."""
_EXAMPLE = '{"at": 0.25, "tokens": 512}'


def read_json_lines(path: Path, as_written: bool) -> pd.DataFrame:
    """Return the objects of a file, indexed by line number. Nested keys become columns such as `usage.tokens`.

    With `as_written`, each value keeps its own type.
    Raises: DsimError for a line that is neither empty nor one object.
    """
    import pandas as pd

    lines = re.split(r"\r\n|\r|\n", _decode(path.read_bytes())[0])  # splitlines would also split inside strings
    rows = {number: _read_row(line, f"line {number}") for number, line in enumerate(lines, 1) if line.strip()}
    frame = pd.DataFrame(list(rows.values()), index=list(rows), dtype=object if as_written else None)
    frame.attrs[INDEX_IS_LINE] = True
    return frame


def _read_row(line: str, where: str) -> dict[str, object]:
    allowed = f"each line must be one object, such as {_EXAMPLE}"
    try:
        value = json.loads(line.strip())
        if isinstance(value, dict):
            return dict(flatten(value))
    except ValueError, RecursionError:
        raise DsimError(f"{where} is not valid JSON; {allowed}") from None
    raise DsimError(f"{where} is not an object; {allowed}")


def flatten(members: Mapping[str, object], prefix: str = "") -> Iterator[tuple[str, object]]:
    """Yield the members of an object, with names such as `usage.tokens` for those of nested objects."""
    for key, value in members.items():
        if isinstance(value, dict):
            yield from flatten(value, f"{prefix}{key}.")
        else:
            yield prefix + key, value
