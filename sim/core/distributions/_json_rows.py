"""Read a JSON file with a list of objects as a table, with one row for each object."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING

from sim.core.distributions._json_lines import INDEX_IS_LINE, flatten
from sim.core.encodings import _decode
from sim.core.errors import DsimError

if TYPE_CHECKING:
    import pandas as pd

_SHAPE = "must be a list of objects, or an object with one such list"
_SEPARATORS = re.compile(r"[\s,:]*")


def load_json_rows(path: Path) -> pd.DataFrame:
    """Return the objects of a list, indexed by the line on which each begins. Each value keeps its own type.

    The list may be a member of an object, as in `{"incidents": [...]}`. Nested keys become columns, as `type.level`.
    Raises: DsimError for a file that is not such a list, or whose list is empty.
    """
    import pandas as pd

    try:
        text = re.sub(r"\r\n?", "\n", _decode(path.read_bytes())[0])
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
        yield line, dict(flatten(item))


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
