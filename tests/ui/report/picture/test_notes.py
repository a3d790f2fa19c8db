"""Notes for the reader appear under the tables and in the JSON documents."""

import re
from pathlib import Path

import pytest

import sim
from sim.answer.judgements.claims import claim_lines
from sim.ui.report import document
from sim.ui.report.terminal.faults import fault_sentences, has_random_faults

SCENARIO = """
scenario: told
run: {duration: 60s, replications: 3}
nodes: {n: {count: 2}}
services: {api: {nodes: n, instances: 2, cpu: 2ms}}
traffic: {u: {to: api, arrivals: poisson(20/s), timeout: 1s}}
failures:
  gc: {pause: n-1, mtbf: exponential(20s), mttr: 1s}
  rare: {crash: n-1, mtbf: 10h, mttr: 10s}
  planned: {crash: n-2, at: 10s, for: 5s}
expect: [{that: availability < 99.9%, after: 5s}]
"""


@pytest.mark.slow
def test_expectations_are_judged_on_the_runs_at_hand(tmp_path: Path) -> None:
    results = sim.run(sim.load_text(SCENARIO, "told.yaml"), directory=tmp_path / "out")
    for variant_results in (results, sim.load_results(tmp_path / "out")):
        assert claim_lines(variant_results)[-1].endswith("% < 99.9 %")
        assert [judged["status"] for judged in document(variant_results)["expect"]] == ["holds"]


def test_random_faults_are_reported_as_random() -> None:
    results = sim.run(sim.load_text(SCENARIO, "told.yaml"))
    assert has_random_faults(results)
    told = fault_sentences(results)
    assert any(re.match(r"Fault “gc”: \d+ episodes? in the first replication", sentence) for sentence in told)
    assert "Fault “rare”: occurred in no replication." in told
    assert "Fault “planned”: from 10 s to 15 s." in told
