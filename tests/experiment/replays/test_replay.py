"""Loaded results replay the runs that were saved, or say why they cannot."""

import json
import pickle
import shutil
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from pandas.testing import assert_frame_equal

import sim
from sim.core import plugins
from sim.engine.simulation import Simulation
from sim.experiment.storage.saved_scenario import SavedScenario
from sim.scenario import Scenario
from sim.scenario.editing.pairing import pair_scenarios
from sim.ui.cli import app
from tests.experiment.test_store import change_manifest
from tests.raw_tables import scope_table
from tests.ui.cli.command import CachingRunner
from tests.ui.page.html_report.test_report import held

TEXT = """
run: {duration: 4s, warmup: 1s, replications: 1}
services: {web: {cpu: exponential(2ms)}}
traffic: {users: {to: web, arrivals: poisson(50/s)}}
"""
FILES = {
    "main/plain.yaml": TEXT,
    "main/shop.yaml": "include: ../parts/base.yaml\nvariants: {one: {}, two: {services: {web: {instances: 2}}}}",
    "parts/base.yaml": TEXT.replace("poisson(50/s)", "{trace: {file: times.csv}}"),
    "parts/times.csv": "time\n" + "".join(f"{number / 20}\n" for number in range(80)),
    "code.yaml": TEXT.replace("cpu: exponential(2ms)", 'endpoints: {main: {behaviour: "replayed:page"}}'),
    "replayed.py": "WORK_S = 0.001\ndef page(request):\n    yield request.cpu(WORK_S)\n",
}


@pytest.fixture(autouse=True)
def project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    for name, text in FILES.items():
        Path(name).parent.mkdir(exist_ok=True)
        Path(name).write_text(text, "utf-8")


def absolute_trace() -> dict[str, object]:
    return {"traffic.users.arrivals": {"trace": {"file": str(Path("parts/times.csv").absolute())}}}


def built() -> Scenario:
    system = sim.System("built")
    system.service("web", cpu="exponential(2ms)")
    system.traffic("users", to="web", arrivals=absolute_trace()["traffic.users.arrivals"])
    return sim.load(system, {"run.duration": "4s"})


SCENARIOS: dict[str, Callable[[], Scenario]] = {
    "automatic warm-up": lambda: sim.load("main/plain.yaml", {"run.warmup": "auto"}),
    "recorded": lambda: sim.load("main/plain.yaml", {"run.record": "all", "run.sampling": "always"}),
    "includes and data": lambda: sim.load("main/shop.yaml", {"services.web.cores": 2}),
    "one variant": lambda: sim.load("main/shop.yaml").changed({}, ["two"]),
    "change": lambda: sim.load("main/plain.yaml").beside(absolute_trace(), "baseline", "changed"),
    "two files": lambda: pair_scenarios(
        sim.load("main/plain.yaml", {"run.seed": 5}), sim.load("main/shop.yaml"), "two"
    ),
    "built": built,
}


@pytest.mark.slow
@pytest.mark.parametrize("kind", SCENARIOS)
def test_a_folder_replays_its_runs_without_the_original_files(kind: str) -> None:
    fresh = sim.run(SCENARIOS[kind](), seed=7, replications=2, workers=1, directory="first")
    sim.load_results("first").save("second")
    for folder in "main", "parts", "first":
        shutil.rmtree(folder)
    loaded = pickle.loads(pickle.dumps(sim.load_results("second")))
    for variant in fresh.variants:
        expected = sim.trace(fresh, variant, 1)
        assert len(expected.requests) == fresh.run_of(variant, 1).scope("source", "users").total.offered
        for given in loaded, loaded.scenario, loaded.only([variant]):
            assert_frame_equal(sim.trace(given, variant, 1).spans, expected.spans, check_exact=True)
        events = fresh.events(variant, 1, detailed=True).table()
        assert len(events) > 0
        assert_frame_equal(loaded.events(variant, 1, detailed=True).table(), events)
    assert_frame_equal(scope_table(sim.run(loaded.scenario, workers=1)), scope_table(fresh))
    assert {model.run.seed for model in loaded.scenario.changed({"run.load": "50%"}).models.values()} == {7}


@pytest.mark.slow
def test_a_gallery_scenario_is_traced_from_its_folder() -> None:
    sim.run(sim.load("quickstart", {"run.duration": "80s"}), replications=3, workers=1).save("out")
    assert len(sim.trace(sim.load_results("out").scenario, "monolith", from_s=61, to_s=62).spans) > 0


