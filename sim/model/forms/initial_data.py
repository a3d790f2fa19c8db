"""The scenario key `data`: the values with which a store starts."""

import re
from collections.abc import Callable, Iterator, Mapping
from functools import partial
from pathlib import Path
from typing import Any

from sim.core.parameters import Parameter, setting
from sim.model.forms import MistakeError, inside, show
from sim.model.forms.parameters import READERS, ValueReader

MOST_KEYS = 100_000
TABLE_KINDS = ("table_values", "table_rows")
"""The kinds of `data` that have a mapping of keys for each table."""
RANGE, INTEGER = re.compile(r"\{([0-9]{1,18})\.\.([0-9]{1,18})\}"), re.compile(r"0|-?[1-9][0-9]{0,18}")


def key_count(pattern: str) -> int:
    """Return the number of keys that a pattern stands for, without creating them. Raises: MistakeError."""
    if not (found := RANGE.search(pattern)):
        return 1
    count = int(found[2]) - int(found[1]) + 1
    if not 0 < count <= MOST_KEYS or RANGE.search(pattern, found.end()) or not INTEGER.fullmatch(found[1]):
        raise MistakeError(f"must have one range of 1 to {MOST_KEYS:,} numbers without padding, such as {{0..99}}")
    return count


def keys_of(pattern: str) -> list[str]:
    """Return the keys that a valid one such as `stock:{0..99}` stands for. The range includes both ends."""
    if not (found := RANGE.search(pattern)):
        return [pattern]
    before, after = pattern[: found.start()], pattern[found.end() :]
    return [f"{before}{number}{after}" for number in range(int(found[1]), int(found[2]) + 1)]


def initial_values(data: Mapping[str, Any]) -> dict[str, Any]:
    """Return the value of each key. A later entry replaces an earlier one."""
    return {key: value for pattern, value in data.items() for key in keys_of(pattern)}


def initial_rows(data: Mapping[str, Any]) -> Iterator[tuple[str, int | str, Any]]:
    """Yield the table, the key and the value of each row. A scenario's keys are text, so digits mean an integer."""
    for table, rows in data.items():
        for key, value in initial_values(rows).items():
            yield table, int(key) if INTEGER.fullmatch(key) else key, value


def _plain(value: Any) -> Any:
    """Return a value without the classes that record its place in the file."""
    if isinstance(value, Mapping):
        return {str(key): _plain(item) for key, item in value.items()}
    if isinstance(value, list):
        return list(map(_plain, value))
    return next((kind(value) for kind in (bool, int, float, str) if isinstance(value, kind)), value)


def _string(value: Any) -> str:
    if isinstance(value, bool) or not isinstance(value, str | int | float):
        raise MistakeError(f"got {show(value)}; must be text or a number; put it in quotes")
    return str(_plain(value))


def _string_or_collection(value: Any) -> Any:
    if value and isinstance(value, Mapping):
        return {str(field): _string(item) for field, item in value.items()}
    return list(map(_string, value)) if value and isinstance(value, list) else _string(value)


def _row(value: Any) -> Any:
    if not isinstance(value, Mapping):
        raise MistakeError(f"got {show(value)}; must be a row's columns, such as {{left: 10}}")
    return _plain(value)


def _entries(read_value: Callable[[Any], Any], given: Any) -> dict[str, Any]:
    if not isinstance(given, Mapping) or "" in given:
        raise MistakeError(f"got {show(given)}; must be a mapping, with keys that are not empty")
    found, count = {}, 0
    for key, value in given.items():
        with inside(key):
            if (count := count + key_count(str(key))) > MOST_KEYS:
                raise MistakeError(f"makes {count:,} keys; must be at most {MOST_KEYS:,}")
            found[str(key)] = read_value(value)
    return found


def _reader(example: str, read_value: Callable[[Any], Any]) -> ValueReader:
    def read(rule: Parameter, value: Any, folder: Path | None) -> dict[str, Any]:
        return _entries(read_value, value)

    return ValueReader(example, read, lambda _: {"type": "object"})


READERS["strings"] = _reader("{stock: 10}", _string)
READERS["collections"] = _reader("{stock: 10}", _string_or_collection)
READERS["table_values"] = _reader("{stock: {tea: 10}}", partial(_entries, _plain))
READERS["table_rows"] = _reader("{stock: {tea: {left: 10}}}", partial(_entries, _row))


def data_setting(kind: Any) -> Any:
    layout = "table and key" if kind in TABLE_KINDS else "key"
    return setting(kind, f"initial values by {layout}, for processes", None, example=READERS[kind].example)
