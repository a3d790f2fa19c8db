"""Parse third-party YAML or JSON into mappings that record their line numbers.

Scalars remain text, so `5000:80` is not a base-60 number and `no` is not a boolean; null is None. Messages name lines
and never quote them, since these files hold secrets.
"""

import os
import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import yaml

from sim.core.encodings import decode_text
from sim.core.errors import DsimError
from sim.importers.input_limits import MANIFEST_SIZE, MAX_YAML_DEPTH, MAX_YAML_VALUES
from sim.importers.telemetry.documents import unpacked_chunks

_LOADER: Any = getattr(yaml, "CBaseLoader", yaml.BaseLoader)
_NULL = ("", "~", "null", "Null", "NULL")
_FENCE = re.compile(r"^```\w*[ \r]*$", re.MULTILINE)
_SURROGATES = re.compile(r"\\ud[89ab][0-9a-f]{2}\\ud[c-f][0-9a-f]{2}", re.IGNORECASE)
_TEMPLATE = re.compile(
    r"^[^#\n\"']*\{\{-? *(?:[.$(/]|(?:if|range|include|with|define|template|toYaml)\b)", re.MULTILINE
)


class ManifestMap(dict[str, Any]):
    """A mapping with source locations. Its accessors return an empty value if a key is absent or has another type."""

    def __init__(self, file: str = "", line: int = 0) -> None:
        super().__init__()
        self.file, self.line = file, line
        self.places: dict[str, tuple[str, int]] = {}
        """File and line of each key."""
        self.tags: dict[str, str] = {}
        """The YAML tags of the values that have one, such as `!reset`."""

    def where(self, key: str = "") -> str:
        """Return the location of a key, or of the mapping itself, such as `cart.yaml:12`."""
        return "{}:{}".format(*self.places.get(key, (self.file, self.line)))

    def map(self, *path: str) -> ManifestMap:
        found: Any = self
        for key in path:
            found = found.get(key) if isinstance(found, ManifestMap) else None
        return found if isinstance(found, ManifestMap) else ManifestMap(self.file, self.line)

    def text(self, key: str) -> str:
        return found.strip() if isinstance(found := self.get(key), str) else ""

    def list(self, key: str) -> tuple[Any, ...]:
        """Return a key's value as a tuple. A single string counts as a list of one."""
        found = self.get(key)
        return tuple(found) if isinstance(found, list) else (found,) if isinstance(found, str) else ()

    def maps(self, key: str) -> tuple[ManifestMap, ...]:
        return tuple(item for item in self.list(key) if isinstance(item, ManifestMap))

    def texts(self, key: str) -> tuple[str, ...]:
        return tuple(item for item in self.list(key) if isinstance(item, str))

    def take(self, key: str, other: ManifestMap) -> None:
        """Copy a key's value and location from another mapping."""
        self[key], self.places[key] = other[key], other.places.get(key, (other.file, other.line))


def file_label(file: Path) -> str:
    """Return a file's name for comments and messages: relative to the working directory if possible, never absolute."""
    whole, here = Path(os.path.abspath(file)), Path.cwd()
    return (whole.relative_to(here) if whole.is_relative_to(here) else Path(*whole.parts[1:][-2:])).as_posix()


def read_manifest_text(file: Path) -> str:
    """Return the text of a file, which may be compressed. Raises: DsimError if it is unreadable or too large."""
    return decode_text(b"".join(unpacked_chunks(file, MANIFEST_SIZE)))


def is_template(text: str) -> bool:
    """Return whether a text has Go template actions outside of quotes."""
    return "{{" in text and bool(_TEMPLATE.search(text))


def parse_documents(text: str, file: str) -> list[ManifestMap]:
    """Return the YAML documents that are mappings, with anchors and `<<` resolved. Raises: DsimError.

    `file` is the name to use in messages.
    """
    try:
        return [
            found for found in _document_values(_without_paste_artifacts(text), file) if isinstance(found, ManifestMap)
        ]
    except DsimError:
        raise
    except (yaml.YAMLError, ValueError) as error:
        if is_template(text):
            raise DsimError(f"{file}: is a template with {{{{ … }}}}; give the output of `helm template`") from None
        mark = getattr(error, "problem_mark", None)
        if "nesting depth" in str(getattr(error, "problem", "")):  # libyaml looks ahead, and reaches its own limit
            _check_limits(0, MAX_YAML_DEPTH + 1, file, mark)
        place = file if mark is None else f"{file}:{mark.line + 1}"
        tab = mark is not None and "\t" in "".join(text.splitlines()[mark.line : mark.line + 1])
        raise DsimError(
            f"{place}: is not valid YAML; {'indent with spaces, not tabs' if tab else 'fix that line'}"
        ) from None


