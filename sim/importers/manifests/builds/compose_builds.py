"""Complete a Compose service's container from the files of its project: the Dockerfile and configuration files.

Source: the Compose specification (2025), "build", "command" and "entrypoint".
"""

import os
import posixpath
import re
from collections.abc import Mapping
from pathlib import Path
from typing import NamedTuple

from sim.importers.command_lines import GUNICORN_FILE
from sim.importers.manifests.builds.container_files import ContainerFiles
from sim.importers.manifests.builds.start_scripts import follow_start_script
from sim.importers.manifests.roles.containers import Container
from sim.importers.manifests.roles.source_code import read_small_file
from sim.importers.manifests.syntax.compose_files import ComposeFiles
from sim.importers.manifests.syntax.dockerfiles import BuildStage, default_dockerfile, parse_dockerfile
from sim.importers.manifests.syntax.documents import ManifestMap, file_label, read_manifest_text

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


def apply_build(
    container: Container, service: ManifestMap, build: ImageBuild, mounts: Mapping[str, Path] | None = None
) -> None:
    """Add the image's command and variables to a container. Compose's `entrypoint` also discards the image's `CMD`."""
    container.base_image, container.variables = build.stage.base_image, build.stage.variables | container.variables
    container.has_entrypoint, container.has_arguments = (
        service.get(key) is not None for key in ("entrypoint", "command")
    )
    apply_image_command(container, build, mounts or {})


def apply_image_command(container: Container, build: ImageBuild, mounts: Mapping[str, Path]) -> None:
    stage = build.stage
    if not container.has_entrypoint:
        arguments = "" if stage.ignores_command else container.command if container.has_arguments else stage.command
        if stage.entrypoint and arguments and stage.has_shell_command and not container.has_arguments:
            arguments = f"sh -c {arguments}"
        container.where = container.where if container.command else stage.where or container.where
        container.command = " ".join(f"{stage.entrypoint} {arguments}".split())
    apply_start_script(container, build, mounts)
    container.builder_images = stage.builder_images if stage.runs_built_file(container.command) else ()


def apply_start_script(container: Container, build: ImageBuild | None, mounts: Mapping[str, Path]) -> None:
    follow_start_script(container, _container_files(build, mounts))


def _container_files(build: ImageBuild | None, mounts: Mapping[str, Path]) -> ContainerFiles:
    if not build:
        return ContainerFiles(sorted(mounts.items()))
    copies = [(target, build.context / source.lstrip("/")) for source, target in build.stage.copies]
    return ContainerFiles([("/", build.context), *copies, *sorted(mounts.items())], build.stage.working_folder)


def add_settings_files(container: Container, build: ImageBuild | None, mounts: Mapping[str, Path]) -> None:
    """Add the configuration file of gunicorn, Puma or Sidekiq, from a mount or from the build context.

    `mounts` has the source of each bind mount by its target.
    """
    for program, usual in SETTINGS_FILES.items():
        if not container.runs_program(program):
            continue
        named = _CONFIG_OPTION.search(re.split(program, container.command, maxsplit=1)[1])
        if program == "gunicorn" and (arguments := container.variables.get("GUNICORN_CMD_ARGS")):
            named = named or _CONFIG_OPTION.search(arguments.value or "")
        files = _container_files(build, mounts)
        if program == "sidekiq" and (lock := files.find("Gemfile.lock")):
            container.settings_files[lock.name] = read_small_file(lock) or "", file_label(lock)
        if file := files.find(posixpath.join(container.start_folder, named[1] if named else usual)):
            container.settings_files[usual.rpartition("/")[2]] = read_manifest_text(file), file_label(file)
