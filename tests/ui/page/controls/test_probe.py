"""Keys that matter are found by a few short runs."""

import asyncio

from sim.engine import simulate
from sim.engine.observed.run import Run
from sim.model import Model
from sim.scenario import Scenario, load_text
from sim.ui.page.controls.knobs import MAX_KNOBS, variant_controls
from sim.ui.page.controls.probe import probe

STORM = """\
scenario: s
run: {duration: 4min}
services:
  shop: {cores: 8, steps: [{cpu: 1ms}, {call: db, timeout: 1s}]}
  db: {concurrency: {threads: {workers: 4}}, cpu: exponential(10ms)}
defaults: {calls: {timeout: 5s}}
traffic: {users: {to: shop, arrivals: poisson(160/s), slo: {latency: 1s}}}
failures: {db dies: {at: 3min, crash: db, for: 1s}}
"""
LAZY = """\
scenario: s
services: {api: {io: 5ms}}
traffic: {users: {to: api, arrivals: poisson(10/s), timeout: 1s}}
"""


def found(scenario: Scenario, runs: list[Model]) -> list[str]:
    async def run(model: Model, replication: int) -> Run:
        runs.append(model)
        return simulate(model, replication)

    knobs_found = asyncio.run(probe(scenario, "baseline", run))
    assert {knob["why"] for knob in knobs_found} <= {"matters"}
    assert len(variant_controls(scenario, "baseline", knobs_found)) <= MAX_KNOBS
    return [knob["key"] for knob in knobs_found]


def test_settings_that_matter_under_stress_are_found() -> None:
    """The own timeout of the call hides that of the defaults, and one instance leaves nothing to balance."""
    runs: list[Model] = []
    keys = found(load_text(STORM, "f.yaml"), runs)
    assert "services.db.concurrency.threads.queue" in keys
    assert "services.db.concurrency.threads.workers" in keys
    assert not [key for key in keys if key.startswith("defaults") and not key.endswith("retry")]
    assert len({run.sources[0].arrivals.mean_rate(1.0) for run in runs}) == 2
    assert sum(run.run.duration_s for run in runs) < 240.0


def test_where_nothing_matters_nothing_is_offered() -> None:
    assert found(load_text(LAZY, "f.yaml"), []) == []
