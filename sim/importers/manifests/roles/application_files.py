"""Read the structured configuration that a service mounts or has in its project folder, such as a gateway's routes.

Values are named like the variables that override them in Spring and .NET: `routes[0].uri` is `ROUTES_0_URI`.
"""

import os
import re
from collections.abc import Iterable, Iterator, Mapping
from itertools import islice
from pathlib import Path

from sim.core.confinement import check_readable
from sim.core.errors import DsimError
from sim.importers.command_lines import Variable
from sim.importers.manifests.roles.address_origins import AddressOrigin
from sim.importers.manifests.roles.containers import Container
from sim.importers.manifests.syntax.documents import ManifestMap, file_label, parse_documents, read_manifest_text
from sim.importers.manifests.syntax.variables import read_variables

MAX_FILES, MAX_VALUES, MAX_VALUE_LENGTH = 30, 5000, 2000
_FILE_NAME = re.compile(
    r"(application|bootstrap|appsettings|ocelot|yarp|krakend|kong|envoy|traefik|dynamic|apisix|tyk|gateway|route[rs]"
    r"|config(?:uration)?|prod(?:uction)?)(?:[._-]([\w.-]+))?\.(ya?ml|json|properties|toml|tmpl)",
    re.IGNORECASE,
)
_FOLDERS = (".", "src/main/resources", "src/main/resources/config", "config", "configs", "conf", "etc")
_PROFILE_VARIABLES = ("SPRING_PROFILES_ACTIVE", "ASPNETCORE_ENVIRONMENT", "DOTNET_ENVIRONMENT")
_PLACEHOLDER = re.compile(r"\$\{([\w.-]+)(?::-?([^{}]*))?\}")
_ASSIGNMENT = re.compile(r"""^[ \t{-]*"?([\w.\[\]-]+)"?[ \t]*[=:][ \t\[]*"?([^"\r\n]*)""")


def read_application_files(
    container: Container, folders: Iterable[Path], mounts: Mapping[str, Path], served: Iterable[Path] = ()
) -> None:
    """Set a container's `file_settings`.

    Its variables override mounted files, those the files of a configuration server (`served`), and those the project's.
    """
    variables = {_variable_name(name): value for name, (value, _) in container.variables.items()}
    directories = [folder / inner for folder in folders for inner in _FOLDERS]
    profiles = _active_profiles(container, variables, directories)
    files = [file for folder in dict.fromkeys(directories) for file in _files_in(folder, profiles)]
    files += [
        *(file for own in served for file in _served_with(own, profiles)),
        *(file for folder in mounts.values() if folder not in directories for file in _files_in(folder, profiles)),
    ]
    files += [
        path
        for target, path in mounts.items()
        if os.path.isfile(path) and any(map(_FILE_NAME.fullmatch, (path.name, target.rpartition("/")[2])))
    ]
    sources = [*(_file_values(file, profiles) for file in files[:MAX_FILES]), _config_map_values(container, profiles)]
    for values in sources:
        for name, (value, where) in islice(values, MAX_VALUES):
            if name not in variables:
                container.file_settings[name] = Variable(value or "", where)
    given = {_variable_name(name): value for name, value in container.variables.items()}
    settings = {name: one for name, one in container.file_settings.items() if "${" not in (one.value or "")} | given
    for name, (value, where) in container.file_settings.items():
        container.file_settings[name] = Variable(resolve_placeholders(value or "", settings), where)


def resolve_placeholders(text: str, settings: Mapping[str, Variable]) -> str:
    """Replace each `${cart.url:default}` by the setting `CART_URL`, or else by its default."""

    def value(found: re.Match[str]) -> str:
        setting = settings.get(_variable_name(found[1]))
        return ((setting and setting.value) or found[2] or "")[:MAX_VALUE_LENGTH]

    return _PLACEHOLDER.sub(value, text)


def _served_with(file: Path, profiles: set[str]) -> list[Path]:
    """Return a service's file on a configuration server, and those for its active profiles."""
    return [file, *filter(os.path.isfile, (file.with_stem(f"{file.stem}-{name}") for name in sorted(profiles)))]


