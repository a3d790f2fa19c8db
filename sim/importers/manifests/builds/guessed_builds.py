"""Take the command of an image from the Dockerfile in its source folder, for manifests that name only the image.

Sources: `command` and `args` in the Kubernetes API (Python client 37.0); `entryPoint` and `command` in the ECS API
(botocore 1.45).
"""

import os
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from sim.core.errors import DsimError
from sim.importers.command_lines import CommandLine, expand_shell_variables, infer_server
from sim.importers.manifests.builds.compose_builds import (
    ImageBuild,
    add_settings_files,
    apply_image_command,
    apply_start_script,
)
from sim.importers.manifests.builds.start_scripts import sets_count
from sim.importers.manifests.roles.containers import Container, _is_application
from sim.importers.manifests.roles.source_code import read_small_file
from sim.importers.manifests.roles.workers import infer_background, infer_consumer, runs_server
from sim.importers.manifests.syntax.dockerfiles import BuildStage, default_dockerfile, parse_dockerfile
from sim.importers.manifests.syntax.documents import file_label
from sim.importers.products import name_suggests, name_words

_PRODUCTION = ("prod", "production")
_STAGE_NAME = re.compile(r"(?m)^from +(?:--\S+ +)?\S+(?: +as +(\S+))?")
_DEVELOPMENT = re.compile("dev|test|debug|local")
MAX_STAGES = 50


def guess_build(name: str, container: Container, folder: Path, roots: Sequence[Path]) -> ImageBuild | None:
    """Return the likely build of an application's own image.

    Among Dockerfiles and their stages, one named after the workload comes first, and then one for production.
    """
    is_stock = "/" not in container.image and infer_server(CommandLine(container.image, "", "")).language
    if is_stock or not _is_application("", container.image):
        return None
    tags = [
        name,
        container.image_short_name,
        *name_words(container.image.rpartition("/")[2])[::-1],
        *name_words(name)[::-1],
        *_PRODUCTION,
    ]
    variants = {
        re.sub("(?i)[-_.]?dockerfile[-_.]?", "", file.name).lower(): file
        for file in sorted(folder.glob("*[Dd]ockerfile*"))
    }
    file = next((variants[tag] for tag in tags if tag and tag in variants), default_dockerfile(folder))
    stage = _likely_stage(name, file, tags)
    if not stage.base_image or not _is_application("", stage.base_image):
        return None
    context = max([folder, *roots], key=lambda root: sum(os.path.exists(root / path) for path, _ in stage.copies))
    return ImageBuild(context, str(file), stage)


def _likely_stage(name: str, file: Path, tags: Sequence[str]) -> BuildStage:
    """Return a stage that a tag names, or else the last one. A server takes precedence over later background jobs."""
    text = read_small_file(file) or ""
    names = _STAGE_NAME.findall(text.lower())[-MAX_STAGES:]
    final = [one for one in reversed(names) if not _DEVELOPMENT.search(one)]

    def stages(targets: Iterable[str]) -> Iterator[BuildStage]:
        return (parse_dockerfile(text, file_label(file), target, {}) for target in dict.fromkeys(targets))

    if named := next((one for one in stages(tag for tag in tags if tag and tag in names) if one.where), None):
        return named
    last = next((one for one in stages(final[:1]) if one.where), None) or next(stages([""]))
    if _is_background(name, BuildStage()) or not _is_background("", last):
        return last
    others = (one for one in stages(final) if one.where and not _is_background("", one))
    return next((one for one in others if _is_server(one)), last)


def _is_server(stage: BuildStage) -> bool:
    line = _command_line(stage)
    return runs_server(line) or (stage.has_ports and bool(infer_server(line).language))


def _command_line(stage: BuildStage) -> CommandLine:
    return CommandLine("", f"{stage.entrypoint} {stage.command}", stage.where)


def _is_background(name: str, stage: BuildStage) -> bool:
    return bool(infer_consumer(name, _command_line(stage)) or infer_background(name, _command_line(stage)))


def _without_build(container: Container, mounts: Mapping[str, Path]) -> Container:
    """Return a copy of a container with only the settings from its manifest and mounted files."""
    declared = replace(container, settings_files=dict(container.settings_files))
    apply_start_script(declared, None, mounts)
    expand_shell_variables(declared)
    add_settings_files(declared, None, mounts)
    return declared


def apply_guessed_build(name: str, container: Container, build: ImageBuild, mounts: Mapping[str, Path]) -> bool:
    """Add the image's command and counts. Its other variables are left out, since their addresses are local ones.

    Return False, and change nothing, if that would make a worker a server, or if the files cannot be read.
    """
    image = replace(container, variables=build.stage.variables | container.variables, settings_files={})
    apply_image_command(image, build, mounts)
    expand_shell_variables(image)
    if name_suggests(name, "workers") and runs_server(image):
        return False
    try:
        add_settings_files(image, build, mounts)
        container.as_declared = _without_build(container, mounts)
    except DsimError:
        return False
    container.command, container.where, container.unknown_start = image.command, image.where, image.unknown_start
    container.variables = container.variables | {name: one for name, one in image.variables.items() if sets_count(name)}
    container.settings_files = image.settings_files | container.settings_files
    container.base_image, container.builder_images = build.stage.base_image, image.builder_images
    return True
