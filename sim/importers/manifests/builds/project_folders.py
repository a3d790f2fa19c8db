"""Find the source folders of services near their manifests. They are matched by name, which is a guess."""

import os
import re
from collections.abc import Iterable, Mapping
from functools import cached_property
from pathlib import Path

from sim.core.confinement import is_readable
from sim.core.errors import DsimError
from sim.core.words import listed, service_name_stem, truncate_names
from sim.importers.command_lines import short_image_name
from sim.importers.manifests.builds.compose_builds import apply_start_script
from sim.importers.manifests.builds.guessed_builds import apply_guessed_build, guess_build
from sim.importers.manifests.builds.image_builds import add_nginx_build, add_usual_nginx_file, build_folders
from sim.importers.manifests.calls.dependencies import (
    add_database_engine,
    is_application_folder,
    store_drivers,
)
from sim.importers.manifests.roles.application_files import read_application_files, read_env_files
from sim.importers.manifests.roles.containers import WORKLOAD_SUFFIX, Container, _is_application
from sim.importers.manifests.roles.source_code import search_source_code
from sim.importers.manifests.syntax.dockerfiles import default_dockerfile
from sim.importers.manifests.syntax.documents import file_label
from sim.importers.products import name_words, product_pattern

MAX_LEVELS = 4
_MANIFEST_FOLDER = re.compile(
    r"\.?(k8s.*|kube.*|kustomize|manifests?|deploy(ments?)?|infra(structure)?|docker|(docker-)?compose"
    r"|.*[-_](k8s|kubernetes|manifests?)|k3s|[ae]ks|gke|openshift|(dev|git)?ops|yamls?|aws|ecs.*|task-?def.*)",
    re.IGNORECASE,
)
_SOURCE_PARENTS = re.compile(r"src|(micro-?)?services?|apps?|back-?end|server|packages", re.IGNORECASE)
_MAIN_FOLDER = re.compile(r"src|app(lication)?|api|back-?end|server|docker", re.IGNORECASE)
_AFFIXES = (r"^[^-_]+[-_]", r"[-_]([a-z]*[0-9]\w*|app|prod|production|staging|dev)$", r"^([^-_]+[-_]){2}")
"""What a service's name may add to that of its folder: `shop-cart`, `cart-v2`, `my-shop-cart`."""
_GENERIC_NAME = re.compile(r"services?|server|apps?|api|worker|config|db")
_TIER_FOLDERS = {
    r"(.*[-_])?front(-?end)?|client|ui": ("frontend", "front", "client", "ui"),
    r"(.*[-_])?back(-?end)?|server|api": ("backend", "back", "server"),
}
"""The usual folders of an application's tiers, by the workload's name. `cart-api` may be one of many back ends."""


def _stem(name: str) -> str:
    return service_name_stem(
        re.sub(r"^(service|svc|ms)[-_]|[-_](microservice|ms|srv|container)$", "", WORKLOAD_SUFFIX.sub("", name))
    )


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


def _source_rank(folder: Path) -> int:
    """Return how many of a package file and a Dockerfile a folder has."""
    return is_application_folder(folder) + os.path.isfile(default_dockerfile(folder))


