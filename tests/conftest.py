"""Test isolation: plugin registrations are undone after each test, and no run is read from a result store."""

import ctypes
import gc
import os
import sys
from collections.abc import Iterator

import pytest
from hypothesis import settings

import sim.experiment.running.jobs
from sim.core import plugins, user_code
from sim.core.project.modules import PROJECT
from sim.core.user_files import package_of
from sim.engine.measures import CLAIMED, MEASURES
from sim.engine.processes import captured
from sim.model.balancing.policy import POLICIES
from sim.model.filters.filter import FILTERS
from sim.model.forms import STEP_FORMS
from sim.model.limits.limit import LIMITS
from sim.model.steps.hooked import STEPS
from sim.model.steps.process import PROCESSES
from sim.search import confirmation
from sim.systems.failures import FAULT_FORMS
from sim.systems.registries import REGISTRIES, STORES
from sim.systems.rollouts import STRATEGIES
from sim.systems.scaling import SCALERS
from sim.systems.workloads.base import WORKLOADS
from tests.projects import user_project  # noqa: F401 (a fixture)

os.environ["DSIM_STORE"] = "off"
# jsonschema would spend seconds on building this optional package's parsers for IRIs, which no schema here uses.
sys.modules.setdefault("rfc3987_syntax", None)
settings.register_profile("dsim", deadline=None)  # how long an example takes says how busy the machine is
settings.load_profile("dsim")

if sys.platform == "win32" and hasattr(ctypes.windll.ntdll, "wine_get_version"):
    vars(sys.modules["_winapi"]).pop("CopyFile2", None)  # Wine 8 crashes in it; `shutil` then copies in Python

if "PYTEST_XDIST_WORKER" in os.environ:
    sim.experiment.running.jobs.available_cores = lambda: 1  # the others are busy with other tests

# Each run of a process searches its whole package for captured clocks. A test module counts as a package of its own, so
# that the search does not cover all other tests and the libraries that they import.
captured.package_of = lambda module: module if module.startswith("tests.") else package_of(module)

GC_THRESHOLDS = 100_000, 50, 100
gc.set_threshold(*GC_THRESHOLDS)


def pytest_collection_finish() -> None:
    """Exclude everything imported so far from garbage collection, which saves an eighth of the time of all tests."""
    gc.collect()
    gc.freeze()


@pytest.hookimpl(trylast=True)
def pytest_runtest_teardown(item: pytest.Item, nextitem: pytest.Item | None) -> None:
    """Undo the collector settings of commands, and after each file, stop scanning the objects that it keeps."""
    gc.set_threshold(*GC_THRESHOLDS)
    if nextitem is not None and nextitem.path != item.path:
        gc.collect()
        gc.freeze()


@pytest.fixture(autouse=True)
def forget_plugins() -> Iterator[None]:
    yield from _restore_registrations()


@pytest.fixture(autouse=True, scope="module")
def forget_plugins_of_shared_fixtures() -> Iterator[None]:
    """A module's fixtures are set up before `forget_plugins`. A fixture of a wider scope must not load plugins."""
    yield from _restore_registrations()


def _restore_registrations() -> Iterator[None]:
    hooked = (
        POLICIES,
        *FILTERS.values(),
        LIMITS,
        SCALERS,
        STRATEGIES,
        MEASURES,
        CLAIMED,
        PROCESSES,
        WORKLOADS,
        user_code.definitions,
    )
    known = [(registry, dict(registry)) for registry in (*hooked, STEPS, STEP_FORMS, FAULT_FORMS, REGISTRIES, STORES)]
    loaded, modules_before, passed = dict(plugins._loaded), sys.modules.copy(), set(user_code.passed)
    yield
    added = [module.__name__ for path, module in plugins._loaded.items() if path not in loaded]
    for name in added:
        if name not in modules_before:
            sys.modules.pop(name, None)
    user_code.passed.intersection_update(passed)
    plugins._loaded.clear()
    plugins._loaded.update(loaded)
    PROJECT.folders = [str(path.parent) for path in loaded]
    for registry, before in known:
        if registry != before:
            for name in registry.keys() - before.keys():
                # A store registers its steps when it is first imported, which will not happen again.
                if not (registry is STEPS and registry[name].__module__.startswith("sim.systems.stores.")):
                    del registry[name]
            registry.update(before)


@pytest.fixture
def without_plugins(forget_plugins: None) -> None:
    """Hide the code that other test modules have loaded. With it, no run is stored and no link opens."""
    plugins._loaded.clear()
    user_code.definitions.clear()


@pytest.fixture
def short_confirmations(monkeypatch: pytest.MonkeyPatch) -> None:
    """Confirm searches on the fewest runs that are allowed, in tests that are about something else."""
    monkeypatch.setattr(confirmation, "MOST_RUNS", confirmation.FEWEST_RUNS)
