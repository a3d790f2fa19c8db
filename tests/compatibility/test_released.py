"""What was written for the releases (40521cba to 0.8.0): scenario files, programs, scripts and plugins."""

from __future__ import annotations

import inspect
import subprocess
import sys
from dataclasses import replace
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path
from pkgutil import resolve_name

import pytest

from sim.core.moved import MOVED, MOVED_CLASSES, MOVED_MEMBERS, MOVED_PACKAGES
from sim.core.plugins import load_plugin
from sim.engine import Simulation, simulate
from sim.engine.observed._processes import RAISED
from sim.scenario import load_text
from tests.compatibility.surface import surface

HERE = Path(__file__).parent
SCENARIOS = [text.partition("\n") for text in (HERE / "scenarios.yaml").read_text("utf-8").split("\n---\n")]
NEEDS = " needs "
BROKER = """
from dataclasses import dataclass, replace
from sim.messaging import Broker, MessageQueue
from sim.model import Endpoint
from sim.registries import Registry
from sim.steps.enqueue import Enqueue

@dataclass(frozen=True)
class Post(Registry):
    kind, is_registry, is_store, has_queues = "post", False, True, True

    def services(self, scope):
        return (scope.servers(1, None),)

    def endpoints(self):
        return (Endpoint("mail", (Enqueue(),)),)

    def serving(self, servers):
        return replace(super().serving(servers), broker=Broker({"mail": MessageQueue()}))
"""
MAILER = """
run: {duration: 1s, warmup: 0s}
stores: {jobs: post}
services: {api: {steps: [{publish: jobs.mail}]}, mailer: {io: 5ms, consume: {jobs.mail: {}}}}
traffic: {users: {to: api, arrivals: constant(10/s)}}
"""


@pytest.mark.parametrize("text", [text for _, _, text in SCENARIOS], ids=[name[2:] for name, _, _ in SCENARIOS])
def test_scenario_files(text: str) -> None:
    """They use most keys of the language, and resolve."""
    scenario = load_text(text, "released.yaml")
    assert set(scenario.models) == set(scenario.variants)


@pytest.fixture(scope="module")
def today() -> set[str]:
    return surface()


@pytest.mark.filterwarnings("ignore:.*the old name still works")
def test_every_public_name_is_still_there(today: set[str]) -> None:
    """The list only grows. Who has to give something new breaks callers, too."""
    released = set((HERE / "surface.txt").read_text("utf-8").splitlines())
    assert sorted(line for line in released - today if NEEDS not in line) == []
    more = {line for line in today - released if NEEDS in line}
    assert sorted(line for line in more if line.partition(NEEDS)[0] in released) == []


def test_an_old_path_gives_the_module_and_a_warning_with_its_new_path() -> None:
    for old, new in (MOVED_PACKAGES | MOVED).items():
        if old not in ("sim.report", "sim.network"):
            sys.modules.pop(old, None)
            with pytest.warns(DeprecationWarning, match=f"{old} is now {new};"):
                assert import_module(old) is import_module(new)
    assert import_module("sim.steps.hooked") is import_module("sim.model.steps.hooked")


def test_a_broker_written_as_the_released_one_runs(tmp_path: Path) -> None:
    """With the flags of `Registry`, and the classes of RabbitMQ where they were."""
    (tmp_path / "released_broker.py").write_text(BROKER)
    load_plugin(tmp_path / "released_broker.py")
    run = simulate(load_text(MAILER, "mailer.yaml").resolve("baseline"))
    assert run.scope("queue", "jobs.mail").attempts["deliveries"] == run.scope("source", "users").total.offered > 0
    assert all(hasattr(import_module(module), name) for module, _, name in (o.rpartition(".") for o in MOVED_CLASSES))


def test_plugins() -> None:
    """They find all that they import, and are registered."""
    for file in sorted((HERE / "plugins").glob("*.py")):
        load_plugin(file)
    scenario = load_text((HERE / "plugins" / "shop.yaml").read_text("utf-8"), "shop.yaml")
    assert not scenario.without_plugin


