"""The default output of `run` and `compare` has only measurements, each once, and leaves out no harmed flow."""

from __future__ import annotations

import json
import re
from pathlib import Path

import pytest
from rich.console import Console

import sim
from sim.core.grid import TextTable
from sim.ui.report._wide_tables import print_tables
from tests.ui.cli.command import Command

FLOWS = range(30)
FILES = {
    "many.yaml": f"""
run: {{duration: 6s, warmup: 1s, replications: 2}}
services: {{api: {{endpoints: {{{", ".join(f"e{n}: [{{io: exponential(1s)}}]" for n in FLOWS)}}}}}}}
traffic: {{users: {{to: {{{", ".join(f"api.e{n}: 1" for n in FLOWS)}}}, arrivals: poisson(300/s), timeout: 1s}}}}
variants: {{one: {{}}, two: {{services.api.instances: 2}}}}
""",
    "order.yaml": """
run: {duration: 20s, replications: 2}
stores: {db: postgres}
services: {api: {steps: []}, psp: {io: exponential(1s)}}
traffic: {users: {to: api, arrivals: poisson(10/s), key: uniform(100000), timeout: 1s}}
""",
    "slow.yaml": """
run: {duration: 30s, warmup: 2s, replications: 3}
services: {api: {cpu: exponential(5ms)}}
traffic: {users: {to: api, arrivals: poisson(80/s), timeout: 1s}}
failures: {throttled: {at: 10s, for: 8s, slow: api, factor: 0.25}}
variants: {one: {}, four: {services.api.instances: 4}}
""",
}
run, compare = Command("run"), Command("compare")


@pytest.mark.parametrize("command, options", [(run, ["--variant", "one"]), (run, []), (compare, [])])
def test_no_harmed_flow_is_left_out(command: Command, options: list[str]) -> None:
    output = command("many.yaml", *options).stdout
    assert all(f"users → api.e{number} " in output for number in FLOWS)


@pytest.mark.parametrize("command", [run, compare])
def test_tables_and_events_replace_the_diagnoses(command: Command) -> None:
    output = command("slow.yaml").stdout
    assert re.search(r"CPU of api +utilization +one +\d\d % +(99|100) %", output)
    assert all(part in output for part in ("Over time: “throttled” 10–18 s", "Resources", "Where ", "Events", "--why"))
    assert not re.search("[Bb]ottleneck|Overload|Why|Fix", output)


def test_the_scorecard_and_the_values_do_not_repeat_each_other() -> None:
    rows = re.findall(r"^ (?:users +)?(availability|success rate|failed) +[\d>]", compare("slow.yaml").stdout, re.M)
    assert len(rows) == 1


@pytest.mark.parametrize(
    "inside, place", [("{call: psp}", r"in psp(-1)? itself"), ("{io: exponential(1s)}", "or in a transaction on it")]
)
def test_the_work_inside_a_transaction_is_not_blamed_on_its_database(inside: str, place: str) -> None:
    steps = f"services.api.steps=[{{lock: {{store: db, key: stock, steps: [{inside}]}}}}]"
    assert re.search(f"failed requests spent .* {place}", " ".join(run("order.yaml", "--set", steps).stdout.split()))


def test_an_added_traffic_class_is_reported_once() -> None:
    added = "traffic.bots={to: api, arrivals: poisson(5/s)}"
    output = compare("slow.yaml", "--variant", "four", "--change", added).stdout
    assert re.search("bots +requests per run.*added", output) and "is compared only" not in output


def test_a_period_has_its_own_resources() -> None:
    output = compare("slow.yaml", "--during", "throttled").stdout
    assert re.search(r"Where .*Resources during throttled.*one +CPU of api +users +(99|100) %", output, re.S)
    assert "--during" in compare.refused("slow.yaml", "--during", "throttled", "--why")


def test_a_period_of_a_folder_is_replayed_only_on_request() -> None:
    run("slow.yaml", "--out", "both")
    brief, full = (compare("both", "--during", "throttled", *options).stdout for options in ([], ["--full"]))
    assert "Where " not in brief and "--full replays" in brief and "Where " in full


def test_json_markdown_and_notebooks_have_the_tables() -> None:
    data = json.loads(compare("slow.yaml", "--json", "--no-reruns").stdout)["variants"]["one"]
    assert data["resources"][0]["calculated_demand"]["mean"] == pytest.approx(0.4)
    assert data["over_time"]["periods"][0]["label"] == "before" and data["events"] and data["breakdowns"]
    assert data["answer"]["bottleneck"]["what"] == data["resources"][0]["resource"] == "CPU of api"
    results = sim.run("slow.yaml", workers=1)
    for text in (
        compare("slow.yaml", "--markdown", "--no-reruns").stdout,
        results._repr_html_(),
        results.compare()._repr_html_(),
    ):
        assert "Over time" in text and "CPU of api" in text and "Where " in text
    assert not results.causes


def test_run_saves_a_picture() -> None:
    assert "answer.png" in run("slow.yaml", "--variant", "one", "--out", "saved").stdout
    assert Path("saved/plots/answer.png").read_bytes().startswith(b"\x89PNG")


def test_a_wide_table_wraps_between_words() -> None:
    row = ["a_long_traffic_class → a_long_service.and_its_endpoint", "mean time until it is done", "1.5 s", "worse"]
    print_tables(console := Console(width=66, record=True), [TextTable("", ["flow", "measure", "now", ""], [row], 2)])
    words = console.export_text().split()
    assert words.count("flow") == 1 and set(" ".join(row).split()) <= set(words)


def test_a_table_that_must_be_split_keeps_its_labels_on_one_line() -> None:
    label, numbers = "workers of mapper-1 and 8 more", [f"{1_000_000 + column:,}" for column in range(8)]
    grid = TextTable("", ["resource", *"abcdefgh"], [[label, *numbers]])
    print_tables(console := Console(width=80, record=True), [grid])
    text = console.export_text()
    assert text.count(label) == text.count("resource") > 1 and all(number in text for number in numbers)
