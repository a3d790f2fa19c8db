"""From a path to text, or a sentence about why not."""

from __future__ import annotations

import difflib
import os
import re
import sys
from pathlib import Path

from sim.core.encodings import encoding_of
from sim.core.errors import ScenarioErrors

LARGEST_BYTES = 2**20
STANDARD_INPUT = "-"
SUFFIXES = (".yaml", ".yml")


def read_scenario(path: str | Path) -> str:
    """The text of a scenario file. Raises ScenarioErrors."""
    file = Path(path)
    try:
        if str(path) == STANDARD_INPUT:
            return decode(sys.stdin.buffer.read(LARGEST_BYTES), "-")
        if file.is_dir():
            raise ScenarioErrors([f"{path}: is a directory; give one scenario file{_examples(file)}"])
        if not file.exists():
            raise ScenarioErrors([f"{path}: there is no such file{_advice(file)}"])
        if not file.is_file():
            raise ScenarioErrors([f"{path}: is not a regular file; give a scenario file in YAML"])
        with file.open("rb") as stream:
            data = stream.read(LARGEST_BYTES + 1)
    except OSError as error:
        raise ScenarioErrors([f"{path}: cannot be read: {error.strerror}; give a file that can"]) from None
    if len(data) > LARGEST_BYTES:
        size = os.path.getsize(file)
        raise ScenarioErrors(
            [f"{path}: has {size:,} bytes; a scenario has at most {LARGEST_BYTES:,}; is it the right file?"]
        )
    return decode(data, str(path))


def other_kind(text: str) -> str:
    """What a file is that `dsim fit` reads, and people take for a scenario; empty for all others."""

    def has(keys: str, indent: str) -> bool:
        return bool(re.search(rf"""(?:^{indent}|[{{,]\s*)["']?(?:{keys})["']? *:""", text, re.MULTILINE))

    if re.search(r"""^["']?(scenario|traffic|variants)["']? *:""", text, re.MULTILINE):
        return ""
    if has("apiVersion", " *") and has("kind", " *"):
        return "a manifest of Kubernetes"
    return "a Compose file" if has("image|build|extends", " +") and not has("arrivals", " +") else ""


def decode(data: bytes, name: str) -> str:
    """UTF-8, or UTF-16 as Windows writes it, with or without a byte order mark."""
    encoding = encoding_of(data)
    try:
        text = data.decode(encoding)
    except UnicodeDecodeError as error:
        line = data[: error.start].count(b"\n") + 1
        kind = "UTF-8" if encoding == "utf-8-sig" else encoding.upper()
        what = f"{name}:{line}: byte {error.start + 1} is not {kind}"
        raise ScenarioErrors([f"{what}; must be a text file in UTF-8; is it the right file?"]) from None
    if "\0" in text:
        line = text[: text.index("\0")].count("\n") + 1
        raise ScenarioErrors([f"{name}:{line}: has a zero byte; must be a text file; is it the right file?"])
    return text


def _examples(folder: Path) -> str:
    if (folder / "manifest.json").is_file():
        return f"; this one has results, which dsim compare {folder} shows"
    found = sorted(entry.name for entry in folder.iterdir() if entry.suffix in SUFFIXES)
    return f", for example {folder / found[0]}" if found else ""


def similar(file: Path) -> str:
    """The path of a scenario beside it whose name is nearly the same, if there is one."""
    beside = file.parent.iterdir() if file.parent.is_dir() else ()
    paths = {entry.stem: str(entry) for entry in beside if entry.suffix in SUFFIXES}
    close = difflib.get_close_matches(file.stem, paths, 1)
    return paths[close[0]] if close else ""


def _advice(file: Path) -> str:
    if not file.parent.is_dir():
        return f", nor a directory {file.parent}"
    close = similar(file)
    return f"; did you mean {close}?" if close else "; give the path of a scenario file"
