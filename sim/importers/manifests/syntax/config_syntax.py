"""Flatten configuration files into named values: INI, properties, Apache's directives, XML attributes and YAML."""

import re
from collections.abc import Collection, Iterator
from itertools import islice
from typing import NamedTuple

from sim.importers.manifests.syntax.documents import ManifestMap, parse_documents

MAX_LINE_LENGTH, MAX_ENTRIES = 500, 20_000
_SECTION = re.compile(r"\[([^\]]*)\]|<(IfModule [^>]*)>|</IfModule>", re.IGNORECASE)
_ASSIGNMENT = re.compile(r"(\w[\w.-]*)(?:\s*[=:]|\s)\s*([^#;]*)")
_PROFILE_KEYS = ("springconfigactivateonprofile", "springprofiles")


class ConfigEntry(NamedTuple):
    """A value, which may be a secret, under its normalized name."""

    name: str
    value: str
    line: int


def normalized(name: str) -> str:
    """Return a name in lower case without punctuation, so that its spellings in files and variables are equal."""
    return re.sub(r"[^a-z0-9]", "", name[:MAX_LINE_LENGTH].lower())


def config_entries(file_name: str, text: str, profiles: Collection[str] = ()) -> Iterator[ConfigEntry]:
    """Yield the values of a file in order, except those of Spring profiles that are not among `profiles`.

    Raises: DsimError for invalid YAML.
    """
    if file_name.endswith((".yml", ".yaml")):
        return _yaml_entries(text, profiles)
    return islice(_xml_entries(text) if file_name.endswith(".xml") else _line_entries(text), MAX_ENTRIES)


def _line_entries(text: str) -> Iterator[ConfigEntry]:
    section = ""
    for number, line in enumerate((line.strip()[:MAX_LINE_LENGTH] for line in text.splitlines()), 1):
        if found := _SECTION.match(line):
            section = found[1] or found[2] or ""
        elif found := _ASSIGNMENT.match(line):
            yield ConfigEntry(normalized(section + found[1]), found[2], number)


def _xml_entries(text: str) -> Iterator[ConfigEntry]:
    text = re.sub(r"<!--.*?(?:-->|\Z)", lambda comment: "\n" * comment[0].count("\n"), text, flags=re.DOTALL)
    element = ""
    for number, line in enumerate(text.splitlines(), 1):
        for tag, name, value in re.findall(r"<(\w+)|\b(\w+)\s*=\s*[\"']([^\"']*)", line):
            element = tag or element
            if name:
                yield ConfigEntry(normalized(element + name), value, number)


def _yaml_entries(text: str, profiles: Collection[str]) -> Iterator[ConfigEntry]:
    documents = parse_documents(re.sub(r"@[\w.-]+@", "x", text), "")  # Maven's placeholders are not valid YAML
    for document in documents:
        entries = list(islice(_leaves(document, ""), MAX_ENTRIES))
        if all(entry.value in profiles for entry in entries if entry.name in _PROFILE_KEYS):
            yield from entries


def _leaves(mapping: ManifestMap, prefix: str) -> Iterator[ConfigEntry]:
    for key, value in mapping.items():
        if isinstance(value, ManifestMap):
            yield from _leaves(value, prefix + key)
        elif isinstance(value, str):
            yield ConfigEntry(normalized(prefix + key), value, mapping.places.get(key, ("", mapping.line))[1])
