"""CPU demand and cores are recovered from the traces and metrics of simulated systems, inside an honest range."""

import json
from dataclasses import replace

import numpy as np
import pytest

import sim
from sim.importers.fitting.cpu.cpu_metrics import measured_cpu
from sim.importers.fitting.cpu.cpu_model import queueing_factor
from sim.importers.fitting.cpu.slowdown import relative_speeds
from sim.importers.known import Fact, MeasuredLoad, SystemFacts, SystemPart
from sim.scenario.analysis import saturation_range
from tests.importers.fitting.recorded import CLIENT, fit, otlp, scenario, simulated, tree
from tests.importers.monitoring.written import histogram
from tests.marks import slow_for

UP = "process_uptime_seconds 100\n"


def time(mean_ms: float) -> str:
    return f"{{lognormal: {{mean: {mean_ms}ms, cv: 0.5}}}}"


def system(web: str, db: str, per_s: int = 15, more: str = "") -> str:
    traffic = f"traffic: {{users: {{to: web, arrivals: poisson({per_s}/s)}}}}"
    return f"{more}\nservices: {{web: {{{web}}}, db: {{{db}}}}}\n{traffic}"


def around_query(before_ms: float, after_ms: float) -> str:
    return f"steps: [{{cpu: {time(before_ms)}}}, {{call: db}}, {{cpu: {time(after_ms)}}}]"


SLEEPS, COMPUTES = f"io: {time(8)}", f"cpu: {time(20)}"
SYSTEMS = {
    "one core": system(f"cores: 1, {around_query(10, 10)}", SLEEPS),
    "database": system(f"cores: 1, {around_query(1, 2)}", f"cores: 1, {COMPUTES}"),
    "shared host": system(f"nodes: h, {around_query(5, 5)}", f"nodes: h, cpu: {time(10)}", 15, "nodes: {h: {}}"),
    "event loop": system(f"concurrency: event_loop, {around_query(5, 15)}", SLEEPS),
    "interpreter lock": system(f"cores: 4, scheduler: cpython, {around_query(10, 10)}", SLEEPS),
    "two cores": system(f"cores: 2, scheduler: none, {around_query(10, 10)}", SLEEPS, 40),
    "four cores": system(f"cores: 4, scheduler: none, {around_query(10, 10)}", SLEEPS, 100),
    "database on two cores": system(f"cores: 1, {around_query(1, 2)}", f"cores: 2, {COMPUTES}", 40),
    "both compute": system(f"cores: 1, {around_query(7, 7)}", f"cores: 1, {COMPUTES}"),
    "half waits": system(
        f"cores: 1, scheduler: none, steps: [{{cpu: {time(15)}}}, {{io: {time(15)}}}, {{call: db}}]", SLEEPS, 22
    ),
}


def spans_of(text: str, one_in: int = 1):
    """Return the system's spans, with a database that writes none."""
    about = {"db.system": "postgresql", "peer.service": "db"}
    spans = [span for span in simulated(text, "100s", one_in) if span.service != "db"]
    return [replace(span, about=about) if (span.service, span.kind) == ("web", CLIENT) else span for span in spans]


def capacity(text: str) -> float:
    return saturation_range(scenario(text)).value


@pytest.mark.parametrize("name", slow_for(SYSTEMS, ["two cores", "four cores", "database on two cores"]))
def test_complete_traces_give_the_capacity(name: str) -> None:
    found, truth = fit(spans_of(SYSTEMS[name])), capacity(SYSTEMS[name])
    assert found.saturation.value == pytest.approx(truth, rel=0.15)
    assert found.saturation.low <= truth <= found.saturation.high
    assert ("nodes" in tree(found)) == (name == "shared host")
    found.scenario.check_unknowns()


def test_a_callee_that_only_waits_does_not_share_its_caller_s_core() -> None:
    services = tree(fit(simulated(SYSTEMS["one core"], "100s")))["services"]
    assert services["web"]["cores"] == "1" and list(services["db"]) == ["steps"] and "io" in services["db"]["steps"][0]


