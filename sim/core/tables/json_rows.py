"""Read JSON Lines, or a JSON file with a list of objects, as a table, with one row for each object."""

import json
import re
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import TYPE_CHECKING

from sim.core.encodings import decode_text
from sim.core.errors import DsimError

if TYPE_CHECKING:
    import pandas as pd

SUFFIXES = (".jsonl", ".ndjson")
INDEX_IS_LINE = "index_is_line"
"""The key in a frame's `attrs` which says that its index holds line numbers."""
_EXAMPLE = '{"at": 0.25, "tokens": 512}'
_SHAPE = "must be a list of objects, or an object with one such list"
_SEPARATORS = re.compile(r"[\s,:]*")


def read_json_lines(path: Path, as_written: bool) -> pd.DataFrame:
    """Return the objects of a file, indexed by line number. Nested keys become columns such as `usage.tokens`.

    With `as_written`, each value keeps its own type.
    Raises: DsimError for a line that is neither empty nor one object.
    """
    import pandas as pd

    lines = re.split(r"\r\n|\r|\n", decode_text(path.read_bytes()))  # splitlines would also split inside strings
    rows = {number: _read_row(line, f"line {number}") for number, line in enumerate(lines, 1) if line.strip()}
    frame = pd.DataFrame(list(rows.values()), index=list(rows), dtype=object if as_written else None)
    frame.attrs[INDEX_IS_LINE] = True
    return frame


def _read_row(line: str, where: str) -> dict[str, object]:
    allowed = f"each line must be one object, such as {_EXAMPLE}"
    try:
        value = json.loads(line.strip())
        if isinstance(value, dict):
            return dict(_flatten(value))
    except ValueError, RecursionError:
        raise DsimError(f"{where} is not valid JSON; {allowed}") from None
    raise DsimError(f"{where} is not an object; {allowed}")


def _flatten(members: Mapping[str, object], prefix: str = "") -> Iterator[tuple[str, object]]:
    """Yield the members of an object, with names such as `usage.tokens` for those of nested objects."""
    for key, value in members.items():
        if isinstance(value, dict):
            yield from _flatten(value, f"{prefix}{key}.")
        else:
            yield prefix + key, value


def load_json_rows(path: Path) -> pd.DataFrame:
    """Return the objects of a list, indexed by the line on which each begins. Each value keeps its own type.

    The list may be a member of an object, as in `{"incidents": [...]}`. Nested keys become columns, as `type.level`.
    Raises: DsimError for a file that is not such a list, or whose list is empty.
    """
    import pandas as pd

    try:
        text = re.sub(r"\r\n?", "\n", decode_text(path.read_bytes()))
        numbered = list(_numbered_objects(text))
    except json.JSONDecodeError as error:
        advice = "; give a file with one object a line a name ending in .jsonl" if error.msg == "Extra data" else ""
        raise DsimError(f"{path}: line {error.lineno} is not valid JSON; {_SHAPE}{advice}") from None
    except (ValueError, OSError, RecursionError, DsimError) as error:
        raise DsimError(f"{path}: {error}") from None
    if not numbered:
        raise DsimError(f"{path}: has no rows; at least one is needed")
    lines, rows = zip(*numbered, strict=True)
    frame = pd.DataFrame(list(rows), index=list(lines), dtype=object)
    frame.attrs[INDEX_IS_LINE] = True
    return frame


def _numbered_objects(text: str) -> Iterator[tuple[int, dict[str, object]]]:
    """Yield the line number and the flattened members of each object in the list."""
    line, counted_to = 1, 0
    for position, item in _items(text, _list_position(text)):
        line, counted_to = line + text.count("\n", counted_to, position), position
        if not isinstance(item, dict):
            raise DsimError(f"line {line} is not an object; {_SHAPE}")
        yield line, dict(_flatten(item))


def _list_position(text: str) -> int:
    """Return the position of the bracket that opens the list of rows."""
    document, start = json.loads(text), len(text) - len(text.lstrip())
    if isinstance(document, list):
        return start
    members = _items(text, start) if isinstance(document, dict) else ()
    lists = [at for at, value in members if isinstance(value, list) and value and isinstance(value[0], dict)]
    if len(lists) != 1:
        raise DsimError(f"has {len(lists) or 'no'} lists of objects; {_SHAPE}")
    return lists[0]


def _items(text: str, bracket: int) -> Iterator[tuple[int, object]]:
    """Yield the position and value of each item of a valid list, or of each key and each value of a valid object."""
    decoder, end = json.JSONDecoder(), bracket + 1
    while (gap := _SEPARATORS.match(text, end)) and text[gap.end()] not in "]}":
        value, end = decoder.raw_decode(text, gap.end())
        yield gap.end(), value
