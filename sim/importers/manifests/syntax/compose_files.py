"""Merge Compose files into one mapping of services, following `include`, `extends` and overrides.

Source: the Compose specification (2025), "Merge", "Include" and "extends"; compose-go 2.13.0, `override/merge.go`,
`loader/include.go` and `cli/options.go`.
"""

import os
import re
from collections.abc import Sequence
from pathlib import Path

from sim.core.confinement import is_readable
from sim.core.errors import DsimError
from sim.importers.manifests.syntax.documents import ManifestMap, file_label, parse_documents, read_manifest_text
from sim.importers.manifests.syntax.variables import interpolate, read_variables

AS_MAPPINGS = ("environment", "labels", "depends_on", "networks", "args")
"""Keys whose values may be written as a list or as a mapping."""
REPLACED = ("command", "entrypoint", "test")
"""Lists that an override replaces. It appends to all other lists."""
NOT_SERVICES = re.compile(r"x-.*|version|name|networks|volumes|secrets|configs|include|services")
MAX_DEPTH = 12
DEFAULT_FILES = ("compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml")
OVERRIDE_FILES = (
    "compose.override.yml",
    "compose.override.yaml",
    "docker-compose.override.yml",
    "docker-compose.override.yaml",
)
"""The files that Compose looks for if none is named, in its order of preference."""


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


def unread_override_notes(files: Sequence[Path]) -> list[str]:
    """Return a note if only a default file was given, and `docker compose up` would also read an override beside it."""
    beside = [files[0].with_name(name) for name in OVERRIDE_FILES] if files[0].name in DEFAULT_FILES else []
    override = next(filter(os.path.isfile, beside), None)
    if len(files) > 1 or not override:
        return []
    return [
        f"{file_label(override)} was not read, although docker compose up applies it; name it too, or give the folder."
    ]


def referenced_files(files: Sequence[tuple[Path, ManifestMap]]) -> set[Path]:
    """Return these files and all that they include or extend. Raises: DsimError."""
    loader = ComposeFiles([])
    loader.services(files)
    return {file.resolve() for file in loader.documents}


class ComposeFiles:
    """Loads and merges Compose files, and resolves the variables and relative paths in them.

    Both depend on the file that has the key: an included file is a project of its own, with its own folder and `.env`.
    """

    def __init__(self, notes: list[str]) -> None:
        self.notes, self.configs, self.root_values = notes, ManifestMap(), dict[str, str]()
        self.documents: dict[Path, ManifestMap] = {}
        self._projects: dict[str, tuple[Path, dict[str, str]]] = {}
        """The folder and the variables of each file, by its name in messages."""
        self._root = Path()

    def services(self, files: Sequence[tuple[Path, ManifestMap]]) -> ManifestMap:
        """Return the merged services of the files. Later files override earlier ones. Raises: DsimError."""
        found, self._root = ManifestMap(), _project_directory(*files[0])
        if self._root != files[0][0].parent:
            self.notes.append(f"The builds of {files[0][0].name} exist only from its parent folder, which was used.")
        self.root_values = _env_file_values([self._root / ".env"], {})
        for file, document in files:
            self.documents[file], self._projects[document.file] = document, (self._root, self.root_values)
            found = merge_maps(found, self._merged_services(file, ()))
        return found

    def folder_of(self, mapping: ManifestMap, key: str) -> Path:
        """Return the folder to which the paths under a key are relative."""
        return self._project(mapping, key)[0]

    def values_at(self, mapping: ManifestMap, key: str) -> dict[str, str]:
        """Return the variables that apply to the value of a key."""
        return self._project(mapping, key)[1]

    def interpolated(self, text: str, mapping: ManifestMap, key: str, missing: list[str] | None = None) -> str:
        """Substitute the variables in a text from under a key. Those without a value are added to `missing`."""
        return interpolate(text, self.values_at(mapping, key), [] if missing is None else missing)

    def text(self, mapping: ManifestMap, key: str) -> str:
        """Return the text of a key with its variables substituted."""
        return self.interpolated(mapping.text(key), mapping, key)

    def _project(self, mapping: ManifestMap, key: str) -> tuple[Path, dict[str, str]]:
        file = mapping.places[key][0] if key in mapping.places else mapping.file
        return self._projects.get(file, (self._root, self.root_values))

    def _load_document(self, file: Path, named_at: str, project: tuple[Path, dict[str, str]]) -> ManifestMap:
        if file not in self.documents:
            if not os.path.isfile(file):
                self.notes.append(f"{named_at} names {file.name}, which is not there; it was left out.")
            found = parse_documents(read_manifest_text(file), file_label(file)) if os.path.isfile(file) else []
            self.documents[file], self._projects[file_label(file)] = found[0] if found else ManifestMap(), project
        return self.documents[file]

    def _merged_services(self, file: Path, above: tuple[Path, ...]) -> ManifestMap:
        document, found = self.documents[file], ManifestMap()
        for item in document.list("include"):
            paths, project = self._included_project(document, item)
            for other in paths:
                if other in (file, *above) or len(above) > MAX_DEPTH:
                    raise DsimError(f"{document.where('include')}: the files include each other; remove one of them")
                self._load_document(other, document.where("include"), project)
                found = merge_maps(found, self._merged_services(other, (*above, file)))
        self.configs = merge_maps(self.configs, document.map("configs"))
        own, extended = _declared_services(document), ManifestMap(document.file, document.line)
        for name in own:
            extended.take(name, own)
            extended[name] = self._resolve_extends(file, own.map(name), name, 0) if own[name] is not None else None
        extended.tags = own.tags
        return merge_maps(found, extended)

    def _included_project(self, document: ManifestMap, item: object) -> tuple[list[Path], tuple[Path, dict[str, str]]]:
        """Return the files of an `include` entry, with their folder and variables. The including file's variables win
        over those of the included `.env`."""
        entry = item if isinstance(item, ManifestMap) else ManifestMap()
        folder, values = self._project(document, "include")

        def resolved(names: Sequence[str]) -> list[Path]:
            return [Path(os.path.normpath(folder / interpolate(name, values, []))) for name in names]

        paths = resolved([item] if isinstance(item, str) else entry.texts("path"))
        own_folder = next(iter(resolved(entry.texts("project_directory"))), paths[0].parent if paths else folder)
        env_files = resolved(entry.texts("env_file")) or [own_folder / ".env"]
        return paths, (own_folder, _env_file_values(env_files, values) | values)

    def _resolve_extends(self, file: Path, written: ManifestMap, name: str, depth: int) -> ManifestMap:
        service = _with_nested_long_syntax(written)
        base, place = service.text("extends") or service.map("extends").text("service"), service.where("extends")
        if not base:
            return service
        if depth > MAX_DEPTH:
            raise DsimError(f"{place}: services extend each other in a cycle; remove one `extends`")
        relative = self.text(service.map("extends"), "file")
        other = Path(os.path.normpath(file.parent / relative)) if relative else file
        bases = _declared_services(
            self._load_document(other, place, (other.parent, self.values_at(service, "extends")))
        )
        if base not in bases and os.path.isfile(other):
            raise DsimError(f"{place}: {name} extends a service that {other.name} does not have; correct the name")
        return merge_maps(self._resolve_extends(other, bases.map(base), base, depth + 1), service)


