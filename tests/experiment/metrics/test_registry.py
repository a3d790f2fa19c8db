"""Service discovery metrics over replications: means per event, sums per replication, and undetected events."""

import math
from dataclasses import replace

import numpy as np
import pytest

from sim.engine.observed.outline import FaultOutline
from sim.experiment.metrics.registry import discovery_metrics, registry_table
from sim.ui.report.tables.discovery import discovery_grids
from tests.experiment import fakes
from tests.experiment.journals import results, run


def killed(detected_s: float | None) -> str:
    text = "0 e view a api: api-1 api-2\n2 truth down api-1"
    return text if detected_s is None else f"{text}\n{detected_s} e expired api-1\n{detected_s} e view a api: api-2"


def test_times_are_means_over_events_with_an_interval() -> None:
    (metrics,) = discovery_metrics(results({"base": [killed(5.0), killed(6.0), killed(7.0)]}))
    detect = metrics.times["detect"]
    assert (metrics.deaths, detect.seen, detect.unseen, detect.mean_s.value) == (3, 3, 0, 4.0)
    half_width = 4.302653 * 1.0 / math.sqrt(3)
    assert detect.mean_s.half_width == pytest.approx(half_width, rel=1e-6)
    assert metrics.sums["stale_view_s"].value == pytest.approx(4.0)


def test_undetected_events_are_counted_and_never_averaged() -> None:
    (metrics,) = discovery_metrics(results({"base": [killed(5.0), killed(7.0), killed(None)]}))
    detect = metrics.times["detect"]
    assert (detect.seen, detect.unseen, detect.mean_s.value) == (2, 1, 4.0)
    assert "1 were not" in detect.mean_s.reason
    (never,) = discovery_metrics(results({"base": [killed(None), killed(None)]}))
    assert math.isnan(never.times["detect"].mean_s.value) and never.times["detect"].unseen == 2


@pytest.mark.parametrize("caller", ["agent (check of api)", "web (health: web → api)"])
def test_requests_to_the_dead_are_what_dead_servers_were_sent_without_probes(caller: str) -> None:
    one = run(killed(5.0))
    met = fakes.scope("instance", "api-1", np.full(10, 0.01))
    met.total.outcomes.update(lost=7, refused=4, shed=3)
    other = fakes.scope("instance", "db-1", np.full(10, 0.01))
    other.total.outcomes.update(lost=100)
    found = results({"base": [killed(5.0)]})
    probes = fakes.scope("call", f"{caller} → api.main", np.full(10, 0.01))
    probes.attempts.update(refused=3, timeout=2, ok=50)
    found = replace(found, runs=[replace(one, scopes=[*one.scopes, met, other, probes])])
    assert discovery_metrics(found)[0].sums["requests_to_dead"].value == 11 - 5


def test_the_table_has_one_row_per_variant_and_measure() -> None:
    found = results({"base": [killed(5.0), killed(6.0)], "other": [killed(None)] * 2})
    table = registry_table(discovery_metrics(found))
    assert table.loc[("base", "detect_s"), "value"] == 3.5
    assert table.loc[("other", "detect_s"), "unseen"] == 2
    assert np.isnan(table.loc[("other", "detect_s"), "value"])


def test_deaths_are_grouped_by_the_fault_that_caused_them() -> None:
    """One of two deaths at the same time on another node, and one that no fault of the file explains."""
    text = f"{killed(5.0)}; 2 truth down db-1; 7 truth down api-2"
    found = results({"base": [text]})
    faults = (
        FaultOutline("kill", "kill", "down", ("instance", "api-1"), (("instance", "api-1"),), at_random=False),
        FaultOutline("blackout", "blackout", "down", ("node", "db-1"), (("node", "db-1"),), at_random=False),
    )
    model = replace(found.models["base"], faults=faults)
    runs = [replace(found.runs[0], faults=[("kill", 2.0, 9.0), ("blackout", 2.0, 9.0)])]
    found = replace(found, models={"base": model}, runs=runs)
    assert found.registry("death").set_index("instance")["fault"].to_dict() == {"api-1": "kill", "api-2": ""}
    by_fault = discovery_metrics(found)[0].by_fault
    assert (by_fault["kill"].mean_s.value, by_fault["kill"].seen, by_fault[""].unseen) == (3.0, 1, 1)
    [_, grid], _ = discovery_grids(found)
    assert [row[0] for row in grid.rows] == ["kill", "no fault of the file"]
