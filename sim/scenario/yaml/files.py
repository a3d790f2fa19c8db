"""Read the text of a scenario file, with a helpful message if that fails."""

import difflib
import os
import re
import sys
from pathlib import Path

from sim.core.confinement import check_readable
from sim.core.encodings import encoding_of
from sim.core.errors import ScenarioErrors
from sim.core.shell import quote_argument

MAX_FILE_BYTES = 2**20
STANDARD_INPUT = "-"
SUFFIXES = (".yaml", ".yml")


def read_scenario(path: str | Path) -> str:
    """Return the text of a scenario file. Raises: ScenarioErrors."""
    check_readable(path)
    file = Path(path)
    try:
        if str(path) == STANDARD_INPUT:
            return decode_scenario_text(sys.stdin.buffer.read(MAX_FILE_BYTES), "-")
        if file.is_dir():
            raise ScenarioErrors([f"{path}: is a directory; give one scenario file{_example_file_hint(file)}"])
        if not file.exists():
            raise ScenarioErrors([f"{path}: there is no such file{_missing_file_hint(file)}"])
        if not file.is_file():
            raise ScenarioErrors([f"{path}: is not a regular file; give a scenario file in YAML"])
        with file.open("rb") as stream:
            data = stream.read(MAX_FILE_BYTES + 1)
    except OSError as error:
        raise ScenarioErrors([f"{path}: cannot be read: {error.strerror}; give a file that can be read"]) from None
    if len(data) > MAX_FILE_BYTES:
        size = os.path.getsize(file)
        raise ScenarioErrors(
            [f"{path}: has {size:,} bytes; a scenario has at most {MAX_FILE_BYTES:,}; is it the right file?"]
        )
    return decode_scenario_text(data, str(path))


def manifest_kind(text: str) -> str:
    """Name the kind of a manifest that was given in place of a scenario (`dsim fit` reads those), or return ""."""

    def has(keys: str, indent: str) -> bool:
        return bool(re.search(rf"""(?:^{indent}|[{{,]\s*)["']?(?:{keys})["']? *:""", text, re.MULTILINE))

    if re.search(r"""^["']?(scenario|traffic|variants)["']? *:""", text, re.MULTILINE):
        return ""
    if has("apiVersion", " *") and has("kind", " *"):
        return "a Kubernetes manifest"
    return "a Compose file" if has("image|build|extends", " +") and not has("arrivals", " +") else ""


def decode_scenario_text(data: bytes, name: str) -> str:
    """Return the text of a file. Raises: ScenarioErrors if it is binary or damaged."""
    encoding = encoding_of(data)
    try:
        text = data.decode(encoding)
    except UnicodeDecodeError as error:
        line = data[: error.start].count(b"\n") + 1
        problem = f"{name}:{line}: byte {error.start + 1} is not {encoding.removesuffix('-sig').upper()}"
        raise ScenarioErrors([f"{problem}; must be a text file in UTF-8; save it in that encoding"]) from None
    if "\0" in text:
        line = text[: text.index("\0")].count("\n") + 1
        raise ScenarioErrors([f"{name}:{line}: has a zero byte; must be a text file; is it the right file?"])
    return text


def _example_file_hint(folder: Path) -> str:
    if (folder / "manifest.json").is_file():
        return f"; this one has results, which dsim compare {quote_argument(folder)} shows"
    found = sorted(entry.name for entry in folder.iterdir() if entry.suffix in SUFFIXES)
    return f", for example {folder / found[0]}" if found else ""


def similar_scenario_file(file: Path) -> str:
    """Return the path of a scenario in the same folder with a similar name, or ""."""
    beside = file.parent.iterdir() if file.parent.is_dir() else ()
    paths = {entry.stem: str(entry) for entry in beside if entry.suffix in SUFFIXES}
    close = difflib.get_close_matches(file.stem, paths, 1)
    return paths[close[0]] if close else ""


def _missing_file_hint(file: Path) -> str:
    if not file.parent.is_dir():
        return f", nor a directory {file.parent}"
    close = similar_scenario_file(file)
    return f"; did you mean {close}?" if close else "; give the path of a scenario file"