@pytest.mark.parametrize("file", sorted((HERE / "programs").glob("*.py")), ids=lambda file: file.stem)
def test_programs_with_store_clients_run(file: Path) -> None:
    """These are from the gallery of 30509f43. The clients' modules are internal, so no list of names covers them."""
    load_plugin(file)
    scenario = load_text(file.with_suffix(".yaml").read_text("utf-8"), "released.yaml")
    for model in scenario.models.values():
        run = simulate(replace(model, run=replace(model.run, duration_s=2.0, warmup_s=0.0, drain_s=1.0, spans=())))
        assert any(scope.total.outcomes["ok"] for scope in run.scopes if scope.kind == "source")
        assert not run.logged(RAISED)


def test_plugins_run() -> None:
    """Compiling them takes a while."""
    from sim.experiment import run_scenario

    test_plugins()
    text = (HERE / "plugins" / "shop.yaml").read_text("utf-8")
    results = run_scenario(load_text(text, "shop.yaml"), replications=1)
    assert all(run.stopped is None for run in results.runs)


def test_documented_shortcuts_give_no_warning(recwarn: pytest.WarningsRecorder) -> None:
    for path in ("sim.report", "sim.network"):
        sys.modules.pop(path, None)
        assert import_module(path) is import_module(MOVED_PACKAGES[path])
    assert not recwarn.list


def test_an_old_path_replaces_no_function_with_a_module() -> None:
    """`explain` is both a function and a module of its package."""
    before = import_module("sim.scenario.analysis").explain
    import_module("sim.analysis.explain")
    assert import_module("sim.analysis").explain is before


def test_a_module_that_never_existed_is_not_found() -> None:
    assert find_spec("sim.balancing.nonexistent") is None
    with pytest.raises(ModuleNotFoundError):
        import_module("sim.balancing.nonexistent")


def test_renamed_members_are_found_by_their_old_names() -> None:
    for path, new in MOVED_MEMBERS.items():
        module, owner, old = path.rsplit(".", 2)
        kind = getattr(import_module(module), owner)
        assert hasattr(kind, old)
        assert hasattr(kind, new) or new in inspect.get_annotations(kind) or f"self.{new}" in inspect.getsource(kind), (
            path
        )
    text = "services: {api: {cpu: 1ms}}\ntraffic: {users: {to: api, arrivals: poisson(1/s)}}"
    simulation = Simulation(load_text(text, "small.yaml").resolve("baseline"))
    assert simulation.cluster.mail is simulation.cluster.messages
    assert simulation.model.crowds == simulation.model.client_groups


@pytest.mark.parametrize(
    "path, keyword",
    [
        ("sim.measures:Measure.text", "of"),
        ("sim.measures:Measure.sentence", "of"),
        ("sim.measures:Measure.alert", "of"),
        ("sim.stores:names_of", "what"),
        ("sim.linting.lint:Lint", "budget_s"),
    ],
)
def test_released_keywords_are_accepted(path: str, keyword: str) -> None:
    assert keyword in inspect.signature(resolve_name(path)).parameters


PLUGIN_WITH_LATER_NAMES = """
import sim
from sim.engine.measures import Measure, register as register_measure
from sim.model.steps import HookedStep, register

for step in "purge", "scatter", "broadcast", "read_model":
    @register
    class Waits(HookedStep):
        name = step

        def enter(now):
            return 0.25

@register_measure
class Dropped(Measure):
    name, claim, label, unit, better = "my_drops", "dropped", "my drops", "count", "less"

    def of_run(self, run, seen):
        return 7.0
"""


def test_a_plugin_keeps_names_that_dsim_has_taken_since(tmp_path):
    (tmp_path / "mine.py").write_text(PLUGIN_WITH_LATER_NAMES)
    (tmp_path / "s.yaml").write_text("""
    run: {duration: 20s, replications: 2}
    services: {a: {steps: [{purge: {}}, {scatter: {}}, {broadcast: {}}, {read_model: {}}, {fail: 10%}]}}
    traffic: {u: {to: a, arrivals: poisson(50/s)}}
    expect: [dropped > 6, p50 > 990ms, p50 < 1010ms]
    """)
    for command in "run", "check":
        arguments = [sys.executable, "-m", "sim", command, "s.yaml", "--plugin", "mine.py", "--workers", "1"]
        done = subprocess.run(arguments, cwd=tmp_path, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stdout + done.stderr
