"""A plugin has neighbours, data files and libraries. Every worker uses the current ones, or refuses."""

import os
from importlib.metadata import version

import pytest
from loky import ProcessPoolExecutor

import sim
from sim.core.plugins import load_plugin
from sim.experiment.running import jobs
from tests.projects import ProjectFolder

PLUGIN = """
import asyncio, functools, importlib, pathlib, sim
%s
class Clerk(sim.Process):
    async def main(self):
        await asyncio.sleep(cost())
"""
READ = "float(pathlib.Path(__file__).with_name('cost.txt').read_text())"
SOURCES = {
    "neighbour": "from fees import cost",
    "package": "from billing.rates import cost",
    "import in a function": "def cost():\n    import fees\n    return fees.cost()",
    "import by name": "cost = importlib.import_module('fees').cost",
    "data": f"COST = {READ}\ndef cost(): return COST",
    "data of a neighbour": "from reader import cost",
}
SCENARIO = {
    "run": {"duration": "1s", "warmup": "0s", "replications": 2},
    "services": {"app": {"process": "clerk"}},
    "traffic": {"users": {"to": "app", "arrivals": "constant(5/s)"}},
}


@pytest.fixture(scope="module")
def worker():
    """Like a worker of Dask, it outlives the projects that it serves."""
    with ProcessPoolExecutor(1) as executor:
        executor.submit(int).result()
        yield executor


def write_cost(user_project, cost_s, folder="."):
    user_project.write(f"{folder}/cost.txt", str(cost_s))
    user_project.write(f"{folder}/fees.py", f"def cost(): return {cost_s}")
    user_project.write(f"{folder}/billing/rates.py", "from .base import cost")
    user_project.write(f"{folder}/billing/base.py", f"def cost(): return {cost_s}")
    user_project.write(f"{folder}/reader.py", f"import pathlib\nCOST = {READ}\ndef cost(): return COST")


def latency_s(**where):
    return round(sim.run(sim.load(SCENARIO), **where).summary()["latency_mean_s"].item(), 2)


@pytest.mark.parametrize(
    "source, place",
    [
        *((source, place) for source in SOURCES for place in ("here", "executor")),
        pytest.param("data of a neighbour", "pool", marks=pytest.mark.slow),
    ],
)
def test_an_edit_takes_effect(user_project, request, source, place):
    where = {"here": {"workers": 1}, "pool": {"workers": 2}}.get(place) or {
        "executor": request.getfixturevalue("worker")
    }
    write_cost(user_project, 0.01)
    load_plugin(user_project.write("office.py", PLUGIN % SOURCES[source]))
    assert latency_s(**where) == 0.01
    write_cost(user_project, 0.09)
    assert latency_s(**where) == 0.09
    assert not list(user_project.folder.rglob("__pycache__"))


def test_a_worker_forgets_data_that_the_code_has_cached_during_a_run(user_project, worker):
    load_plugin(user_project.write("office.py", PLUGIN % f"@functools.cache\ndef cost(): return {READ}"))
    for cost_s in 0.01, 0.09:
        write_cost(user_project, cost_s)
        assert latency_s(executor=worker) == cost_s


def test_a_plugin_that_declares_a_metric_can_be_loaded_again(user_project, worker):
    pytest.importorskip("prometheus_client")
    source = "from fees import cost\nfrom prometheus_client import Counter\nCounter('letters', '')"
    for cost_s in 0.01, 0.09:
        write_cost(user_project, cost_s)
        load_plugin(user_project.write("office.py", PLUGIN % source))
        assert latency_s(executor=worker) == cost_s


@pytest.fixture
def other_machine(worker, user_project, monkeypatch):
    """A worker with its own, older copy of the project."""
    write_cost(user_project, 0.09)
    write_cost(user_project, 0.01, "remote")
    monkeypatch.chdir(user_project.folder)
    remote, folder = user_project.folder / "remote", worker.submit(os.getcwd).result()
    worker.submit(os.chdir, remote).result()
    worker.submit(exec, f"import sys; sys.path[:0] = {[str(remote), str(remote / 'site-packages')]}").result()
    yield worker
    worker.submit(exec, "import sys; del sys.path[:2]").result()
    worker.submit(os.chdir, folder).result()


@pytest.mark.parametrize("source", ["neighbour", "package", "import in a function"])
def test_a_worker_with_older_modules_gets_the_current_ones(user_project, other_machine, source):
    load_plugin(user_project.write("office.py", PLUGIN % SOURCES[source]))
    assert latency_s(executor=other_machine) == 0.09


@pytest.mark.parametrize(
    "source, file",
    [
        (SOURCES["import by name"], "fees.py"),
        (SOURCES["data of a neighbour"], "cost.txt"),
        ("import numpy\ndef cost(): return float(numpy.loadtxt('cost.txt'))", "cost.txt"),
    ],
    ids=["module", "at import", "in a run"],
)
def test_a_worker_with_other_files_refuses_until_they_are_copied(user_project, other_machine, source, file):
    load_plugin(user_project.write("office.py", PLUGIN % source))
    with pytest.raises(sim.DsimError, match=f"has another version of .*{file}"):
        latency_s(executor=other_machine)
    write_cost(user_project, 0.09, "remote")
    assert latency_s(executor=other_machine) == 0.09


def test_a_worker_with_another_library_refuses(user_project, other_machine):
    user_project.install("tariff", "2.0", "def cost(): return 0.09")
    ProjectFolder(user_project.folder / "remote").install("tariff", "1.0", "def cost(): return 0.01")
    load_plugin(user_project.write("office.py", PLUGIN % "from tariff import cost"))
    with pytest.raises(sim.DsimError, match=r"tariff-py is 1\.0 there and 2\.0 here"):
        latency_s(executor=other_machine)


def test_results_have_the_versions_of_the_clients_of_stores(user_project):
    load_plugin(user_project.write("office.py", PLUGIN % "def cost(): return 0"))
    versions = sim.run(sim.load(SCENARIO | {"stores": {"cache": "redis"}}), workers=1).origin.versions
    assert (versions["redis"], versions["fakeredis"]) == (version("redis"), version("fakeredis"))


def test_a_stored_run_belongs_to_the_versions_of_those_clients(without_plugins, monkeypatch):
    scenario = sim.load(SCENARIO | {"stores": {"cache": "redis"}, "services": {"app": {"cpu": "1ms"}}})
    job = jobs.ReplicationJob(scenario.resolve("baseline"), 0)
    monkeypatch.setattr(jobs, "code_digest", lambda: "engine")
    before = jobs._store_keys([job])
    monkeypatch.setattr(jobs, "library_versions", lambda packages: dict.fromkeys(packages, "0.1"))
    assert jobs._store_keys([job]) != before


def test_two_plugins_cannot_have_different_neighbours_of_one_name(user_project):
    write_cost(user_project, 0.01, "first")
    write_cost(user_project, 0.09, "second")
    load_plugin(user_project.write("first/one.py", "import fees"))
    with pytest.raises(sim.DsimError, match="another module called 'fees'"):
        load_plugin(user_project.write("second/two.py", "import fees"))


def test_a_neighbour_can_also_be_a_plugin(user_project):
    write_cost(user_project, 0.01)
    assert load_plugin(user_project.write("one.py", "import fees")).fees is load_plugin(user_project.folder / "fees.py")
