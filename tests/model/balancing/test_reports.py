"""Servers' load reports: in responses, in replies to probes, and on becoming idle."""

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import pytest

from sim.core.plugins import load_plugin
from sim.core.traffic import Trace
from sim.engine import Simulation
from sim.scenario import load_text

SCENARIO = """
scenario: s
run: {duration: 9s, warmup: 0s, drain: 9s, seed: 3, replications: 1}
nodes: {near: {zones: [a]}, far: {zones: [b]}}
network: {across_zones: {latency: 5ms}}
services:
  web: {nodes: near, steps: [{call: api}], calls: {api: {balance: ears, timeout: 1s}}}
  api: {nodes: far, concurrency: {threads: {workers: 1}}, cpu: 100ms}
traffic: {users: {to: web, arrivals: constant(1/s)}}
"""


def heard(times_s: Sequence[float], changes: dict[str, str] | None = None, more: str = "") -> pd.DataFrame:
    """What the client hears while requests come at these times."""
    ears = load_plugin(Path(__file__).parent / "ears.py")
    text = SCENARIO + more
    for old, new in (changes or {}).items():
        assert old in text
        text = text.replace(old, new)
    model = load_text(text, "s.yaml").resolve("baseline")
    user = replace(model.sources[0], arrivals=Trace(np.asarray(times_s)))
    simulation = Simulation(replace(model, sources=(user,)))
    state = simulation.tables.state
    simulation.run()
    channel = state["channel"][int(state["instance"][0]["channels"])]
    words: Any = state["arena"][int(channel["client"]) :]
    count, width = int(words[0]), len(ears.FIELDS)
    return pd.DataFrame(words[1 : 1 + count * width].view(np.float64).reshape(count, width), columns=ears.FIELDS)


def reported(table: pd.DataFrame, what: int, *columns: str) -> list[Any]:
    rows = table[table["what"] == what][list(columns)].round(6).to_numpy().tolist()
    return [row[0] for row in rows] if len(columns) == 1 else rows


ANSWER, REPORT, IDLE = range(3)


@pytest.mark.slow
def test_a_response_reports_the_server_load_at_the_time_it_was_sent() -> None:
    """Three requests, 10 ms apart, at a server that needs 100 ms for each, 5 ms away."""
    table = heard([1.0, 1.01, 1.02])
    assert reported(table, ANSWER, "now", "present", "waiting") == [[1.11, 2, 1], [1.21, 1, 0], [1.31, 0, 0]]
    assert reported(table, ANSWER, "service_s") == [0.01, 0.019, 0.0271]  # 10 % of the way to 100 ms each time
    assert reported(table, REPORT, "started", "now", "present", "waiting") == [
        [1.0, 1.01, 1, 0],
        [1.01, 1.02, 2, 1],
        [1.02, 1.03, 3, 2],
    ]
    assert reported(table, IDLE, "now") == [0.005, 1.31]  # it starts, and it has served all


def test_a_server_measures_itself_by_the_second() -> None:
    """Four requests a second of 100 ms each, of which it fails those of the second half."""
    times = np.arange(0.05, 8.0, 0.25)
    table = heard(times, {"cpu: 100ms": "steps: [{cpu: 100ms}, {fail: 100%}]"})
    last = table[table["what"] == ANSWER].iloc[-1]
    assert last[["utilization", "rate", "errors"]].to_numpy() == pytest.approx([0.4, 4.0, 4.0], rel=0.01)
    assert last["service_s"] == 0.0  # failures may be fast


def test_a_server_reports_the_median_latency_of_requests_at_the_same_concurrency() -> None:
    """After bursts of three the server has served requests in 100, 200 and 300 ms, which found 0, 1 and 2 others."""
    bursts = [second + 0.001 * number for second in range(1, 7) for number in range(3)]
    table = heard([*bursts, 7.5])
    assert reported(table, REPORT, "present")[-4:] == [1, 2, 3, 1]
    assert reported(table, REPORT, "latency_s")[-4:] == pytest.approx([0.199, 0.298, 0.298, 0.199])


@pytest.mark.parametrize(
    "fault, answers, reports",
    [
        ("crash: far-1", 2, 0),  # the requests are sent again, until the host is back
        ("crash: api-1", 0, 0),
        ("loss: 100%, from: {zone: a}, to: {zone: b}", 2, 0),  # the requests are sent again, the probes are not
        ("pause: api-1", 2, 2),
    ],
)
def test_a_dead_or_partitioned_server_sends_no_reports(fault: str, answers: int, reports: int) -> None:
    """And who is paused answers afterwards."""
    table = heard([2.0, 2.1], more=f"failures: {{x: {{at: 1500ms, {fault}, for: 900ms}}}}\n")
    assert sum(reported(table, ANSWER, "known")) == answers
    assert len(reported(table, REPORT, "now")) == reports
    assert min(reported(table, REPORT, "now"), default=9.0) >= 2.4
