"""The comparison on the screen is the one in the file, also after Undo, Redo and a reload."""

from collections.abc import Iterator

import pytest

pytest.importorskip("playwright", reason="needs Playwright: pip install playwright")

from playwright.sync_api import Browser

from sim.scenario import load_text
from tests.ui.browser.canvas import Canvas
from tests.ui.browser.tab import Server, chromium, opened, wait_for_runs, wait_until

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(chromium() is None, reason="needs Chromium: apt-get install chromium"),
]
ONE = """\
run: {duration: 4s, warmup: 1s, replications: 1}
services: {api: {instances: 2, cpu: 1ms}}
traffic: {users: {to: api, arrivals: poisson(9/s)}}
play: {services.api.instances: [1, 2, 3, 8]}
"""
TWO = ONE + "variants: {small: {}, large: {services: {api: {instances: 3}}}}\n"


@pytest.fixture
def canvas(browser: Browser, server: Server, text: str) -> Iterator[Canvas]:
    server.show(text)
    with opened(server.address, motion=False, browser=browser) as (tab, _):
        tab.on("dialog", lambda dialog: dialog.accept())
        wait_for_runs(tab, 1)
        yield Canvas(tab)


def assert_compared(canvas: Canvas, reference: str, variant: str) -> None:
    canvas.text()
    wait_until(canvas.tab, "page.isAnswered && !draft.isBusy")
    assert canvas.tab.locator(".caption b").all_inner_texts() == [reference, variant]
    assert canvas.tab.evaluate("[page.reference, page.state.variant]") == [reference, variant]


@pytest.mark.parametrize("text", [TWO], ids=["two"])
@pytest.mark.parametrize("scope, instances", [("Edit all variants", [8, 8]), ("Edit this variant", [8, 3])])
def test_a_slider_keeps_its_scope_when_another_variant_is_selected(
    canvas: Canvas, scope: str, instances: list[int]
) -> None:
    tab = canvas.tab
    tab.get_by_label("Scope of edits").select_option(label=scope)
    tab.get_by_label("Compare side by side").select_option("large")
    tab.locator("[data-key='services.api.instances'] :is(input, select)").press("End")
    tab.locator(".variants button", has_text="large").click()
    wait_until(tab, "page.state.variant === 'large'")
    assert_compared(canvas, "small", "large")
    assert tab.get_by_label("Scope of edits").locator(":checked").inner_text() == scope
    shown = tab.evaluate("""() => Promise.all([page.stateOfOther("small"), page.state].map(
      async (state) => (await page.source.structure(state)).cells.flatMap((cell) => cell.instances).length))""")
    with tab.expect_download() as download:
        canvas.click("Download")
    models = load_text(download.value.path().read_text("utf-8"), "design.yaml").models.values()
    assert [len(model.services[0].instances) for model in models] == shown == instances


@pytest.mark.parametrize("text", [ONE], ids=["one"])
def test_redo_and_a_reload_restore_the_comparison(canvas: Canvas) -> None:
    canvas.click("Duplicate as a variant")
    canvas.click(canvas.item("services.api"))
    canvas.enter("instances", "3")
    edited = canvas.text()
    for button in ["Undo"] * 2:
        canvas.click(button)
    assert canvas.text() == ONE and not canvas.tab.locator(".caption").count()
    for button in ["Redo"] * 2:
        canvas.click(button)
    assert_compared(canvas, "baseline", "variant")
    for _ in ("unsaved", "saved"):
        canvas.tab.reload()
        assert canvas.text() == edited
        wait_until(canvas.tab, "page.reference")
        assert_compared(canvas, "baseline", "variant")
        assert canvas.tab.get_by_label("Scope of edits").input_value() == "false"
        canvas.click("Save")
