"""The default output, `--full`, `resources()`, `select` and `capacity` give the same resources and utilizations."""

import io
import re
from dataclasses import replace

import pytest
from rich.console import Console

import sim
from sim.answer.tables import Tables
from sim.answer.tables.figure_text import utilization_text
from sim.engine import Simulation
from sim.search.capacity.highest_load import scenario_at_load
from sim.search.trials import with_plan
from sim.ui.page.content.part_users import PartUsers
from sim.ui.report import print_summary
from sim.ui.report.commands.capacity import capacity_document, capacity_sentences
from tests.answer.busiest import busiest, utilization
from tests.answer.limit_cases import CASES

GALLERY = [
    ("quickstart", "monolith"),
    ("hot-row", "optimistic"),
    ("hot-row", None),
    ("channels", None),
    ("balancers", "round_robin"),
    ("highest-load", "own_queues"),
]
"""Scenarios and their variants; None stands for the baseline."""


def run(name: str, variant: str | None) -> sim.Results:
    scenario = sim.load(name)
    return sim.run(scenario, variants=[variant or scenario.baseline], replications=2, workers=1)


def printed(results: sim.Results, *, full: bool = False) -> str:
    print_summary(results, Console(file=(file := io.StringIO()), width=200), full=full)
    return file.getvalue()


def listed(results: sim.Results) -> dict[str, float]:
    """Return the utilization of each resource of `resources()`, in its order."""
    return results.resources().utilization.groupby("resource", sort=False).first().to_dict()


@pytest.mark.parametrize("name, variant", GALLERY)
def test_all_views_of_a_run_agree_with_select(name: str, variant: str | None) -> None:
    results = run(name, variant)
    table, tables = listed(results), Tables(results, results.variants)
    for resource, value in table.items():
        assert value == pytest.approx(utilization(results, resource)), resource
    first, short, full = next(iter(table)), printed(results), printed(results, full=True)
    if saturated := tables.saturated[results.variants[0]]:
        assert all(one.name in short and one.name in full and one.group in table for one in saturated)
        assert first.startswith(tuple(one.group for one in saturated))
    else:
        line = f": {first} at {utilization_text(table[first])}"
        assert line in short and line in full
    highest = max(row.utilization for row in tables.resource_rows if "flushes" not in row.remark)
    assert highest == pytest.approx(table[first], abs=0.05)  # this table joins instances that are alike
    for row in (row for row in tables.resource_rows if row.resource in table):
        assert row.utilization == pytest.approx(table[row.resource])
    rows = re.findall(r"^ (\S.*?)  +\S.*?  +([\d.]+ %)", full.partition("Resources by flow")[2], re.MULTILINE)
    by_flow = {resource: text for resource, text in rows if resource in table}
    assert next(iter(by_flow)) == first
    assert by_flow == {resource: utilization_text(table[resource]) for resource in by_flow}


@pytest.mark.slow
@pytest.mark.parametrize(
    "name, variant, claim",
    [
        ("quickstart", "monolith", "p99 < 1s"),
        ("hot-row", "optimistic", "errors < 20%"),
        ("highest-load", "own_queues", "p99 < 300ms"),
    ],
)
def test_capacity_names_the_busiest_resource_of_a_run_at_its_load(name: str, variant: str, claim: str) -> None:
    scenario = sim.load(name)
    found = sim.capacity(scenario, claim, variants=[variant], replications=2, workers=1, budget="16runs")
    point = found.of(variant).at
    model = with_plan(scenario.resolve(variant), replications=point.replications)
    results = sim.run(scenario_at_load(scenario, model, point.load), workers=1)
    resource, value = next(iter(listed(results).items()))
    assert value == pytest.approx(utilization(results, resource))
    assert f": {resource} at {utilization_text(value)}" in capacity_sentences(found)[0]
    (document,) = capacity_document(found)["first_full"][variant]
    assert (document["name"], document["busy"]) == (resource, pytest.approx(value))


def test_one_output_names_one_busiest_resource() -> None:
    """Optimistic transactions hold no lock while they work, but only one of those that overlap on a row commits."""
    results, row = run("hot-row", "optimistic"), "lock on the hottest row of events at pg"
    full = printed(results, full=True)
    assert re.findall(r"busiest: (.*) at (\d+) %", full) == [(row, "87")]
    assert Tables(results, results.variants).resource_rows[0].resource == next(iter(listed(results))) == row
    assert PartUsers(results).tables_json(["pg"])["tables"][0]["title"] == f"{row}: 87 % mean utilization"
    assert re.search(rf"^ {row}  .* 87 %", full.partition("Resources by flow")[2], re.MULTILINE)


@pytest.mark.parametrize("name", ["mutex", "hot row"])
def test_runs_without_meters_for_locks_have_those_that_they_logged(name: str) -> None:
    """Brief runs lack these meters, as do old result folders."""
    scenario = CASES[name].scenario(0.6, 1000)
    results = sim.run(scenario, workers=1)
    brief = replace(results, runs=[Simulation(scenario.resolve("baseline"), 0).run(is_brief=True)])
    found = busiest(brief)
    assert found.kind == "lock" and found.utilization == pytest.approx(busiest(results).utilization, rel=0.1)
    assert listed(brief)[found.name] == pytest.approx(utilization(brief, found.name))