def assert_refused(results: sim.Results, reason: str) -> None:
    for replay in sim.trace, sim.Results.events:
        with pytest.raises(sim.DsimError, match=reason):
            replay(results)


def test_other_data_is_refused_and_the_original_is_accepted() -> None:
    sim.run("main/shop.yaml", workers=1).save("out")
    Path("out/inputs/parts/times.csv").write_text(FILES["parts/times.csv"].replace("0.05", "0.06"), "utf-8")
    assert_refused(sim.load_results("out"), "a data file has changed since these runs; give the original")
    assert sim.load_results("out").scenario is None
    shutil.rmtree("out/inputs")
    assert sim.load_results("out").scenario is None
    assert_refused(sim.load_results("out"), "scenario=")
    assert len(sim.trace(sim.load_results("out", scenario="main/shop.yaml")).spans) > 0
    other = sim.load("main/shop.yaml", {"services.web.cpu": "1ms"})
    assert_refused(
        sim.load_results("out", scenario=other),
        r"^\w+: the given scenario differs from the one that was run, at services\.web",
    )


def test_other_numbers_are_refused() -> None:
    results = sim.run("main/plain.yaml", workers=1)
    results.runs[0].scope("source", "users").latency.mean_s *= 1.0001
    results.save("out")
    change_manifest(Path("out"), versions={"dsim": "0.0.1"})
    assert_refused(
        sim.load_results("out"), "the latency of the source users: this version of dsim .* install dsim 0.0.1"
    )


def test_code_runs_only_on_request_and_only_if_it_is_unchanged() -> None:
    sim.run(sim.load("code.yaml", plugins=["replayed.py"]), workers=1).save("out")
    plugin = Path("replayed.py").resolve()
    del plugins._loaded[plugin], sys.modules["replayed"]
    assert_refused(sim.load_results("out"), r"needs replayed\.py.*plugins=")
    assert "replayed" not in sys.modules
    loaded = sim.load_results("out", plugins=[plugin])
    assert len(sim.trace(loaded).spans) > 0
    plugin.write_text(FILES["replayed.py"].replace("0.001", "0.002"), "utf-8")
    assert_refused(loaded, r"the plugin replayed\.py.*has changed")


@pytest.mark.parametrize(
    "recipe, reason",
    [
        ({"path": "../main/shop.yaml"}, "not among the folder's inputs"),
        ({"name": "s", "text": "include: main/shop.yaml"}, "must not include files"),
        ({"name": "s", "text": FILES["parts/base.yaml"].replace("times", "parts/times")}, "already names"),
        ({}, "its scenario is damaged"),
    ],
)
def test_a_recipe_reads_no_file_outside_its_folder(recipe: dict[str, str], reason: str) -> None:
    sim.run("main/shop.yaml", workers=1).save("out")
    change_manifest(Path("out"), recipe=recipe | {"overrides": [], "variants": None})
    assert_refused(sim.load_results("out"), reason)


@pytest.mark.skipif(sys.platform == "win32", reason="symbolic links need a privilege")
@pytest.mark.parametrize("name", ["parts/times.csv", "parts/base.yaml", "parts"])
def test_links_out_of_the_folder_are_not_followed(name: str) -> None:
    sim.run("main/shop.yaml", workers=1).save("out")
    Path("out/inputs", name).rename("moved")
    Path("out/inputs", name).symlink_to(Path(name).absolute())
    assert_refused(sim.load_results("out"), "cannot be built from the files in the folder")


def test_recorded_requests_must_be_in_the_folder() -> None:
    sim.run("main/plain.yaml", workers=1).save("out")
    (run,) = json.loads(Path("out/manifest.json").read_bytes())["runs"]
    change_manifest(Path("out"), runs=[run | {"requests": "../../code.yaml"}])
    with pytest.raises(sim.DsimError, match="outside the folder"):
        sim.load_results("out")


@pytest.mark.slow
def test_showing_a_folder_neither_builds_its_scenario_nor_simulates(monkeypatch: pytest.MonkeyPatch) -> None:
    sim.run("main/shop.yaml", replications=2, workers=1).save("out")
    monkeypatch.setattr(Simulation, "__init__", lambda *_, **__: pytest.fail("simulated"))
    assert sim.load_results("out").compare().baseline == "one"
    monkeypatch.setattr(SavedScenario, "scenario", lambda _: pytest.fail("built the scenario"))
    assert len(sim.load_results("out").only(["two"]).summary()) == 1
    assert CachingRunner().invoke(app, ["compare", "out"]).exit_code == 0


