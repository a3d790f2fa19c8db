"""Hosted instances behave like separate processes, wherever they keep their state and however they are created."""

import asyncio
import builtins
import gc
import os
import sys
from importlib.machinery import EXTENSION_SUFFIXES
from types import ModuleType

import pytest

import sim
from sim.core.plugins import load_plugin
from tests.systems.data.programs import run_once, warnings

APPLICATION = """
def make():
    async def application(scope, receive, send):
        assert scope["type"] == "http"
        await send({"type": "http.response.start", "status": 200})
        await send({"type": "http.response.body", "body": str(count()).encode()})
    return application
"""
HOST = """
import sim
%s
class Api(sim.AsgiProcess):
    %s
    async def generate(self):
        return int((await self.request("GET", "/")).text)
"""
COUNTER = "total = 0\ndef count():\n    global total\n    total += 1\n    return total\n"
STATES = {
    "own global": COUNTER,
    "library": "from tally import count",
    "library of a library": "from wrapper.inner import count",
    "import in a function": "def count():\n    import tally\n    return tally.count()",
    "import by name": "from importlib import import_module\ndef count(): return import_module('tally').count()",
    "environment": "import os\nos.environ['VISITS'] = os.getenv('VISITS', '') + 'x'\n"
    "def count():\n    os.environ['VISITS'] += 'x'\n    return len(os.getenv('VISITS')) - 1",
    "import path": "import sys\ndef count():\n    sys.path.append('visit')\n    return sys.path.count('visit')",
    "prometheus": "from prometheus_client import REGISTRY, Counter\nhits = Counter('hits', '')\n"
    "def count():\n    hits.inc()\n    return int(REGISTRY.get_sample_value('hits_total'))",
}
CREATIONS = {
    "object": ("", "app = 'kiosk.main:app'"),
    "named factory": ("", "app = 'kiosk.main:make'"),
    "import in the factory": ("", "def create_app(self): from kiosk.main import make; return make()"),
    "imported factory": ("from kiosk.main import make", "def create_app(self): return make()"),
    "imported package": ("import kiosk.main", "def create_app(self): return kiosk.main.make()"),
    "renamed object": ("from kiosk.main import app as web", "def create_app(self): return web"),
    "helper": ("from kiosk import main\ndef build(): return main.make()", "def create_app(self): return build()"),
    "static method": ("from kiosk.main import make", "create_app = staticmethod(make)"),
}
SEPARATE = [1, 2, 1, 1]


def load_host(user_project, state, creation=CREATIONS["object"]):
    user_project.install("tally", "1.0", COUNTER)
    user_project.write("site-packages/wrapper/__init__.py", "")
    user_project.write("site-packages/wrapper/inner.py", "from tally import count")
    user_project.write("kiosk/main.py", state + APPLICATION + "app = make()")
    load_plugin(user_project.write("kiosk_host.py", HOST % creation))


def counts_and_warnings(process="api"):
    """Ask one instance twice, then the other, and then the first after a crash."""
    counts = []

    class Visitor(sim.Process):
        async def on_start(self):
            for instance in "api-1", "api-1", "api-2", "api-1":
                counts.append(await self.call(f"{instance}.generate"))
                await asyncio.sleep(1)

    services = {"api": {"instances": 2, "process": process}, "visitor": {"process": Visitor}}
    crash = {"f": {"at": "2.2s", "crash": "api-1", "for": "0.2s"}}
    run = run_once({"run": {"duration": "4s"}, "services": services, "failures": crash})
    return counts, warnings(run)


@pytest.mark.parametrize("creation", CREATIONS)
@pytest.mark.parametrize("state", STATES)
def test_no_state_passes_to_another_instance_life_or_run(user_project, monkeypatch, state, creation):
    if state == "prometheus":
        metrics = pytest.importorskip("prometheus_client.metrics")
        monkeypatch.setattr(metrics.REGISTRY, "register", lambda metric: None)  # for the host's own import
    load_host(user_project, STATES[state], CREATIONS[creation])
    before = dict(os.environ), list(sys.path), builtins.__import__
    assert counts_and_warnings() == counts_and_warnings() == (SEPARATE, "")
    assert (dict(os.environ), sys.path, builtins.__import__) == before


def test_a_factory_in_a_plugin_gets_a_copy_of_its_plain_variables(user_project):
    load_host(user_project, "", (COUNTER + APPLICATION, "def create_app(self): return make()"))
    assert counts_and_warnings() == (SEPARATE, "")


def test_the_variables_of_a_notebook_are_shared_and_named():
    notebook = {"__name__": "notebook"}
    exec(HOST % (COUNTER + APPLICATION, "def create_app(self): return make()"), notebook)
    counts, text = counts_and_warnings(notebook["Api"])
    assert counts == [1, 2, 3, 4] and "share the state of notebook.total" in text


