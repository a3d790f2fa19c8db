"""The summary that `dsim run` prints, for runs with known results."""

import io
import json
import math
import re
from typing import Any

import pytest
from rich.console import Console

import sim
from sim.experiment import Results
from sim.ui.report import document, print_summary, results_html
from sim.ui.report.tables.evidence import stop_sentences
from sim.ui.report.terminal.faults import fault_sentences
from tests.experiment import fakes

pytestmark = pytest.mark.quick

SEVERAL = ("base", "other", "third", "a_fourth_with_a_long_name")
BUSY_DATABASE = """
run: {duration: 5s, warmup: 1s, replications: 2}
services: {api: {steps: [{cpu: 1ms}, {call: db}]}, db: {cores: 1, cpu: 8ms}}
traffic: {users: {to: api, arrivals: constant(100/s)}}
"""


def results(replications: int = 3, variants: tuple[str, ...] = ("base",), **changes: Any) -> Results:
    runs = [fakes.run(v, r, **changes) for v in variants for r in range(replications)]
    return Results({v: fakes.outlined(v) for v in variants}, runs, wall_s=0.1)


def printed(what: Results, width: int = 140, *, full: bool = False) -> str:
    buffer = io.StringIO()
    print_summary(what, Console(file=buffer, width=width), full=full)
    return buffer.getvalue()


def row_of(text: str, *words: str) -> str:
    return next(line for line in text.splitlines() if all(word in line for word in words))


def test_the_answer_comes_first() -> None:
    lines = printed(results(failed=100)).splitlines()
    assert lines[0].startswith("fake ") and lines[0].endswith("3 runs of 12 s")
    assert " ".join(lines[2].split()) == "Outcome 3.2 % of the requests fail (users 4.8 %)"
    assert "of the requests fail or are late" in printed(results(failed=100, late=10))


def test_the_document_has_all_traffic_together() -> None:
    total = document(results(failed=100))["variants"]["base"]["all_traffic"]
    assert total["offered_per_s"]["value"] == 310.0 and total["latency_p99_s"]["value"] is None  # 3 % failed
    assert total["availability"]["value"] == pytest.approx(0.968, abs=0.001)


def test_classes_of_traffic_have_a_row_each() -> None:
    text = printed(results(failed=100))
    assert row_of(text, "throughput", "p99_ok", "errors") and "∞" not in text
    assert row_of(text, "users", "200/s", " ms", "4.76 %")
    assert row_of(text, "robots", "100/s", "20.0 ms", "0 %")


@pytest.mark.parametrize("variants", [SEVERAL[:1], SEVERAL[:2], SEVERAL])
@pytest.mark.parametrize("full", [False, True])
def test_no_line_is_wider_than_the_terminal(variants: tuple[str, ...], full: bool) -> None:
    text = printed(results(variants=variants, failed=30), 80, full=full)
    assert max(map(len, text.splitlines())) <= 80
    assert "\x1b" not in text
    assert all(variant in text for variant in variants[1:])


def test_evidence_is_shown_only_with_full() -> None:
    short, full = (printed(results(variants=SEVERAL[:2]), full=full) for full in (False, True))
    assert set(re.findall(r"[a-z_]{3,}", short)) <= set(re.findall(r"[a-z_]{3,}", full))
    assert "Availability: good requests" in full
    assert "Fault “db dies”" not in short
    assert full.count("Fault “db dies”: from 4 s to 6 s.") == 1


def test_faults_are_described_in_sentences() -> None:
    assert fault_sentences(results()) == ["Fault “db dies”: from 4 s to 6 s."]
    changed = results()
    for run in changed.of(changed.variants[0]):
        run.faults = [("db dies", 5.0, math.inf)]
    assert fault_sentences(changed)[0].endswith(": from 5 s to the end.")
    partly = results(variants=SEVERAL[:2])
    partly.runs[3].faults = []
    assert "Fault “db dies”: from 4 s to 6 s, in base." in fault_sentences(partly)


def test_an_unstable_variant_says_so_first() -> None:
    text = printed(results(stopped="stopped at 3 s: more than 100,000 requests in flight"))
    assert stop_sentences(results()) == []
    alert = "Stopped in 3 of 3 runs, at 3 s: more than 100,000 requests in flight"
    assert text.index(alert) < text.index("throughput")


def test_the_document_is_strict_json() -> None:
    text = json.dumps(document(results(failed=100)), allow_nan=False)
    base = json.loads(text)["variants"]["base"]
    assert base["sources"]["users"]["latency_p99_s"]["value"] is None
    assert "so many requests failed" in base["sources"]["users"]["latency_p99_s"]["reason"]
    assert base["sources"]["users"]["throughput_per_s"] == {"value": 200.0, "low": 200.0, "high": 200.0, "reason": None}
    assert set(base["nodes"]) == {"app-1", "db-1"}
    assert base["outcome"] == "3.2 % of the requests fail (users 4.8 %)"


def test_every_form_of_the_summary_names_the_busiest_resource() -> None:
    simulated = sim.run(sim.load_text(BUSY_DATABASE, "shop"), workers=1)
    assert row_of(printed(simulated), "CPU of db", "80 %") and "CPU of db" in results_html(simulated)
    assert row_of(printed(simulated, full=True), "busiest", "CPU of db")
    assert document(simulated)["variants"]["baseline"]["resources"][0]["resource"] == "CPU of db"


@pytest.mark.parametrize("variants", [SEVERAL[:1], SEVERAL])
def test_notebooks_say_the_same(variants: tuple[str, ...]) -> None:
    html = results_html(results(variants=variants))
    assert "robots" in html and "20.0 ms" in html
    assert all(variant in html for variant in variants[1:])
