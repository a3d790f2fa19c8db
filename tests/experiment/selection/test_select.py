"""`select` on results, folders and sweeps: names, times, tables, plots and verdicts."""

import json
from pathlib import Path

import numpy as np
import pytest
from pandas.testing import assert_frame_equal

import sim
from sim.core.statistics import Shares
from sim.engine import simulation
from sim.engine.measures import CLAIMED
from sim.engine.observed.flow_periods import RESOLUTION
from sim.engine.recording import periods
from sim.experiment.selection.readers import PlainMeasure
from sim.experiment.verdicts.comparison import compare_samples
from tests.ui.cli.command import Command

SYSTEM = """
run: {duration: 30s, warmup: 2s, replications: 4}
network: {regions: {eu: [a], us: [b]}, across_regions: {latency: 40ms}}
nodes: {app: {count: 1, cores: 8, zones: [a]}, idle: {count: 1, cores: 1, zones: [b]}}
stores: {mq: {rabbitmq: {nodes: app, queues: {jobs: {}}}}}
services:
  web:
    nodes: app
    instances: 2
    endpoints: {page: [{cpu: 1ms}, {call: db}], upload: [{publish: mq.jobs}]}
  db: {nodes: app, io: exponential(5ms)}
  worker: {nodes: app, consume: {mq.jobs: {prefetch: 200}}, endpoints: {thumbnail: [{io: 100ms}]}}
traffic:
  users: {to: {web.page: 80%, web.upload: 20%}, arrivals: poisson(100/s), from: {region: {eu: 70%, us: 30%}}}
variants:
  calm: {}
  stalls: {failures: {worker hangs: {pause: worker-1, at: 10s, for: 5s}}}
  crashes: {failures: {db dies: {crash: db-1, at: 20.5s, for: 3s}}}
"""
RELEASED = Path(__file__).parents[2] / "compatibility" / "results" / "0.6.0"
dsim = Command("compare")


@pytest.fixture(scope="module")
def results() -> sim.Results:
    return sim.run(sim.load_text(SYSTEM, "shop.yaml"), workers=1)


@pytest.fixture(scope="module")
def sweep():
    over = {"services.worker.endpoints.thumbnail.0.io": ["100ms", "300ms"], "services.web.instances": [1, 3]}
    return sim.sweep(sim.load_text(SYSTEM, "shop.yaml"), over, variants=["calm", "stalls"], replications=3, workers=1)


