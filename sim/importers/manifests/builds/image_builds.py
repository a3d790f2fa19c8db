"""Find the build contexts of images in a project's Compose or Skaffold file, and the nginx files that they contain."""

import os
from collections.abc import Iterator, Sequence
from pathlib import Path

from sim.core.confinement import is_readable
from sim.core.errors import DsimError
from sim.importers.command_lines import short_image_name
from sim.importers.manifests.builds.compose_builds import ImageBuild
from sim.importers.manifests.builds.mounts import configuration_files, copied_files, usual_nginx_file
from sim.importers.manifests.roles.containers import Container
from sim.importers.manifests.roles.source_code import read_small_file
from sim.importers.manifests.syntax.dockerfiles import parse_dockerfile
from sim.importers.manifests.syntax.documents import ManifestMap, file_label, parse_documents, read_manifest_text

_BUILD_FILES = ("compose.yaml", "compose.yml", "docker-compose.yaml", "docker-compose.yml", "skaffold.yaml")
_NGINX_FOLDERS = ("nginx", "nginx/conf.d", "docker/nginx", ".docker/nginx", "docker", ".")


def build_folders(root: Path) -> Iterator[tuple[str, Path]]:
    """Yield the names of services and images, each with the folder below `root` from which it is built."""
    for file in _BUILD_FILES:
        try:
            documents = parse_documents(read_small_file(root / file) or "", file)
        except DsimError:
            continue
        for name, context, dockerfile in (build for document in documents for build in _builds(document)):
            folders = (Path(os.path.normpath(path)) for path in (root / context, (root / context / dockerfile).parent))
            folder = next((path for path in folders if root in path.parents), None)
            if name and folder and os.path.isdir(folder) and is_readable(folder):
                yield name, folder


def _builds(document: ManifestMap) -> Iterator[tuple[str, str, str]]:
    """Yield the name, context and Dockerfile of each build."""
    for name in document.map("services"):
        service = document.map("services", name)
        build = service.map("build")
        for alias in (name, short_image_name(service.text("image"))):
            yield alias, build.text("context") or service.text("build"), build.text("dockerfile") or "Dockerfile"
    for artifact in document.map("build").maps("artifacts"):
        dockerfile = artifact.map("docker").text("dockerfile") or "Dockerfile"
        yield short_image_name(artifact.text("image")), artifact.text("context"), dockerfile


def add_nginx_build(container: Container, dockerfile: Path, roots: Sequence[Path]) -> None:
    """Add the configuration that an image based on nginx copies. Its context is the Dockerfile's folder or a root."""
    text = read_small_file(dockerfile) or ""
    stage = parse_dockerfile(text, file_label(dockerfile), "", {})
    usual = {} if stage.base_image else usual_nginx_file([dockerfile.parent])
    if "nginx" not in stage.base_image and not usual:
        return
    container.base_image = stage.base_image or "nginx"
    container.variables = stage.variables | container.variables  # the defaults for its templates
    if not container.files:
        builds = (ImageBuild(context, "", stage) for context in (dockerfile.parent, *roots))
        _add_files(container, usual or next(filter(None, map(configuration_files, map(copied_files, builds))), {}))


def add_usual_nginx_file(container: Container, roots: Sequence[Path]) -> None:
    """Give an nginx without a known configuration the one that the project keeps in a usual place."""
    if container.image_short_name.endswith("nginx") and not container.files:
        _add_files(container, usual_nginx_file([root / folder for root in roots for folder in _NGINX_FOLDERS]))


def _add_files(container: Container, files: dict[str, Path]) -> None:
    for target, path in files.items():
        container.files.append((read_manifest_text(path), file_label(path)))
        container.file_targets[file_label(path)] = target
