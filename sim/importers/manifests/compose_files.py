"""Several Compose files as one mapping of services: `include`, `extends`, and files that override others.

By the Compose specification, "Merge", "Include" and "extends" (2025).
"""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from pathlib import Path

from sim.core.errors import DsimError
from sim.importers.manifests.documents import Map, documents, label_of, text_of

AS_MAPPINGS = ("environment", "labels", "depends_on")
"""They may be lists, too."""
REPLACED = ("command", "entrypoint", "test", "profiles")
"""Other lists are added to."""
NOT_SERVICES = re.compile(r"x-.*|version|name|networks|volumes|secrets|configs|include|services")
DEEPEST = 12


def is_compose(document: Map) -> bool:
    """Version 1 has its services at the top. A scenario of dsim has `services` too, but none with an image."""
    keys = ("image", "build", "extends", "environment", "deploy", "ports", "command", "depends_on", "scale", "volumes")
    if "services" in document:
        services = document.map("services")
        return "traffic" not in document and any(key in services.map(name) for name in services for key in keys)
    own = [document.map(name) for name in document if not NOT_SERVICES.fullmatch(name)]
    if not own:
        return bool(document.list("include"))
    return all(of.text("image") or "build" in of or "extends" in of for of in own)


class Files:
    """`folders` has the folder of each file that was read, by its name in messages."""

    def __init__(self, notes: list[str]) -> None:
        self.notes, self.folders = notes, dict[str, Path]()
        self._read: dict[Path, Map] = {}

    def services(self, files: Sequence[tuple[Path, Map]]) -> Map:
        """Later files override earlier ones. Raises: DsimError."""
        found = Map()
        for file, document in files:
            self._read[file], self.folders[document.file] = document, file.parent
            found = merged(found, self._services(file, ()))
        return found

    def _document(self, file: Path, named_at: str) -> Map:
        if file not in self._read:
            if not file.is_file():
                self.notes.append(f"{named_at} names {file.name}, which is not there; it was left out.")
            found = documents(text_of(file), label_of(file)) if file.is_file() else []
            self._read[file], self.folders[label_of(file)] = found[0] if found else Map(), file.parent
        return self._read[file]

    def _services(self, file: Path, above: tuple[Path, ...]) -> Map:
        document, found = self._read[file], Map()
        for item in document.list("include"):
            for name in item.texts("path") if isinstance(item, Map) else [item] * isinstance(item, str):
                other = Path(os.path.normpath(file.parent / name))
                if other in (file, *above) or len(above) > DEEPEST:
                    raise DsimError(f"{document.where('include')}: the files include each other; remove one of them")
                self._document(other, document.where("include"))
                found = merged(found, self._services(other, (*above, file)))
        own, extended = _own(document), Map(document.file, document.line)
        for name in own:
            extended.take(name, own)
            extended[name] = self._extended(file, name, 0) if own[name] is not None else None
        extended.tags = own.tags
        return merged(found, extended)

    def _extended(self, file: Path, name: str, depth: int) -> Map:
        service = _uniform(_own(self._read[file]).map(name))
        base, place = service.text("extends") or service.map("extends").text("service"), service.where("extends")
        if not base:
            return service
        if depth > DEEPEST:
            raise DsimError(f"{place}: services extend each other in a circle; remove one `extends`")
        written = service.map("extends").text("file")
        other = Path(os.path.normpath(file.parent / written)) if written else file
        if base not in _own(self._document(other, place)) and other.is_file():
            raise DsimError(f"{place}: {name} extends a service that {other.name} does not have; mend the name")
        return merged(self._extended(other, base, depth + 1), service)


def _own(document: Map) -> Map:
    if "services" in document:
        return document.map("services")
    found = Map(document.file, document.line)
    for name in (name for name in document if not NOT_SERVICES.fullmatch(name)):
        found.take(name, document)
    return found


def _uniform(service: Map) -> Map:
    """With mappings where lists may stand for them."""
    found = merged(service, Map())
    found.tags = service.tags
    for key in AS_MAPPINGS:
        if isinstance(service.get(key), list):
            found[key] = Map(*service.places[key])
            for name, is_given, value in (text.partition("=") for text in service.texts(key)):
                found[key][name] = value if is_given else None
    return found


def merged(base: Map, over: Map, depth: int = 0) -> Map:
    """Neither is changed."""
    found = Map(*((base.file, base.line) if base else (over.file, over.line)))
    found.tags = over.tags
    for key in base:
        found.take(key, base)
    for key, value in over.items():
        old, tag = found.get(key), over.tags.get(key)
        if tag == "!reset":
            found[key] = None
        elif isinstance(old, Map) and isinstance(value, Map) and tag != "!override" and depth < 5:
            found[key] = merged(old, value, depth + 1)
        elif not (isinstance(old, Map) and value is None):
            found.take(key, over)
            if isinstance(old, list) and isinstance(value, list) and tag != "!override" and key not in REPLACED:
                found[key] = old + value
    return found
