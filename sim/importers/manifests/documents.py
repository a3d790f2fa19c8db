"""The YAML or JSON of other programs, as mappings that know their lines.

Scalars stay text, so `5000:80` is no number in base 60 and `no` is no flag; null is None. Messages name lines and never
quote them, since these files hold secrets.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import yaml

from sim.core.encodings import encoding_of
from sim.core.errors import DsimError

MOST_BYTES, DEEPEST = 64 << 20, 100
_LOADER: Any = getattr(yaml, "CBaseLoader", yaml.BaseLoader)
_NULL = ("", "~", "null", "Null", "NULL")
_FENCE = re.compile(r"^```\w*[ \r]*$", re.MULTILINE)
_SURROGATES = re.compile(r"\\ud[89ab][0-9a-f]{2}\\ud[c-f][0-9a-f]{2}", re.IGNORECASE)
_TEMPLATE = re.compile(
    r"^[^#\n\"']*\{\{-? *(?:[.$(/]|(?:if|range|include|with|define|template|toYaml)\b)", re.MULTILINE
)


class Map(dict[str, Any]):
    """A mapping of a file. Its methods give what is asked for, or nothing if something else stands there."""

    def __init__(self, file: str = "", line: int = 0) -> None:
        super().__init__()
        self.file, self.line = file, line
        self.places: dict[str, tuple[str, int]] = {}
        """File and line of each key."""
        self.tags: dict[str, str] = {}
        """Of values that have one, such as `!reset`."""

    def where(self, key: str = "") -> str:
        """`cart.yaml:12`"""
        return "{}:{}".format(*self.places.get(key, (self.file, self.line)))

    def map(self, *path: str) -> Map:
        found: Any = self
        for key in path:
            found = found.get(key) if isinstance(found, Map) else None
        return found if isinstance(found, Map) else Map(self.file, self.line)

    def text(self, key: str) -> str:
        return found.strip() if isinstance(found := self.get(key), str) else ""

    def list(self, key: str) -> tuple[Any, ...]:
        """A single text counts as a list of one."""
        found = self.get(key)
        return tuple(found) if isinstance(found, list) else (found,) if isinstance(found, str) else ()

    def maps(self, key: str) -> tuple[Map, ...]:
        return tuple(item for item in self.list(key) if isinstance(item, Map))

    def texts(self, key: str) -> tuple[str, ...]:
        return tuple(item for item in self.list(key) if isinstance(item, str))

    def take(self, key: str, other: Map) -> None:
        """Another mapping's value, with its place."""
        self[key], self.places[key] = other[key], other.places.get(key, (other.file, other.line))


def label_of(file: Path) -> str:
    """Its name in comments and messages: from the present folder if it is below, and never a whole path."""
    whole, here = Path(os.path.abspath(file)), Path.cwd()
    return str(whole.relative_to(here)) if whole.is_relative_to(here) else str(Path(*whole.parts[1:][-2:]))


def text_of(file: Path) -> str:
    """Raises: DsimError."""
    try:
        if file.stat().st_size > MOST_BYTES:
            raise DsimError(f"{file}: has more than {MOST_BYTES >> 20} MiB; split it, or leave out what is no workload")
        data = file.read_bytes()
    except OSError as error:
        raise DsimError(f"{file}: cannot be read ({error.strerror})") from None
    return decoded(data)


def decoded(data: bytes) -> str:
    try:
        return data.decode(encoding_of(data))
    except UnicodeError:
        return data.decode("cp1252", "replace")


def is_template(text: str) -> bool:
    """Has it actions of Go's templates, outside quotes?"""
    return "{{" in text and bool(_TEMPLATE.search(text))


def documents(text: str, file: str) -> list[Map]:
    """Those that are mappings; anchors and `<<` are resolved. `file` is its name in messages. Raises: DsimError."""
    try:
        return [found for found in _values(_as_meant(text), file) if isinstance(found, Map)]
    except (yaml.YAMLError, ValueError) as error:
        if is_template(text):
            raise DsimError(f"{file}: is a template with {{{{ … }}}}; give the output of `helm template`") from None
        mark = getattr(error, "problem_mark", None)
        place = file if mark is None else f"{file}:{mark.line + 1}"
        tab = mark is not None and "\t" in "".join(text.splitlines()[mark.line : mark.line + 1])
        raise DsimError(f"{place}: is no YAML; {'indent with spaces, not tabs' if tab else 'mend it there'}") from None


def _as_meant(text: str) -> str:
    """Without what chats and web pages add, line for line; and without JSON's surrogates, which libyaml refuses."""
    text = _FENCE.sub("", text.rstrip("\x1a\0").replace("\xa0", " "))
    text = text.partition("\nNOTES:")[0] if text.startswith("NAME: ") else text  # of `helm install --dry-run`
    return _SURROGATES.sub("\ufffd", text) if text.lstrip().startswith("{") else text


def _values(text: str, file: str) -> Iterator[Any]:
    """Without recursion. An alias is the anchor's own object, so aliases of aliases take no room."""
    open_: list[tuple[Any, list[Any], Any]] = []
    anchors: dict[str, Any] = {}
    event: Any
    for event in yaml.parse(text, Loader=_LOADER):
        kind = type(event)
        if kind is yaml.ScalarEvent:
            value, start = None if not event.style and event.value in _NULL else event.value, event
        elif kind in (yaml.MappingStartEvent, yaml.SequenceStartEvent):
            if len(open_) > DEEPEST:
                raise yaml.MarkedYAMLError(problem_mark=event.start_mark)
            open_.append((Map(file, event.start_mark.line + 1) if kind is yaml.MappingStartEvent else [], [], event))
            continue
        elif kind in (yaml.MappingEndEvent, yaml.SequenceEndEvent):
            value, _, start = open_.pop()
        elif kind is yaml.AliasEvent:
            if event.anchor not in anchors:
                raise yaml.MarkedYAMLError(problem_mark=event.start_mark)
            value, start = anchors[event.anchor], event
        else:
            continue
        if start.anchor:
            anchors[start.anchor] = value
        if open_:
            _add(open_[-1][0], open_[-1][1], value, start)
        else:
            yield value


def _add(to: Any, key: list[Any], value: Any, event: Any) -> None:
    """`key` holds a key and its line until its value comes."""
    if isinstance(to, list):
        to.append(value)
    elif not key:
        if isinstance(value, Map | list):
            raise yaml.MarkedYAMLError(problem_mark=event.start_mark)
        key += [value or "", event.start_mark.line + 1]
    else:
        name, line = key
        key.clear()
        if name == "<<":
            for other in value if isinstance(value, list) else [value]:
                for inherited in [of for of in other if of not in to] if isinstance(other, Map) else ():
                    to.take(inherited, other)
            return
        to[name], to.places[name] = value, (to.file, line)
        if tag := getattr(event, "tag", None):
            to.tags[name] = tag
