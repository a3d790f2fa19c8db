"""What a person does on the page, in a real browser."""

from pathlib import Path

import pytest

pytest.importorskip("playwright", reason="needs Playwright: pip install playwright")

from playwright.sync_api import Browser, Page

import sim
from tests.ui.browser.tab import (
    AXE,
    Server,
    check_access,
    chromium,
    opened,
    short_quickstart,
    wait_for_runs,
    wait_until,
    write_report,
)

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(chromium() is None, reason="needs Chromium: apt-get install chromium"),
]
PAUSE = "page.play(false)"
"""Stops the replay, which keeps a core busy."""


@pytest.fixture(scope="module")
def address(server: Server) -> str:
    server.show(short_quickstart())
    return server.address


def share(tab: Page) -> float:
    """Of the requests that were answered in time, in the run that is shown."""
    sums = "(name) => page.last.course[name].reduce((a, b) => a + b, 0)"
    return float(tab.evaluate(sums, "good")) / float(tab.evaluate(sums, "offered"))


def test_a_user_changes_settings_injects_faults_undoes_traces_and_saves(
    browser: Browser, server: Server, address: str
) -> None:
    with opened(f"{address}#answer", browser=browser) as (tab, wrong):
        wait_for_runs(tab, 2)
        at_first = share(tab)
        started_s = tab.evaluate("page.clock.time_s")
        wait_until(tab, f"page.clock.time_s !== {started_s}")
        tab.evaluate(PAUSE)
        tab.emulate_media(reduced_motion="reduce")

        load_slider = tab.locator("#controls input[type=range]").first
        load_slider.focus()
        tab.keyboard.press("End")
        wait_for_runs(tab, 1)
        assert share(tab) < at_first - 0.5
        tab.click("[aria-label=Undo]")
        wait_for_runs(tab, 2)
        assert share(tab) == pytest.approx(at_first, abs=0.001)

        tab.evaluate("page.seek(18)")
        tab.get_by_label("Look inside shop").click()
        tab.locator(".tile[title^='On app-1.']").press("Enter")
        tab.get_by_role("button", name="Crash its machine").click()
        tab.evaluate(PAUSE)
        wait_for_runs(tab, 2)
        assert share(tab) < at_first
        assert "app-1 dies" in tab.inner_text("#change")
        assert tab.evaluate("page.result.shaded.length") == 2
        tab.reload()
        wait_until(tab, "Boolean(window.page?.state?.acts.length)")
        wait_for_runs(tab, 2)
        assert "app-1 dies" in tab.inner_text("#change")

        tab.evaluate("page.openTrace(19, true)")
        tab.wait_for_selector("#trace:not([hidden]) tbody tr")
        assert "ms" in tab.inner_text("#trace")
        tab.evaluate("page.openTrace(4, false)")
        assert tab.locator("#trace tbody .piece.network").first.get_attribute("height") == "10%"
        tab.keyboard.press("Escape")

        tab.get_by_role("button", name="File").click()
        tab.fill("#variant-name", "one_more_dies")
        tab.locator("dialog[open]").get_by_role("button", name="Save", exact=True).click()
        wait_until(tab, "page.info.variants.includes('one_more_dies')")
        assert wrong == []
    assert len(sim.run(server.file, variants=["one_more_dies"], replications=1).runs[0].faults) == 2


@pytest.mark.skipif(not AXE.exists(), reason="needs axe-core: make browser installs it")
def test_the_page_is_accessible(browser: Browser, address: str) -> None:
    """axe-core finds nothing in either colour scheme, with the question, canvas, evidence, editor and a request."""

    def check_both_schemes(tab: Page, within: str = "html") -> None:
        tab.emulate_media(color_scheme="dark")
        check_access(tab, within, only="color-contrast")  # nothing else differs
        tab.emulate_media(color_scheme="light")
        check_access(tab, within)

    with opened(address, (1024, 768), motion=False, browser=browser) as (tab, wrong):
        tab.wait_for_selector("dialog[open]")
        check_both_schemes(tab)
        tab.keyboard.press("Escape")
        wait_for_runs(tab, 1)
        tab.click("[data-id='services.shop']")
        tab.get_by_role("button", name="Evidence").click()
        check_both_schemes(tab)
        tab.click("button:text-is('YAML')")
        tab.get_by_label("The scenario as YAML").press("Control+a")
        tab.keyboard.insert_text("scenario: [")
        tab.wait_for_selector("#problems button")
        check_both_schemes(tab, "#editor, .banners")
        tab.click("button:text-is('Charts')")
        tab.keyboard.press("Escape")
        assert tab.is_hidden("#evidence")
        tab.evaluate("page.openTrace(9, true)")
        tab.wait_for_selector("#trace:not([hidden]) tbody tr")
        check_both_schemes(tab, "#picture")
        assert wrong == []


def test_a_report_opens_from_the_disk(browser: Browser, tmp_path: Path) -> None:
    report = tmp_path / "shop.html"
    storefront = Path(__file__).with_name("storefront.yaml")
    write_report(str(storefront), "--over", "run.load=40%..100%:7", "--replications", "1", "--out", str(report))
    with opened(report.as_uri(), motion=False, browser=browser) as (tab, wrong):
        wait_for_runs(tab, 1)
        at_first = share(tab)
        tab.locator("#controls input[type=range]").first.focus()
        tab.keyboard.press("Home")
        assert share(tab) > at_first
        assert tab.get_by_role("heading", name="What is simplified").count() == 1
        assert wrong == []