@pytest.mark.slow
@pytest.mark.parametrize(
    "name, scheduler", [("two cores", "go"), ("four cores", "linux"), ("four cores", "go"), ("half waits", "linux")]
)
def test_time_slices_hide_some_slowdown_but_the_range_holds(name: str, scheduler: str) -> None:
    text = SYSTEMS[name].replace("scheduler: none", f"scheduler: {scheduler}")
    saturation = fit(spans_of(text)).saturation
    assert saturation.low <= capacity(text) <= saturation.high


@pytest.mark.slow
def test_the_demand_is_estimated_for_the_cores_that_a_manifest_gives(tmp_path) -> None:
    spans = spans_of(SYSTEMS["four cores"].replace("scheduler: none", "scheduler: linux"))
    found = fitted(tmp_path, json.dumps(otlp(spans)), "services: {web: {image: me/web, cpus: 4}}")
    assert found.saturation.value == pytest.approx(200, rel=0.2) and not found.warnings


@pytest.mark.slow
def test_cores_that_were_never_all_busy_are_inside_the_range() -> None:
    text = system(f"cores: 4, {around_query(10, 10)}", SLEEPS, 40)
    saturation = fit(spans_of(text)).saturation
    assert 80 < saturation.low <= capacity(text) <= saturation.high


def test_sampled_traces_give_a_cautious_value_and_say_what_would_narrow_it() -> None:
    found = fit(spans_of(SYSTEMS["one core"], 5))
    assert found.saturation.low <= 50 <= found.saturation.high and found.saturation.value < 65
    assert "whether web is CPU-bound" in " ".join(unknown.about for unknown in found.scenario.unknowns)
    assert found.scenario.origins.lookup("services.web.cpu_share").basis == "assumed"
    assert found.assumptions[0].from_load < 50 / 15


def metrics(text: str, **busy_cores: float) -> str:
    spans = [span for span in simulated(text, "100s") if span.service == "web" and span.kind != CLIENT]
    latencies = [('job="web"', (span.end_us - span.start_us) / 1e6) for span in spans]
    counters = (
        f'container_cpu_usage_seconds_total{{pod="{name}-0",container="{name}"}} {100 * cores}\n'
        for name, cores in busy_cores.items()
    )
    return histogram("http_request_duration_seconds", latencies) + UP + "".join(counters)


COMPOSE = """
services:
  web: {image: me/web, cpus: 1, command: gunicorn --threads 16, environment: {DATABASE_URL: "postgres://db/shop"}}
  db: {image: postgres, cpus: CPUS}
"""


def fitted(folder, *texts: str):
    files = [folder / f"{number}.{'yaml' if 'image' in text else 'txt'}" for number, text in enumerate(texts)]
    for file, text in zip(files, texts, strict=True):
        file.write_text(text, "utf-8")
    return sim.fit(files)


@pytest.mark.parametrize("cores", [1, 4])
@pytest.mark.usefixtures("all_agreement_runs")
def test_the_cpu_and_the_cores_of_a_database_count_without_traces(tmp_path, cores: int) -> None:
    found = fitted(tmp_path, COMPOSE.replace("CPUS", str(cores)), metrics(SYSTEMS["database"], web=0.045, db=0.3))
    assert found.saturation.value == pytest.approx(50 * cores, rel=0.06)
    assert found.saturation.high < 2.0 * found.saturation.low
    assert cores > 1 or not found.agreements[0].difference


def test_a_busy_database_is_found_in_metrics_alone(tmp_path) -> None:
    found = fitted(tmp_path, metrics(SYSTEMS["database"], web=0.045, postgres=0.3, backup=0.5))
    assert found.saturation.value == pytest.approx(50, rel=0.06)
    assert "The CPU usage of backup (0.5 cores) is not in the scenario" in " ".join(found.notes)


