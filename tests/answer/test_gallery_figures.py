"""The figures in the gallery's summaries and pictures equal those that are recomputed from the recorded requests."""

from __future__ import annotations

from collections import Counter
from contextlib import suppress
from dataclasses import replace

import numpy as np
import pytest

import sim
from sim.answer import answer, answers
from sim.core.errors import DsimError
from sim.engine import simulate
from sim.experiment import Results
from sim.experiment.bottleneck import FULL
from sim.scenario.gallery import gallery_scenarios
from sim.ui.report.finding.selection import plan_picture
from tests.answer import recomputed
from tests.answer.saturating import TOLERANCE, runs_keep_up
from tests.marks import slow_except

DURATIONS_S, MOST_PROBE_EVENTS = (40, 120, 600), 4_000_000
PYTHON_EVENT_COST = 200
ALWAYS = {
    "watch-commit": {"timeline": 2, "failed": 2},
    "queue-or-call": {"title": 2},
    "watch-raft": {"timeline": 2},
    "retry-storm": {"timeline": 3, "bar": 6},
    "resharding": {"period": 4, "percentile": 12},
}
"""The scenarios that never rotate, with the least number of checks of each kind."""


def short_runs(name: str, variants: int = 2) -> Results:
    """Run the first variants twice and record every request. The runs are as short as their faults and claims allow."""
    scenario = sim.load(name, ["run.record=all"])
    plan = next(iter(scenario.models.values())).run
    for duration_s in (one for one in DURATIONS_S if one < plan.duration_s):
        shorter = [f"run.duration={duration_s}s", f"run.warmup={min(plan.warmup_s, 10.0)}s"]
        with suppress(DsimError):
            candidate = sim.load(name, ["run.record=all", *shorter])
            if len(candidate.notes) == len(scenario.notes):  # a note would report an event after the end
                scenario = candidate
                break
    return sim.run(scenario, variants=list(scenario.models)[:variants], replications=2, workers=1)


def check_figures(results: Results) -> Counter[str]:
    table, checks = recomputed.recorded_requests(results), Counter(recomputed.check_wording(results))
    for summary in answers(results):
        own = table[table.variant == summary.variant]
        checks.update(recomputed.check_wording(results.only([summary.variant])))
        checks.update(recomputed.check_bottleneck(results, summary, own))
        if recomputed.is_fully_recorded(results, summary.variant):
            checks.update([*recomputed.check_traffic(summary, own), *recomputed.check_collapse(summary, own)])
    if len(results.variants) > 1:
        plan = plan_picture(results, results.compare(), results.sources)
        checks.update([*recomputed.check_timeline(results, plan, table), *recomputed.check_title(results, plan, table)])
    return checks


def check_saturation(name: str, results: Results) -> bool:
    """Run the baseline without faults just below and above its saturation load; return whether that was possible."""
    variant = results.variants[0]
    summary, model = answer(results, variant), results.models[variant]
    if not summary.bottleneck or "saturates at" not in summary.lines["Bottleneck"]:
        return False
    is_steady = not any(one.varies or one.is_closed for one in model.sources)
    run, growth = (
        results.runs[0],
        summary.bottleneck.full_at_per_s / summary.all_traffic.estimates["offered_per_s"].value,
    )
    is_expensive = growth * (run.events + PYTHON_EVENT_COST * run.control_events) > MOST_PROBE_EVENTS
    if run.faults and not summary.bottleneck.period.startswith(("before", "outside")):
        return False  # the figure is that of the faulty system
    if not is_steady or is_expensive or any(service.has_changing_instances for service in model.services):
        return False
    drops_messages = "dropped_messages" in summary.extras and not run.faults  # as it does at any load
    usual_share = summary.done["done_share"].low if drops_messages else 1.0
    services = summary.bottleneck.services
    workers = model.service(services[0]).workers if summary.bottleneck.kind == "workers" else None
    for factor in (1.0 - TOLERANCE, 1.0 + TOLERANCE):
        tree = sim.load(name, results.origin.overrides).forms[variant]
        overrides = [
            *results.origin.overrides,
            "run.record=none",
            f"run.load={100 * factor * growth * tree.run.load:.2f}%",
        ]
        probe = replace(sim.load(name, overrides).models[variant], faults=())
        loaded = simulate(probe, 0)  # one saturated instance among many hardly lowers the throughput
        gauges = [one for one in loaded.gauges if one.name in summary.bottleneck.members]
        is_full = any(one.utilization >= FULL for one in gauges)
        if workers:  # the utilization of an instance is that of its CPU
            is_full |= any(one.in_system_mean - one.queue_mean >= FULL * workers for one in gauges)
        assert (is_full or not runs_keep_up([loaded], usual_share)) == (factor > 1.0), (
            factor,
            summary.lines["Bottleneck"],
        )
    return True


@pytest.mark.slow
@pytest.mark.parametrize("name", ALWAYS)
def test_scenarios_with_waiting_retries_and_periods(name: str) -> None:
    assert check_figures(short_runs(name, 3)) >= Counter(ALWAYS[name])


def test_the_utilization_during_the_harm_is_that_of_the_windows_with_late_requests() -> None:
    """The first variant has no period with a start and an end, which `check_bottleneck` could check."""
    results = short_runs("resharding", 1)
    station, table = answer(results, "modulo").bottleneck, recomputed.recorded_requests(results)
    assert station.period == "during the harm"
    utilizations = []
    for run in results.runs:
        late = recomputed.within(
            table[(table.replication == run.replication) & ~table.good], "end_s", (run.warmup_s, run.end_s)
        )
        ((_, columns),) = run.windows.columns_of_scopes("instance", station.members)
        utilizations += list(columns["utilization"][np.searchsorted(run.windows.start_s, late.end_s) - 1])
    assert station.busy == pytest.approx(np.mean(utilizations))


FAST_SCENARIOS = [
    "daily-peak", "idle-race", "pinned-client", "slow-disk-elections", "small-request", "too-many-clients",
    "watch-gossip", "watch-lease", "watch-registry",
]  # fmt: skip


@pytest.mark.parametrize(
    "name", slow_except([name for name in gallery_scenarios() if name not in ALWAYS], FAST_SCENARIOS)
)
def test_the_rest_of_the_gallery(name: str) -> None:
    results = short_runs(name)
    checks = check_figures(results) + Counter(saturation=check_saturation(name, results))
    print(dict(checks))
    assert checks >= Counter(load=2, availability=2, wording=3, saturation=int(name == "utilization-knee"))
