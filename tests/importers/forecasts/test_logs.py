"""A scenario from an access log runs at any load for any time, and its routes follow the query parameters."""

import numpy as np
import pytest

import sim
from sim.core.errors import DsimError
from sim.engine import simulate
from tests.importers.forecasts.files import counter, log, write

STEADY = np.sort(np.random.default_rng(1).uniform(0, 60, 600))
BURSTY = np.sort(np.r_[STEADY[::2], np.linspace(20, 25, 300)])


@pytest.mark.parametrize("arrivals_s, kind", [(STEADY, "poisson"), (BURSTY, "trace")])
def test_the_load_lasts_for_the_whole_run(tmp_path, arrivals_s, kind) -> None:
    found = sim.fit(write(tmp_path, {"access.log": log(arrivals_s, 0.01, ["/a", "/b/c"] * 300)}))
    model = found.changed(["run.load=200%", "run.duration=10min"]).resolve("baseline")
    assert model.sources[0].arrivals.name == kind
    assert model.sources[0].arrivals.mean_rate(600) == pytest.approx(20, rel=0.02)
    assert simulate(model, 0).scope("source", "users").throughput_per_s == pytest.approx(20, rel=0.04)


def test_a_repeated_trace_repeats_its_columns(tmp_path) -> None:
    text = """{scenario: s, run: {duration: 9.9s, warmup: 0s}, services: {a: {io: 1ms}, b: {io: 1ms}}, traffic: {users:
      {to: {a: 1, b: 1}, arrivals: {trace: {file: t.csv, column: at, endpoint: to, key: k, size: k, repeat: 1s}}}}}"""
    write(tmp_path, {"t.csv": "at,to,k\n0,a.main,1\n0.1,b.main,2\n0.5,a.main,3\n", "s.yaml": text})
    run = simulate(sim.load(tmp_path / "s.yaml").resolve("baseline"), 0)
    assert [run.scope("endpoint", name).latency.count for name in ("a.main", "b.main")] == [20, 10]
    with pytest.raises(DsimError, match=r"must be at least 0\.5 s"):
        sim.load_text(text.replace("1s}", "0.2s}"), "s", folder=tmp_path)


def test_query_parameters_separate_routes_only_where_the_cost_differs(tmp_path) -> None:
    random = np.random.default_rng(2)
    costs = {
        "/?p={}": 0.02,
        "/?p={}&utm=x": 0.02,
        "/?s=word{}": 0.2,
        "/?p={}&do=SECRET1": 0.02,
        "/?p={}&do=SECRET2": 0.06,
    }
    kinds = random.choice(list(costs), 600)
    latencies_s = [costs[kind] * random.lognormal(0, 0.2) for kind in kinds]
    found = sim.fit(
        write(tmp_path, {"access.log": log(STEADY, latencies_s, [k.format(n) for n, k in enumerate(kinds)])})
    )
    assert sorted(row.recorded.p50_s for row in found.agreements) == pytest.approx([0.02, 0.06, 0.2], rel=0.1)
    assert "GET /?s" in found.text
    assert not any(word in found.text + str(found.files) for word in ("SECRET", "word", "utm"))


@pytest.mark.parametrize("cpu_s, is_stall", [(0.02, True), (0.06, False)])
def test_rare_long_requests_are_stalls_unless_the_cpu_counter_explains_them(tmp_path, cpu_s, is_stall) -> None:
    latencies_s = np.where(np.arange(600) % 50, 0.025, 2.0)
    files = {"access.log": log(STEADY, latencies_s, ["/a", "/b/c"] * 300), "cpu.json": counter([10 * cpu_s] * 6)}
    found = sim.fit(write(tmp_path, files))
    assert ("stalls, assumed to use no CPU" in found.text) == is_stall
    (service,) = found.scenario.resolve("baseline").services
    least_s, most_s = sorted(endpoint.steps[0].work.mean() for endpoint in service.endpoints)
    assert (most_s < 1.1 * least_s) == is_stall and least_s + most_s == pytest.approx(2 * cpu_s, rel=0.05)


def test_stalls_keep_their_share_and_length(tmp_path) -> None:
    files = {"access.log": log(STEADY, np.where(np.arange(600) % 50, 0.025, 2.025)), "cpu.json": counter([0.2] * 6)}
    assert "{weight: 2%, steps: [{io: 2s}]}" in sim.fit(write(tmp_path, files)).text


def test_the_total_time_at_a_proxy_includes_the_cpu_time_of_its_upstream(tmp_path) -> None:
    compose = "services: {nginx: {image: nginx, ports: [80], depends_on: [web]}, web: {image: a}}"
    files = {"access.log": log(STEADY, 0.03), "cpu.json": counter([0.2] * 6), "compose.yaml": compose}
    run = simulate(sim.fit(write(tmp_path, files)).scenario.resolve("baseline"), 0)
    assert run.scope("source", "users").latency.mean_s == pytest.approx(0.03, rel=0.1)


def test_a_logged_time_includes_the_cpu_time_of_an_untimed_callee(tmp_path) -> None:
    compose = "services: {shop: {image: b, ports: [80], links: [web]}, web: {image: a}}"
    files = {"access.log": log(STEADY[::5], 0.03), "cpu.json": counter([0.04] * 6), "compose.yaml": compose}
    run = simulate(sim.fit(write(tmp_path, files)).scenario.resolve("baseline"), 0)
    assert run.scope("source", "users").latency.mean_s == pytest.approx(0.03, rel=0.1)
