"""Merge Compose files into one mapping of services, following `include`, `extends` and overrides.

Source: the Compose specification (2025), "Merge", "Include" and "extends".
"""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from pathlib import Path

from sim.core.errors import DsimError
from sim.importers.manifests.documents import ManifestMap, file_label, parse_documents, read_manifest_text

AS_MAPPINGS = ("environment", "labels", "depends_on")
"""Keys whose values may be written as a list or as a mapping."""
REPLACED = ("command", "entrypoint", "test", "profiles")
"""Lists that an override replaces. It appends to all other lists."""
NOT_SERVICES = re.compile(r"x-.*|version|name|networks|volumes|secrets|configs|include|services")
MAX_DEPTH = 12


def is_compose(document: ManifestMap) -> bool:
    """Return whether a document is a Compose file, including version 1, which has its services at the top level.

    A dsim scenario also has `services`, but none with an image.
    """
    keys = ("image", "build", "extends", "environment", "deploy", "ports", "command", "depends_on", "scale", "volumes")
    if "services" in document:
        services = document.map("services")
        return "traffic" not in document and any(key in services.map(name) for name in services for key in keys)
    own = [document.map(name) for name in document if not NOT_SERVICES.fullmatch(name)]
    if not own:
        return bool(document.list("include"))
    return all(service.text("image") or "build" in service or "extends" in service for service in own)


class ComposeFiles:
    """Loads and merges Compose files. `folders` has the folder of each file that was read, by its name in messages."""

    def __init__(self, notes: list[str]) -> None:
        self.notes, self.folders = notes, dict[str, Path]()
        self._read: dict[Path, ManifestMap] = {}

    def services(self, files: Sequence[tuple[Path, ManifestMap]]) -> ManifestMap:
        """Return the merged services of the files. Later files override earlier ones. Raises: DsimError."""
        found = ManifestMap()
        for file, document in files:
            self._read[file], self.folders[document.file] = document, file.parent
            found = merge_maps(found, self._merged_services(file, ()))
        return found

    def _load_document(self, file: Path, named_at: str) -> ManifestMap:
        if file not in self._read:
            if not file.is_file():
                self.notes.append(f"{named_at} names {file.name}, which is not there; it was left out.")
            found = parse_documents(read_manifest_text(file), file_label(file)) if file.is_file() else []
            self._read[file], self.folders[file_label(file)] = found[0] if found else ManifestMap(), file.parent
        return self._read[file]

    def _merged_services(self, file: Path, above: tuple[Path, ...]) -> ManifestMap:
        document, found = self._read[file], ManifestMap()
        for item in document.list("include"):
            for name in (
                item.texts("path") if isinstance(item, ManifestMap) else [item] if isinstance(item, str) else []
            ):
                other = Path(os.path.normpath(file.parent / name))
                if other in (file, *above) or len(above) > MAX_DEPTH:
                    raise DsimError(f"{document.where('include')}: the files include each other; remove one of them")
                self._load_document(other, document.where("include"))
                found = merge_maps(found, self._merged_services(other, (*above, file)))
        own, extended = _declared_services(document), ManifestMap(document.file, document.line)
        for name in own:
            extended.take(name, own)
            extended[name] = self._resolve_extends(file, name, 0) if own[name] is not None else None
        extended.tags = own.tags
        return merge_maps(found, extended)

    def _resolve_extends(self, file: Path, name: str, depth: int) -> ManifestMap:
        service = _lists_as_mappings(_declared_services(self._read[file]).map(name))
        base, place = service.text("extends") or service.map("extends").text("service"), service.where("extends")
        if not base:
            return service
        if depth > MAX_DEPTH:
            raise DsimError(f"{place}: services extend each other in a cycle; remove one `extends`")
        written = service.map("extends").text("file")
        other = Path(os.path.normpath(file.parent / written)) if written else file
        if base not in _declared_services(self._load_document(other, place)) and other.is_file():
            raise DsimError(f"{place}: {name} extends a service that {other.name} does not have; correct the name")
        return merge_maps(self._resolve_extends(other, base, depth + 1), service)


def _declared_services(document: ManifestMap) -> ManifestMap:
    if "services" in document:
        return document.map("services")
    found = ManifestMap(document.file, document.line)
    for name in (name for name in document if not NOT_SERVICES.fullmatch(name)):
        found.take(name, document)
    return found


def _lists_as_mappings(service: ManifestMap) -> ManifestMap:
    """Return a copy of a service in which lists of `key=value` items are converted to mappings."""
    found = merge_maps(service, ManifestMap())
    found.tags = service.tags
    for key in AS_MAPPINGS:
        if isinstance(service.get(key), list):
            found[key] = ManifestMap(*service.places[key])
            for name, is_given, value in (text.partition("=") for text in service.texts(key)):
                found[key][name] = value if is_given else None
    return found


def merge_maps(base: ManifestMap, over: ManifestMap, depth: int = 0) -> ManifestMap:
    """Return `base` overridden by `over`, according to Compose's merge rules. Neither argument is changed."""
    found = ManifestMap(*((base.file, base.line) if base else (over.file, over.line)))
    found.tags = over.tags
    for key in base:
        found.take(key, base)
    for key, value in over.items():
        old, tag = found.get(key), over.tags.get(key)
        if tag == "!reset":
            found[key] = None
        elif isinstance(old, ManifestMap) and isinstance(value, ManifestMap) and tag != "!override" and depth < 5:
            found[key] = merge_maps(old, value, depth + 1)
        elif not (isinstance(old, ManifestMap) and value is None):
            found.take(key, over)
            if isinstance(old, list) and isinstance(value, list) and tag != "!override" and key not in REPLACED:
                found[key] = old + value
    return found
