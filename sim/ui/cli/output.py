"""Print tables and JSON to stdout. Without a terminal, tables have a fixed width and no colours."""

import os
import re
import sys
from collections.abc import Callable, Sequence
from io import TextIOWrapper
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from rich.console import Console
    from rich.text import Text

    from sim.core.grid import TextTable

PIPED_WIDTH = 140
"""Output width in columns when the output is not a terminal."""
_CONTROL = re.compile(r"[\x00-\x08\x0b-\x1f\x7f-\x9f]")


def open_streams() -> None:
    """Redirect closed standard streams to the null device, and escape characters that stdout cannot encode.

    Otherwise the next file to be opened would take a closed stream's descriptor, and receive the output.
    On Windows, pipes and files get UTF-8, because the default code page lacks characters such as ✓.
    """
    for number in range(3):
        try:
            os.fstat(number)
        except OSError:
            os.open(os.devnull, os.O_RDWR)  # takes the lowest number that is free
    sys.stdout = sys.stdout or open(1, "w")  # noqa: SIM115
    sys.stderr = sys.stderr or open(2, "w")  # noqa: SIM115
    encoding = "utf-8" if os.name == "nt" and not os.environ.get("PYTHONIOENCODING") else None
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, TextIOWrapper):
            stream.reconfigure(encoding=encoding, errors="backslashreplace")


def is_unicode() -> bool:
    """Return whether stdout can encode every character."""
    return (sys.stdout.encoding or "").lower().startswith("utf")


def escape_control_characters(text: str) -> str:
    """Escape control characters, which could move the cursor or hide earlier text."""
    return _CONTROL.sub(lambda found: f"\\x{ord(found.group()):02x}", text)


def print_rich(render: Callable[[Console], None]) -> None:
    """Print what `render` writes to a Rich console. A closed pipe ends the output quietly."""
    from rich.console import Console
    from rich.text import Text

    class Plain(Console):
        """A console that escapes control characters, so that names and texts from files cannot control the terminal."""

        def print(self, *objects: Any, **options: Any) -> None:
            super().print(*(_printable_text(item) if isinstance(item, Text) else item for item in objects), **options)

        def render_str(self, text: str, **options: Any) -> Text:
            return super().render_str(escape_control_characters(text), **options)

    console = Plain(width=None if sys.stdout.isatty() else PIPED_WIDTH, emoji=False)
    with console.capture() as captured:  # by itself, rich would end the program when the reader has gone
        render(console)
    print(captured.get(), end="")


def _flush(console: Console) -> None:
    """Print what a `render` function of `print_rich` has written so far."""
    print(console.end_capture(), end="", flush=True)
    console.begin_capture()


def _printable_text(text: Text) -> Text:
    """Escape the control characters of a styled text, keeping its styles."""
    if not (offsets := [found.end() for found in _CONTROL.finditer(text.plain)]):
        return text
    escaped = text.blank_copy()
    for piece in text.divide(offsets):
        piece.plain = escape_control_characters(piece.plain)
        escaped.append_text(piece)
    return escaped


def print_answer(sentences: Sequence[str], grids: Sequence[TextTable] = ()) -> None:
    """Print each sentence as a paragraph, and then the tables."""
    from sim.core.grid import to_rich
    from sim.ui.report.terminal.screen import print_paragraph

    def render(console: Console) -> None:
        for sentence in sentences:
            print_paragraph(console, sentence)
        for grid in grids:
            console.print()
            console.print(to_rich(grid, console.width))

    print_rich(render)
    sys.stdout.flush()


def print_json(document: object) -> None:
    """Print one JSON document, with null for nan and the string "inf" for infinity."""
    import json

    json.dump(_replace_non_finite(document), sys.stdout, indent=2, ensure_ascii=not is_unicode(), allow_nan=False)
    print()


def _replace_non_finite(value: object) -> object:
    import math

    match value:
        case float() if math.isnan(value):
            return None
        case float() if math.isinf(value):
            return "inf" if value > 0.0 else "-inf"
        case dict():
            return {key: _replace_non_finite(item) for key, item in value.items()}
        case list() | tuple():
            return [_replace_non_finite(item) for item in value]
        case _:
            return value
