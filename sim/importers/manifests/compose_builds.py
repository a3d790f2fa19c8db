"""Complete a Compose service's container from the files of its project: the Dockerfile and configuration files.

Source: the Compose specification (2025), "build", "command" and "entrypoint".
"""

from __future__ import annotations

import os
import re
from collections.abc import Mapping
from pathlib import Path
from typing import NamedTuple

from sim.importers.command_lines import GUNICORN_FILE
from sim.importers.manifests._start_scripts import apply_assignments
from sim.importers.manifests.compose_files import ComposeFiles
from sim.importers.manifests.containers import Container
from sim.importers.manifests.dockerfiles import BuildStage, default_dockerfile, parse_dockerfile
from sim.importers.manifests.documents import ManifestMap, file_label, read_manifest_text
from sim.importers.products import PRODUCTS, product_pattern

_CONFIG_OPTION = re.compile(r"(?<!\S)(?:-c|-C|--config)[ =](?:file:)?(\S+\.(?:py|yml|rb|conf|cfg))")
SETTINGS_FILES = {
    "gunicorn": GUNICORN_FILE,
    "sidekiq": "config/sidekiq.yml",
    "puma|rails s|rails server": "config/puma.rb",
}
"""The programs whose configuration files are read, each with the file that it loads by default."""


class ImageBuild(NamedTuple):
    """How an image is built. `stage` is empty if the Dockerfile is not there."""

    context: Path
    identity: str
    """The Dockerfile with its target and arguments. Services with the same identity run the same program."""
    stage: BuildStage
    dockerfile_folder: Path | None = None


class BuildReader:
    """Reads the Dockerfiles of Compose services, each only once."""

    def __init__(self, files: ComposeFiles, services: Mapping[str, ManifestMap]) -> None:
        self.files, self._stages = files, dict[str, BuildStage]()
        self._builders = {service.text("image"): service for service in services.values() if service.map("build")}

    def build_of(self, service: ManifestMap) -> ImageBuild | None:
        """Return the build of a service, or of the service that builds its image. Raises: DsimError."""
        if not service.map("build"):
            service = self._builders.get(service.text("image") or "?", service)
        build = service.map("build")
        context = self.files.text(build, "context") or "."
        if not build or os.path.isabs(context) or "://" in context:
            return None
        folder = Path(os.path.normpath(self.files.folder_of(service, "build") / context))
        named, target = self.files.text(build, "dockerfile"), self.files.text(build, "target")
        file = folder / named if named else default_dockerfile(folder)
        arguments = {name: self.files.text(build.map("args"), name) for name in build.map("args")}
        identity = f"{os.path.normpath(file)} {target} {arguments} {build.text('dockerfile_inline')}"
        if identity not in self._stages:
            text = build.text("dockerfile_inline") or (read_manifest_text(file) if os.path.isfile(file) else "")
            self._stages[identity] = parse_dockerfile(text, file_label(file), target, arguments)
        return ImageBuild(folder, identity, self._stages[identity], Path(os.path.normpath(file.parent)))


def apply_build(container: Container, service: ManifestMap, build: ImageBuild) -> None:
    """Add the image's command and variables to a container. Compose's `entrypoint` also discards the image's `CMD`."""
    stage = build.stage
    container.base_image, container.variables = stage.base_image, stage.variables | container.variables
    if service.get("entrypoint") is None:
        arguments = (
            "" if stage.ignores_command else container.command if service.get("command") is not None else stage.command
        )
        container.command = " ".join(f"{stage.entrypoint} {arguments}".split())
        container.where = container.where if service.get("command") else stage.where or container.where
    _follow_start_script(container, build)
    container.builder_images = stage.builder_images if stage._runs_built_file(container.command) else ()


def _follow_start_script(container: Container, build: ImageBuild) -> None:
    """Replace a command that is only a shell script by the script's server, if it always starts exactly one."""
    script = re.fullmatch(r"(?:\S*sh (?:-c )?)?(\S+\.sh)", container.command)
    if not script:
        return
    pieces = [piece for piece in script[1].split("/") if piece not in ("", ".", "..")]
    files = [
        build.context / source
        for source, _ in build.stage.copies
        if source.rpartition("/")[2] == pieces[-1] and source[0] != "/"
    ]
    files += [build.context.joinpath(*pieces[first:]) for first in range(len(pieces))]
    if file := next(filter(os.path.isfile, files), None):
        lines = re.sub(r"\\\r?\n", " ", read_manifest_text(file)).splitlines()
        commands = [line for line in lines if not re.match(r"\s*(#|echo|pip|mkdir|touch)", line)]
        servers = list(filter(product_pattern("commands", "servers").search, commands))
        has_worker = any(re.search(worker["command"], line) for worker in PRODUCTS["workers"] for line in commands)
        if len(servers) == 1 and not servers[0][0].isspace() and not has_worker:
            container.command, container.where = " ".join(servers[0].split()), file_label(file)
            apply_assignments(container, lines[: lines.index(servers[0])])


def add_settings_files(container: Container, build: ImageBuild | None, mounts: Mapping[str, Path]) -> None:
    """Add the configuration file of gunicorn, Puma or Sidekiq, from a mount or from the build context.

    `mounts` has the source of each bind mount by its target. The working directory is not known, so ever shorter
    endings of the file's path are tried.
    """
    for program, usual in SETTINGS_FILES.items():
        if not container.runs_program(program):
            continue
        named = _CONFIG_OPTION.search(re.split(program, container.command, maxsplit=1)[1])
        if program == "gunicorn" and (arguments := container.variables.get("GUNICORN_CMD_ARGS")):
            named = named or _CONFIG_OPTION.search(arguments.value or "")
        pieces = [piece for piece in (named[1] if named else usual).split("/") if piece not in ("", ".", "..")]
        folders = [*mounts.values(), *([build.context] if build else [])]
        copied = [build.context / source for source, _ in build.stage.copies if source[:1] != "/"] if build else []
        candidates = [
            *(source for target, source in mounts.items() if target.rpartition("/")[2] == pieces[-1]),
            *(folder.joinpath(*pieces[first:]) for first in range(len(pieces)) for folder in (*folders, *copied)),
            *(source for source in copied if source.name == pieces[-1]),
        ]
        if file := next(filter(os.path.isfile, candidates), None):
            container.settings_files[usual.rpartition("/")[2]] = read_manifest_text(file), file_label(file)
