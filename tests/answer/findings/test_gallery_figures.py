"""The figures in the gallery's summaries and pictures equal those that are recomputed from the recorded requests."""

from collections import Counter
from contextlib import suppress

import pytest

import sim
from sim.answer.findings.remarks import remarks_on
from sim.core.errors import DsimError
from sim.experiment import Results
from sim.scenario.gallery import gallery_scenarios
from sim.ui.report.finding.selection import plan_picture
from tests.answer import recomputed
from tests.marks import slow_except

DURATIONS_S = (40, 120, 600)
ALWAYS = {
    "watch-commit": {"timeline": 2, "errors": 2},
    "queue-or-call": {"errors": 2},
    "watch-raft": {"timeline": 2},
    "retry-storm": {"timeline": 3, "bar": 6},
    "resharding": {"percentile": 6},
}
"""The scenarios that never rotate, with the least number of checks of each kind."""


def short_runs(name: str, variants: int = 2, record: str = "all") -> Results:
    """Run the first variants twice and record every request. The runs are as short as their faults and claims allow."""
    scenario = sim.load(name, [f"run.record={record}"])
    plan = next(iter(scenario.models.values())).run
    for duration_s in (one for one in DURATIONS_S if one < plan.duration_s):
        shorter = [f"run.duration={duration_s}s", f"run.warmup={min(plan.warmup_s, 10.0)}s"]
        with suppress(DsimError):
            candidate = sim.load(name, [f"run.record={record}", *shorter])
            if len(candidate.notes) == len(scenario.notes):  # a note would report an event after the end
                scenario = candidate
                break
    return sim.run(scenario, variants=list(scenario.models)[:variants], replications=2, workers=1)


def check_figures(results: Results) -> Counter[str]:
    table, checks = recomputed.recorded_requests(results), Counter(recomputed.check_wording(results))
    for variant in results.variants:
        alone, own = results.only([variant]), table[table.variant == variant]
        checks.update(recomputed.check_wording(alone))
        if recomputed.is_fully_recorded(results, variant):
            checks.update(recomputed.check_traffic(alone, own))
            checks.update(recomputed.check_collapse(remarks_on(results, variant), own))
    if len(results.variants) > 1:
        plan = plan_picture(results, results.compare(), results.sources)
        checks.update([*recomputed.check_timeline(results, plan, table), *recomputed.check_bars(results, plan, table)])
    return checks


@pytest.mark.slow
@pytest.mark.parametrize("name", ALWAYS)
def test_scenarios_with_waiting_retries_and_periods(name: str) -> None:
    assert check_figures(short_runs(name, 3)) >= Counter(ALWAYS[name])


FAST_SCENARIOS = [
    "daily-peak", "idle-race", "pinned-client", "slow-disk-elections", "small-request", "too-many-clients",
    "watch-gossip", "watch-lease", "watch-registry",
]  # fmt: skip


@pytest.mark.parametrize(
    "name", slow_except([name for name in gallery_scenarios() if name not in ALWAYS], FAST_SCENARIOS)
)
def test_the_rest_of_the_gallery(name: str) -> None:
    results = short_runs(name)
    checks = check_figures(results)
    print(dict(checks))
    recorded = sum(recomputed.is_fully_recorded(results, variant) for variant in results.variants)
    assert checks["wording"] >= 3 and checks["availability"] == recorded > 0
