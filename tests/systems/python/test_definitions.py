"""Results belong to the code that is there now, in this process and in workers."""

import sys

import pytest

import sim
from sim.core.plugins import load_plugin
from tests.systems.python.cells import BALANCE, Notebook, handled_by, mean_s, run, scenario, served

HANDLER = "def handle(request): yield request.timeout(%s)\n"
BALANCER = "class Mine(sim.Balancer):\n    def pick(self, servers, request): return servers[%s]\n"
COMPILED = """
import random
from sim.model.balancing import Policy, register
SCORES, INDEX = {0: 0}, 0
@register
class Mine(Policy):
    name = "mine"
    def pick(view, client):
        %s
"""
WORKERS = pytest.mark.parametrize("workers", [None, 2])


@pytest.fixture(autouse=True)
def store(tmp_path, monkeypatch):
    monkeypatch.setenv("DSIM_STORE", str(tmp_path / "store"))


def chosen(system, **options):
    return (counts := served(sim.run(system, **options))).index(sum(counts))


@pytest.mark.slow
@WORKERS
def test_a_redefined_handler_and_its_variables_take_effect(workers):
    notebook = Notebook().cell(HANDLER % 0.001)
    system = handled_by(notebook["handle"])
    results = sim.run(system, workers=workers)
    notebook.cell("WAIT = 0.05\n" + HANDLER % "WAIT")
    assert mean_s(system, workers=workers) == pytest.approx(0.05)
    notebook.cell("WAIT = 0.07")
    assert mean_s(system, workers=workers) == pytest.approx(0.07)
    with pytest.raises(sim.DsimError, match="has changed since these runs"):
        results.more(1)


@pytest.mark.slow
@WORKERS
def test_a_redefined_balancer_takes_effect(workers):
    notebook = Notebook().cell(BALANCER % 0)
    system = scenario({BALANCE: notebook["Mine"]})
    assert chosen(system, workers=workers) == 0
    notebook.cell(BALANCER % 2)
    assert chosen(system, workers=workers) == 2


@pytest.mark.slow
def test_code_of_a_cell_runs_on_dask():
    from distributed import Client

    options = {"n_workers": 1, "threads_per_worker": 2, "host": "127.0.0.1", "dashboard_address": None}
    with Client(**options, scheduler_kwargs={"dashboard_address": "127.0.0.1:0"}) as client:
        for index in 1, 2:
            system = scenario({BALANCE: Notebook().cell(BALANCER % index)["Mine"]})
            assert chosen(system, executor=client.get_executor(pure=False)) == index


def test_the_definitions_of_a_loop_stay_distinct():
    notebook = Notebook().cell("""
        handlers = []
        for wait_s in 0.01, 0.02:
            def handle(request, wait_s=wait_s): yield request.timeout(wait_s)
            handlers.append(handle)
    """)
    systems = list(map(handled_by, notebook["handlers"]))
    assert list(map(mean_s, systems)) == pytest.approx([0.01, 0.02])


def test_a_scenario_cannot_name_a_function_that_was_not_passed():
    with pytest.raises(sim.DsimError, match="no plugin os is loaded"):
        handled_by("os:getcwd")


def test_runs_without_the_code_are_still_stored(without_plugins):
    Notebook().cell(BALANCER % 0)
    assert [run().stored, run().stored, run({BALANCE: "mine"}).stored, run({BALANCE: "mine"}).stored] == [0, 2, 0, 0]


@pytest.mark.slow
@WORKERS
def test_an_edited_plugin_and_its_edited_import_take_effect(tmp_path, monkeypatch, workers):
    monkeypatch.syspath_prepend(tmp_path)
    for factor, wait_s in (1, 0.01), (2, 0.01), (2, 0.025):
        (tmp_path / "waits.py").write_text(f"WAIT = {wait_s}\n")
        (tmp_path / "edited.py").write_text("from waits import WAIT\n" + HANDLER % f"{factor} * WAIT")
        load_plugin(tmp_path / "edited.py")
        assert mean_s(handled_by("edited:handle"), workers=workers) == pytest.approx(factor * wait_s)
    del sys.modules["waits"]


@pytest.mark.slow
@WORKERS
def test_a_compiled_hook_of_a_cell_follows_its_variables(workers):
    notebook = Notebook().cell(COMPILED % "return view[INDEX]")
    system = scenario({BALANCE: notebook["Mine"]})
    assert chosen(system, workers=workers) == 0
    notebook.cell("INDEX = -1")
    assert chosen(system, workers=workers) == 2


@pytest.mark.parametrize(
    "body, reason",
    [
        ("print(1); return view[0]", "print does not work"),
        ("return view[SCORES[0]]", "SCORES is a dict"),
        ("return view[random.randrange(2)]", "other results in each run"),
        ("return view[7]", r"index of view\[7\] is out of range"),
        ("while view[0] >= 0: pass\n        return 0", "the loop has not ended"),
        ("return view[missing]", "missing is not defined"),
        ("return view[client.cursor]", "undeclared field 'cursor'"),
        ("return view[0.5]", "does not compile"),
    ],
)
def test_a_mistake_in_a_compiled_hook_gets_its_line_and_reason(body, reason):
    Notebook().cell(COMPILED % body)
    with pytest.raises(sim.DsimError, match=reason) as caught:
        run({BALANCE: "mine"})
    assert caught.match(r"cell\d+:8")
