"""Compose variables: `${NAME:-default}` interpolation, and files of `NAME=value`.

Source: the Compose specification (2025), "Interpolation" and "env_file". The shell's environment is not read, so that
the same files give the same scenario everywhere.
"""

import os
import re
from collections.abc import Mapping
from pathlib import Path

from sim.importers.command_lines import Variable
from sim.importers.manifests.syntax.documents import read_manifest_text

_START = re.compile(r"\$(?:(\$)|([A-Za-z_]\w*)|\{([A-Za-z_]\w*)(:?[-?+])?)")
_LINE = re.compile(r"\s*(?:export\s+)?([A-Za-z_][\w.-]*)\s*[=:]\s*(.*)")
MAX_LENGTH, MAX_DEPTH = 1 << 16, 20


def interpolate(text: str, values: Mapping[str, str], missing: list[str], depth: int = 0, unset: str = "") -> str:
    """Substitute the variables in a text. Those without a value or default become `unset`, and go into `missing`."""
    pieces, at = [], 0
    while depth < MAX_DEPTH and (found := _START.search(text, at)):
        pieces.append(text[at : found.start()])
        at = _closing_brace(text, found.end()) + 1 if found[3] else found.end()
        name, operator, other = found[2] or found[3], found[4] or "", text[found.end() : at - 1]
        is_set = bool(values.get(name)) if operator.startswith(":") else name in values
        if found[1]:
            pieces.append("$")
        elif operator.endswith("+"):
            pieces.append(interpolate(other, values, missing, depth + 1, unset) if is_set else "")
        elif operator.endswith("-") and not is_set:
            pieces.append(interpolate(other, values, missing, depth + 1, unset))
        else:
            pieces.append(values.get(name, unset))
            missing += [] if is_set else [name]
    return ("".join(pieces) + text[at:])[:MAX_LENGTH]


def _closing_brace(text: str, at: int) -> int:
    """Return the index of the brace that closes the one open at `at`, or the length of the text."""
    depth = 1
    for index in range(at, len(text)):
        depth += {"{": 1, "}": -1}.get(text[index], 0)
        if not depth:
            return index
    return len(text)


def read_variables(file: Path, outer: Mapping[str, str]) -> dict[str, Variable]:
    """Return the variables of an env file, or an empty mapping if the file does not exist."""
    found, values = dict[str, Variable](), dict(outer)
    for number, line in enumerate(read_manifest_text(file).splitlines() if os.path.isfile(file) else (), 1):
        if match := _LINE.fullmatch(line):
            quoted = re.match(r"""'([^']*)'|"((?:[^"\\]|\\.)*)\"""", match[2])
            text = (quoted[2] or "") if quoted else re.sub(r"\s+#.*", "", match[2]).strip()
            values[match[1]] = quoted[1] if quoted and quoted[1] is not None else interpolate(text, values, [])
            found[match[1]] = Variable(values[match[1]], f"{file.name}:{number}")
    return found
