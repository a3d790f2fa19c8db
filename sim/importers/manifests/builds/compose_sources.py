"""Assign source folders to the services of a Compose file, and stand in for its missing files of variables."""

import os
from collections import defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import replace
from pathlib import Path

from sim.importers.command_lines import Variable
from sim.importers.manifests.calls.dependencies import (
    add_database_engine,
    add_expected_addresses,
    database_drivers,
    is_application_folder,
    store_drivers,
)
from sim.importers.manifests.calls.store_addresses import guess_store_product, store_addresses
from sim.importers.manifests.roles.containers import Container
from sim.importers.manifests.roles.source_code import search_source_code
from sim.importers.manifests.syntax.variables import read_variables

_TEMPLATE_NAMES = ("{}.example", "{}.sample", "{}.template", "{}.dist", "{}-example", "{}_example", "example{}")


def own_folder(root: Path, candidates: list[Path]) -> Path | None:
    """Return the innermost folder of a service's project, except those that contain the Compose file's (`root`)."""
    own = [folder for folder in map(Path.resolve, candidates) if not root.resolve().is_relative_to(folder)]
    inner = [folder for folder in own if folder.is_relative_to(own[0]) and "docker" not in folder.name.lower()]
    return (inner or own)[-1] if own else None


def add_source_code(containers: Mapping[str, Container], folders: Mapping[str, Path]) -> None:
    """Search each service's folder. Of code that several services run, only the addresses of stores count."""
    owners = defaultdict[Path, list[Container]](list)
    for name, folder in folders.items():
        owners[folder].append(containers[name])
    for folder, group in owners.items():
        code = search_source_code(folder, owners)
        if len({container.command for container in group}) > 1 or not (len(group) == 1 or _are_replicas(group)):
            stores = [
                address
                for address in code.addresses
                if guess_store_product(f"{address.variable} {address.value.partition(':')[0]}", [])
            ]
            code = replace(code, addresses=stores, consumes="", publishes="", takes_jobs="", role="")
        for container in group:
            container.code = code


def _are_replicas(group: list[Container]) -> bool:
    names = [container.file_settings.get("SPRING_APPLICATION_NAME") for container in group]
    return all(names) and len(set(names)) == 1


def add_driver_evidence(container: Container, folder: Path, *, lacks_variables: bool) -> None:
    """Complete a service's store addresses by the drivers in its package files."""
    drivers = store_drivers(folder)
    container.drivers = drivers if is_application_folder(folder) else None
    if lacks_variables:
        add_expected_addresses(container, database_drivers(drivers))
    add_database_engine(container, drivers)


def with_folder(variables: Mapping[str, Variable], folder: Path, root: Path) -> dict[str, Variable]:
    """Add an env file's folder to the locations of its variables, because equal locations count as one shared line."""
    folder, root = Path(os.path.abspath(folder)), Path(os.path.abspath(root))
    label = folder.relative_to(root) if folder.is_relative_to(root) else Path(folder.name)
    return {name: Variable(value, (label / where).as_posix()) for name, (value, where) in variables.items()}


def template_variables(missing: Path) -> dict[str, Variable]:
    """Return the variables in the template of a missing file, such as `.env.example` for `.env`."""
    files = (missing.parent / name.format(missing.name) for name in _TEMPLATE_NAMES)
    return next((read_variables(file, {}) for file in files if os.path.isfile(file)), {})


def template_stores(missing: Path, *, only_databases: bool = False) -> Iterator[tuple[str, Variable]]:
    """Yield the variables for stores in the template of a missing file, without their example values."""
    variables = {name: Variable(value or None, where) for name, (value, where) in template_variables(missing).items()}
    for address in store_addresses(Container("", "", "", variables)):
        if not only_databases or database_drivers({address.product: ""}):
            yield address.variable, Variable(None, address.where)