@pytest.mark.parametrize(
    "state, imports, member, phrase",
    [
        ("from native import count", "", "", "native (compiled code"),
        (STATES["library"], "", "shared_modules = ['tally']", "tally (listed in shared_modules"),
        (STATES["library"], "import tally\ntally.limit = 5", "", "tally (changed outside create_app"),
        ("import json\ndef count():\n    json.visits += 1\n    return json.visits", "", "", "json (changed by main.py"),
    ],
    ids=["compiled", "requested", "configured", "standard library"],
)
def test_runs_and_searches_name_a_shared_module(user_project, monkeypatch, state, imports, member, phrase):
    monkeypatch.setattr("json.visits", 0, raising=False)
    user_project.write("site-packages/native/__init__.py", COUNTER)
    user_project.write(f"site-packages/native/speedups{EXTENSION_SUFFIXES[0]}", "")
    load_host(user_project, state, (imports, f"app = 'kiosk.main:app'; {member}"))
    counts, text = counts_and_warnings()
    assert counts == [1, 2, 3, 4] and phrase in text
    assert phrase in str(search())


@pytest.mark.parametrize("creation", ["object", "imported factory"])
@pytest.mark.parametrize(
    "setup",
    [
        "import tally\ntally.count()",
        "from tally import count as start\nif True: start()",
        "import tally\ntally.count().bit_length()",
        "def prepare():\n    import tally\n    tally.count()\nprepare()",
    ],
    ids=["attribute", "renamed", "chained", "helper"],
)
def test_a_library_keeps_what_a_call_in_the_host_has_set_up(user_project, setup, creation):
    imports, member = CREATIONS[creation]
    load_host(user_project, STATES["library"], (f"{imports}\n{setup}", member))
    counts, text = counts_and_warnings()
    assert counts == [2, 3, 4, 5] and "tally (changed outside create_app" in text


def test_a_library_keeps_what_an_earlier_cell_has_set_up(user_project, monkeypatch):
    user_project.install("tally", "1.0", COUNTER)
    cells = ["from tally import count", "count()", HOST % (APPLICATION, "def create_app(self): return make()")]
    notebook = ModuleType("cells")
    notebook._ih = ["not valid Python", *cells]
    monkeypatch.setitem(sys.modules, "cells", notebook)
    exec("\n".join(cells), vars(notebook))
    counts, text = counts_and_warnings(notebook.Api)
    assert counts == [2, 3, 4, 5] and "tally (changed outside create_app" in text


def test_a_call_in_the_factory_sets_up_each_copy(user_project):
    imports = "import tally\nfrom kiosk.main import make\ndef prepare(): tally.count()"
    load_host(user_project, STATES["library"], (imports, "def create_app(self): prepare(); return make()"))
    assert counts_and_warnings() == ([2, 3, 2, 2], "")


@pytest.mark.parametrize("change", ["main.total = 5", "main.count()"])
def test_runs_and_searches_name_an_own_module_that_loses_a_change(user_project, change):
    load_host(user_project, COUNTER, (f"from kiosk import main\n{change}", "app = 'kiosk.main:app'"))
    counts, text = counts_and_warnings()
    assert counts == SEPARATE and "imports kiosk anew" in text
    assert "imports kiosk anew" in str(search())


def scenario():
    traffic = {"users": {"to": "api", "arrivals": "poisson(5/s)", "timeout": "1s", "workload": "unique_ids"}}
    services = {"api": {"instances": 2, "process": "api"}}
    return sim.load({"run": {"duration": "2s", "replications": 1}, "services": services, "traffic": traffic})


def search():
    return sim.break_(scenario(), faults="partition", budget=10, workers=1)


def test_a_search_finds_that_a_cache_in_a_library_gives_duplicates(user_project):
    load_host(user_project, STATES["library"])
    assert "unique fails" in str(search())


def test_the_copies_of_a_library_are_freed_after_the_run(user_project):
    clinging = """
import atexit, logging, weakref, census
class Handler(logging.NullHandler):
    def flush(self): pass
census.handlers.add(handler := Handler())
logging.getLogger("clinging").addHandler(handler)
atexit.register(handler.flush)
weakref.finalize(handler, handler.flush)
"""
    user_project.install("census", "1.0", "import weakref\nhandlers = weakref.WeakSet()")
    user_project.install("clinging", "1.0", clinging)
    load_host(user_project, "import clinging\n" + COUNTER, ("", "app, shared_modules = 'kiosk.main:app', ['census']"))
    counts_and_warnings()
    for _ in range(2):  # finalizers keep a run's objects for one more collection
        gc.collect()
    assert list(sys.modules["census"].handlers) == [sys.modules["clinging"].handler]


def test_a_library_may_open_a_socket_while_it_is_imported(user_project):
    user_project.install("prober", "1.0", "import socket\nsocket.socket().close()")
    load_host(user_project, "import prober\n" + COUNTER)
    assert counts_and_warnings() == (SEPARATE, "")


@pytest.mark.parametrize("state", ["library", "library of a library", "import by name"])
def test_saved_results_have_the_versions_of_the_imported_libraries(user_project, state):
    user_project.install("unused", "2.0", "")
    load_host(user_project, STATES[state])
    sim.run(scenario(), workers=1).save(user_project.folder / "results")
    versions = sim.load_results(user_project.folder / "results").origin.versions
    assert versions["tally-py"] == "1.0" and "httpcore" in versions and "unused-py" not in versions
