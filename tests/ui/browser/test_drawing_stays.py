"""Parts stay where they are dropped, and a comparison shows what Keep changes would write."""

import os

import pytest

pytest.importorskip("playwright", reason="needs Playwright: pip install playwright")

from tests.ui.browser.canvas import Canvas
from tests.ui.browser.tab import chromium, opened, wait_until

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(chromium() is None, reason="needs Chromium: apt-get install chromium"),
    pytest.mark.parametrize("size", [(1366, 800), (390, 844)], ids=["laptop", "phone"]),
]
WIDE = """\
run: {duration: 20s, warmup: 2s, replications: 5}
traffic: {users: {to: web, arrivals: poisson(100/s), timeout: 1s}}
services:
  web: {instances: 1, steps: [{cpu: 5ms}, {call: api}]}
  api: {cpu: 1ms}
failures: {web-1 crashes: {at: 8s, crash: web-1, for: 5s}}
play: {services.web.instances: 1..8}
x-canvas: {traffic.users: [-160, 10], services.web: [300, -100], services.api: [590, 300]}
"""
GRID_PX = 10


def keep_screenshot(tab, name):
    if folder := os.environ.get("DSIM_SCREENSHOTS"):
        tab.screenshot(path=f"{folder}/{name}-{tab.viewport_size['width']}.png")


def assert_cards_are_in_view(tab):
    for board in tab.locator(".board .react-flow").all():
        view = board.bounding_box()
        for card in (one.bounding_box() for one in board.locator(".react-flow__node").all()):
            for start, length in (("x", "width"), ("y", "height")):
                assert view[start] <= card[start] <= view[start] + view[length] - card[length]


def test_the_first_parts_stay_where_they_are_dropped(browser, server, size):
    server.show(WIDE)
    with opened(server.address, size, motion=False, browser=browser) as (tab, _):
        canvas, is_phone = Canvas(tab), size[0] < size[1]
        canvas.text()
        canvas.click("New drawing")
        view, places = tab.locator("#selected").bounding_box(), {"traffic.users": 100, "services.balancer": 330}
        for key, x in places.items():
            if is_phone:  # its palette is on another screen than the canvas
                canvas.click(f"Add {key.split('.')[1]}")
            else:
                canvas.drop(key.split(".")[1], x, 130)
        wait_until(tab, "page.isAnswered && page.last?.runs === 5 && !draft.isBlank")
        keep_screenshot(tab, "dropped")
        assert_cards_are_in_view(tab)
        for key, x in places.items() if not is_phone else ():  # a phone stacks the cards by itself
            card = canvas.item(key).bounding_box()
            centre = card["x"] + card["width"] / 2, card["y"] + card["height"] / 2
            assert centre == pytest.approx((view["x"] + x, view["y"] + 130), abs=GRID_PX)


def test_a_slider_previews_the_comparison_that_is_kept(browser, server, size):
    def comparison():
        wait_until(tab, "page.isAnswered && page.last.runs === 5 && page.last.changed && page.before?.runs === 5")
        return [tab.inner_text("#change .chip"), *tab.evaluate("[page.before.answer.text, page.last.answer.text]")]

    server.show(WIDE)
    with opened(server.address, size, motion=False, browser=browser) as (tab, _):
        canvas = Canvas(tab)
        canvas.text()
        canvas.click("Duplicate as a variant")
        tab.locator("[data-key='services.web.instances'] input").fill("2")
        previewed = comparison()
        keep_screenshot(tab, "previewed")
        assert previewed[0] == "better"
        assert_cards_are_in_view(tab)
        tab.get_by_label("Scope of edits").select_option("true")
        assert comparison()[0] == "equal"
        tab.get_by_label("Scope of edits").select_option("false")
        canvas.click("Keep changes")
        wait_until(tab, "!draft.isBusy && !Object.keys(page.state.set).length")
        assert comparison() == previewed
