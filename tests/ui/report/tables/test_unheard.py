"""Wasted work is reported, and links can be bottlenecks just as nodes can."""

import re

import pytest

from sim.experiment import Results, run_scenario
from sim.scenario import load_text
from sim.ui.report.tables.wasted_work import wasted_work_sentences

SLOW = """
scenario: s
run: {duration: 20s, warmup: 0s, drain: 20s, replications: 3}
services:
  api: {steps: [{call: db}], calls: {db: {timeout: 100ms}}}
  db: {steps: [{choose: [{weight: 75%, steps: [{io: 10ms}]}, {weight: 25%, steps: [{io: 150ms}, {fail: 50%}]}]}]}
traffic: {users: {to: api, arrivals: poisson(100/s)}}
variants: {impatient: {}, patient: {services: {api: {calls: {db: {timeout: 1s}}}}}}
"""
WIRED = """
scenario: s
run: {duration: 20s, warmup: 0s, replications: 2}
network: {between: [{zones: [a, b], latency: 1ms, bandwidth: 8Mbps}]}
services: {api: {zone: b, io: 1ms, request: 1kB, response: 4kB}}
traffic: {users: {to: api, from: {zone: a}, arrivals: constant(100/s)}}
"""


def results(text: str) -> Results:
    return run_scenario(load_text(text, "s.yaml"))


def test_responses_after_the_timeout_count_as_wasted_work() -> None:
    [sentence] = wasted_work_sentences(results(SLOW))
    found = re.fullmatch(
        r"Wasted work: callers had already given up on ([\d.]+) ±[\d.]+ % in impatient of what db finished\.",
        sentence,
    )
    assert found is not None, sentence
    assert float(found[1]) == pytest.approx(25.0, abs=2.0)


def test_a_link_with_a_bandwidth_can_be_the_bottleneck() -> None:
    found = results(WIRED).resources().utilization.groupby("resource").first()
    assert found["link a → b"] == pytest.approx(0.1, rel=0.01)
    assert found["link b → a"] == pytest.approx(0.4, rel=0.01)
