"""Plain scalars of YAML 1.2: what `8`, `true`, `~` and `8ms` are. `on`, `yes` and `010` stay text. And back again."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any

_INTEGER = re.compile(r"[-+]?(0|[1-9][0-9_]{0,29})")
_FLOAT = re.compile(r"[-+]?([0-9][0-9_]*\.[0-9]*|\.[0-9]+|[0-9][0-9_]*(?=[eE]))([eE][-+]?[0-9]{1,4})?")
_PLAIN = re.compile(r"(?:[\w.]|-(?=\w))[\w.%()@/ →…-]*")
"""Text that needs no quotes, if it is nothing else."""
_WORDS: dict[str, Any] = {
    "": None,
    "~": None,
    **dict.fromkeys(("null", "Null", "NULL"), None),
    **dict.fromkeys(("true", "True", "TRUE"), True),
    **dict.fromkeys(("false", "False", "FALSE"), False),
    **dict.fromkeys((".inf", ".Inf", ".INF", "+.inf"), float("inf")),
    "-.inf": float("-inf"),
    **dict.fromkeys((".nan", ".NaN", ".NAN"), float("nan")),
}


class PlacedText(str):
    """Text of an included file: the files that it names are relative to `folder`."""

    folder: Path

    def __new__(cls, text: str, folder: Path = Path()) -> PlacedText:
        placed = super().__new__(cls, text)
        placed.folder = folder
        return placed


def folder_of(text: str, otherwise: Path | None) -> Path:
    """What a file name in this text is relative to."""
    return text.folder if isinstance(text, PlacedText) else otherwise or Path()


def resolve_scalar(text: str) -> Any:
    """None, bool, int, float, or the text itself."""
    if text in _WORDS:
        return _WORDS[text]
    if _INTEGER.fullmatch(text):
        return int(text.replace("_", ""))
    if _FLOAT.fullmatch(text):
        return float(text.replace("_", ""))
    return text


def written(value: Any) -> str:
    """Plain data as YAML in one line: `{at: 40s, crash: {node: app-2}, for: 20s}`."""
    match value:
        case Mapping():
            return "{" + ", ".join(f"{written(key)}: {written(item)}" for key, item in value.items()) + "}"
        case list() | tuple():
            return "[" + ", ".join(map(written, value)) + "]"
        case str():
            is_plain = _PLAIN.fullmatch(value) and not value.endswith(" ") and resolve_scalar(value) is value
            return str(value) if is_plain else json.dumps(value, ensure_ascii=False)
        case None | bool():
            return {None: "null", True: "true", False: "false"}[value]
        case _:
            return repr(value)
