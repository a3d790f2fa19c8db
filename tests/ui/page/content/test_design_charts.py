"""The charts that follow from a design agree with the run's own counts."""

import numpy as np
import pytest

import sim
from sim.engine import Simulation
from sim.ui.page.content.design_charts import design_charts, flows_with_hits
from sim.ui.page.content.incidents import InstanceOutages

USERS = """
run: {duration: 40s, warmup: 0s, window: 1s}
traffic: {users: {to: web, arrivals: constant(50/s), key: uniform(100)}}
"""
LOCAL, SHARED = "cache: {local: {entries: 500, ttl: 1h}}", "cache: {shared: {in: hot, ttl: 1h}}"


def charts_of(text):
    scenario = sim.load_text(USERS + text, "design")
    run = Simulation(model := scenario.resolve(scenario.baseline)).run()
    return run, {chart["title"]: chart["values"] for chart in design_charts(run, model, InstanceOutages(run).spans)}


@pytest.mark.parametrize("cache, owner", [(LOCAL, "web"), (SHARED, "hot")])
def test_a_cold_cache_misses_each_key_once(cache, owner):
    stores = "\nstores: {hot: {memcached: {}}}" if cache == SHARED else ""
    run, charts = charts_of(f"services: {{web: {{steps: [{{call: db, {cache}}}]}}, db: {{cpu: 1ms}}}}{stores}")
    ratios = charts[f"Hit ratio of {owner}"]
    assert ratios[0] < 0.5 and ratios[-1] == 1
    [flow] = [flow for flow in flows_with_hits(run) if flow["to"] == "db"]
    assert sum(flow["calls"]) - sum(flow.get("hits", ())) == 100


def test_retries_that_hide_the_misses_leave_the_mean_of_the_run():
    call = f"{{call: db, retry: {{attempts: 5, on: [error]}}, {LOCAL}}}"
    _, charts = charts_of(f"services: {{web: {{steps: [{call}]}}, db: {{fail: 70%}}}}")
    assert len(set(charts["Hit ratio of web, mean of the run"])) == 1


def test_a_backlog_grows_until_the_autoscaler_adds_instances():
    _, charts = charts_of("""
stores: {bus: {rabbitmq: {queues: {jobs: {}}}}}
services:
  web: {steps: [{publish: bus.jobs}]}
  worker: {cpu: 40ms, consume: {bus.jobs: {prefetch: 1}}, autoscale: {kubernetes: {max: 4, queue: 2}}}
""")
    instances, backlog = charts["Instances of worker"], charts["Backlog of bus.jobs"]
    assert (instances[0], max(instances)) == (1, 4)
    assert backlog[1] - backlog[0] == pytest.approx(50 - 25, abs=1) and instances[np.argmax(backlog) + 1] > 1
