"""Find the files that may hold the limits of Compose services: mounted, copied, named, or beside the Compose file."""

import os
import re
from collections.abc import Iterator, Mapping, Sequence
from itertools import islice
from pathlib import Path

from sim.core.errors import DsimError
from sim.importers.command_lines import infer_server, short_image_name
from sim.importers.manifests.roles.containers import Container
from sim.importers.manifests.roles.limits import ConfigFile
from sim.importers.manifests.syntax.documents import file_label, read_manifest_text
from sim.importers.products import PRODUCTS

MAX_FOLDERS, MAX_DEPTH = 200, 3
"""Bounds on the search in a mounted folder, which may be a whole source tree or data directory."""
_EXTENSIONS = (".conf", ".cnf", ".ini", ".properties")
_NOT_DEPLOYED = re.compile(r"\..*|node_modules|vendor|tests?|examples?|docs?|target|build")


def _programs_reading(name: str) -> list[str]:
    return [row["programs"] for row in PRODUCTS["limits"] if "files" in row and re.fullmatch(row["files"], name)]


def is_limit_file(file: Path) -> bool:
    """Return whether a file has the usual name of a configuration file with limits."""
    return bool(_programs_reading(file.name))


def _belongs_to(file: Path, container: Container) -> bool:
    names = [container.image_short_name, short_image_name(container.base_image), infer_server(container).language]
    names += re.split(r"[:-]", container.image)[1:]  # as in `nextcloud:30-fpm`
    return any(re.fullmatch(programs, name) for programs in _programs_reading(file.name) for name in names)


def _files_below(folder: Path) -> Iterator[Path]:
    for parent, folders, names in islice(os.walk(folder), MAX_FOLDERS):
        is_deepest = len(Path(parent).relative_to(folder).parts) >= MAX_DEPTH
        folders[:] = [] if is_deepest else sorted(name for name in folders if not _NOT_DEPLOYED.fullmatch(name))
        yield from (Path(parent, name) for name in sorted(names) if name.endswith((*_EXTENSIONS, "ml")))


def _mounted_files(mounts: Mapping[str, Path], container: Container) -> Iterator[tuple[str, Path]]:
    for target, source in mounts.items():
        if not os.path.isdir(source):
            if target.endswith(_EXTENSIONS) or is_limit_file(Path(target)):
                yield target, source
            continue
        is_configuration = re.search(r"/etc/|/conf(ig)?$|\.d$", target)
        for file in _files_below(source):
            is_usual = is_limit_file(file)
            if (
                (is_usual or file.suffix in _EXTENSIONS)
                if is_configuration
                else is_usual and _belongs_to(file, container)
            ):
                yield f"{target}/{file.relative_to(source).as_posix()}", file


def add_limit_files(
    containers: Mapping[str, Container], mounts: Mapping[str, Mapping[str, Path]], folder: Path, named: Sequence[Path]
) -> list[str]:
    """Give each container its `limit_files`, and return notes on the files that were assigned by a guess or left out.

    A file that no service mounts goes to the only service that runs its program.
    """
    paths = {name: dict(_mounted_files(mounts[name], container)) for name, container in containers.items()}
    seen, notes = {os.path.realpath(file) for files in paths.values() for file in files.values()}, []
    for file in (*named, *filter(is_limit_file, sorted(folder.glob("*")))):
        if os.path.realpath(file) in seen or not os.path.isfile(file):
            continue
        seen.add(os.path.realpath(file))
        same = [
            (name, at)
            for name in paths
            for at, source in paths[name].items()
            if file.name in (source.name, Path(at).name)
        ]
        owners = same or [(name, file.name) for name, one in containers.items() if _belongs_to(file, one)]
        if len(owners) != 1:
            notes.append(f"{file_label(file)} was left out: add it to the volumes of the service that reads it.")
        elif file in named or not same or not os.path.isfile(paths[same[0][0]][same[0][1]]):
            paths[owners[0][0]][owners[0][1]] = file
            notes.append(f"{file_label(file)} was taken as the configuration of {owners[0][0]}.")
    for name, files in paths.items():
        for target, file in files.items():
            if config := _read(target, file):
                containers[name].limit_files.append(config)
            elif is_limit_file(Path(target)):
                notes.append(f"{name} mounts {file.name}, which cannot be read, so its limits may be missing.")
    return notes


def _read(target: str, file: Path) -> ConfigFile | None:
    try:
        return ConfigFile(target, read_manifest_text(file), file_label(file)) if os.path.isfile(file) else None
    except DsimError:
        return None
