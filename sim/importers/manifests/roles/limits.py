"""Read a container's limits on workers and connections, as the table `limits` of `products.toml` lists them.

Options override variables, which override files. All three may hold secrets, so only integers leave this module.
"""

import re
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, NamedTuple

from sim.core.errors import DsimError
from sim.importers.command_lines import CommandLine, short_image_name
from sim.importers.known import Basis, Fact, Keys
from sim.importers.manifests.syntax.config_syntax import config_entries, normalized
from sim.importers.products import PRODUCTS
from sim.model.policies.clients import MAX_PREOPENED

DATABASE_SQL = "go-database-sql"
_OPTION = re.compile(r"(?<![^\s\"'])(?:--|-D|-c ?)([\w.-]+)[ =]['\"]?(-?\w+)")
_OPTIONS_VARIABLE = re.compile(r"\w+_(OPTS|OPTIONS|FLAGS)")
_PLACEHOLDER = re.compile(r"\$\{(\w+)(?::-?([^}]*))?\}")
_PROFILE_FILE = re.compile(r"application-(.+)\.\w+")
_MAY_BE_ZERO = ("max_open", "max_idle", "min_idle")


class ConfigFile(NamedTuple):
    """A configuration file, with its path in the container and its location in the input."""

    target: str
    text: str
    where: str


class _Setting(NamedTuple):
    name: str
    value: str
    where: str
    is_in_file: bool = False


def read_limits(line: CommandLine, files: Iterable[ConfigFile], remarks: list[str]) -> Keys:
    """Return the limits by the table's `sets`. A limit that has no usable value is added to `remarks`."""
    files, overrides = sorted(files, key=_precedence), list(_variables_and_options(line))
    active = [one.value for one in (*_file_settings(files, [], []), *overrides) if one.name == "springprofilesactive"]
    profiles = re.findall(r"[\w-]+", _expanded(active[-1], line)) if active else []
    settings, limits = [*_file_settings(files, profiles, remarks), *overrides], Keys()
    for row in PRODUCTS["limits"]:
        pattern = re.compile(row["names"])
        if row["sets"] in limits or not (matches := [one for one in settings if pattern.fullmatch(one.name)]):
            continue
        setting, basis = _effective_setting(row, matches)
        text = _expanded(setting.value, line)
        if re.fullmatch(r"-?[0-9]{1,6}", text) and (int(text) > 0 or row["sets"] in _MAY_BE_ZERO):
            limits[row["sets"]] = Fact(max(int(text), 0), f"{setting.where} {row['label']}", basis)
        else:
            remarks.append(f"{row['label']} ({setting.where}) is not a known positive number, and was left out")
    return limits


def _precedence(file: ConfigFile) -> tuple[bool, bool, str]:
    """Return a sort key that puts overriding files last: those of included folders, profiles and ALTER SYSTEM."""
    folder, _, name = file.target.rpartition("/")
    return bool(_PROFILE_FILE.fullmatch(name)) or ".auto." in name, folder.endswith(".d"), name


def _file_settings(files: Iterable[ConfigFile], profiles: list[str], remarks: list[str]) -> Iterator[_Setting]:
    for target, text, where in files:
        name, is_embedded = target.rpartition("/")[2], re.search(r":[0-9]+$", where)
        if not (profile := _PROFILE_FILE.fullmatch(name)) or profile[1] in profiles:
            prefix = "ifmodule" + normalized(name) if name.startswith("mpm_") else ""  # Debian has a file per module
            try:
                entries = list(config_entries(name, text, profiles))
            except DsimError:  # its message may quote a secret
                remarks.append(f"{where} is not valid YAML, so no limits were read from it")
                continue
            for entry in entries:
                yield _Setting(
                    prefix + entry.name, entry.value, where if is_embedded else f"{where}:{entry.line}", True
                )


def _variables_and_options(line: CommandLine) -> Iterator[_Setting]:
    yield from (
        _Setting(normalized(name), value or "", at) for name, (value, at) in line.variables.items() if value != ""
    )
    options = [variable for name, variable in line.variables.items() if _OPTIONS_VARIABLE.fullmatch(name)]
    for text, where in (*options, (line.command, line.where)):
        yield from (_Setting(normalized(name), value, where) for name, value in _OPTION.findall(text or ""))


def _expanded(text: str, line: CommandLine) -> str:
    """Return a value without quotes, with `${NAME}` or `${NAME:default}` replaced."""
    text = text.strip().strip("\"'")
    if found := _PLACEHOLDER.fullmatch(text):
        return (line.variables[found[1]].value if found[1] in line.variables else found[2]) or ""
    return text


def _effective_setting(row: Mapping[str, Any], matches: list[_Setting]) -> tuple[_Setting, Basis]:
    """Return the last setting. The choice among the sections of files, such as Apache's modules, is a guess."""
    if not matches[-1].is_in_file or len({one.name for one in matches}) == 1:
        return matches[-1], Basis.CONFIGURED
    preferred = [one for one in matches if re.search(row.get("prefer", ""), one.name)]
    return (preferred or matches)[-1], Basis.GUESSED


def default_max_open(line: CommandLine) -> int | None:
    """Return the default pool size (0: no limit) of a program that is known to use database/sql, or else None."""
    known: dict[str, int] = PRODUCTS["database_sql"]
    return known.get(line.image_short_name, known.get(short_image_name(line.base_image)))


def database_transport(line: CommandLine) -> Fact | None:
    """Return the transport of a container's calls to its database, if its limits or its image describe the pool."""
    limits, default = line.limits, default_max_open(line)
    if size := limits.get("fixed_pool") or limits.get("pool"):
        keys = {"max_connections": size.value, "max_idle": size.value}
        if "fixed_pool" in limits:
            keys["min_connections"] = min(limits.get("min_idle", size).value, size.value, MAX_PREOPENED)
        return Fact({"tcp": keys}, size.why, size.basis)
    most, idle = limits.get("max_open"), limits.get("max_idle")
    keys = {"max_connections": count} if (count := most.value if most else default) else {}
    why = "; ".join(fact.why for fact in (most, idle) if fact)
    if idle and count and idle.value >= count:
        return Fact({"tcp": keys | {"max_idle": count}}, why)
    if idle:
        return Fact({DATABASE_SQL: keys | {"max_idle": idle.value}}, why)
    if default is None:  # the program may set its idle limit in code
        return Fact({"tcp": keys | {"max_idle": count}}, why) if keys else None
    why = "; ".join(filter(None, (why, "this program keeps 2 idle connections by default")))
    return Fact({DATABASE_SQL: keys | {"max_idle": 2}}, why, Basis.CONFIGURED if most else Basis.ASSUMED)
