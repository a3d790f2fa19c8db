"""Shared links as untrusted input, stable addresses, added sliders, saving faults, and adding runs."""

import base64
import gzip
import json
import os
from pathlib import Path
from typing import Any

import pytest

from sim.core.errors import DsimError
from sim.scenario import load, load_text
from sim.ui.cli.report import RemainingTimeEstimator
from sim.ui.page.content.sequential_comparison import confidence_by_runs, next_interim_run_count
from sim.ui.page.controls.values import describe_edits, editable_numbers, slider_for_number
from sim.ui.page.editing import link
from sim.ui.page.editing.link import LinkContent, LinkedSource, read_link
from sim.ui.page.editing.patch import save_faults
from sim.ui.page.serving import token
from tests.ui.page.serving.test_server import MORE, ONE, TINY, visit

pytestmark = pytest.mark.usefixtures("without_plugins")
FILE = {"name": "theirs.yaml", "text": TINY.replace("tiny", "theirs"), "changes": []}


@pytest.fixture
def file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    Path("times.csv").write_text("time\n1ms\n2ms\n")
    Path("tiny.yaml").write_text(TINY)
    return tmp_path / "tiny.yaml"


def packed(content: Any) -> str:
    return "#link=" + base64.urlsafe_b64encode(gzip.compress(json.dumps(content).encode())).decode().rstrip("=")


def test_a_link_carries_included_files_as_one_text(file: Path) -> None:
    Path("more.yaml").write_text("include: tiny.yaml\nservices: {api: {cpu: 7ms}}\n")
    scenario = load("more.yaml", ["run.seed=4"])
    carried, _ = read_link(packed({"version": 1, "file": LinkContent.from_scenario(scenario).to_dict()}))
    assert LinkedSource(carried).scenario.models == scenario.models


@pytest.mark.parametrize(
    "text, said",
    [
        (packed({"version": 1, "file": FILE})[:-9], "damaged"),
        (packed([]), "damaged"),
        ("#link=ä", "damaged"),
        (packed({"version": 2}), "newer dsim"),
        (packed("x" * 1_000_000), "too much"),
    ],
    ids=["cut", "other", "letters", "newer", "large"],
)
def test_a_bad_link_gets_a_readable_error(text: str, said: str) -> None:
    with pytest.raises(DsimError, match=said):
        read_link(text)


