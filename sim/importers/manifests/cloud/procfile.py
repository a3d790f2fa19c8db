"""Read a Procfile, with the formation, add-ons and variables of the `app.json` and `.env` beside it.

Only the process type `web` receives requests, and `release` runs once for each deployment ("The Procfile" in
Heroku's Dev Center, as quoted by others). The keys of `app.json`, the other one-off names and the rule for repeated
names are assumptions that were not checked against Heroku's reference.
"""

import os
import re
from collections.abc import Sequence
from pathlib import Path

from sim.core.errors import DsimError
from sim.importers.command_lines import Variable
from sim.importers.known import SystemFacts, SystemPart
from sim.importers.manifests.builds.compose_builds import add_settings_files, apply_start_script
from sim.importers.manifests.builds.compose_sources import template_variables
from sim.importers.manifests.calls.dependencies import (
    add_database_engine,
    add_driver_addresses,
    database_drivers,
    is_application_folder,
    store_drivers,
)
from sim.importers.manifests.calls.store_addresses import (
    LOOPBACK,
    can_hold_jobs,
    guess_store_product,
    is_general_database,
    store_addresses,
)
from sim.importers.manifests.cloud.workloads import Workloads, positive_integer, present_keys
from sim.importers.manifests.roles.containers import Container
from sim.importers.manifests.roles.source_code import search_source_code
from sim.importers.manifests.syntax.documents import ManifestMap, file_label, parse_documents, read_manifest_text
from sim.importers.manifests.syntax.variables import read_variables
from sim.importers.products import PRODUCTS

_PROCESS = re.compile(r"\s*([\w-]+)\s*:\s*(\S.*)")
_ONE_OFF = re.compile(r"release|(post|pre)-?deploy|console|rake|css|js|tests?")


def is_procfile(head: str) -> bool:
    lines = [line for line in map(str.strip, head.splitlines()) if line and not line.startswith("#")]
    return all(map(_PROCESS.match, lines)) and any(line.startswith("web:") for line in lines)


def read_procfiles(files: Sequence[Path]) -> SystemFacts:
    """Return the processes of the Procfiles. Raises: DsimError."""
    workloads = Workloads()
    for file in files:
        if file.name != "Procfile" and file.with_name("Procfile") in files:
            workloads.known.notes.append(f"Left out: {file_label(file)}, an alternative to the Procfile beside it.")
        else:
            _add_application(file, workloads)
    count = len(workloads.containers)
    if not count:
        raise DsimError(f"{files[0]}: has no process; must have lines such as web: gunicorn app:app")
    return workloads.finish(f"{count} Procfile process{'' if count == 1 else 'es'}")


def _add_application(file: Path, workloads: Workloads) -> None:
    app_file = file.with_name("app.json")
    documents = (
        parse_documents(read_manifest_text(app_file).expandtabs(2), file_label(app_file))
        if os.path.isfile(app_file)
        else []
    )
    app = next(iter(documents), ManifestMap())
    env = app.map("env")
    variables = {
        name: Variable(env.text(name) or env.map(name).text("value") or None, env.where(name))
        for name in env
        if env.map(name).text("required") != "false" or env.map(name).text("value")
    }
    variables = _deployed_variables(file.with_name(".env")) | variables
    plans = [*app.texts("addons"), *(addon.text("plan") for addon in app.maps("addons"))]
    products = dict.fromkeys(
        PRODUCTS["add_ons"].get(re.split("[:-]", plan)[0]) or guess_store_product(plan, []) for plan in plans
    )
    stores = [workloads.add_store(product, product, f"{app.where('addons')} addons") for product in products if product]
    if not stores:
        variables = {name: value for name, value in _stores_in_code(file.parent).items() if name not in env} | variables
    processes, template = [], template_variables(file.with_name(".env"))
    for name, (command, where) in _processes(file, workloads.known.notes).items():
        inline = {key: Variable(value, where) for key, value in re.findall(r"(?<!\S)([A-Z_]+)=([^\s$]+)", command)}
        container, formation = Container("", command, where, variables | inline), app.map("formation", name)
        container.template_variables = template
        apply_start_script(container, None, {"/app": file.parent})
        add_settings_files(container, None, {"/app": file.parent})
        count = positive_integer(formation, "quantity", formation.where())
        part = workloads.add_container(name, container, count)
        part.unknown_settings += [] if count else present_keys(formation, ["quantity"])
        part.program = str(file)
        processes.append((part, container))
        if name == "web":
            part.is_entry, part.listens, part.entry_evidence, part.consumer = True, True, f"{where} web", None
        elif _ONE_OFF.fullmatch(name) or formation.text("quantity") == "0":
            part.role = "tool"
        for store in stores:
            workloads.link(part, store, store.origin)
    _add_implied_stores(file.parent, processes, stores)


def _deployed_variables(file: Path) -> dict[str, Variable]:
    """Return the variables of an env file without empty ones and local stores, which the platform replaces."""
    variables = read_variables(file, {})
    local = {found.variable for found in store_addresses(Container("", "", "", variables)) if found.host in LOOPBACK}
    return {name: variable for name, variable in variables.items() if variable.value and name not in local}


def _add_implied_stores(folder: Path, processes: list[tuple[SystemPart, Container]], add_ons: list[SystemPart]) -> None:
    """Add the database of an application's driver and the queue of its workers, if no add-on provides them."""
    drivers = store_drivers(folder)
    implied = {} if any(map(is_general_database, add_ons)) else database_drivers(drivers)
    queues = {product: where for product, where in drivers.items() if product not in database_drivers(drivers)}
    has_queue = any(store.role == "broker" or can_hold_jobs(store) for store in add_ons)
    for part, container in processes:
        if part.consumer and not has_queue and (product := part.consumer.keeps_jobs_in) != "database":
            implied |= {product: container.where} if product else queues
    for _, container in processes:
        if not any(map(is_general_database, add_ons)):
            add_database_engine(container, drivers)
        add_driver_addresses(container, implied)


def _stores_in_code(folder: Path) -> dict[str, Variable]:
    """Return the usual variables of add-ons that the code reads, if the folder is the root of an application."""
    if not is_application_folder(folder):
        return {}
    return {
        address.variable: Variable(None, address.where)
        for address in search_source_code(folder).addresses
        if address.variable in PRODUCTS["code"]["add_on_variables"]
        if "config/database.php:" not in address.where or address.variable == "DB_HOST"  # Laravel lists every store.
    }


def _processes(file: Path, notes: list[str]) -> dict[str, tuple[str, str]]:
    """Return the command and the location of each process type. Of two lines with one name, the last counts."""
    found, count = {}, 0
    for number, line in enumerate(read_manifest_text(file).splitlines(), 1):
        count += line.strip()[:1] not in ("", "#")
        if process := _PROCESS.match(line):
            found[process[1]] = " ".join(process[2].partition(" #")[0].split()), f"{file_label(file)}:{number}"
    if count > len(found):
        notes.append(
            f"Lines of {file_label(file)} that are repeated or not NAME: COMMAND were left out: {count - len(found)}."
        )
    return found