@pytest.fixture
def no_simulation(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(simulation, "build_kernel_tables", lambda *_: pytest.fail("a selection has simulated"))


def verdicts(selection) -> dict[str, str]:
    return {variant: verdict.word for variant, verdict in selection.compare().overall.items()}


@pytest.mark.quick
def test_a_verdict_covers_only_the_selected_time_and_subject(results, no_simulation) -> None:
    assert verdicts(results.select(fault="worker hangs")) == {"stalls": "worse", "crashes": "equal"}
    assert verdicts(results.select(fault="db dies")) == {"stalls": "equal", "crashes": "worse"}
    assert verdicts(results.select(before="9s")) == {"stalls": "equal", "crashes": "equal"}
    assert verdicts(results.select(flow="web.page")) == {"stalls": "equal", "crashes": "worse"}
    assert verdicts(results.select(call="web -> db")) == {"stalls": "equal", "crashes": "worse"}
    assert verdicts(results.select(region="*", fault="db dies"))["crashes"] == "worse"


@pytest.mark.quick
def test_a_job_counts_when_its_request_began(results) -> None:
    table = results.select(variant="stalls", flow="worker.thumbnail", fault="worker hangs").table("p50", every=1)
    assert table.from_s.tolist() == [10, 11, 12, 13, 14]
    # Each waits for the end of the pause. The median of 80 uniform arrivals has a standard error of 0.056 s.
    assert table.value.tolist() == pytest.approx([4.6, 3.6, 2.6, 1.6, 0.6], abs=0.25)


@pytest.mark.quick
def test_requests_and_jobs_are_split_by_the_region_of_their_users(results) -> None:
    flows = results.select(variant="calm", flow=["web.page", "worker.thumbnail"])
    table = flows.select(region="*").table(["requests", "mean"])
    table = table.pivot(index=["measure", "subject"], columns="region", values="value").sort_index(ascending=False)
    assert table.loc["requests"].sum(axis=1).tolist() == flows.table("requests").value.tolist()
    assert (table.us - table.eu)["mean"].tolist() == pytest.approx([0.080, 0.040], abs=0.002)


@pytest.mark.quick
def test_every_measure_of_claims_has_the_value_that_a_claim_reads(results) -> None:
    names = [name for name, measure in CLAIMED.items() if type(measure).__module__.startswith("sim.engine")]
    table = results.select(variant="crashes").table(names).set_index("measure")
    known = {name: value for name in names if not np.isnan(value := results._measured("crashes")[name].value)}
    assert len(known) > 25 and table.value[list(known)].to_dict() == known


@pytest.mark.quick
@pytest.mark.parametrize("keyword", ["source", "flow", "call", "service", "instance", "queue", "resource"])
def test_every_subject_can_be_typed_in_ascii_and_has_its_measures(results, keyword: str) -> None:
    everything = results.select(variant="calm", replication=0, **{keyword: "*"})
    for name in everything.subjects:
        selection = everything.select(**{keyword: name.replace("→", "->").encode("ascii").decode()})
        assert selection.subjects == [name]
        assert list(selection.table(selection.measures, every="15s").measure) == 2 * selection.measures
    assert everything.subjects[0] in str(everything) and "<table" in everything._repr_html_()


@pytest.mark.quick
def test_the_times_before_in_and_after_a_fault_add_up(results) -> None:
    parts = [results.select(**{key: "db dies"}).table("requests") for key in ("before", "fault", "after")]
    assert [(part.from_s[0], part.to_s[0]) for part in parts] == [(2, 20), (20, 24), (24, 30)]
    assert sum(part.value for part in parts).tolist() == results.select().table("requests").value.tolist()


@pytest.mark.quick
def test_a_rounded_time_says_so_in_every_view(results) -> None:
    selection, note = results.select(time=("5.2s", 9)), "5.2 s to 9 s was rounded to 5 s to 9 s"
    views = selection, selection.table().note[0], selection.compare(), selection.plot("p50").get_supxlabel()
    assert all(note in str(view) for view in views)
    assert "every 2.4 s was rounded to 2 s" in selection.table(every=2.4).note[0]
    assert "cut to the measured time, 2 s to 30 s" in results.select(time="1s..1min").notes[0]
    assert results.select(time="5s..").notes == results.select(before="9s").notes == ()


@pytest.mark.quick
def test_a_percentile_of_short_runs_has_a_value(results) -> None:
    supported, sparse = (results.select(variant="calm", time=(2, end)).table("p99").iloc[0] for end in (6, 3))
    assert supported.low < supported.value < supported.high
    assert sparse.value > 0.08 and np.isnan(sparse.low) and "too few for an interval" in sparse.note


@pytest.mark.quick
@pytest.mark.parametrize(
    "keywords, measure, message",
    [
        ({"flow": "worker.thumbnial"}, None, "did you mean worker.thumbnail"),
        ({"call": "web.page -> db.mian"}, None, "did you mean .?web.page -> db.main"),
        ({"fault": "db died"}, None, "did you mean .?db dies"),
        ({"region": "asia"}, None, "eu or us"),
        ({"flwo": "users"}, None, "did you mean flow"),
        ({"flow": []}, None, "must be a name"),
        ({"time": "10s"}, None, "a start and an end"),
        ({"time": (9, 5)}, None, "after the start"),
        ({"time": (float("nan"), 5)}, None, "at least 0"),
        ({"time": (0, 1)}, None, "cover 2 s to 30 s"),
        ({"time": (40, 50)}, None, "cover 2 s to 30 s"),
        ({"service": "web", "region": "eu"}, None, "only flows are split"),
        ({}, "erors", "did you mean errors"),
        ({"after": 10}, "cost", "only for a whole run"),
        ({"after": 10, "call": "db"}, "p99", "only for a whole run"),
    ],
)
def test_a_mistake_is_explained(results, keywords: dict, measure: str | None, message: str) -> None:
    with pytest.raises(sim.DsimError, match=message):
        results.select(**keywords).table(measure)


@pytest.mark.quick
def test_a_percentile_among_the_failures_is_drawn_as_no_reply(results, no_simulation) -> None:
    axes = results.select().plot("p99").axes[0]
    times_s, heights = axes.lines[2].get_data()
    assert axes.get_yticklabels()[-1].get_text() == "no reply"
    assert heights[(times_s > 20) & (times_s < 24)].min() == axes.get_yticks()[-1] == heights.max()


@pytest.mark.slow
def test_a_job_is_plotted_over_time_and_over_a_sweep(results, sweep) -> None:
    assert results.select(flow="worker.thumbnail").plot("mean").axes[0].lines[1].get_ydata().max() > 4
    line = sweep.plot("worker.thumbnail.mean", kind="lines").axes[0].lines[0]
    assert np.diff(line.get_ydata()) == pytest.approx([200], abs=1)


@pytest.mark.slow
def test_a_sweep_has_the_selection_of_each_point(sweep, no_simulation) -> None:
    jobs = sweep.select(flow="worker.thumbnail", region="eu")
    assert jobs.select(variant="calm").table("p95").value.round(1).tolist() == [0.1, 0.1, 0.3, 0.3]
    assert jobs.plot("p95").axes[0].images[0].get_array().shape == (2, 2)
    assert [one.decided("stalls") for one in jobs.select(fault="worker hangs").compare().values()] == ["worse"] * 4
    assert set(sweep.select(instance="web-3").table()["services.web.instances"]) == {"3"}
    with pytest.raises(sim.DsimError, match="did you mean"):
        sweep.select(flow="web.pgae")


@pytest.mark.quick
def test_measured_lists_its_measures_and_refuses_another_span(results) -> None:
    measured = results._measured("crashes")
    assert "p99" in measured and dict(measured)["errors"] == measured.get("errors") and "errors" in repr(measured)
    with pytest.raises(sim.DsimError, match=r"select\(time="):
        results._measured("crashes", span=(20, 24))


@pytest.mark.slow
def test_a_folder_answers_in_python_and_in_the_terminal(
    results, tmp_path: Path, request: pytest.FixtureRequest
) -> None:
    results.save(folder := tmp_path / "saved")
    request.getfixturevalue("no_simulation")
    fresh, loaded = (one.select(flow="*", region="us", after=5) for one in (results, sim.load_results(folder)))
    assert_frame_equal(loaded.table(every=5), fresh.table(every=5))
    document = json.loads(dsim(str(folder), "--during", "20s..24s", "--json").stdout)
    assert [one["verdict"] for one in document["comparison"]["overall"]] == ["equal", "worse"]
    assert {row["from_s"] for row in document["during"]} == {20}
    for options in ([], ["--markdown"]):
        assert "during worker hangs" in dsim(str(folder), "--during", "worker hangs", *options).stdout


@pytest.mark.quick
def test_the_terminal_refuses_a_wrong_period_before_it_simulates(tmp_path: Path, no_simulation) -> None:
    (file := tmp_path / "shop.yaml").write_text(SYSTEM, "utf-8")
    for period, message in (("db died", "did you mean"), ("9s..5s", "after the start")):
        result = dsim(str(file), "--during", period)
        assert result.exit_code == 2 and message in " ".join(result.stderr.split())


@pytest.mark.quick
def test_an_older_folder_says_which_selections_it_lacks() -> None:
    old = sim.load_results(RELEASED)
    assert old.select().table("throughput").value.tolist() == old.summary().throughput_per_s.tolist()
    assert old.select(service="*").table("throughput", every=2).value.max() > 0
    assert old.select(service="*").plot("throughput").axes[0].lines
    for ask in (lambda: old.select(after=3), lambda: old.select(region="*"), lambda: old.select().plot()):
        with pytest.raises(sim.DsimError, match="lack the measurements of flows by period"):
            ask()


def run_one_service(run: dict, arrivals: object, **sections) -> sim.Results:
    tree = {"services": {"web": {"io": "10ms"}}, "traffic": {"users": {"to": "web", "arrivals": arrivals}}}
    return sim.run(tree | {"run": run | {"replications": 1}} | sections, workers=1)


@pytest.mark.quick
def test_the_periods_of_a_sampled_run_are_weighted() -> None:
    failures = {"down": {"crash": "web-1", "at": "30min", "for": "1min"}}
    results = run_one_service({"duration": "1h", "sampling": "always"}, "poisson(200/s)", failures=failures)
    assert results.runs[0].sampled
    assert results.select().table("ok", every="5min").value.sum() == results.flows().ok.item()
    assert results.select(fault="down").table("errors").value.item() > 0.999


@pytest.mark.quick
def test_periods_grow_if_the_kernel_cannot_hold_all_windows(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(periods.CAPACITY, "period_cell", 10)  # two are for the drain, and half of the rest for faults
    results = run_one_service({"duration": "11s", "warmup": "0s"}, "constant(10/s)")
    table = results.select().table(["ok", "p50"], every=1).set_index("measure")
    assert table.to_s["ok"].tolist() == [3, 6, 9, 11] and table.value["ok"].sum() == results.flows().ok.item()
    assert table.value["p50"].tolist() == pytest.approx([0.01] * 4, rel=RESOLUTION)


@pytest.mark.quick
def test_a_call_that_drops_its_slow_requests_is_not_faster() -> None:
    text = """
    run: {duration: 20s, warmup: 1s, replications: 4}
    services: {web: {steps: [{call: db}]}, db: {io: exponential(20ms)}}
    traffic: {users: {to: web, arrivals: poisson(100/s)}}
    variants: {patient: {}, hasty: {services.web.steps: [{call: db, timeout: 20ms}]}}
    """
    assert verdicts(sim.run(sim.load_text(text, "calls.yaml"), workers=1).select(call="web -> db")) == {
        "hasty": "worse"
    }


@pytest.mark.quick
def test_new_subjects_replace_earlier_ones_and_periods_narrow(results: sim.Results) -> None:
    selection = results.select(service="web", time=(5, 20)).select(instance="web-1", after=10)
    assert selection.subjects == ["web-1"]
    assert selection.table("ok")[["from_s", "to_s"]].drop_duplicates().to_numpy().tolist() == [[10, 20]]
    with pytest.raises(sim.DsimError, match="must overlap"):
        selection.select(after=25)


@pytest.mark.quick
def test_retries_hits_pool_waits_and_thresholds_follow_their_closed_forms() -> None:
    text = """
    run: {duration: 100s, warmup: 5s, replications: 4}
    stores: {redis: {redis: {}}}
    services:
      web:
        calls: {flaky: {timeout: 10ms, retry: {attempts: 2}}, db: {transport: {tcp: {max_connections: 1}}}}
        endpoints:
          retry: [{call: flaky}]
          pool: [{call: db}]
          cache: [{cached: {in: redis, hits: 80%, steps: [{io: 1s}]}}]
      flaky: {io: exponential(10ms), concurrency: {threads: {workers: 50}}}
      db: {io: 10ms}
    traffic: {users: {to: {web.retry: 25%, web.pool: 50%, web.cache: 25%}, arrivals: poisson(100/s)}}
    """
    part = sim.run(sim.load_text(text, "forms.yaml"), workers=1).select(after=20)

    def value(measure: str, **subject: str) -> float:
        return part.select(**subject).table(measure).value.item()

    # 8,000 items give each share a standard error of about 0.005.
    assert value("attempts_per_call", call="flaky") == pytest.approx(1 + np.exp(-1), abs=0.025)
    assert value("hit_ratio", call="redis") == pytest.approx(0.8, abs=0.02)
    assert value("within_500ms", flow="web.cache") == pytest.approx(value("hit_ratio", call="redis"), abs=0.002)
    assert value("wait", resource="pool") == pytest.approx(0.005, rel=0.2)  # M/D/1 at half of its capacity
    assert part.select(resource="50 workers of flaky").subjects == ["workers of flaky"]


@pytest.mark.quick
def test_a_run_without_failures_does_not_hide_a_steady_gain() -> None:
    failures = {"base": [151, 180, 196, 165], "other": [60, 60, 60, 0]}
    errors = PlainMeasure("errors", "errors", "share", "less")
    samples = {name: [("db", errors, Shares(counts, [1000] * 4))] for name, counts in failures.items()}
    assert compare_samples(samples).overall["other"].word == "better"
