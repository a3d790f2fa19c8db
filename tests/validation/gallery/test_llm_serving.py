"""The gallery's LLM server schedules as its docstring says. Every step takes 1 s, plus 1 ms for each token."""

import json
from pathlib import Path

import pytest

import sim
from sim.core.plugins import load_plugin
from sim.engine.observed.run import Run
from tests.validation.gallery.gallery import FOLDER

SERVER = """
run: {duration: 100s, warmup: 0s, replications: 1}
services: {gpu: {process: {llm_engine: {step: 1s, token: 1ms, context: 0s, token_budget: 1000, kv_tokens: 3000}}}}
traffic:
  users:
    to: gpu.generate
    arrivals: {trace: {file: rows.jsonl, column: at, key: key, fields: [shared, prompt, output]}}
"""


def serve(folder: Path, *requests: tuple[float, int, int, int, int]) -> Run:
    load_plugin(FOLDER / "applications/llm_serving.py")
    rows = (dict(zip(("at", "key", "shared", "prompt", "output"), request, strict=True)) for request in requests)
    (folder / "rows.jsonl").write_text("\n".join(map(json.dumps, rows)))
    return sim.run(sim.load_text(SERVER, "server.yaml", folder=folder)).runs[0]


def test_a_long_prompt_is_computed_in_chunks(tmp_path: Path) -> None:
    run = serve(tmp_path, (0, 0, 0, 2500, 3))
    assert run.recorded("ttft").max == pytest.approx(3 + 2.5)
    assert run.scope("source", "users").latency.max_s == pytest.approx(5.5 + 2 * 1.001)


def test_a_request_joins_the_running_batch_at_its_next_step(tmp_path: Path) -> None:
    run = serve(tmp_path, (0, 0, 0, 100, 9), (0.5, 1, 0, 200, 1))
    assert run.recorded("ttft").max == pytest.approx(1.1 + 1.201 - 0.5)


@pytest.mark.parametrize("other_tokens, hits", [(1000, 1), (2500, 0)])
def test_a_prefix_stays_until_its_space_is_needed(tmp_path: Path, other_tokens: int, hits: int) -> None:
    run = serve(tmp_path, (0, 0, 900, 50, 1), (10, 1, 0, other_tokens, 1), (20, 0, 900, 50, 1))
    assert run.recorded("prefix hit").sum == hits
    assert run.recorded("ttft").min == pytest.approx(1.05 if hits else 1.95)


def test_the_newest_request_is_preempted_when_the_kv_cache_is_full(tmp_path: Path) -> None:
    run = serve(tmp_path, (0, 0, 0, 1490, 30), (0.5, 1, 0, 1490, 30))
    assert run.recorded("prefix hit").count == 3 and run.scope("source", "users").cohort.outcomes["ok"] == 2
    assert run.gauge_of["resource", "gpu-1 KV cache"].queue_mean > 0.1


def test_its_measures_stay_out_of_other_scenarios(tmp_path: Path) -> None:
    load_plugin(FOLDER / "applications/llm_serving.py")
    results = sim.run(sim.load("quickstart", ["run.duration=2s", "run.warmup=0s"]), replications=1)
    assert not {"first_token", "prefix_hits"} & set(results.summary())