def test_a_database_without_a_cpu_metric_is_inside_the_range(tmp_path) -> None:
    saturation = fitted(tmp_path, COMPOSE.replace("CPUS", "1"), metrics(SYSTEMS["database"], web=0.045)).saturation
    assert saturation.low <= 52 and saturation.value < 65 and "db" in saturation.sentence


def test_a_ready_made_store_gets_its_configured_cores(tmp_path) -> None:
    found = tree(fitted(tmp_path, COMPOSE.replace("CPUS", "4")))
    assert found["nodes"]["db"]["cores"] == "4.0" and found["stores"]["db"]["postgres"]["nodes"] == "db"


@pytest.mark.usefixtures("all_agreement_runs")
def test_queueing_is_not_counted_twice(tmp_path) -> None:
    """At 60 % utilization the recorded latency is 2.5 times the CPU time."""
    text = system(f"cores: 1, {COMPUTES}", SLEEPS, 30)
    (row,) = fitted(tmp_path, metrics(text, web=0.6)).agreements
    assert row.simulated.p50_s == pytest.approx(row.recorded.p50_s, rel=0.25)


@pytest.mark.usefixtures("all_agreement_runs")
def test_all_measured_cpu_counts_also_beyond_the_self_time(tmp_path) -> None:
    text = system(f"cores: 1, {around_query(2, 2)}", SLEEPS)
    found = fitted(tmp_path, json.dumps(otlp(spans_of(text, 5))), metrics(text, web=0.15))
    assert sim.explain(found.scenario).endpoint("web.main").cpu_s == pytest.approx(0.010, rel=0.06)
    assert found.agreements[0].simulated.p50_s < 0.016


def counted(rates: dict[str, np.ndarray], busy: np.ndarray):
    edges = 10.0 * np.arange(len(busy) + 1)
    routes = {
        name: MeasuredLoad("", 10 * rate.sum(), rate.mean(), rate_series=(edges, rate)) for name, rate in rates.items()
    }
    known = SystemFacts(busy_cores={"web": Fact(busy.mean(), "")}, cpu_series={"web": (edges, busy)})
    return measured_cpu(known, SystemPart("web", "", routes=routes), sum(rate.mean() for rate in rates.values()))


def test_a_regression_separates_the_idle_baseline_and_the_routes() -> None:
    rng = np.random.default_rng(1)
    cheap, costly = rng.uniform(2, 40, 60), rng.uniform(1, 10, 60)
    found = counted({"cheap": cheap, "costly": costly}, 0.1 + 0.005 * cheap + 0.04 * costly + rng.normal(0, 0.01, 60))
    assert found.idle_cores == pytest.approx(0.1, abs=0.015)
    assert [found.cpu_s * found.by_route[route] for route in ("cheap", "costly")] == pytest.approx(
        [0.005, 0.04], rel=0.08
    )


def test_a_steady_rate_gives_neither_a_baseline_nor_demands_by_route() -> None:
    rng = np.random.default_rng(1)
    cheap, costly = rng.poisson(200, 20) / 10, rng.poisson(50, 20) / 10
    found = counted({"cheap": cheap, "costly": costly}, 0.3 + rng.normal(0, 0.03, 20))
    assert (found.idle_cores, found.by_route) == (0.0, {}) and found.cpu_s == pytest.approx(0.3 / 25, rel=0.05)


def test_the_formulas_agree_with_closed_forms() -> None:
    assert 1 / relative_speeds(0.6, 1)[2] == pytest.approx(1 + 0.6**2)
    assert 1 / relative_speeds(1.0, 2)[1:5] == pytest.approx([1, 1, 1.5, 2])
    assert queueing_factor(0.6, 1) == pytest.approx(0.6 / 0.4) and queueing_factor(0.6, 2) == pytest.approx(0.36 / 0.64)
