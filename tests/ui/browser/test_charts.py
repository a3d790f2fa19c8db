"""Charts draw only what was measured, their labels are readable, and a saved image equals the page."""

from collections.abc import Iterator
from itertools import combinations
from pathlib import Path

import pytest

pytest.importorskip("playwright", reason="needs Playwright: pip install playwright")

from playwright.sync_api import Browser, Page

from tests.ui.browser.tab import Server, chromium, opened, wait_for_runs

pytestmark = pytest.mark.skipif(chromium() is None, reason="needs Chromium: apt-get install chromium")
SCENARIO = """
run: {duration: 12s, warmup: 0s, window: 1s, replications: 1}
stores: {jobs: {rabbitmq: {queues: {mail: {}}}}}
services:
  api: {steps: [{cpu: 0.2ms}, {publish: jobs.mail}]}
  mailer: {io: 5ms, consume: {jobs.mail: {}}}
  search: {cpu: 1ms}
traffic:
  users: {to: api, arrivals: constant(20/s), slo: {latency: 2s}}
  bots: {to: search, arrivals: constant(10/s), slo: {latency: 3s}}
failures: {crash: {at: 4s, crash: [mailer-1, search-1], for: 3s}}
"""


@pytest.fixture(scope="module")
def tab(browser: Browser, server: Server) -> Iterator[Page]:
    server.show(SCENARIO)
    with opened(f"{server.address}#at=5&open=search", (1280, 650), motion=False, browser=browser) as (tab, _):
        wait_for_runs(tab, 1)
        tab.locator("button:text-is('Charts')").click()
        for selector in (".design-charts svg", ".request-charts .note", ".tile.down"):
            tab.wait_for_selector(selector)
        yield tab


def saved_image(tab: Page, subject: str) -> Page:
    """Save an image, and return a new tab that shows it."""
    tab.get_by_role("button", name="Share").click()
    tab.get_by_label("What the image shows").select_option(subject)
    with tab.expect_download() as download:
        tab.get_by_role("button", name="Save image as SVG").click()
    tab.keyboard.press("Escape")
    image = tab.context.new_page()
    image.set_content(Path(download.value.path()).read_text("utf-8"))
    return image


def test_a_line_has_a_gap_where_nothing_was_measured(tab: Page) -> None:
    assert str(tab.get_attribute("[aria-label='Mean time until done, users'] .delay", "d")).count("M") == 2


def test_a_low_chart_has_a_scale(tab: Page) -> None:
    assert sum(text.isdigit() for text in tab.locator(".request-charts .tick").all_text_contents()) >= 2


@pytest.mark.parametrize("kind", ["note", "tick"])
def test_labels_do_not_overlap(tab: Page, kind: str) -> None:
    labels = tab.locator(f".request-charts .{kind}.end", has_text=" ")
    heights_em = labels.evaluate_all(
        "(all) => all.map((one) => one.getAttribute('y') / parseFloat(getComputedStyle(one).fontSize))"
    )
    assert heights_em and all(abs(first - second) >= 1 for first, second in combinations(heights_em, 2))


def test_a_saved_chart_explains_a_missing_line(tab: Page) -> None:
    assert "p99: too few" in str(saved_image(tab, "Latency").text_content("svg"))


@pytest.mark.slow
def test_a_saved_drawing_marks_crashed_instances(tab: Page) -> None:
    image = saved_image(tab, "Drawing")
    assert image.locator("polygon").count() == tab.locator("#selected polygon").count() + 1  # the cross of mailer-1
    assert image.locator("[spreadMethod=repeat] stop").count() == 4


@pytest.mark.slow
def test_a_saved_drawing_includes_arrows_beyond_the_cards(tab: Page) -> None:
    arc = "M0 0Q100 3000 200 0"
    arrow = tab.locator("#selected .react-flow__edge-path").first
    arrow.evaluate("(path, d) => path.parentNode.appendChild(path.cloneNode()).setAttribute('d', d)", arc)
    image = saved_image(tab, "Drawing")
    bottom = "(element) => element.getBoundingClientRect().bottom"
    assert image.locator(f"[d='{arc}']").evaluate(bottom) < image.locator("body > svg").evaluate(bottom)
