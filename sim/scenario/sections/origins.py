"""The section `origins:`: how each value of a fitted scenario was obtained. It changes nothing that is simulated."""

from dataclasses import dataclass
from typing import Any

from sim.core.words import listed
from sim.model.forms import MistakeError, show, suggestion, unknown
from sim.scenario.yaml.reader import Problem
from sim.scenario.yaml.tree import YamlMapping

KEY = "origins"
BASES = ("measured", "configured", "inferred", "assumed")


@dataclass(frozen=True, slots=True)
class ValueOrigin:
    """How a value was obtained: `basis` is one of `BASES`, and `source` is free text such as a file name."""

    basis: str
    source: str = ""


class Origins(dict[str, ValueOrigin]):
    """Origins by dotted key. An entry also applies to the keys below it."""

    def lookup(self, key: str) -> ValueOrigin | None:
        """Return the origin of the longest listed prefix of a dotted key, or None if no prefix is listed."""
        while key and key not in self:
            key = key.rpartition(".")[0]
        return self.get(key)


def read_origins(tree: YamlMapping) -> tuple[Origins, list[Problem]]:
    """Return the declared origins and their errors. Keys are not checked, so editing a value never breaks the file."""
    section, origins = tree.get(KEY), Origins()
    if section is None:
        return origins, []
    if not isinstance(section, YamlMapping):
        example = f"write e.g. {KEY}: {{services.db.cores: assumed}}"
        return origins, [(tree.marks[KEY], f"got {show(section)}; must be a mapping of keys to origins; {example}")]
    problems = []
    for key, entry in section.items():
        try:
            origins[key] = _read_origin(entry)
        except MistakeError as error:
            problems.append((section.marks[key], error.text))
    return origins, problems


def _read_origin(entry: Any) -> ValueOrigin:
    fields = entry if isinstance(entry, YamlMapping) else {"basis": entry}
    for name in fields:
        if name not in ("basis", "source"):
            raise MistakeError(unknown("key", name, ("basis", "source")))
    basis, source = fields.get("basis"), fields.get("source", "")
    if basis not in BASES:
        hint = suggestion(basis, BASES) if isinstance(basis, str) else ""
        raise MistakeError(f"got {show(basis)} as the basis; must be {listed(BASES, 'or')}{hint}")
    if not isinstance(source, str):
        raise MistakeError(f"got {show(source)} as the source; must be text; put it in quotes")
    return ValueOrigin(str(basis), str(source))
