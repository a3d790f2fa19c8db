"""A report holds what a fresh run would say, in one file that needs nothing else."""

import base64
import gzip
import json
import re
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from sim.core.errors import DsimError
from sim.engine import simulate
from sim.engine.observed.blame import default_tracing
from sim.experiment import Results, run_scenario
from sim.experiment.results import build_results
from sim.experiment.running.execution import run_experiments
from sim.experiment.running.origin import ResultProvenance
from sim.experiment.store import load_results
from sim.scenario import Scenario, load_text
from sim.scenario.variants.ranges import read_ranges
from sim.ui.page import bundle
from sim.ui.page.content.simplified import all_simplifications, simplifications_used
from sim.ui.page.content.view_data import SimulatedState, state_json
from sim.ui.page.html_report.document import report
from sim.ui.page.html_report.precomputed import PrecomputedReport, rebuild_scenario
from sim.ui.page.serving.state_cache import adapt_model_for_page

TEXT = """
scenario: tiny
title: Is <b>one</b> worker enough?
run: {duration: 8s, warmup: 1s, replications: 6, seed: 4}
services: {api: {concurrency: {threads: {workers: 1}}, cpu: exponential(5ms)}}
traffic: {users: {to: api, arrivals: poisson(150/s), timeout: 1s, slo: {latency: 50ms}}}
failures: {api dies: {at: 3s, crash: api-1, for: 500ms}}
variants:
  one: {}
  two: {services: {api: {concurrency: {threads: {workers: 2}}, cores: 2}}}
"""
RUN = partial(run_experiments, workers=1)


def baked(scenario: Scenario, *over: str) -> tuple[PrecomputedReport, str]:
    found = PrecomputedReport(scenario, scenario.variants, read_ranges(over) if over else ())
    results = build_results(scenario, found.simulate_variants(RUN), 1.0)
    found.simulate_positions(RUN)
    return found, report(found, results, "dsim report tiny.yaml")


def held(html: str) -> Any:
    packed = re.search('id="baked">([^<]+)<', html)
    assert packed is not None
    return json.loads(gzip.decompress(base64.b64decode(packed[1])))


@pytest.fixture(scope="module")
def tiny() -> tuple[PrecomputedReport, str]:
    return baked(load_text(TEXT, "tiny.yaml"), "run.load=50%..150%:3", "traffic.users.timeout=[1s, 20ms]")


@pytest.mark.slow
def test_every_slider_position_matches_a_fresh_run(tiny: tuple[PrecomputedReport, str]) -> None:
    precomputed, html = tiny
    states = held(html)["states"]
    assert len(states) == 2 * 3 * 2
    assert len({json.dumps(entry["state"], sort_keys=True) for entry in states}) == len(states)
    for entry in states:
        state = entry["state"]
        model = adapt_model_for_page(precomputed.scenario.resolve(state["variant"], state["set"]))
        runs = [simulate(model, number, tracing=default_tracing(model)) for number in range(6)]
        fresh = SimulatedState(
            {**state, "acts": []}, model, runs, [], scenario=precomputed.scenario.changed(state["set"])
        )
        expected = json.loads(json.dumps(state_json(fresh, None, None, None, 6)))
        for name in ("answer", "cause", "squares", "lines", "course", "cells", "down", "shaded"):
            assert entry["point"][name] == expected[name], (state, name)


@pytest.mark.slow
def test_the_report_shows_the_effect_of_a_change(tiny: tuple[PrecomputedReport, str]) -> None:
    first, second, *moved = held(tiny[1])["states"]
    assert first["changed"] == {} and second["changed"]["0"]["verdict"] == "better"
    assert [list(one["changed"]) for one in moved] == [["0"]] * 5 + [["1"]] * 5  # each with its variant as written
    assert second["point"]["against_file"]["text"] == second["changed"]["0"]["text"]


@pytest.mark.slow
def test_other_runs_and_single_requests_are_there(tiny: tuple[PrecomputedReport, str]) -> None:
    entry = held(tiny[1])["states"][0]
    shown = {str(entry["point"]["view"]), *entry["others"]}
    assert shown == set("012345")
    windows = len(entry["point"]["course"]["starts_s"])
    assert [len(journeys) for journeys in entry["journeys"].values()] == [windows, windows]
    assert entry["journeys"]["slow"][2]["took_s"] > entry["journeys"]["typical"][2]["took_s"]


