"""Find the configuration files that a Compose service mounts, or that its Dockerfile copies.

Source: the Compose specification (2025), "volumes" and "configs".
"""

import os
import re
from collections.abc import Iterator, Mapping
from pathlib import Path

from sim.core.confinement import check_readable
from sim.importers.manifests.builds.compose_builds import ImageBuild
from sim.importers.manifests.syntax.compose_files import ComposeFiles
from sim.importers.manifests.syntax.documents import ManifestMap

MAX_FILES = 100
_CONFIGURATION = re.compile(
    r"(.*\.)?(conf|template|inc|cfg|vcl)|default|nginx|\w+_params|Caddyfile.*|(envoy|kong).*\.ya?ml"
)
"""Names of configuration files. Certificates and keys that lie beside them are never opened."""
_CONFIGURATION_FOLDER = re.compile(r"nginx|openresty|caddy|haproxy|envoy|kong|varnish")
_NOT_CONFIGURATION = re.compile(r"/(html|ssl|certs?|logs?|cache)(/|$)")


def bind_mounts(service: ManifestMap, configs: ManifestMap, files: ComposeFiles) -> dict[str, Path]:
    """Return the source of each bind mount and config, by its target. A later mount replaces an earlier one.

    `configs` is the top-level section of that name. An absolute source is a path on the deployment's host, and is
    skipped.
    """
    mounts: dict[str, Path] = {}
    for volume in service.list("volumes"):
        if isinstance(volume, ManifestMap):
            source, target = files.text(volume, "source"), volume.text("target")
        else:
            text = re.sub(r"^\$\{?PWD\}?", ".", volume if isinstance(volume, str) else "")
            source, target = [*files.interpolated(text, service, "volumes").split(":"), ""][:2]
        is_bind = source.startswith(".") or (isinstance(volume, ManifestMap) and volume.text("type") == "bind")
        if is_bind and not os.path.isabs(source):
            mounts[target.rstrip("/")] = files.folder_of(service, "volumes") / source
    for used in service.maps("configs"):
        source = files.text(config := configs.map(used.text("source")), "file")
        if source and not os.path.isabs(source):
            mounts[used.text("target")] = files.folder_of(config, "file") / source
    return {target: Path(os.path.normpath(source)) for target, source in mounts.items()}


def configuration_files(mounts: Mapping[str, Path], *, is_store: bool = False) -> dict[str, Path]:
    """Return the configuration files of a proxy or a store by their paths in the container. They need not exist."""
    if is_store:
        return {target: path for target, path in mounts.items() if target.endswith(".conf") and os.path.isfile(path)}
    return {
        inner: file
        for target, path in mounts.items()
        if _CONFIGURATION_FOLDER.search(target) and not _NOT_CONFIGURATION.search(target)
        for inner, file in _files_of_mount(target, path)
    }


def copied_files(build: ImageBuild) -> dict[str, Path]:
    """Return the files and folders that a Dockerfile copies from its context, by their paths in the image."""
    found = {}
    for source, target in build.stage.copies:
        path = Path(os.path.normpath(build.context / source.lstrip("/")))
        is_into_folder = target.endswith(("/", ".d", "/nginx", "/templates")) and os.path.isfile(path)
        if os.path.exists(path):
            found[f"{target.rstrip('/')}/{path.name}" if is_into_folder else target.rstrip("/")] = path
    return found


def usual_nginx_file(folders: list[Path]) -> dict[str, Path]:
    """Return the configuration of an nginx that neither mounts nor copies one, if one of these folders has it."""
    files = (folder / name for folder in folders for name in ("nginx.conf", "default.conf"))
    return {file.name: file for file in [file for file in files if os.path.isfile(file)][:1]}


def _files_of_mount(target: str, path: Path) -> Iterator[tuple[str, Path]]:
    check_readable(path)
    if os.path.isdir(path):
        inside = [file for file in (*sorted(path.glob("*")), *sorted(path.glob("*/*"))) if file.is_file()]
        named = [file for file in inside if _CONFIGURATION.fullmatch(file.name) or file.parent.name == "sites-enabled"]
        yield from ((f"{target}/{file.relative_to(path).as_posix()}", file) for file in named[:MAX_FILES])
    elif _CONFIGURATION.fullmatch(target.rpartition("/")[2]) or re.search(r"conf\.d$|/sites-enabled/", target):
        yield target, path