def _active_profiles(container: Container, variables: Mapping[str, str | None], directories: list[Path]) -> set[str]:
    """Return the profiles that variables or options select; else the usual ones and those that the files select."""
    options = " ".join(filter(None, (container.command, *variables.values())))
    active = [*filter(None, map(variables.get, _PROFILE_VARIABLES)), *re.findall(r"profiles\.active=(\S+)", options)]
    if not active:
        files = [file for folder in directories for file in _files_in(folder, set()) if file.stem == "application"]
        active = ["docker", "production", "default"] + [
            _PLACEHOLDER.sub(lambda found: variables.get(found[1]) or found[2] or "", value or "")
            for file in files
            for name, (value, _) in _file_values(file, set())
            if name == _PROFILE_VARIABLES[0]
        ]
    return set(re.findall(r"[\w-]+", " ".join(active).lower()))


def _config_map_values(container: Container, profiles: set[str]) -> Iterator[tuple[str, Variable]]:
    for text, where in container.files:
        if _FILE_NAME.fullmatch(name := container.file_targets.get(where, "").rpartition("/")[2]):
            yield from ((key, Variable(value, where)) for key, (value, _) in _text_values(text, name, profiles))


def read_env_files(container: Container, folders: Iterable[Path]) -> None:
    """Add the `.env` that a program loads from its own folder, or else its template, to its `file_settings`."""
    for folder in folders:
        files = (folder / f".env{suffix}" for suffix in ("", ".docker", ".example", ".sample", ".template", ".dist"))
        file = next(filter(os.path.isfile, files), folder / ".env")
        settings = {
            name: Variable(value, f"{folder.name}/{where}")
            for name, (value, where) in read_variables(file, {}).items()
            if name not in container.variables
        }
        origin = AddressOrigin.TEMPLATE if file.suffix else AddressOrigin.DOTENV
        container.file_settings |= settings
        container.origins |= {where: origin for _, where in settings.values()}


def _variable_name(name: str) -> str:
    return re.sub(r"[\W_]+", "_", name).strip("_").upper()


def _files_in(folder: Path, profiles: set[str]) -> list[Path]:
    """Return a folder's configuration files without those of inactive profiles, the most general first."""
    if not os.path.isdir(folder) or not os.access(folder, os.R_OK):
        return []
    check_readable(folder)
    matches = filter(None, map(_FILE_NAME.fullmatch, sorted(os.listdir(folder), key=lambda name: (len(name), name))))
    return [
        folder / found[0]
        for found in matches
        if not found[2]
        or found[2].lower() in profiles
        or found[1].lower() not in ("application", "bootstrap", "appsettings", "config", "ocelot", "prod", "production")
        if os.path.isfile(folder / found[0])
    ]


def _file_values(file: Path, profiles: set[str]) -> Iterator[tuple[str, Variable]]:
    return _text_values(read_manifest_text(file), _project_label(file), profiles)


def _project_label(file: Path) -> str:
    """Return a label that includes the project's folder, because equal labels are taken as one shared file."""
    whole = Path(os.path.abspath(file))
    depth = max((len(Path(inner).parts) for inner in _FOLDERS[1:] if whole.parent.match(inner)), default=0)
    return file_label(file) if whole.is_relative_to(Path.cwd()) else "/".join(whole.parts[1:][-depth - 2 :])


def _text_values(text: str, label: str, profiles: set[str]) -> Iterator[tuple[str, Variable]]:
    try:
        is_flat = label.endswith((".properties", ".toml"))
        documents = (
            [] if is_flat else parse_documents(re.sub(r"(?m)@[\w.-]+@|^[ \t]*//.*", "", text).expandtabs(2), label)
        )
    except DsimError:  # a template, whose lines may still have addresses
        documents = []
    for document in documents:
        values = dict(_leaves(document, "", label))
        profile = values.get("SPRING_CONFIG_ACTIVATE_ON_PROFILE") or values.get("SPRING_PROFILES")
        if not profile or profile.value in profiles:
            yield from values.items()
    for number, line in enumerate(() if documents else text.splitlines(), 1):
        if found := _ASSIGNMENT.match(line):
            name = found[1] if label.endswith(".properties") else f"{number}_{found[1]}"
            yield _variable_name(name), Variable(found[2].strip(), f"{label}:{number}")


def _leaves(value: object, name: str, where: str) -> Iterator[tuple[str, Variable]]:
    if isinstance(value, ManifestMap):
        for key, item in value.items():
            yield from _leaves(item, f"{name}_{key}", value.where(key))
    elif isinstance(value, list) and not all(isinstance(item, str) for item in value):
        for number, item in enumerate(value):
            yield from _leaves(item, f"{name}_{number}", where)
    elif isinstance(value, str | list):
        yield _variable_name(name), Variable(value if isinstance(value, str) else ",".join(value), where)
