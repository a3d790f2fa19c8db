"""What commands import: `dsim --version` and `import sim` nothing heavy, `dsim run` nothing that it does not need."""

import ast
import pickle
import subprocess
import sys
from collections.abc import Sequence
from importlib.util import find_spec
from pathlib import Path

import pytest

import sim
from sim.systems.stores import STORES

HEAVY = ("numba", "numpy", "pandas", "scipy", "simpy", "matplotlib", "pyarrow", "networkx", "pydantic", "rich.progress")
NOT_FOR_RUNS = (
    "matplotlib", "networkx", "pandas", "pyarrow", "scipy", "sim.scenario.analysis",
    "multiprocessing", "rich.progress", "sim.experiment.metrics.registry", "sim.experiment.states",
    "sim.ui.report.tables.evidence", "numpy.ma", "sim.systems.stores.kafka.rules", "sim.ui.cli.fit",
    "asyncio", "sim.engine.inspection.event_log",
)  # fmt: skip
"""Each takes a noticeable part of the time of a small run."""
NOT_FOR_COMPARISONS = (
    "rich.table", "sim.core.traffic.rate_tables.columns", "sim.engine.sampling.sampler",
    "sim.model.network.latency_columns", "sim.scenario.analysis.outlook",
    "sim.systems.failures.outages.reader",
)  # fmt: skip
"""These serve data files, runs of many hours, wide tables and the outlook."""
NOT_FOR_THE_QUICKSTART = (
    "numpy.ma", "sim.answer.causes.cause", "sim.engine.daemons", "sim.experiment.store",
    "sim.experiment.verdicts.comparison", "sim.experiment.verdicts.scorecard.cells", "sim.model.checks.raft",
    "sim.scenario.analysis.explanation", "sim.systems.failures.impairment", "sim.systems.failures.links",
    "sim.systems.failures.stress", "sim.systems.registries.eureka", "sim.systems.workloads.history",
    *(kind.__module__ for kind in STORES.values() if kind.__module__.startswith("sim.")),
)  # fmt: skip
"""One variant with a crash needs no store, no other fault, no comparison and no saved results."""
KNEE = """\
scenario: knee
run: {duration: 2s, replications: 2}
services:
  api: {cpu: exponential(8ms)}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
"""


def loaded_by(code: str, modules: Sequence[str] = HEAVY) -> tuple[str, set[str]]:
    """What the code prints, and which of the modules are in memory when it ends."""
    script = (
        "import sys, atexit\n"
        f"atexit.register(lambda: print('LOADED', [m for m in {modules!r} if m in sys.modules]))\n" + code
    )
    done = subprocess.run([sys.executable, "-c", script], capture_output=True, text=True, check=True, timeout=300)
    text, _, loaded = done.stdout.partition("LOADED ")
    return text.strip(), set(ast.literal_eval(loaded))


def test_version_is_printed_without_the_engine() -> None:
    text, loaded = loaded_by("sys.argv = ['dsim', '--version']\nfrom sim.ui.cli import main\nmain()")
    assert text == f"dsim {sim.__version__}"
    assert not loaded


def test_import_costs_nothing() -> None:
    assert loaded_by("import sim") == ("", set())


@pytest.mark.slow
@pytest.mark.parametrize("flags, needed", [([], {"sim.scenario.analysis"}), (["--quiet"], set())])
def test_a_run_imports_what_it_needs(flags: list[str], needed: set[str], tmp_path: Path) -> None:
    """Only the warning of an overload, which `--quiet` leaves out, needs the analysis."""
    (tmp_path / "knee.yaml").write_text(KNEE)
    command = ["dsim", "run", str(tmp_path / "knee.yaml"), *flags]
    text, loaded = loaded_by(f"sys.argv = {command}\nfrom sim.ui.cli import main\nmain()", NOT_FOR_RUNS)
    assert ("p99" in text) != bool(flags)
    assert loaded == needed


@pytest.mark.slow
def test_a_run_imports_only_what_its_scenario_uses() -> None:
    assert all(map(find_spec, NOT_FOR_THE_QUICKSTART))
    command = ["dsim", "run", "quickstart", "--variant", "monolith", "--replications", "1"]
    text, loaded = loaded_by(f"sys.argv = {command}\nfrom sim.ui.cli import main\nmain()", NOT_FOR_THE_QUICKSTART)
    assert "app-2 dies" in text
    assert not loaded


@pytest.mark.slow
def test_a_worker_imports_only_the_store_of_its_model() -> None:
    """The steps of a cache are registered by its folder, and a model has only their names."""
    cache = "stores: {cache: memcached}\n" + KNEE.replace("cpu: exponential(8ms)", "steps: [{call: cache.get}]")
    model = sim.load_text(cache.replace("to: api", "to: api, keys: {user: uniform(9)}"), "a.yaml").resolve("baseline")
    code = f"import pickle, sim.engine\nprint(sim.engine.simulate(pickle.loads({pickle.dumps(model)!r}), 0).events > 0)"
    stores = {kind.__module__ for kind in STORES.values()}
    assert loaded_by(code, sorted(stores)) == ("True", {"sim.systems.stores.memcached"})


@pytest.mark.slow
@pytest.mark.parametrize("command", ["compare", "explain"])
def test_the_quickstart_needs_no_scipy(command: str) -> None:
    """It has a fault, parallel calls and many requests, each of which needs special functions."""
    code = f"sys.argv = ['dsim', {command!r}, 'quickstart']\nfrom sim.ui.cli import main\nmain()"
    text, loaded = loaded_by(code, ["scipy.special"])
    assert "microservices" in text
    assert not loaded


@pytest.mark.slow
def test_a_comparison_imports_what_it_needs() -> None:
    assert all(map(find_spec, NOT_FOR_COMPARISONS))
    code = "sys.argv = ['dsim', 'compare', 'quickstart']\nfrom sim.ui.cli import main\nmain()"
    text, loaded = loaded_by(code, NOT_FOR_COMPARISONS)
    assert "microservices" in text
    assert not loaded


@pytest.mark.slow
def test_plotting_results_needs_no_graph_library() -> None:
    assert loaded_by("import sim.ui.report.pictures", ("networkx", "matplotlib"))[1] == {"matplotlib"}


def test_the_check_detects_loaded_modules() -> None:
    assert "numba" in loaded_by("import sim.core.compiled.compiler")[1]


def test_an_unknown_name_lists_the_valid_ones() -> None:
    with pytest.raises(
        AttributeError,
        match=r"it offers .*Results, .*advise, .*break_, calibrate, capacity, .*load, .*run, .*$",
    ):
        _ = sim.lauch
