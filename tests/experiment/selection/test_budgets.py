"""The error budgets of selections: their measures, their table of causes, their plots and their comparisons."""

from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from matplotlib.figure import Figure

import sim
from sim.core.errors import DsimError
from sim.experiment.long_run.estimates import LongRuns
from tests.answer.budgets import HOST_S, PSP_S, SINGLE, run, shop

MEASURES = ["long_run_availability", "downtime", "missed_periods"]
MONTH_S = 30 * 86400
PRECISION = 0.08
"""The relative half-width that the estimate reaches for a small system."""
REGIONS = """\
scenario: regions
run: {duration: 1min, warmup: 5s, replications: 3}
network: {regions: {east: [east-a], west: [west-a]}, across_regions: {latency: 10ms}}
services: {api: {region: east, io: 5ms}}
traffic: {users: {to: api, from: {region: {east: 50%, west: 50%}}, arrivals: poisson(20/s), timeout: 1s}}
failures: {link: {partition: [{region: east}, {region: west}], mtbf: exponential(30d), mttr: exponential(4h)}}
variants: {slow: {}, quick: {failures.link.mttr: exponential(1h)}}
"""


@pytest.mark.quick
def test_every_variant_and_flow_has_the_measures() -> None:
    table = shop().select(flow=["users", "web.pay"]).table([*MEASURES, "availability"])
    values = table.set_index(["variant", "subject", "measure"]).value
    assert len(values) == 3 * 2 * 4 and table[["value", "low", "high"]].notna().all(axis=None)
    assert values["one", "users", "downtime"] == pytest.approx(HOST_S + 0.2 * PSP_S, rel=PRECISION)
    assert values["one", "users", "downtime"] == pytest.approx(MONTH_S * (1 - values["one", "users", MEASURES[0]]))
    assert values["two", "users → web.pay", "downtime"] == pytest.approx(PSP_S, rel=PRECISION)
    assert values["one", "users", "missed_periods"] > 0.5 > values["two", "users", "missed_periods"]
    assert values["one", "users", "availability"] == values["calm", "users", "long_run_availability"] == 1.0


@pytest.mark.quick
def test_the_causes_add_up_to_the_downtime() -> None:
    causes = shop().select().downtime_by_cause()
    totals = shop().select().table("downtime").set_index("variant").value
    assert causes.groupby("variant").downtime_s.sum().to_dict() == pytest.approx(totals.to_dict())
    assert causes.groupby("variant").cause.first().to_dict() == {
        "one": "hosts",
        "two": "psp is out",
        "calm": "no fault",
    }


@pytest.mark.quick
def test_runs_that_see_their_faults_keep_their_total_and_get_causes() -> None:
    faults = "failures={a: {at: 10s, crash: api-1, for: 5s}, b: {at: 30s, errors: api, for: 15s}}"
    selection = run(SINGLE, "traffic.users.slo={availability: 99%}", faults).select()
    long_run, in_runs = selection.table(["long_run_availability", "availability"]).value
    causes = selection.downtime_by_cause()
    assert long_run == in_runs and causes.downtime_s.sum() == pytest.approx(MONTH_S * (1 - in_runs))
    assert {"a", "b"} <= set(causes.cause) and causes.cause[0] == "b"


@pytest.mark.quick
@pytest.mark.parametrize(
    "keywords, arguments", [({"time": ("20s", "40s")}, {}), ({}, {"every": "10s"}), ({}, {"each": True})]
)
def test_a_part_of_the_runs_has_no_budget(keywords: dict[str, Any], arguments: dict[str, Any]) -> None:
    with pytest.raises(DsimError, match=r"downtime: got .* covers the long run as a whole"):
        shop().select(**keywords).table("downtime", **arguments)


