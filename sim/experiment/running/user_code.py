"""Find the code of a program or notebook that models use, and send it to other processes."""

__lazy_modules__ = ["sim.systems.workloads.clients"]

import json
import os
import pickle
import re
import sys
from collections.abc import Collection, Iterable
from threading import Lock
from typing import TYPE_CHECKING, Any, NamedTuple
from uuid import uuid4

from sim.core import user_code
from sim.core.errors import DsimError
from sim.core.kind_table import imported_kinds
from sim.core.plugins import Plugin, _imports, loaded_plugins, plugin_inputs, reload_changed_plugins
from sim.core.project.libraries import with_requirements
from sim.core.project.modules import Imports
from sim.core.project.references import References, module_of
from sim.core.user_files import imported_names, is_user_file, package_of
from sim.experiment.running.fingerprint import REGISTERED
from sim.model import Model
from sim.model.steps.process import PROCESSES, RunProcess
from sim.model.steps.step import walk_steps
from sim.scenario import Scenario
from sim.systems.workloads.clients import ServiceWorkload

if TYPE_CHECKING:
    from sim.systems.python.process import Process

UserCode = dict[tuple[int | None, str], Any]
"""Functions and classes, by the position of their table in `REGISTERED` (None: `definitions`) and their name."""
_TOKEN = uuid4().hex


def code_used_by(models: Iterable[Model]) -> UserCode:
    """Return the code that the models name and that no plugin file provides."""
    from sim.scenario.resolved import model_to_plain_data

    plugins = {plugin.path.stem for plugin in loaded_plugins()}
    found: UserCode = {
        (None, name): user_code.latest(name)
        for name, known in user_code.definitions.items()
        if name in user_code.passed or known.__module__ not in plugins
    }
    found |= {
        (number, name): kind
        for number, table in enumerate(REGISTERED)
        for name, kind in imported_kinds(table).items()
        if not kind.__module__.startswith("sim.") and package_of(kind.__module__) not in plugins
    }
    text = json.dumps([model_to_plain_data(model) for model in models]) if found else ""
    return {key: code for key, code in found.items() if json.dumps(key[1]) in text}


def plugins_used_by(scenario: Scenario) -> list[Plugin]:
    """Return the loaded plugins that define a name in a scenario, and the plugins that those import."""
    text = re.sub(r"(?m)^\s*#.*", "", "\n".join([*scenario.files.values(), *scenario.overrides]))
    defined = [item for table in (user_code.definitions, *REGISTERED) for item in imported_kinds(table).items()]
    modules = (code.__module__ for name, code in defined if re.search(rf"\b{re.escape(name)}\b", text))
    needed = {package_of(module) for module in modules if module}  # a function from `exec` may have no module
    needed.update(re.findall(r"(\w+):\w", text))  # a handler is written as module:function
    for plugin in reversed(loaded_plugins()):
        if plugin.path.stem in needed:
            needed.update(_imports[plugin.path])
    return [plugin for plugin in loaded_plugins() if plugin.path.stem in needed]


def code_version(models: Iterable[Model]) -> object:
    """Return a value that changes if a plugin or a hosted application is edited, or if code is defined again."""
    reload_changed_plugins()
    models = list(models)
    definitions = {key: id(code) for key, code in code_used_by(models).items()}
    modules = {id(body) for kind in _process_classes(models) for body in kind._prepare_hosted_code()}
    return loaded_plugins(), plugin_inputs(), definitions, modules


def _process_classes(models: Iterable[Model]) -> set[type[Process]]:
    versions = (version for model in models for service in model.services for version in service.versions)
    steps = (step for version in versions for step in walk_steps(version.steps))
    return {PROCESSES[step.process.name].user_class for step in steps if isinstance(step, RunProcess)}


def packages_used_by(models: Collection[Model]) -> set[str]:
    """Return the top-level modules that the user's code imports, as far as that is known without a run.

    They include the clients of stores, and the requirements of each library.
    """
    processes = _process_classes(models)
    references = References(code_used_by(models).values(), _is_user_module)
    names = [*references.imports, *(module_of(variable.value) for variable in references.variables.values())]
    names += [name for plugin in loaded_plugins() for name in imported_names(plugin.source, None)]
    packages = set(map(package_of, Imports(names).foreign))
    packages.update(package for kind in processes for package in kind._hosted_packages())
    for model in models:
        if processes or any(isinstance(component, ServiceWorkload) for component in model.components):
            packages.update(store_packages(model))
    return with_requirements(packages)


def store_packages(model: Model) -> list[str]:
    """Return the top-level modules that serve the commands of a model's stores."""
    return [package for store in model.directories for package in getattr(store.settings, "_packages", ())]


def _is_user_module(name: str) -> bool:
    file = getattr(sys.modules.get(name), "__file__", None)
    return is_user_file(file) if file else name not in sys.stdlib_module_names


def this_process() -> tuple[str, int]:
    """Return a value that no other process has, on any machine."""
    return _TOKEN, os.getpid()


_packing = Lock()
"""cloudpickle has one list of the modules that it pickles by value, which the threads of a long run would share."""


class PackedCode(NamedTuple):
    """User code with the present values of the variables that it reads, also in the user's own modules."""

    sender: tuple[str, int]
    pickled: bytes

    @classmethod
    def pack(cls, code: UserCode, advice: str = "run it with workers=1") -> PackedCode:
        with _packing:
            return cls(this_process(), cls._pickled(code, advice))

    @staticmethod
    def _pickled(code: UserCode, advice: str) -> bytes:
        import cloudpickle

        by_value = cloudpickle.list_registry_pickle_by_value()
        own = [
            module
            for name, module in list(sys.modules.items())
            if (path := getattr(module, "__dict__", {}).get("__file__") or "").endswith(".py")
            and is_user_file(path)
            and name == module.__name__
            and name not in by_value
        ]
        for module in own:
            cloudpickle.register_pickle_by_value(module)
        try:
            return bytes(cloudpickle.dumps(code))
        except Exception as error:
            names = ", ".join(name for _, name in code)
            raise DsimError(f"{names} cannot be sent to other processes: {error}; {advice}") from error
        finally:
            for module in own:
                cloudpickle.unregister_pickle_by_value(module)

    def install(self) -> None:
        """Define the code in this process, unless it came from here."""
        if self.sender == this_process():
            return
        token = user_code.is_restoring.set(True)
        try:
            code: UserCode = pickle.loads(self.pickled)
        finally:
            user_code.is_restoring.reset(token)
        for (table, name), definition in code.items():
            if table is None:
                user_code.install(name, definition)
            else:
                REGISTERED[table][name] = definition  # type: ignore[index]