@pytest.mark.slow
def test_the_report_of_a_folder_reads_a_data_file_or_its_copy() -> None:
    sim.run(sim.load("main/shop.yaml", absolute_trace()), workers=1).save("out")
    shutil.copytree("out", "without", ignore=shutil.ignore_patterns("inputs"))
    assert CachingRunner().invoke(app, ["report", "without", "--out", "page.html"]).exit_code == 0
    Path("parts/times.csv").unlink()
    assert CachingRunner().invoke(app, ["report", "out", "--out", "page.html"]).exit_code == 0
    shutil.rmtree("out/inputs")
    output = " ".join(CachingRunner().invoke(app, ["report", "out"]).output.split())
    assert "does not hold" in output and "shop.yaml" in output


def save_with_other_numbers(overrides: dict[str, object]) -> sim.Results:
    """Save runs as a version with another model would have, and load them."""
    results = sim.run(sim.load("main/plain.yaml", overrides), replications=2, workers=1)
    for run in results.runs:
        run.scope("source", "users").latency.mean_s *= 1.0001
    results.save("out")
    return sim.load_results("out")


CRASH: dict[str, object] = {"failures.down": {"crash": "web-1", "at": "2s", "for": "1s"}}


@pytest.mark.slow
@pytest.mark.parametrize("why", [False, True])
def test_a_report_leaves_out_replays_that_would_differ(why: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    loaded, simulated, start = save_with_other_numbers(CRASH), [], Simulation.__init__

    def counted(simulation: Simulation, *arguments: Any, **keywords: Any) -> None:
        simulated.append(simulation)
        start(simulation, *arguments, **keywords)

    monkeypatch.setattr(Simulation, "__init__", counted)
    html = sim.report(loaded, out="page.html", why=why).read_text("utf-8")
    (entry,) = held(html)["states"]
    reason = "this version of dsim simulates the scenario differently"
    assert len(simulated) == 1  # only the check
    assert reason in html and reason in entry["log"]["error"]
    assert all(reason in journey["error"] for journeys in entry["journeys"].values() for journey in journeys)
    assert entry["point"]["runs"] == 2 and entry["point"]["course"]["starts_s"]


@pytest.mark.slow
@pytest.mark.parametrize("saved, now", [(2, 3), (3, 1)])
def test_a_report_opens_if_its_text_now_gives_another_system(saved: int, now: int) -> None:
    sim.run(sim.load("main/plain.yaml", {"services.web.instances": saved} | CRASH), workers=1).save("out")
    manifest = Path("out/manifest.json")
    manifest.write_text(manifest.read_text("utf-8").replace(f"instances={saved}", f"instances={now}"), "utf-8")
    done = CachingRunner().invoke(app, ["report", "out", "--out", "page.html"])
    assert done.exit_code == 0 and "are left out" in done.output


@pytest.mark.slow
@pytest.mark.parametrize("kind", sorted(SCENARIOS.keys() - {"change", "two files"}))
def test_a_report_replays_unchanged_runs(kind: str) -> None:
    sim.run(SCENARIOS[kind](), seed=7, workers=1).save("out")
    for entry in held(sim.report(sim.load_results("out"), out="page.html").read_text("utf-8"))["states"]:
        assert "events" in entry["log"]


@pytest.mark.slow
def test_causes_are_not_tested_against_runs_of_another_model() -> None:
    with pytest.raises(sim.DsimError, match=r"why: .* simulates the scenario differently"):
        sim.why(save_with_other_numbers(CRASH))


@pytest.mark.slow
def test_the_report_of_a_folder_names_its_plugin_and_loads_it_on_request() -> None:
    sim.run(sim.load("code.yaml", plugins=["replayed.py"]), workers=1).save("out")
    del plugins._loaded[Path("replayed.py").resolve()], sys.modules["replayed"]
    command = ["report", "out", "--out", "page.html"]
    refused = " ".join(CachingRunner().invoke(app, command).output.split())
    assert "needs replayed.py" in refused and "--plugin" in refused and "replayed" not in sys.modules
    done = CachingRunner().invoke(app, [*command, "--plugin", "replayed.py"])
    assert done.exit_code == 0 and "left out" not in done.output
    Path("replayed.py").write_text(FILES["replayed.py"].replace("0.001", "0.002"), "utf-8")
    done = CachingRunner().invoke(app, [*command, "--plugin", "replayed.py"])
    assert done.exit_code == 0 and "the plugin replayed.py, or a module that it imports, has changed" in done.output
