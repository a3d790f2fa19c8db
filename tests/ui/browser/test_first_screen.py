"""The first screen of the page and of a report shows the question and both designs, and nothing that did not happen."""

from pathlib import Path

import pytest

pytest.importorskip("playwright", reason="needs Playwright: pip install playwright")

from playwright.sync_api import Browser, Locator, expect

from sim.scenario.gallery import gallery_scenarios
from tests.ui.browser.tab import Server, chromium, opened, short_quickstart, wait_for_runs, wait_until, write_report

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(chromium() is None, reason="needs Chromium: apt-get install chromium"),
]
LAPTOP, PHONE = (1366, 768), (390, 800)
RANDOM_FAULTS = """\
run: {duration: 60s, replications: 1}
services: {api: {instances: 2, io: 1ms}}
traffic: {users: {to: api, arrivals: poisson(10/s), timeout: 1s}}
failures:
  rare: {crash: api-1, mtbf: constant(50min), mttr: constant(1s)}
  frequent: {crash: api-2, mtbf: constant(15s), mttr: constant(1s)}
"""


@pytest.fixture(scope="module")
def scenario(tmp_path_factory: pytest.TempPathFactory) -> Path:
    file = tmp_path_factory.mktemp("first") / "shop.yaml"
    file.write_text(short_quickstart().partition("\nplay:")[0], "utf-8")
    return file


@pytest.fixture(scope="module")
def report(scenario: Path) -> str:
    write_report(str(scenario), "--out", str(file := scenario.with_suffix(".html")))
    return file.as_uri()


def box_of(element: Locator) -> dict[str, float]:
    return element.evaluate("(element) => element.getBoundingClientRect().toJSON()")


def expect_both_designs(boards: Locator) -> None:
    expect(boards).to_have_count(2)
    for board, service in zip(boards.all(), ("shop", "gateway"), strict=True):
        expect(board.get_by_text(service, exact=True)).to_be_in_viewport()


def test_the_question_has_both_designs_in_both_views(browser: Browser, server: Server) -> None:
    server.show(short_quickstart())
    with opened(server.address, LAPTOP, motion=False, browser=browser, show="machines") as (tab, _):
        wait_for_runs(tab, 2)
        expect(tab.locator("#question")).to_be_in_viewport()
        for instance in ("shop-1", "gateway-1"):
            expect(tab.get_by_text(instance, exact=True)).to_be_in_viewport()
        tab.get_by_role("button", name="Services and calls").click(timeout=5000)
        expect_both_designs(tab.locator(".board"))
        assert "%" not in tab.inner_text(".boards")
        tab.locator("#expected").press("Escape")
        expect(tab.locator("#question")).to_have_count(0)


def test_a_report_opens_with_the_question_and_both_designs(browser: Browser, report: str) -> None:
    with opened(report, LAPTOP, motion=False, browser=browser) as (tab, _):
        expect(tab.locator("#summary .question")).to_be_in_viewport()
        expect_both_designs(tab.locator("#summary .board"))


def test_a_report_that_asks_first_draws_both_designs(browser: Browser, scenario: Path) -> None:
    write_report(str(scenario), "--ask", "--out", str(file := scenario.with_name("asks.html")))
    with opened(file.as_uri(), LAPTOP, motion=False, browser=browser) as (tab, _):
        expect(tab.locator("#question")).to_be_in_viewport()
        expect_both_designs(tab.locator("#picture .board"))
        tab.get_by_role("button", name="Skip").click()
        expect(tab.locator("#picture .board")).to_have_count(1)


def test_the_view_buttons_cover_no_control_on_a_phone(browser: Browser, report: str) -> None:
    with opened(report, PHONE, motion=False, browser=browser) as (tab, _):
        wait_for_runs(tab, 2)
        views, zoom = (box_of(tab.locator(f"#picture {name}")) for name in (".view-choice", ".zoom"))
        assert views["right"] <= zoom["left"] or views["bottom"] <= zoom["top"]


def test_the_timeline_draws_only_the_episodes_of_the_run(browser: Browser, server: Server) -> None:
    server.show(RANDOM_FAULTS)
    with opened(server.address, LAPTOP, motion=False, browser=browser) as (tab, _):
        wait_for_runs(tab, 1)
        episodes = tab.evaluate("page.last.shaded.map(({ name }) => name)")
        assert set(episodes) == {"frequent"} and "rare" not in tab.inner_text(".track")
        widths = [box_of(one)["width"] for one in tab.locator(".track .episode").all()]
        assert widths == pytest.approx([box_of(tab.locator(".track"))["width"] / 60] * len(episodes), abs=1)
        expect(tab.get_by_role("button", name="frequent", exact=True)).to_be_in_viewport()
        tab.get_by_role("button", name="rare not in this run").press("Delete")
        wait_until(tab, "!page.info.file.text.includes('rare')")


def test_the_backup_has_its_p99_in_the_chart_and_its_link_in_an_image(browser: Browser, server: Server) -> None:
    server.show(gallery_scenarios()["backup"].read_text("utf-8"))
    with opened(f"{server.address}#answer", LAPTOP, motion=False, browser=browser, show="machines") as (tab, _):
        wait_for_runs(tab, 3)
        expect(tab.locator("#charts")).to_contain_text("p99 of all runs: 23")
        tab.get_by_role("button", name="Share").click()
        for subject in ("Whole page", "Drawing"):
            tab.get_by_label("What the image shows").select_option(subject, timeout=5000)
            with tab.expect_download() as download:
                tab.get_by_role("button", name="Save image as SVG").click()
            assert "archive-host-1" in Path(download.value.path()).read_text("utf-8")


def test_a_control_shows_a_value_that_is_none_of_its_positions(browser: Browser, server: Server) -> None:
    server.show(short_quickstart())
    with opened(f"{server.address}#answer", LAPTOP, motion=False, browser=browser) as (tab, _):
        wait_for_runs(tab, 2)
        values = {"run.load": "33%", "traffic.shoppers.balance": "maglev"}
        tab.evaluate("(values) => page.change('a link', (state) => (state.set = values))", values)
        expect(tab.locator("[data-key='run.load'] b")).to_have_text("33%")
        expect(tab.locator("[data-key='traffic.shoppers.balance'] option:checked")).to_have_text("maglev")

        expect(tab.locator("#evidence")).to_contain_text("for the scenario without your changes: p50 shows")
        slider = tab.locator("[data-key='run.load'] input")
        slider.press("ArrowRight")
        style = slider.evaluate(
            "(input) => ['outlineWidth', 'outlineOffset'].map((key) => getComputedStyle(input)[key])"
        )
        width, offset = (float(length.removesuffix("px")) for length in style)
        assert 0 < width <= -offset  # the focus ring stays clear of the label