def _without_paste_artifacts(text: str) -> str:
    """Remove what pasting from chats and web pages adds, keeping line numbers, and JSON surrogates, which libyaml
    rejects."""
    text = _FENCE.sub("", text.rstrip("\x1a\0").replace("\xa0", " "))
    text = text.partition("\nNOTES:")[0] if text.startswith("NAME: ") else text  # of `helm install --dry-run`
    return _SURROGATES.sub("\ufffd", text) if text.lstrip().startswith("{") else text


@dataclass
class _OpenCollection:
    """A list or mapping whose end has not been parsed yet."""

    value: Any
    start: Any
    """The parser's event at its start."""
    values_before: int
    depth: int = 0
    """The number of levels below it."""
    pending_key: list[Any] = field(default_factory=list)


def _document_values(text: str, file: str) -> Iterator[Any]:
    """Yield the value of each document, without recursion. Raises: DsimError past a limit.

    An alias shares its anchor's object, so it costs no memory. It counts towards the limits with the size and the depth
    of that object, since readers walk through it.
    """
    stack: list[_OpenCollection] = []
    anchors: dict[str, tuple[Any, int, int]] = {}
    values = 0
    event: Any
    for event in yaml.parse(text, Loader=_LOADER):
        kind, start, before, depth = type(event), event, values, 0
        if kind is yaml.ScalarEvent:
            value, values = None if not event.style and event.value in _NULL else event.value, values + 1
        elif kind in (yaml.MappingStartEvent, yaml.SequenceStartEvent):
            value = ManifestMap(file, event.start_mark.line + 1) if kind is yaml.MappingStartEvent else []
            stack.append(_OpenCollection(value, event, values))
            _check_limits(values := values + 1, len(stack), file, event.start_mark)
            continue
        elif kind in (yaml.MappingEndEvent, yaml.SequenceEndEvent):
            closed = stack.pop()
            value, start, before, depth = closed.value, closed.start, closed.values_before, closed.depth + 1
        elif kind is yaml.AliasEvent:
            if event.anchor not in anchors:
                raise yaml.MarkedYAMLError(problem_mark=event.start_mark)
            value, size, depth = anchors[event.anchor]
            _check_limits(values := values + size, len(stack) + depth, file, event.start_mark)
        else:
            continue
        if start.anchor:
            anchors[start.anchor] = value, values - before, depth
        if stack:
            stack[-1].depth = max(stack[-1].depth, depth)
            _add_to_collection(stack[-1].value, stack[-1].pending_key, value, start)
        else:
            yield value


def _check_limits(values: int, depth: int, file: str, mark: Any) -> None:
    if depth > MAX_YAML_DEPTH:
        problem = f"is nested more than {MAX_YAML_DEPTH} levels deep, the limit for a manifest; make it flatter"
    elif values > MAX_YAML_VALUES:
        problem = f"has more than {MAX_YAML_VALUES:,} values with its aliases expanded, the limit for a manifest"
    else:
        return
    raise DsimError(f"{file}:{mark.line + 1}: {problem}")


def _add_to_collection(to: Any, key: list[Any], value: Any, event: Any) -> None:
    """Add a value to a list or mapping. `key` holds a pending key and its line until the value arrives."""
    if isinstance(to, list):
        to.append(value)
    elif not key:
        if isinstance(value, ManifestMap | list):
            raise yaml.MarkedYAMLError(problem_mark=event.start_mark)
        key += [value or "", event.start_mark.line + 1]
    else:
        name, line = key
        key.clear()
        if name == "<<":
            for other in value if isinstance(value, list) else [value]:
                for inherited in (
                    [other_key for other_key in other if other_key not in to] if isinstance(other, ManifestMap) else ()
                ):
                    to.take(inherited, other)
            return
        to[name], to.places[name] = value, (to.file, line)
        if tag := getattr(event, "tag", None):
            to.tags[name] = tag