def _project_directory(file: Path, document: ManifestMap) -> Path:
    """Return the file's folder, or its parent if the file was evidently written for `--project-directory ..`."""
    services = _declared_services(document)
    builds = [(service.map("build"), service.text("build")) for service in map(services.map, services)]
    paths = [
        Path(build.text("context") or text, build.text("dockerfile") or "Dockerfile")
        for build, text in builds
        if build or text
    ]
    parent = Path(os.path.normpath(file.parent / ".."))
    if (
        set(paths) <= {Path("Dockerfile")}
        or not is_readable(parent)
        or any(os.path.exists(file.parent / path) for path in (Path(".git"), Path(".env"), *paths))
    ):
        return file.parent
    return parent if all(os.path.isfile(parent / path) for path in paths) else file.parent


def _env_file_values(files: Sequence[Path], outer: dict[str, str]) -> dict[str, str]:
    values: dict[str, str] = {}
    for file in files:
        values |= {name: variable.value or "" for name, variable in read_variables(file, values | outer).items()}
    return values


def _declared_services(document: ManifestMap) -> ManifestMap:
    if "services" in document:
        return document.map("services")
    found = ManifestMap(document.file, document.line)
    for name in (name for name in document if not NOT_SERVICES.fullmatch(name)):
        found.take(name, document)
    return found


def _in_long_syntax(service: ManifestMap) -> ManifestMap:
    """Return a copy of a service in the form in which files are merged: lists of `key=value` items become mappings,
    `build: .` a mapping, and a single `env_file` a list."""
    found = merge_maps(service, ManifestMap())
    found.tags = service.tags
    for key in AS_MAPPINGS:
        if isinstance(service.get(key), list):
            found[key] = ManifestMap(*service.places[key])
            for name, is_given, value in (text.partition("=") for text in service.texts(key)):
                if key == "environment" and ":" in name and (not is_given or "/" in name or "@" in name):
                    found[key][name.partition(":")[0]] = None  # A colon in place of `=`; the rest may be secret.
                else:
                    found[key][name] = value if is_given else None
    if service.text("build"):
        found["build"] = ManifestMap(*service.places["build"])
        found["build"]["context"] = service["build"]
    if service.text("env_file"):
        found["env_file"] = [service["env_file"]]
    return found


def _with_nested_long_syntax(service: ManifestMap) -> ManifestMap:
    found = _in_long_syntax(service)
    for key in ("build", "deploy"):
        if found.map(key):
            found[key] = _in_long_syntax(found[key])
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