@pytest.mark.slow
def test_the_report_is_one_file_that_needs_no_network(tiny: tuple[PrecomputedReport, str]) -> None:
    html = tiny[1]
    assert "default-src 'none'" in html
    assert not re.search(r"\b(?:src|href)=\"(?!data:|#)", html)
    assert not re.search(r"^(?:import|export) ", bundle.bundle_script("report"), re.MULTILINE)
    assert "<b>one</b>" not in html
    assert "@license @dagrejs/dagre" in html
    for library in ("@codemirror", "@xyflow", "react-dom"):
        assert library in bundle.bundle_script("canvas") and library not in bundle.bundle_script("play")
    assert "@codemirror" not in html and "@xyflow/react" in html  # the picture, without the editor


@pytest.mark.slow
def test_the_same_scenario_gives_the_same_report(tiny: tuple[PrecomputedReport, str]) -> None:
    again = baked(load_text(TEXT, "tiny.yaml"))
    assert held(again[1])["states"][0]["point"] == held(tiny[1])["states"][0]["point"]


def test_saved_results_give_a_report(tmp_path: Path) -> None:
    run_scenario(load_text(TEXT, "tiny.yaml"), directory=tmp_path / "kept")
    results = load_results(tmp_path / "kept")
    scenario = rebuild_scenario(results)
    assert scenario.models == load_text(TEXT, "tiny.yaml").models


def of_files(files: dict[str, str]) -> Results:
    """As from a folder, which anybody may have written."""
    return Results({}, [], 0.0, origin=ResultProvenance(files))


def test_files_beside_the_folder_of_the_scenario_are_found() -> None:
    include = "include: ../parts/more.yaml\n"
    files = {"tiny.yaml": include + TEXT, "../parts/more.yaml": "run: {seed: 7}\n"}
    assert rebuild_scenario(of_files(files)).files == files


def test_saved_results_that_lack_a_file_say_what_to_do() -> None:
    text = TEXT.replace("exponential(5ms)", "{empirical: {file: times.csv}}")
    with pytest.raises(DsimError, match=r"(?s)from the scenario file.*times\.csv"):
        rebuild_scenario(of_files({"tiny.yaml": text}))


def test_saved_results_write_nowhere_else(tmp_path: Path) -> None:
    above = f"{'../' * 30}{tmp_path}/above"
    assert rebuild_scenario(of_files({"tiny.yaml": TEXT, above: "x"})).name == "tiny"
    with pytest.raises(DsimError, match="evil"):
        rebuild_scenario(of_files({"tiny.yaml": TEXT, str(tmp_path / "evil"): "x"}))
    assert not list(tmp_path.iterdir())


def test_listed_simplifications_belong_to_the_scenario() -> None:
    found = [
        simplification.feature
        for simplification in simplifications_used([{"failures": {"x": {"crash": "api-1"}}, "registry": "etcd@3.5"}])
    ]
    assert "Crash of a host" in found
    assert any("etcd" in feature for feature in found)
    assert not any("Redis" in feature for feature in found)


def test_words_of_simplifications_are_those_of_the_language() -> None:
    schema = (Path(__file__).parents[4] / "scenarios" / "schema.json").read_text("utf-8")
    known = set(re.findall("[a-z0-9_]+", schema))
    assert {word for simplification in all_simplifications() for word in simplification.words} <= known


@pytest.mark.parametrize(
    "over, told", [("run.lod=50%..150%", "did you mean load?"), ("description=[a, b]", "changes nothing")]
)
def test_a_range_that_makes_no_slider_is_refused(over: str, told: str) -> None:
    scenario = load_text(TEXT, "tiny.yaml")
    with pytest.raises(DsimError, match=re.escape(told)):
        PrecomputedReport(scenario, scenario.variants, read_ranges([over]))


def test_names_prose_and_keys_of_other_features_list_no_simplification() -> None:
    document = {
        "title": "crash test",
        "registry": {"kubernetes": {"nodes": "etcd"}},
        "stores": {"redis": {"postgres@17": {"replicas": 1}}},
        "services": {"consul": {"calls": {"kafka": {"hedge": "none"}}, "steps": [{"call": "memcached"}]}},
    }
    features = " / ".join(entry.feature for entry in simplifications_used([document]))
    assert "Kubernetes 1.31" in features and "PostgreSQL" in features
    for unused in ("Crash", "Redis", "Consul", "Kafka", "memcached", "Hedged", "Autoscaler", "Rolling", "Raft"):
        assert unused not in features
