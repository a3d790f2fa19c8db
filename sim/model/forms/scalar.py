"""Parse and write plain YAML 1.2 scalars such as `8`, `true`, `~` and `8ms`. `on`, `yes` and `010` remain strings."""

import json
import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any

_INTEGER = re.compile(r"[-+]?(0|[1-9][0-9_]{0,29})")
_FLOAT = re.compile(r"[-+]?([0-9][0-9_]*\.[0-9]*|\.[0-9]+|[0-9][0-9_]*(?=[eE]))([eE][-+]?[0-9]{1,4})?")
_PLAIN = re.compile(r"(?:[\w.]|-(?=\w))[\w.%()@/ →…-]*")
"""Pattern of a string that needs no quotes, unless it would parse as another type."""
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


class IncludedText(str):
    """A string from an included file. File names in it are relative to `folder`."""

    folder: Path

    def __new__(cls, text: str, folder: Path = Path()) -> IncludedText:
        placed = super().__new__(cls, text)
        placed.folder = folder
        return placed


def base_folder_of_text(text: str, otherwise: Path | None) -> Path:
    """Return the folder that a file name is relative to: that of its included file, or else `otherwise`."""
    return text.folder if isinstance(text, IncludedText) else otherwise or Path()


def resolve_scalar(text: str) -> Any:
    """Convert a plain YAML scalar to None, bool, int or float, or return the text unchanged."""
    if text in _WORDS:
        return _WORDS[text]
    if _INTEGER.fullmatch(text):
        return int(text.replace("_", ""))
    if _FLOAT.fullmatch(text):
        return float(text.replace("_", ""))
    return text


def to_inline_yaml(value: Any) -> str:
    """Format plain data as one line of YAML: `{at: 40s, crash: {node: app-2}, for: 20s}`."""
    match value:
        case Mapping():
            return (
                "{" + ", ".join(f"{to_inline_yaml(key)}: {to_inline_yaml(item)}" for key, item in value.items()) + "}"
            )
        case list() | tuple():
            return "[" + ", ".join(map(to_inline_yaml, value)) + "]"
        case str():
            is_plain = _PLAIN.fullmatch(value) and not value.endswith(" ") and resolve_scalar(value) is value
            return str(value) if is_plain else json.dumps(value, ensure_ascii=False)
        case None | bool():
            return {None: "null", True: "true", False: "false"}[value]
        case _:
            return repr(value)
