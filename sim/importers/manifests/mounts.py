"""Find the nginx configuration files that a Compose service mounts.

Source: the Compose specification (2025), "volumes" and "configs".
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path

from sim.importers.manifests.documents import ManifestMap

MAX_FILES = 100
_CONFIGURATION = re.compile(r"(.*\.)?(conf|template)|default|nginx")
"""Names of configuration files. Certificates and keys that lie beside them are never opened."""


def mounted_files(
    service: ManifestMap, configs: ManifestMap, folders: Mapping[str, Path], interpolate: Callable[[str], str]
) -> Iterator[Path]:
    """Yield the configuration files that are mounted into a service. A file that is named there need not exist.

    `configs` is the top-level section of that name, and `folders` has the folder of each Compose file.
    """
    for source, target, compose_file in _bind_mounts(service, configs, interpolate):
        path = Path(os.path.normpath(folders[compose_file] / source))
        if os.path.isabs(source) or not re.search("nginx|openresty", target):
            continue  # An absolute path is one of the deployment's host, not of this machine.
        if path.is_dir():
            inside = (*sorted(path.glob("*")), *sorted(path.glob("*/*"))) if "html" not in target else ()
            yield from [file for file in inside if _CONFIGURATION.fullmatch(file.name) and file.is_file()][:MAX_FILES]
        elif _CONFIGURATION.fullmatch(target.rpartition("/")[2]) or target.endswith("conf.d"):
            yield path


def unmounted_files(service: ManifestMap, folder: Path, is_only_proxy: bool) -> list[Path]:
    """Return the configuration of an nginx that mounts none: in its build context, or beside Compose's file."""
    context = service.text("build") or service.map("build").text("context")
    folders = [folder / context] if context and not os.path.isabs(context) else []
    if is_only_proxy:
        folders.append(folder)
    files = (inside / name for inside in folders for name in ("nginx.conf", "default.conf"))
    return [file for file in files if file.is_file()][:1]


def _bind_mounts(
    service: ManifestMap, configs: ManifestMap, interpolate: Callable[[str], str]
) -> Iterator[tuple[str, str, str]]:
    """Yield the source, the target and the declaring Compose file of each bind mount and config."""
    for volume in service.list("volumes"):
        if isinstance(volume, ManifestMap):
            source, target = interpolate(volume.text("source")), volume.text("target")
        else:
            source, target = [*interpolate(str(volume)).split(":"), ""][:2]
        if source.startswith(".") or (isinstance(volume, ManifestMap) and volume.text("type") == "bind"):
            yield source, target.rstrip("/"), service.places["volumes"][0]
    for used in service.maps("configs"):
        if source := (config := configs.map(used.text("source"))).text("file"):
            yield interpolate(source), used.text("target"), config.file
