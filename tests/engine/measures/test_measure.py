"""A measure that is declared once is in claims, answers, tables, verdicts, sweeps, capacity, JSON and on the page."""

from pathlib import Path

import pytest

import sim
from sim.answer import Overview, verdicts
from sim.answer.judgements.claims import claim_lines
from sim.core.errors import DsimError
from sim.engine.measures import CLAIMED, Measure, MeasureInput, register
from sim.engine.measures.workloads import guarantees
from sim.engine.observed.run import Run
from sim.scenario import Scenario
from sim.systems.workloads.base import WORKLOADS
from sim.ui.page.content.difference import change_verdict
from sim.ui.page.content.headline import StateResults
from sim.ui.report import document
from sim.ui.report.commands.sweep import sweep_html
from tests.answer.printed import lines_of

SHOP = """\
scenario: shop
run: {duration: 20s, warmup: 2s, replications: 4}
services: {api: {cpu: 1ms, fail: 10%}}
traffic: {users: {to: api, arrivals: poisson(100/s)}}
variants: {bad: {}, good: {services: {api: {fail: 1%}}}, same: {}}
"""


class Mishaps(Measure):
    name = claim = label = "mishaps"
    unit, better, limits_load, whole_run_only = "count", "less", True, True

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        return seen.scope(run).unsuccessful_count


@pytest.fixture(autouse=True)
def _registered() -> None:
    register(Mishaps)


def shop(claim: str = "users.mishaps < 100") -> Scenario:
    return sim.load_text(f"{SHOP}expect: [{claim}]\n", "shop.yaml")


@pytest.mark.slow
def test_a_claim_adds_its_measure_to_all_reports() -> None:
    results = sim.run(shop())
    bad, good = (results._measured(variant)["mishaps"] for variant in ("bad", "good"))
    assert bad.low < 180.0 < bad.high and good.low < 18.0 < good.high
    assert [line[0] for line in claim_lines(results)] == ["✗", "✓", "✗"]
    assert "Mishaps" in lines_of(results, "good")
    assert "mishaps" in [row.label for row in Overview(results, results.compare()).flow_rows.rows]
    assert results.summary().loc[("good", "users"), "mishaps"] == good.value
    assert document(results)["variants"]["bad"]["extras"]["mishaps"]["estimate"]["value"] == bad.value
    (told,) = (verdict for verdict in verdicts(results.compare()) if verdict.text.startswith("mishaps"))
    assert (told.meaning, told.variant) == ("better", "good")
    on_page = change_verdict(StateResults(results.only(["bad"])), StateResults(results.only(["good"])), "")
    assert on_page["text"] == told.text  # a claimed measure comes first


def test_a_measure_without_a_claim_is_not_reported() -> None:
    results = sim.run(shop("errors < 50%"))
    assert "mishaps" not in f"{document(results)} {verdicts(results.compare())} {list(results.summary())}"
    assert results._measured("bad")["mishaps"].value > 0.0


@pytest.mark.parametrize("claim, is_told", [("mishaps < 100", True), ("errors < 50%", False)])
def test_sweeps_include_the_measure_when_it_is_reported(claim: str, is_told: bool) -> None:
    found = sim.sweep(shop(claim), {"run.load": ["50%", "100%"]}, variants=["bad"], replications=2)
    assert ("mishaps" in found.to_frame()) == ("mishaps" in sweep_html(found)) == is_told


@pytest.mark.slow
def test_capacity_finds_where_the_measure_reaches_its_limit() -> None:
    (found,) = sim.capacity(shop(), "mishaps < 360", variants=["bad"])
    assert found.load.value == pytest.approx(2.0, rel=0.1)


def test_a_whole_run_measure_cannot_be_claimed_for_part_of_a_run() -> None:
    with pytest.raises(DsimError, match="measured only over the whole run"):
        shop("{that: mishaps < 100, after: 10s}")


def test_a_measure_name_can_be_registered_only_once() -> None:
    with pytest.raises(ValueError, match="already"):
        register(Mishaps)


def test_the_documents_have_every_claim() -> None:
    docs = Path(__file__).parents[3] / "docs"
    guides = [docs / f"guide/{name}.md" for name in ("experiments", "nodes", "sharding")]
    pages = [*docs.glob("reference/scenario/*.md"), *guides]
    text = "".join(page.read_text("utf-8") for page in pages)
    built_in = {
        name for kind in ("key_value", "broadcast", "counter", "unique_ids") for name in WORKLOADS[kind].guarantees
    }
    of_other_tests = {measure.claim for name, measure in guarantees().items() if name not in built_in}
    assert [name for name in CLAIMED if f"`{name}`" not in text and name not in of_other_tests] == ["mishaps"]


@pytest.mark.parametrize("taken, free", [("name", "claim"), ("claim", "name")])
def test_the_error_says_whether_the_name_or_the_claim_is_taken(taken: str, free: str) -> None:
    with pytest.raises(ValueError, match=f"Mine.{taken}: got mishaps, .* choose another {taken}") as error:
        register(type("Mine", (Mishaps,), {free: "unused"}))
    assert "unused" not in str(error.value)
