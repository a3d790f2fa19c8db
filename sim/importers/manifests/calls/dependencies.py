"""Guess the stores of an application from the client libraries in its package files, such as `pg` in a Gemfile."""

import os
import re
from collections.abc import Iterator, Mapping
from pathlib import Path

from sim.core.confinement import is_readable
from sim.importers.command_lines import Variable
from sim.importers.manifests.calls.calls import address_stem
from sim.importers.manifests.calls.store_addresses import (
    ANY_DATABASE,
    LOOPBACK,
    StoreAddress,
    guess_store_product,
    is_database,
    store_addresses,
)
from sim.importers.manifests.roles.containers import Container
from sim.importers.manifests.roles.source_code import read_small_file
from sim.importers.products import PRODUCTS

PACKAGE_FILES = (
    *("requirements.txt", "requirements/base.txt", "requirements/prod*.txt", "pyproject.toml", "Pipfile"),
    *("package.json", "Gemfile", "go.mod", "composer.json", "pom.xml", "build.gradle*", "*.csproj", "mix.exs"),
)
DRIVERS: dict[str, str] = PRODUCTS["drivers"]
SQL_ENGINES: frozenset[str] = frozenset(PRODUCTS["assumed"]["sql_engines"])
_ENGINE_FILES = ("config/database.yml", "prisma/schema.prisma")
_ENGINE_SETTING = re.compile(r'\s*(?:adapter: *|provider *= *")(\w+)')
_NOT_A_DEPENDENCY = re.compile(r'\s*(#|//|<!--|"?(description|name|keywords)\b)|.*(// indirect|@types/)')
_FOR_DEVELOPMENT = re.compile(r'"(?:devDependencies|require-dev)"[^}]*')
_JSON_DEPENDENCY = re.compile(r'"([\w@/.-]+)"\s*:\s*"(?:[\^~>=*0-9]|latest)')
MAX_LINE_LENGTH = 400


def is_application_folder(folder: Path) -> bool:
    """Return whether a folder has a package file."""
    return bool(_files(folder, PACKAGE_FILES))


def store_drivers(folder: Path) -> dict[str, str]:
    """Return the location of the client library of each store product. Several SQL drivers leave the engine open."""
    drivers, configured = dict[str, str](), dict[str, str]()
    for line, where in _lines(folder, PACKAGE_FILES):
        names = " ".join(_JSON_DEPENDENCY.findall(line)) if ".json:" in where else line.partition(" #")[0]
        for product, pattern in () if _NOT_A_DEPENDENCY.match(line) else DRIVERS.items():
            if re.search(rf"(?<![\w-])({pattern})(?![\w-])", names.lower()):
                drivers.setdefault(product, where)
    for line, where in _lines(folder, _ENGINE_FILES):
        if (setting := _ENGINE_SETTING.match(line)) and (product := guess_store_product(setting[1], [])):
            configured = {product: where}  # The section for production usually comes last.
    engines = [product for product in drivers if product in SQL_ENGINES]
    if configured or len(engines) > 1:
        others = {product: where for product, where in drivers.items() if product not in engines}
        return (configured or {ANY_DATABASE: drivers[engines[0]]}) | others
    return drivers


def add_database_engine(container: Container, drivers: Mapping[str, str]) -> None:
    """Give an address such as `DB_HOST` the engine of the application's only database driver."""
    addresses = list(store_addresses(container))
    has_address = {address.product for address in addresses} - SQL_ENGINES
    engines = [product for product in drivers if is_database(product) and product not in has_address]
    for address in addresses if len(engines) == 1 and ANY_DATABASE not in drivers else ():
        if address.product == ANY_DATABASE:
            name = f"{address_stem(address.variable)}_ENGINE"
            container.variables.setdefault(name, Variable(engines[0], drivers[engines[0]]))


def add_driver_addresses(container: Container, drivers: Mapping[str, str]) -> None:
    """Assume that variables outside the files give each driver an address, unless the container has one."""
    given = {address.product for address in store_addresses(container)}
    if ANY_DATABASE in given or any(map(is_database, given)):
        given |= database_drivers(drivers).keys()
    for product, where in drivers.items():
        if product not in given:
            container.variables[f"{product} address"] = Variable(None, where)


def add_expected_addresses(container: Container, drivers: Mapping[str, str]) -> None:
    """Add the variables that the code or its settings name for a store whose driver has no address yet."""
    settings = container.explicit_settings()
    given = {address.product for address in store_addresses(container)}
    given |= {address.product for address in _addresses_in(settings) if address.host not in ("", *LOOPBACK)}
    given |= SQL_ENGINES if ANY_DATABASE in given else set()
    missing = {product: where for product, where in drivers.items() if product not in given}
    names = sorted(filter(address_stem, {*container.code.words, *container.file_settings} - container.variables.keys()))
    expected = _addresses_in(dict.fromkeys(names, Variable(None, "")))
    for address in expected:
        if where := missing.pop(address.product, None):
            container.variables[address.variable] = Variable(None, where)
    if any(address.product == ANY_DATABASE for address in expected):
        for product, where in database_drivers(missing).items():
            container.variables[f"{product} address"] = Variable(None, where)


def _addresses_in(variables: dict[str, Variable]) -> list[StoreAddress]:
    return list(store_addresses(Container("", "", "", variables)))


def database_drivers(drivers: Mapping[str, str]) -> dict[str, str]:
    """Return only the drivers of databases. Project templates include the others even if they are not used."""
    return {product: where for product, where in drivers.items() if product == ANY_DATABASE or is_database(product)}


def _files(folder: Path, patterns: tuple[str, ...]) -> list[Path]:
    found = (file for pattern in patterns if is_readable(folder) for file in sorted(folder.glob(pattern)))
    return [file for file in found if is_readable(file) and os.path.isfile(file)]


def _lines(folder: Path, patterns: tuple[str, ...]) -> Iterator[tuple[str, str]]:
    for file in _files(folder, patterns):
        label = (folder.name / file.relative_to(folder)).as_posix()
        text = _FOR_DEVELOPMENT.sub(lambda found: "\n" * found[0].count("\n"), read_small_file(file) or "")
        for number, line in enumerate(text.splitlines(), 1):
            yield line[:MAX_LINE_LENGTH], f"{label}:{number}"
