"""Results can be saved, take both names of each measure, and plot every flow and resource over time."""

import numpy as np
import pytest
from matplotlib.figure import Figure
from pandas.testing import assert_frame_equal

import sim
from sim.engine.measures import CLAIMED, MEASURES
from sim.scenario.sections.expectations import parse_claims
from sim.search.objectives import read_metric

SYSTEM = """
run: {duration: 22s, warmup: 2s, window: 1s, replications: 2}
stores: {celery: {rabbitmq: {queues: {default: {}}}}}
services:
  web:
    endpoints:
      upload: [{cpu: 5ms}, {publish: celery.default, endpoint: thumbnail}]
      invite: [{cpu: 5ms}, {publish: celery.default, endpoint: mail}]
  worker:
    concurrency: {threads: {workers: 4}}
    consume: {celery.default: {prefetch: 4}}
    endpoints: {thumbnail: [{io: 100ms}], mail: [{io: 20ms}]}
traffic: {users: {to: {web.upload: 20%, web.invite: 80%}, arrivals: poisson(40/s), timeout: 100ms}}
variants:
  calm: {}
  paused: {failures: {worker hangs: {pause: worker-1, at: 8s, for: 4s}}}
  crashed: {failures: {web dies: {crash: web-1, at: 14s, for: 3s}}}
"""


@pytest.fixture(scope="module")
def results():
    return sim.run(sim.load_text(SYSTEM, "jobs.yaml", {"run.record": "all"}), workers=1)


@pytest.mark.slow
def test_saved_results_open_and_can_be_saved_again(results, tmp_path):
    results.save(str(tmp_path / "first"))
    sim.load_results(tmp_path / "first").save(tmp_path / "second")
    with pytest.raises(sim.DsimError, match="not empty"):
        results.save(tmp_path / "second")
    loaded = sim.load_results(tmp_path / "second")
    for table in ("summary", "flows", "requests"):
        assert_frame_equal(getattr(loaded, table)(), getattr(results, table)())


def test_claims_and_searches_take_every_column_name():
    for claim, measure in CLAIMED.items():
        limit = {"time": "1s", "share": "1%", "rate": "1/s", "count": "1"}[measure.unit]
        assert parse_claims(f"{measure.name} < {limit}")[0].metric == claim
        assert read_metric(measure.name, []) == read_metric(claim, [])


def test_results_take_every_name_in_claims(results):
    comparison, estimates = results.compare(), results._estimates("crashed", "users")
    claimed = {column: MEASURES[column].claim for column in estimates if MEASURES[column].claim}
    assert len(claimed) >= 10
    for column, claim in claimed.items():
        assert comparison.of("crashed", "users", claim) is comparison.of("crashed", "users", column)
        assert estimates[claim] == estimates[column] == results._measured("crashed")[claim]
    errors = comparison.of("crashed", "users", "errors")
    assert errors.other == estimates["errors"] == results._measured("crashed")["errors"]
    assert errors.difference.value == pytest.approx(errors.other.value - errors.base.value)


def test_a_sweep_plots_errors():
    sweep = sim.sweep(
        sim.load_text(SYSTEM, "jobs.yaml"), {"run.load": ["50%", "100%"]}, variants=["crashed"], workers=1
    )
    heights = sweep.plot("errors").axes[0].lines[0].get_ydata()
    assert heights == pytest.approx([100 * 3 / 20] * 2, abs=5)


def drawn(results, measure, **subject):
    return results.select(**subject).plot(measure, ax=Figure().subplots()).lines[0].get_ydata()


@pytest.mark.slow
def test_the_mean_over_time_is_the_value_in_the_tables(results):
    flows, resources = results.flows().loc["calm"], results.resources().loc["calm"].groupby("resource").held.sum()
    assert len(flows) == len(resources) == 4
    for flow, per_s in flows.throughput_per_s.items():
        assert drawn(results, "throughput", flow=flow).mean() == pytest.approx(per_s)
    for resource, held in resources.items():
        assert drawn(results, "held", resource=resource).mean() == pytest.approx(held)


def test_the_plot_shows_the_wait_of_the_jobs_that_arrive_as_a_fault_begins(results):
    axes = results.select(flow="worker.mail").plot("backlog_s", ax=Figure().subplots())
    times_s, ages_s = axes.lines[1].get_data()
    assert ages_s.max() == pytest.approx(4, abs=1) and 7 < times_s[np.argmax(ages_s)] < 9  # within a window
    assert "(s)" in axes.get_ylabel()
    assert {text.get_text() for text in axes.texts} == {"worker hangs, in paused", "web dies, in crashed"}


@pytest.mark.slow
@pytest.mark.parametrize("name", ["channels", "outbox", "hot-row", "nested-pool", "llm_serving", "locks"])
def test_the_flows_and_resources_of_a_scenario_have_plots(name):
    scenario = sim.load(name)
    own = sim.run(scenario, variants=list(scenario.models)[-1:], replications=1, workers=1)
    subjects = [{"flow": flow} for flow in own.flows().index.unique("flow")]
    subjects += [{"resource": resource} for resource in own.select(resource="*").subjects[:6]]
    assert len(subjects) > 1
    for subject in subjects:
        assert np.isfinite(own.select(**subject).plot().axes[0].lines[0].get_ydata()).any(), subject


def test_no_variant_is_left_out_silently():
    text = """
    run: {duration: 10s, replications: 3}
    services: {web: {instances: 3, cpu: 5ms}}
    traffic: {users: {to: web, arrivals: poisson(100/s)}}
    variants: {even: {}, skewed: {traffic.users.balance: pick_first}, idle: {services.web.cpu: 0s}}
    """
    figure = sim.run(sim.load_text(text, "skew.yaml"), workers=1).select(resource="CPU of web").plot()
    assert [line.get_label() for line in figure.axes[0].lines] == ["even", "skewed", "idle"]
    even, skewed, idle = (line.get_ydata().mean() for line in figure.axes[0].lines)
    assert skewed == pytest.approx(even, rel=0.01) and idle == 0  # the same work, on the same three instances
