"""Properties of verdicts and fixes, over the gallery and generated systems."""

import json
import re

import pytest
from rich.console import Console

import sim
from sim.answer import Overview
from sim.experiment.verdicts.concerns import concerns, objectives
from sim.experiment.verdicts.judging import judge_claim
from sim.scenario.choices import changed_facts
from sim.scenario.gallery import gallery_scenarios
from sim.ui.mcp.worker import Worker
from sim.ui.page.content.difference import change_verdict
from sim.ui.page.content.headline import StateResults
from sim.ui.report import print_comparison
from sim.ui.report.commands.comparison import comparison_html
from sim.ui.report.finding.selection import plan_picture
from tests.search.causes.chain_checks import check_events, check_fixes
from tests.search.causes.planted import kinds_of, system

pytestmark = pytest.mark.slow

FACT = re.compile(
    r"^(failures|chaos|run|effects)\b|\.(arrivals|tenants|slo|latency|loss|\w+_scale|\w*cpu)\b|^traffic\.\w+\.key"
)
"""An independent, coarse statement of what no fix may touch."""


def check_front_ends(results: sim.Results) -> str:
    """Check that all front ends agree on two variants, and return the verdict."""
    (_, variant), comparison = results.variants, results.compare(corners=False)
    verdict, console = comparison.overall[variant], Console(width=200, record=True)
    print_comparison(results, comparison, console)
    assert re.search(rf"^{verdict.word} +{variant} ", console.export_text(), re.MULTILINE)
    assert re.search(rf">{verdict.word} +{variant}</t[dh]>", comparison_html(comparison))
    assert (
        change_verdict(*(StateResults(results.only([name])) for name in results.variants), "")["verdict"]
        == verdict.word
    )
    assert sim.report.comparison_document(results, comparison)["comparison"]["overall"][0]["verdict"] == verdict.word
    indicators = plan_picture(results, comparison, results.sources).indicators
    shown, title = (
        {one.verdicts.get(variant) for one in indicators} - {None},
        Overview(results, comparison).headline.text,
    )
    assert verdict.word in ("trade-off", "undecided") or shown <= {verdict.word}
    has_two_sides = len(verdict.leading_cells) == 2
    assert (", but " in title) == has_two_sides or not re.search(" (rise|fall)s? ", title), title
    return verdict.word


def check_fix(results: sim.Results) -> sim.Results | None:
    """Check the fix of a single variant on runs of its own, and return those with the unchanged ones."""
    (variant,), scenario = results.variants, results.scenario
    if cause := sim.why(results).get(variant):
        check_events(results, variant, cause)
        check_fixes(scenario, variant, cause)
    if not cause or not (fix := cause.fix):
        assert not (cause and cause.is_confirmed) or cause.no_fix
        return None
    assert not any(FACT.search(change.partition("=")[0]) for change in fix.changes), fix
    pair = scenario.beside(fix.changes, variant, "fixed")
    assert not changed_facts(*pair.forms.values(), pair.models[variant])
    both = sim.run(pair, replications=2, workers=1)
    for claim in objectives(both, "fixed", scenario.expectations):
        assert [judge_claim(both, claim, name).status for name in both.variants] != ["holds", "fails"], (claim, fix)
    old, new = (both.flows(each=True).loc[name].query("ok >= 100") for name in both.variants)
    for flow in old.index.intersection(new.index).unique("flow"):
        before, after = (table.xs(flow, level="flow").mean(numeric_only=True) for table in (old, new))
        success = [one.ok / one.offered for one in (before, after)]
        if success[1] < success[0] - 0.02:
            assert re.search("availability|errors|share of work", " ".join(fix.price)), (flow, success, fix)
        elif success[1] <= success[0] and after.latency_p50_ok_s > 1.5 * before.latency_p50_ok_s + 0.002:
            assert re.search(r"p\d\d|mean", " ".join(fix.price)), (flow, before, after, fix)
    for concern in (concern for concern in concerns() if concern.group == "data" and concern.unit == "count"):
        old, new = (concern.amounts(both._measured(name).seen) for name in both.variants)
        if all(after > 1.25 * before for before, after in zip(old, new, strict=True)):
            assert concern.noun.removeprefix("messages ") in " ".join(fix.price), (concern.noun, old, new, fix)
    return both


@pytest.mark.parametrize("name", gallery_scenarios())
def test_the_gallery(name: str) -> None:
    scenario = sim.load(name)
    results = sim.run(scenario, variants=list(scenario.models)[:2], replications=2, workers=1)
    if len(results.variants) == 2:
        check_front_ends(results)
    check_fix(results.only([scenario.baseline]))


@pytest.mark.parametrize("seed", range(5000, 5100, 2))
def test_generated_systems(seed: int) -> None:
    scenario = sim.load_text(json.dumps(system(seed, kinds_of(seed))[0]), "planted.yaml")
    if both := check_fix(sim.run(scenario, workers=1)):
        check_front_ends(both)


def test_quorums_are_a_trade_off_everywhere() -> None:
    scenario = sim.load("quorums")
    results = sim.run(scenario, variants=[scenario.baseline, "quorum"], replications=4, workers=1)
    assert check_front_ends(results) == "trade-off"
    assert re.match("stale reads for “readers” fall from .* to 0 %, but ", results.compare().overall["quorum"].text)
    found = Worker(lambda _: None).compare("quorums", [], None, 4)["overall"]
    assert [one["verdict"] for one in found if one["variant"] == "quorum"] == ["trade-off"]
