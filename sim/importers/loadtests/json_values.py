"""Parse a sequence of concatenated JSON values, on single lines or indented."""

import json
import re
from collections.abc import Iterator
from datetime import UTC
from typing import Any

from sim.core.errors import DsimError
from sim.core.time_texts import parse_iso_date
from sim.importers.loadtests.rows import DroppedRows

_SPACE = re.compile(r"\s*")


def parse_json_values(text: str, dropped: DroppedRows | None = None) -> Iterator[Any]:
    """Yield the values, and the items of those that are lists. A last line that was cut short is left out."""
    decode, position, count = json.JSONDecoder().raw_decode, 0, 0
    while (space := _SPACE.match(text, position)) and space.end() < len(text):
        try:
            value, position = decode(text, space.end())
        except json.JSONDecodeError as error:
            if count and "\n" not in text[space.end() :].rstrip():
                if dropped is not None:
                    dropped["cut short at the end of the file"] += 1
                return
            raise DsimError(f"line {error.lineno}: is not valid JSON ({error.msg})") from None
        count += 1
        yield from value if isinstance(value, list) else [value]


def timestamp_s(text: str) -> float:
    """Return an RFC 3339 time as a Unix time. One without a zone is taken as UTC. Raises: DsimError."""
    try:
        date = parse_iso_date(text)
    except ValueError:
        raise DsimError("has a time that is not in the format 2025-03-01T12:00:00.250Z") from None
    return (date if date.tzinfo else date.replace(tzinfo=UTC)).timestamp()