@pytest.mark.quick
def test_errors_say_what_to_use() -> None:
    with pytest.raises(DsimError, match="select traffic classes"):
        shop().select(service="web").downtime_by_cause()
    with pytest.raises(DsimError, match="covers the long run as a whole"):
        shop().select().plot("downtime", every="10s")
    with pytest.raises(DsimError, match="did you mean downtime"):
        shop().select().table("downtimes")


@pytest.mark.quick
def test_a_comparison_of_one_flow_has_the_long_run_of_that_flow() -> None:
    selection = shop().select(variant=["one", "two"], flow="web.pay")
    verdict = selection.compare().overall["two"]
    cells = [(cell.before, cell.after) for cell in verdict.cells if cell.metric == "long_run_availability"]
    assert verdict.word == "better" and cells
    assert all(pair == pytest.approx(tuple(selection.table("long_run_availability").value)) for pair in cells)


@pytest.mark.quick
def test_a_comparison_of_a_period_has_only_the_runs() -> None:
    verdict = shop().select(variant=["one", "two"], time=("20s", "60s")).compare().overall["two"]
    assert not any(cell.metric.startswith("long_run") for cell in verdict.cells)


@pytest.mark.slow
def test_regions_have_their_own_budgets_and_verdicts() -> None:
    results = run(REGIONS)
    east, west = results.select(variant="slow", region=["east", "west"]).table("downtime").value
    assert east == 0.0 and west == pytest.approx(HOST_S, rel=2 * PRECISION)
    assert results.select(region="west").compare().overall["quick"].word == "better"
    assert results.select(region="east").compare().overall["quick"].word != "better"
    assert "users from west" in str(results)


@pytest.mark.quick
def test_a_folder_has_the_same_budgets(tmp_path: Path) -> None:
    shop().save(tmp_path / "shop")
    loaded = sim.load_results(tmp_path / "shop")
    assert loaded.select().downtime_by_cause().equals(shop().select().downtime_by_cause())


@pytest.mark.quick
def test_the_default_plot_has_the_causes() -> None:
    axes = shop().plot().axes[0]
    hosts = next(bars for bars in axes.containers if bars.get_label() == "hosts")
    assert [label.get_text() for label in axes.get_yticklabels()] == ["one", "two", "calm"]
    assert hosts[0].get_width() == pytest.approx(HOST_S / 60, rel=PRECISION)


@pytest.mark.quick
def test_the_plot_of_periods_has_a_panel_for_each_variant_with_the_same_scale() -> None:
    figure = shop().select(variant=["one", "two"]).plot_periods()
    assert isinstance(figure, Figure)
    one, two = figure.axes
    assert one.get_ylim() == two.get_ylim() and one.get_title("left").endswith("periods of 30 d miss 99.9 %")
    assert one.lines[0].get_ydata()[0] == pytest.approx(43.2)  # type: ignore[index]


@pytest.mark.quick
def test_a_very_wide_interval_leaves_the_bars_visible() -> None:
    long_run = shop()._long_run("one")
    assert long_run
    budgets = {
        key: replace(one, availability=replace(one.availability, low=0.0)) for key, one in long_run.budgets.items()
    }
    results = replace(shop().only("one"), _long_runs=LongRuns(known={"one": replace(long_run, budgets=budgets)}))
    figure = results.select().plot_downtime()
    assert isinstance(figure, Figure)
    assert figure.axes[0].get_xlim()[1] < 5 * (HOST_S + PSP_S) / 60
    assert figure.axes[0].texts[0].get_text().endswith("up to 43,200 min")


@pytest.mark.quick
@pytest.mark.parametrize("fault", ["hosts", "psp is out"])
def test_a_fault_that_the_runs_did_not_meet_is_not_unknown(fault: str) -> None:
    with pytest.raises(DsimError, match=f"the runs did not meet the fault '{fault}'; .*downtime_by_cause"):
        shop().select(fault=fault)
    with pytest.raises(DsimError, match=f"unknown fault .*did you mean .*{fault}"):
        shop().select(fault=f"{fault}x")
