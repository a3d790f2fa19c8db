"""The slide that opens a report, and that a notebook shows for results and comparisons."""

import re
from base64 import b64encode
from html import unescape
from pathlib import Path
from typing import Any

import pytest

import sim
from sim.answer.tables.breakdown_tables import Scale
from sim.core.numbers import DisplayUnit
from sim.core.statistics import Estimate
from sim.experiment import Results
from sim.ui.report.charts.budget import plot_downtime
from sim.ui.report.slide.changes import describe_changes

SHOP = """
title: A <b>shop</b>
question: Is "<script>x</script>" $1 or $2?
run: {duration: 12s, warmup: 1s, window: 1s, replications: 3}
services: {api: {instances: 2, cpu: 2ms}}
traffic: {users: {to: api, arrivals: poisson(40/s), timeout: 1s}}
"""
VARIANTS = """
variants:
  calm: {}
  slow: {services.api.cpu: 8ms}
  broken: {failures: {<i>bug</i>: {at: 4s, for: 4s, errors: api}}}
"""


def run(text: str) -> Results:
    return sim.run(sim.load_text(text, "shop"), workers=1)


def slide_of(shown: Any) -> str:
    """Return the part of a notebook's output that is visible at first, without the styles and the image's data."""
    html: str = shown._repr_html_().partition("</style>")[2].partition("<details>")[0]
    return re.sub(r"base64,[^\"]*", "", html)


def text_of(html: str) -> str:
    return " ".join(unescape(re.sub(r"<[^>]*>", " ", html)).split())


@pytest.fixture(scope="module")
def results() -> Results:
    return run(SHOP + VARIANTS)


@pytest.fixture(scope="module")
def slide(results: Results) -> str:
    return slide_of(results)


def test_results_show_the_verdicts_and_the_changes(results: Results, slide: str) -> None:
    text = text_of(slide)
    assert f"slow worse {results.compare().overall['slow'].text} api.cpu: 2ms → 8ms" in text
    assert slide.count("<img") == 1


def test_the_picture_is_the_default_plot(results: Results) -> None:
    assert b64encode(results.plot().png()).decode() in results._repr_html_()


def test_users_text_stays_text(slide: str) -> None:
    assert not re.search("<script|<i>|<b>shop", slide)
    assert text_of(slide).startswith('A <b>shop</b> Is "<script>x</script>" $1 or $2?')


@pytest.mark.slow
def test_a_comparison_and_loaded_results_show_the_same_slide(results: Results, slide: str, tmp_path: Path) -> None:
    results.save(tmp_path / "saved")
    assert slide_of(results.compare()) == slide == slide_of(sim.load_results(tmp_path / "saved"))


@pytest.mark.slow
def test_the_output_is_small_and_keeps_its_styles_and_tables(results: Results) -> None:
    html = results._repr_html_()
    sheet = (Path(sim.__file__).parent / "ui/report/slide/slide.css").read_text("utf-8")
    assert sheet in html and "Events in run" in html and len(html) < 120_000


def test_a_single_variant_shows_its_outcome(results: Results) -> None:
    text = text_of(slide_of(results.only(["broken"])))
    assert re.search(r"\d+ % of the requests fail", text) and "baseline" not in text


@pytest.mark.slow
def test_of_many_variants_the_largest_differences_are_shown() -> None:
    variants = "".join(f"  v{number}: {{services.api.cpu: {number}ms}}\n" for number in (5, 1, 2, 3, 4, 6, 7, 8, 9, 10))
    many = run(f"{SHOP}variants:\n{variants}".replace("12s", "4s"))
    slide = slide_of(many)
    assert "8 of 10 variants" in slide
    assert set(re.findall(r'<b class="label">(\w+)', slide)) >= {"v5", "v1", "v2", "v9", "v10"}


@pytest.mark.slow
def test_rare_faults_show_the_error_budget() -> None:
    rare = "failures: {bug: {errors: api, mtbf: exponential(30d), mttr: exponential(2h)}}"
    results = run(SHOP.replace("timeout: 1s", "slo: {availability: 99.9%, per: 30d}") + rare)
    assert re.search(r"in the long run, \S+ \w+ of downtime per 30 d; largest cause: bug", text_of(slide_of(results)))
    assert b64encode(plot_downtime(results.select(source=["users"])).png()).decode() in results._repr_html_()


@pytest.mark.parametrize(
    "before, after, text",
    [
        ({"registry": {"etcd": {}}}, {"registry": {"dns": {}}}, "registry: {etcd: {}} → {dns: {}}"),
        ({"services": {"a": {"cpu": "1ms"}}}, {"services": {"b": {"cpu": "1ms"}}}, "adds b; removes a"),
        ({"services": {"a": {"cpu": "1ms"}}}, {"services": {"a": {"io": "1ms"}}}, "without a.cpu; a.io: 1ms"),
        ({"services": {"a": {"retry": 2, "io": 1}}}, {"services": {"a": {"io": 1}}}, "without a.retry"),
        (
            {"services": {"a": {"steps": [{"io": 1}]}}},
            {"services": {"a": {"steps": [{"io": 2}]}}},
            "a.steps.0.io: 1 → 2",
        ),
        ({}, {"failures": {"bug": {"at": "1s"}}}, "adds the fault “bug”"),
    ],
)
def test_changes_are_named_by_their_keys(before: dict[str, Any], after: dict[str, Any], text: str) -> None:
    assert describe_changes(before, after) == text


def test_a_wide_interval_limits_the_decimals_of_a_breakdown() -> None:
    difference = Estimate(-0.07133, -0.07133 - 0.09236, -0.07133 + 0.09236)
    scale = Scale(DisplayUnit("%", 0.01), 3).limited_by([difference])
    assert scale.text(difference, has_interval=True) == "-7.1 ±9.2 %"


def test_variants_without_common_traffic_have_a_slide() -> None:
    own = "{to: api, arrivals: poisson(30/s)}"
    text = SHOP.partition("traffic:")[0] + f"variants: {{a: {{traffic.web: {own}}}, b: {{traffic.app: {own}}}}}"
    assert "adds app; removes web" in slide_of(run(text))
