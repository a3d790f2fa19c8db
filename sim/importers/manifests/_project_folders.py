"""Find the source folders of services near their manifests. They are matched by name, which is a guess."""

from __future__ import annotations

import os
import re
from collections.abc import Iterable
from pathlib import Path

from sim.core._confinement import is_readable
from sim.core.errors import DsimError
from sim.core.words import service_name_stem
from sim.importers.manifests._application_files import read_application_files, read_env_files
from sim.importers.manifests._source_code import search_source_code
from sim.importers.manifests.compose_builds import ImageBuild
from sim.importers.manifests.containers import _WORKLOAD_SUFFIX, Container
from sim.importers.manifests.dockerfiles import parse_dockerfile
from sim.importers.manifests.documents import file_label, read_manifest_text
from sim.importers.manifests.mounts import configuration_files, copied_files, usual_nginx_file
from sim.importers.products import name_words, product_pattern

MAX_LEVELS = 3
_MANIFEST_FOLDER = re.compile(
    r"\.?(k8s.*|kube.*|kustomize|manifests?|deploy(ments?)?|infra(structure)?|docker|(docker-)?compose)", re.IGNORECASE
)
_SOURCE_PARENTS = re.compile(r"src|(micro-?)?services?|apps?|back-?end|server|packages", re.IGNORECASE)
_AFFIXES = (r"^[^-_]+[-_]", r"[-_]([a-z]*[0-9]\w*|app|prod|production|staging|dev)$", r"^([^-_]+[-_]){2}")
"""What a service's name may add to that of its folder: `shop-cart`, `cart-v2`, `my-shop-cart`."""
_GENERIC_NAME = re.compile(r"services?|server|apps?|api|worker|config|db")


def _stem(name: str) -> str:
    return service_name_stem(re.sub(r"^(service|svc)[-_]", "", _WORKLOAD_SUFFIX.sub("", name)))


def _project_roots(folder: Path) -> list[Path]:
    """Return a manifest's folder and the parents of folders such as `k8s` around it, within its repository."""
    roots = [folder]
    for level in (folder, *folder.parents)[:MAX_LEVELS]:
        if not is_readable(level.parent) or os.path.exists(level / ".git"):
            break
        if _MANIFEST_FOLDER.fullmatch(level.name):
            roots.append(level.parent)
    return roots


def _subfolders(folder: Path) -> list[Path]:
    return [path for path in sorted(folder.glob("[!.]*")) if is_readable(path) and os.path.isdir(path)]


class ProjectFolders:
    """The folders around some manifests. `used` lists those that `complete` took settings from."""

    def __init__(self, manifests: Iterable[Path]) -> None:
        self.used, self.unreadable = list[str](), list[str]()
        parents = dict.fromkeys(Path(os.path.abspath(file)).parent for file in manifests if os.path.isfile(file))
        roots = dict.fromkeys(root for folder in parents for root in _project_roots(folder))
        self._roots = list(roots)
        near = [folder for root in roots for folder in _subfolders(root)]
        nested = [inner for folder in near if _SOURCE_PARENTS.fullmatch(folder.name) for inner in _subfolders(folder)]
        nested[:0] = [
            inner
            for folder in (*nested, *near)
            if not product_pattern("code", "skipped").fullmatch(folder.name) and folder not in parents
            if folder in nested or any(root not in parents or os.path.exists(root / ".git") for root in roots)
            for inner in _subfolders(folder)
            if os.path.isfile(inner / "Dockerfile")
        ]
        near.sort(key=lambda folder: os.path.isfile(folder / "Dockerfile"))  # The last of equal names wins.
        self._folders = {
            _stem(folder.name): folder
            for folder in (*(root for root in roots if root not in parents), *nested, *near)
            if folder not in parents
        }
        self._served = {
            _stem(file.stem): file
            for folder in (*nested, *near)
            if "config" in folder.name.lower()
            for pattern in ("*", "src/main/resources/*/*")
            for file in sorted(folder.glob(pattern))
            if file.suffix in (".yml", ".yaml", ".properties") and is_readable(file) and os.path.isfile(file)
            if folder not in parents
        }

    def sources(self, name: str, container: Container) -> list[Path]:
        """Return the folder that has the name of a service, or else of its image."""
        names = (name, container.image_short_name)
        unprefixed = (re.sub(affix, "", text) for affix in _AFFIXES for text in names)
        stems = [*map(_stem, names), *(stem for stem in map(_stem, unprefixed) if not _GENERIC_NAME.fullmatch(stem))]
        if found := list(filter(None, map(self._folders.get, stems))):
            return found[:1]
        longer = [  # as frontend_streamlit
            folder
            for folder in self._folders.values()
            if name_words(folder.name)[:1] == [stems[0]] and os.path.isfile(folder / "Dockerfile")
        ]
        return longer if len(longer) == 1 and not _GENERIC_NAME.fullmatch(stems[0]) else []

    def served_files(self, name: str) -> list[Path]:
        """Return the file with a service's name in a folder such as `config-server` or `config-repo`."""
        return list(filter(None, [self._served.get(_stem(name))]))

    def complete(self, name: str, container: Container) -> None:
        """Add the addresses and routes in a service's sources to a container whose manifest has no build."""
        folders = self.sources(name, container)
        try:
            read_application_files(container, folders, {}, self.served_files(name))
            read_env_files(container, folders)
            for file in (root / f"Dockerfile.{_stem(name)}" for root in self._roots):
                if os.path.isfile(file):
                    _add_nginx_build(container, file)
            for folder in folders:
                _add_nginx_build(container, folder / "Dockerfile")
                container.code = search_source_code(folder)
                is_used = container.file_settings or container.base_image or container.code.words
                self.used += [file_label(folder)] if is_used else []
        except DsimError:  # The user did not name these files, so they must not stop the fit.
            self.unreadable.append(name)


def _add_nginx_build(container: Container, file: Path) -> None:
    folder = file.parent
    stage = parse_dockerfile(read_manifest_text(file) if os.path.isfile(file) else "", file_label(file), "", {})
    usual = {} if stage.base_image else usual_nginx_file([folder])
    if "nginx" not in stage.base_image and not usual:
        return
    container.base_image = stage.base_image or "nginx"
    copied = {} if container.files else usual or configuration_files(copied_files(ImageBuild(folder, "", stage)))
    for target, path in copied.items():
        container.files.append((read_manifest_text(path), file_label(path)))
        container.file_targets[file_label(path)] = target