def test_a_link_reads_no_file_and_runs_no_plugin(file: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    law = "empirical(times.csv)"
    for text, changes in [
        ("include: tiny.yaml", ()),
        (TINY.replace("exponential(5ms)", f'"{law}"'), ()),
        (TINY, (f"services.api.cpu={law}",)),
    ]:
        load_text(text, "theirs.yaml", changes)
        with pytest.raises(DsimError, match="reads no file"):
            LinkedSource(LinkContent("theirs.yaml", text, changes))
    with pytest.raises(DsimError, match="already names"):
        LinkedSource(LinkContent.from_json(FILE)).scenario.changed({"services.api.cpu": law})
    monkeypatch.setattr(link, "loaded_plugins", lambda: ("one",))
    with pytest.raises(DsimError, match="runs no plugin"):
        LinkedSource(LinkContent.from_json(FILE))


def test_the_scenario_of_a_link_is_shown_and_never_saved(file: Path) -> None:
    asked = {"file": {**FILE, "name": str(file)}, "state": MORE, "name": "mine"}
    assert visit(file, lambda tab: tab.post("link", asked)).lines[0]["scenario"] == "theirs"
    for route in ("save", "save-faults"):
        assert "came in a link" in visit(file, lambda tab, route=route: tab.post(route, asked)).lines[0]["error"]  # type: ignore[misc]
    assert file.read_text("utf-8") == TINY


@pytest.mark.skipif(os.name != "posix", reason="modes of files")
def test_the_address_of_a_port_stays_while_it_is_secret(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(token, "cache_root", lambda: tmp_path)
    first = token.persistent_token(8000)
    assert first == token.persistent_token(8000) != token.persistent_token(8001) and len(first) == len(
        token.new_token()
    )
    (tmp_path / "addresses" / "8000").chmod(0o644)
    assert token.persistent_token(8000) != first


def test_each_number_of_a_value_can_have_a_slider() -> None:
    scenario = load_text(TINY.replace("exponential(5ms)", '"lognormal(mean=5ms, cv=0.5)"'), "tiny.yaml")
    assert [number.found[0] for number in editable_numbers(scenario, "two")] == ["5s", "3", "5ms", "0.5", "2", "50/s"]
    knob = slider_for_number(scenario, "one", "services.api.cpu", 1)
    assert knob and knob["label"] == "CPU time of api: cv" and knob["positions"][knob["at"]]["label"] == "0.5"
    assert knob["positions"][-1] == {"value": '"lognormal(mean=5ms, cv=5)"', "label": "5"}
    assert slider_for_number(scenario, "one", "services.api.instances", 0) is None


def test_an_edit_is_described_value_by_value() -> None:
    before = {"title": "a", "services": {"api": {"instances": 2}, "db": {"cpu": "1ms"}}}
    now = {"title": "b", "services": {"api": {"instances": 3, "io": "2ms"}}}
    told = ["Instances of api: 2 → 3", "Waiting time of api: default → 2 ms", "db removed"]
    assert list(describe_edits(before, now)) == told


def test_an_edit_of_a_link_names_its_zones() -> None:
    thin, other = {"zones": ["b", "c"], "bandwidth": "10Mbps"}, {"zones": ["a", "b"], "latency": "1ms"}

    def told(*ends: list[Any]) -> list[str]:
        before, now = ({"title": "a"} | ({"network": {"between": links}} if links else {}) for links in ends)
        return list(describe_edits(before, now))

    assert told([], [thin]) == ["Link b ↔ c added"]
    assert told([other, thin], [thin]) == ["Link a ↔ b removed"]
    assert told([thin], [thin | {"bandwidth": "5Mbps"}]) == ["Bandwidth of link b ↔ c: 10 Mbps → 5 Mbps"]


def test_faults_are_written_below_those_of_the_file(file: Path) -> None:
    state = {**MORE, "acts": [{"do": "crash", "target": "api-host-1", "at_s": 2.0, "for_s": 1.0}]}
    names = [*save_faults(load(file), state), *save_faults(load(file), state)]
    assert (
        names
        == ["api-host-1 dies", "api-host-1 dies (2)"]
        == [fault.cause for fault in load(file).resolve("two").faults]
    )
    assert file.read_text("utf-8").startswith(TINY.rstrip()) and "150%" not in file.read_text("utf-8")


@pytest.mark.slow
def test_runs_are_added_only_until_a_comparison_is_conclusive(file: Path) -> None:
    state = {**ONE, "set": {"run.replications": "1", "traffic.users.timeout": "5ms"}}
    lines = visit(file, lambda tab: tab.post("ask", {"state": state, "until_sure": True, "why": True})).lines
    assert [update["unsure"] for update in lines[:-1] if update.get("against_file")][-2:] == [True, False]
    assert [update["cause"]["is_confirmed"] for update in lines[-2:]] == [False, True]  # reruns follow the figures
    assert lines[-1]["against_file"]["verdict"] == "worse" and lines[-1]["runs"] in (5, 10)


def test_more_runs_have_an_end_and_share_their_errors() -> None:
    levels = confidence_by_runs(10)
    assert list(levels) == [10, 20, 40, 80, 160] and sum(1 - levels[runs] for runs in list(levels)[1:]) <= 0.05
    assert [next_interim_run_count(list(levels), *at) for at in ((20, 9, 5), (20, 40, 20), (160, 1, 1))] == [
        40,
        None,
        None,
    ]


def test_a_forecast_follows_the_pace_and_is_corrected() -> None:
    forecast = RemainingTimeEstimator(40)
    told = [
        forecast.updated_estimate_text(done, done / 40, spent_s)
        for done, spent_s in ((1, 3.0), (4, 4.0), (8, 9.0), (20, 60.0))
    ]
    assert [text.partition("total time: ")[2] for text in told] == ["", "40s.", "", "2min."]