class ProjectFolders:
    """The folders around some manifests. `used` lists those that `complete` took settings from."""

    def __init__(self, manifests: Iterable[Path]) -> None:
        self.used, self.unreadable = list[str](), list[str]()
        parents = dict.fromkeys(Path(os.path.abspath(file)).parent for file in manifests if os.path.isfile(file))
        roots = dict.fromkeys(root for folder in parents for root in _project_roots(folder))
        self.roots, self._parents, self._sole_application = list(roots), parents, ""
        self._sole_image, self._images = "", dict[Path, set[str]]()
        """The images of the applications that each folder belongs to."""
        near = [folder for root in roots for folder in _subfolders(root)]
        nested = [inner for folder in near if _SOURCE_PARENTS.fullmatch(folder.name) for inner in _subfolders(folder)]
        nested[:0] = [
            inner
            for folder in (*nested, *near)
            if not product_pattern("code", "skipped").fullmatch(folder.name) and folder not in parents
            if folder in nested or any(root not in parents or os.path.exists(root / ".git") for root in roots)
            for inner in _subfolders(folder)
            if os.path.isfile(default_dockerfile(inner))
        ]
        ranked = sorted([*nested, *near], key=_source_rank)  # The last of equal names wins.
        self._folders = {
            _stem(folder.name): folder
            for folder in (*(root for root in roots if root not in parents), *ranked)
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

    def set_workloads(self, images: Iterable[tuple[str, str]]) -> None:
        """Take note of each workload's name and image. A sole application needs no matching name for its folder."""
        applications = [(name, image) for name, image in images if _is_application(name, image)]
        self._sole_application = applications[0][0] if len(applications) == 1 else ""
        distinct = {short_image_name(image) for _, image in applications}
        self._sole_image = distinct.pop() if len(distinct) == 1 else ""
        for name, image in applications:
            self.claim_folders(name, image)

    def claim_folders(self, name: str, image: str, built: Iterable[Path] = ()) -> None:
        """Record that a service's folders belong to its image, so that other images do not fall back to them."""
        for folder in (*built, *self.sources(name, Container(image, "", ""))):
            self._images.setdefault(Path(os.path.abspath(folder)), set()).add(short_image_name(image))

    @cached_property
    def _sole_project(self) -> list[Path]:
        """Return the only folder with a package file and a Dockerfile, if it belongs with the manifests."""
        is_project = any(root not in self._parents or os.path.exists(root / ".git") for root in self.roots)
        folders = dict.fromkeys([*self.roots, *(self._folders.values() if is_project else ())])
        built = [folder for folder in folders if os.path.isfile(default_dockerfile(folder))]
        built = [folder for folder in built if not default_dockerfile(folder).suffix] or built
        if len(built) != 1 or not (built[0] in self.roots or _MAIN_FOLDER.fullmatch(built[0].name)):
            return []
        found = built if is_application_folder(built[0]) else list(filter(is_application_folder, _subfolders(built[0])))
        return found if len(found) == 1 else []

    def sources(self, name: str, container: Container) -> list[Path]:
        """Return the folder that has the name of a service, or else of its image."""
        names = (name, container.image_short_name)
        unprefixed = (re.sub(affix, "", text) for affix in _AFFIXES for text in names)
        stems = [*map(_stem, names), *(stem for stem in map(_stem, unprefixed) if not _GENERIC_NAME.fullmatch(stem))]
        if found := list(filter(None, map(self._folders.get, stems))):
            return found[:1]
        longer = self._by_first_word.get(stems[0], [])
        return longer if len(longer) == 1 and not _GENERIC_NAME.fullmatch(stems[0]) else []

    def served_files(self, name: str) -> list[Path]:
        """Return the file with a service's name in a folder such as `config-server` or `config-repo`."""
        return list(filter(None, [self._served.get(_stem(name))]))

    @cached_property
    def _by_first_word(self) -> dict[str, list[Path]]:
        """The folders with a Dockerfile, such as `frontend_streamlit` under `frontend`."""
        found = dict[str, list[Path]]()
        for folder in self._folders.values():
            if (words := name_words(folder.name)) and os.path.isfile(default_dockerfile(folder)):
                found.setdefault(words[0], []).append(folder)
        return found

    @cached_property
    def _built(self) -> dict[str, Path]:
        return {_stem(name): folder for root in self.roots for name, folder in build_folders(root)}

    @cached_property
    def _root_drivers(self) -> dict[str, str]:
        return next(filter(None, map(store_drivers, self.roots)), {})

    def image_sources(self, name: str, container: Container, fallbacks: Iterable[Path] = ()) -> list[Path]:
        """Return the folder of an image: by its name, by the project's build files, or else one of `fallbacks`."""
        named = self.sources(name, container)
        stems = [_stem(name), _stem(container.image_short_name)]
        inner = [path for folder in named for path in _subfolders(folder) if _source_rank(path) == 2]
        candidates = [*named, *map(self._built.get, stems), *(inner if len(inner) == 1 else ()), *fallbacks]
        candidates += self._sole_project if name == self._sole_application and not named else []
        return [folder for folder in candidates if folder and _source_rank(folder)][:1] or named

    def _tier_folders(self, name: str) -> list[Path]:
        """Return the usual folders of a front or back end, and then the only one such as `spring-backend`."""
        bare = WORKLOAD_SUFFIX.sub("", name).removesuffix("-container")
        tier = next((names for pattern, names in _TIER_FOLDERS.items() if re.fullmatch(pattern, bare)), ())
        longer = [path for path in self._folders.values() if bare in tier[:1] and name_words(path.name)[-1:] == [bare]]
        return [*filter(None, map(self._folders.get, tier)), *(longer if len(longer) == 1 else ())]

    def complete(self, name: str, container: Container) -> None:
        """Add the command, addresses and routes in a service's sources to a container whose manifest has no build."""
        folders = self.image_sources(name, container, self._tier_folders(name))
        try:
            read_application_files(container, folders, {}, self.served_files(name))
            read_env_files(container, folders)
            self.add_command(name, container, {})
            for file in self._named_dockerfiles(name):
                add_nginx_build(container, file, [*self.roots, *folders])
            for folder in folders:
                add_nginx_build(container, default_dockerfile(folder), self.roots)
                container.code = search_source_code(folder)
                container.drivers = store_drivers(folder) if is_application_folder(folder) else None
                is_used = container.file_settings or container.base_image or container.code.words
                self.used += [file_label(folder)] if is_used else []
            add_usual_nginx_file(container, self.roots)
            add_database_engine(container, container.drivers or self._root_drivers)
        except DsimError:  # The user did not name these files, so they must not stop the fit.
            self.unreadable.append(name)

    def add_command(self, name: str, container: Container, mounts: Mapping[str, Path]) -> None:
        """Complete the command of a container without a build, from its likely Dockerfile and its start script."""
        folders = [file.parent for file in self._named_dockerfiles(name)]
        image = container.image_short_name
        fallbacks = [path for path in self._tier_folders(name) if image in self._images.get(path, {image})]
        fallbacks += self._sole_project if image and image == self._sole_image else []
        folders += self.image_sources(name, container, fallbacks)
        scripts = re.findall(r"[\w.-]+/[\w./-]+|[\w.-]+\.sh\b", container.command[:200])[:2]
        folders += [root for root in self.roots if any(os.path.isfile(root / script) for script in scripts)]
        build = guess_build(name, container, folders[0], self.roots) if folders else None
        if build and apply_guessed_build(name, container, build, mounts):
            self.used.append(file_label(folders[0]))
        else:
            apply_start_script(container, None, mounts)

    def _named_dockerfiles(self, name: str) -> list[Path]:
        stems = dict.fromkeys([name, _stem(name), _stem(re.sub(_AFFIXES[0], "", name))])
        names = [file for stem in stems for file in (f"Dockerfile.{stem}", f"{stem}.Dockerfile")]
        files = (root / folder / file for root in self.roots for folder in (".", "docker") for file in names)
        return list(filter(os.path.isfile, files))

    def notes(self) -> list[str]:
        """Return the notes on the folders that were used or could not be read."""
        texts = (
            (self.used, "By their names or locations, these folders were taken as the sources of workloads: {}."),
            (self.unreadable, "The sources of these workloads cannot be read, so calls may be missing: {}."),
        )
        return [text.format(listed(truncate_names(list(dict.fromkeys(names)), 5))) for names, text in texts if names]
