"""Compose's variables: `${NAME:-default}` in values, and files of `NAME=value`.

By the Compose specification, "Interpolation" and "env_file" (2025). The shell's own variables are not read, so that the
same files give the same scenario everywhere.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from pathlib import Path

from sim.importers.manifests.containers import Variable
from sim.importers.manifests.documents import read_manifest_text

_START = re.compile(r"\$(?:(\$)|([A-Za-z_]\w*)|\{([A-Za-z_]\w*)(:?[-?+])?)")
_LINE = re.compile(r"\s*(?:export\s+)?([A-Za-z_][\w.-]*)\s*[=:]\s*(.*)")
LONGEST, DEEPEST = 1 << 16, 20


def interpolate(text: str, values: Mapping[str, str], missing: list[str], depth: int = 0) -> str:
    """Variables without a value and without a default are empty, and are added to `missing`."""
    pieces, at = [], 0
    while depth < DEEPEST and (found := _START.search(text, at)):
        pieces.append(text[at : found.start()])
        at = _closed(text, found.end()) + 1 if found[3] else found.end()
        name, operator, other = found[2] or found[3], found[4] or "", text[found.end() : at - 1]
        is_set = bool(values.get(name)) if operator.startswith(":") else name in values
        if found[1]:
            pieces.append("$")
        elif operator.endswith("+"):
            pieces.append(interpolate(other, values, missing, depth + 1) if is_set else "")
        elif operator.endswith("-") and not is_set:
            pieces.append(interpolate(other, values, missing, depth + 1))
        else:
            pieces.append(values.get(name, ""))
            missing += [] if is_set else [name]
    return ("".join(pieces) + text[at:])[:LONGEST]


def _closed(text: str, at: int) -> int:
    """Where the brace ends that is open at a place."""
    depth = 1
    for place in range(at, len(text)):
        depth += {"{": 1, "}": -1}.get(text[place], 0)
        if not depth:
            return place
    return len(text)


def read_variables(file: Path, outer: Mapping[str, str]) -> dict[str, Variable]:
    """Nothing where there is no such file."""
    found, values = dict[str, Variable](), dict(outer)
    for number, line in enumerate(read_manifest_text(file).splitlines() if file.is_file() else (), 1):
        if said := _LINE.fullmatch(line):
            quoted = re.match(r"""'([^']*)'|"((?:[^"\\]|\\.)*)\"""", said[2])
            text = (quoted[2] or "") if quoted else re.sub(r"\s+#.*", "", said[2]).strip()
            values[said[1]] = quoted[1] if quoted and quoted[1] is not None else interpolate(text, values, [])
            found[said[1]] = Variable(values[said[1]], f"{file.name}:{number}")
    return found
