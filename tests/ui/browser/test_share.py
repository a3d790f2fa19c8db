"""A storefront whose `recommend` is too slow: a user finds the cause, tries a fix, and shares both."""

import io
import json
from collections.abc import Iterator
from pathlib import Path
from xml.etree import ElementTree

import pytest

pytest.importorskip("playwright", reason="needs Playwright: pip install playwright")

import numpy as np
from matplotlib.image import imread
from playwright.sync_api import Browser, Locator, Page

from sim.scenario import load
from sim.ui.page.editing.link import read_link
from tests.ui.browser.tab import (
    Server,
    check_access,
    chromium,
    opened,
    played,
    try_changes,
    wait_for_runs,
    wait_until,
    write_report,
)

pytestmark = pytest.mark.skipif(chromium() is None, reason="needs Chromium: apt-get install chromium")
STOREFRONT = Path(__file__).with_name("storefront.yaml")
CAUSE = "failed requests waited 300 ms in the queue of recommend until a timeout"
THREADS = "services.recommend.concurrency.threads.workers"
PHONE = {"width": 390, "height": 844}
IS_WHOLE = """(part) => {
  const at = part.getBoundingClientRect();
  return at.right <= innerWidth && at.bottom <= innerHeight && part.scrollHeight <= part.clientHeight;
}"""


@pytest.fixture
def address(request: pytest.FixtureRequest, server: Server) -> Iterator[str]:
    """Restore the shared server's file, which some tests change. That server remembers its reruns, so a test that must
    start without them asks for a new one."""
    if getattr(request, "param", "shared") == "new":
        with played(STOREFRONT) as own:
            yield own
    else:
        server.show(STOREFRONT.read_text("utf-8"))
        yield server.address


@pytest.fixture
def tab(browser: Browser, address: str) -> Iterator[Page]:
    """Open a new tab with an empty profile."""
    with opened(f"{address}#answer", (1280, 720), motion=False, browser=browser) as (page, _):
        wait_for_runs(page, 3)
        page.wait_for_selector(".opener")
        yield page


def press(tab: Page, name: str) -> None:
    """Press a button with the keyboard. It must take the focus, and be in the tab order."""
    matches = tab.locator(f"button:text-is('{name}'), button[aria-label='{name}']")  # a search by role is slow
    button = matches.locator("visible=true")
    assert button.evaluate("(button) => (button.focus(), button === document.activeElement && button.tabIndex === 0)")
    tab.keyboard.press("Enter")


def link_of(tab: Page) -> str:
    tab.context.grant_permissions(["clipboard-read", "clipboard-write"])
    press(tab, "Share")
    press(tab, "Copy link")
    tab.get_by_text("Link copied.").wait_for()
    return str(tab.evaluate("navigator.clipboard.readText()"))


def saved(tab: Page, kind: str) -> bytes:
    with tab.expect_download() as download:
        press(tab, f"Save image as {kind}")
    assert download.value.suggested_filename == f"storefront.{kind.lower()}"
    return Path(download.value.path()).read_bytes()


def visit(tab: Page, address: str) -> Locator:
    """Returns the notices."""
    tab.goto("about:blank")
    tab.goto(address)
    wait_for_runs(tab, 3)
    return tab.locator("#notices")


def height(tab: Page, part: str) -> float:
    return float(tab.locator(part).evaluate("(part) => part.offsetHeight"))


@pytest.mark.slow
@pytest.mark.parametrize(
    "address, is_phone", [("new", False), ("new", True)], indirect=["address"], ids=["False", "True"]
)
def test_the_cause_is_shown_announced_and_exported(tab: Page, is_phone: bool) -> None:
    if is_phone:
        tab.set_viewport_size(PHONE)
    assert "rerun" not in tab.inner_text("#cause").lower() and not tab.locator("#selected .culprit").count()
    try_changes(tab)
    tab.locator("#answer [role=status]", has_text=CAUSE).filter(has_text=f"Rerun with {THREADS}: 2 → 8").wait_for(
        state="attached"
    )
    assert CAUSE in tab.inner_text("#cause") and tab.locator("#cause").evaluate(IS_WHOLE)
    assert "recommend" in (tab.locator("#selected .culprit").text_content() or "")
    assert tab.evaluate("document.documentElement.scrollWidth <= innerWidth")
    assert "#link=" in link_of(tab)
    check_access(tab)

    picture = ElementTree.fromstring(saved(tab, "SVG"))
    words = " ".join(part.text or "" for part in picture.iter() if part.tag.endswith(("text", "tspan")))
    for wanted in (
        "Which service makes the storefront slow?",
        CAUSE,
        "still failing at the end",
        "payment",
        "Requests",
    ):
        assert wanted in words
    assert "cause" in [part.text for part in picture.iter()]  # the mark
    assert not any({"class", "style"} & set(part.attrib) for part in picture.iter())
    if is_phone:
        return  # the PNG is only a rendering of the SVG
    pixels = imread(io.BytesIO(saved(tab, "PNG")))
    assert pixels.shape[:2] == (2 * int(picture.attrib["height"]), 2560)
    failed = np.abs(pixels[..., :3] * 255 - (0xD1, 0x48, 0x0F)).max(axis=2) < 4
    assert failed.sum() > 10_000  # the area of failed requests has its colour; the key alone has some hundred pixels


@pytest.mark.slow
def test_an_added_slider_fixes_the_problem_and_the_link_shows_it(tab: Page, address: str) -> None:
    press(tab, "Charts")
    before = tab.locator(".drawing").bounding_box()["y"]
    press(tab, "Add a slider")
    tab.get_by_label("Find a numeric setting:").wait_for()
    check_access(tab, "dialog[open]")
    tab.keyboard.type("threads recommend\n")
    tab.locator(f"[data-key='{THREADS}'] input:focus").wait_for()
    tab.keyboard.press("End")
    wait_for_runs(tab, 3)
    assert "Threads of recommend: 2 → 8" in tab.inner_text("#change") and CAUSE not in tab.inner_text("#cause")
    assert tab.locator(".drawing").bounding_box()["y"] == before

    tab.evaluate(
        "page.change('', (state) => state.acts.push({ do: 'crash', target: 'web-host-1', at_s: 5, for_s: 2 }))"
    )
    wait_for_runs(tab, 3)
    tab.evaluate("page.seek(6)")
    shown = "[page.state, page.clock.time_s, page.last.answer, page.structure.knobs[0].key]"
    sent, link = tab.evaluate(shown), link_of(tab)
    tab.evaluate("localStorage.clear(); sessionStorage.clear()")
    visit(tab, link)
    wait_until(tab, "page.clock.time_s === 6")  # the last step; the file's own answer may come before it
    wait_for_runs(tab, 3)
    assert tab.evaluate(shown) == sent
    assert "This link is damaged" in visit(tab, link[:-30]).inner_text()


def test_a_link_of_earlier_releases_shows_their_numbers(browser: Browser, address: str) -> None:
    """The pages of 6d931c04 and 54cff5c2 both wrote this link, with `--set`, a variant, a slider and a fault."""
    released = json.loads((Path(__file__).parents[2] / "compatibility/released-link.json").read_text("utf-8"))
    assert read_link(released["link"])[0].changes == ("run.seed=7",)
    with opened(address + released["link"], motion=False, browser=browser) as (tab, _):
        wait_until(tab, "page.clock.time_s === 6")
        wait_for_runs(tab, 2)
        state, figure, series = tab.evaluate("[page.state, page.last.answer.text, page.last.course]")
    assert (state, released["figure"], figure) == (released["state"], "96 % answered", "4.2 % of the requests fail")
    # From the crash on, the results are corrected: these releases did not send a request to a dead host again.
    crash_s = released["state"]["acts"][0]["at_s"]
    assert all(series[name][:crash_s] == values[:crash_s] for name, values in released["series"].items())
    assert series["offered"] == released["series"]["offered"]


@pytest.mark.slow
def test_a_link_opens_in_a_dsim_with_another_file_and_in_a_report(tab: Page, server: Server, tmp_path: Path) -> None:
    file, report = server.file, tmp_path / "shop.html"
    write_report(str(file), "--over", "run.load=[50%, 100%]", "--out", str(report))
    links = {}
    for load_ in ("50%", "70%"):
        tab.evaluate("(load) => page.change(load, ({ set }) => (set['run.load'] = load))", load_)
        wait_for_runs(tab, 3)
        links[load_] = (link_of(tab), tab.inner_text("#main-figure"))
        tab.keyboard.press("Escape")
    link, answer = links["50%"]

    assert visit(tab, f"{report.as_uri()}#{link.partition('#')[2]}").inner_text() == ""
    assert tab.inner_text("#main-figure") == answer
    notices = visit(tab, f"{report.as_uri()}#{links['70%'][0].partition('#')[2]}")
    assert "This report does not include part of the link: Shoppers at 77/s" in notices.inner_text()
    assert "recommend: timed out (waiting for a worker)" in tab.inner_text("#cause")
    check_access(tab)

    with played(link) as elsewhere:
        with_link = tab.context.browser.new_page(reduced_motion="reduce")
        with_link.goto(f"{elsewhere}#{link.partition('#')[2]}")
        wait_until(with_link, "window.page?.state?.set['run.load'] === '50%'")
        wait_for_runs(with_link, 3)
        assert with_link.inner_text("#main-figure") == answer
        with_link.close()

    other = "{scenario: other, services: {api: {cpu: 1ms}}, traffic: {users: {to: api, arrivals: poisson(9/s)}}}"
    server.show(other)
    tab.goto(link.partition("#")[0] + "#answer")
    wait_for_runs(tab, 1)
    press(tab, "Share")
    for given in ("no link", link.replace("127.0.0.1", "somebody.example")):
        assert ("This is not a dsim link" in tab.inner_text("dialog[open]")) == (given != "no link")
        tab.get_by_label("Or open a link that somebody sent you:").fill(given)
        tab.keyboard.press("Enter")
    tab.locator("#notices", has_text="This is the scenario of a link").wait_for()
    wait_until(tab, "window.page?.state?.set['run.load'] === '50%'")
    wait_for_runs(tab, 3)
    assert (tab.inner_text("#main-figure"), tab.evaluate("page.can.save"), file.read_text("utf-8")) == (
        answer,
        False,
        other,
    )


@pytest.mark.slow
def test_tabs_keep_their_own_changes_and_the_evidence_leaves_the_curves_their_room(tab: Page, address: str) -> None:
    other = tab.context.new_page()
    visit(other, f"{address}#answer")
    for one, load_ in ((tab, "50%"), (other, "70%")):
        one.evaluate("(load) => page.change(load, ({ set }) => (set['run.load'] = load))", load_)
    other.close()
    tab.reload()
    wait_until(tab, "Boolean(window.page?.state?.set['run.load'])")
    assert tab.evaluate("page.state.set") == {"run.load": "50%"}

    wait_for_runs(tab, 3)
    press(tab, "Charts")
    press(tab, "Evidence")
    for size in ({"width": 1280, "height": 720}, {"width": 853, "height": 480}):  # the second is the first at 150 %
        tab.set_viewport_size(size)
        assert height(tab, "#charts") >= 300 and height(tab, "#evidence") >= 300


@pytest.mark.slow
def test_run_until_conclusive_can_be_stopped(tab: Page) -> None:
    """The question hangs, as that of a large system does."""
    tab.evaluate("page.change('', ({ set }) => Object.assign(set, { 'run.replications': '1', 'run.load': '60%' }))")
    wait_for_runs(tab, 1)
    tab.route("**/ask", lambda route: None if route.request.post_data_json["until_sure"] else route.continue_())
    press(tab, "Run until conclusive")
    with tab.expect_response(
        lambda response: response.url.endswith("/ask") and not response.request.post_data_json["until_sure"]
    ):
        press(tab, "Running … Stop")
    tab.get_by_role("button", name="Run until conclusive").wait_for()
    assert tab.evaluate("[page.isAddingRuns, page.last.runs]") == [False, 1]


@pytest.mark.slow
def test_run_until_conclusive_finishes_and_a_fault_is_saved_to_the_file(tab: Page, server: Server) -> None:
    tab.evaluate("page.change('', ({ set }) => Object.assign(set, { 'run.replications': '1', 'run.load': '50%' }))")
    wait_for_runs(tab, 1)
    press(tab, "Run until conclusive")
    tab.get_by_role("button", name="Conclusive after").wait_for()
    assert tab.evaluate("page.last.runs") >= 5 and tab.inner_text("#change .chip") == "better"

    tab.evaluate(
        "page.change('', (state) => state.acts.push({ do: 'crash', target: 'web-host-1', at_s: 5, for_s: 2 }))"
    )
    press(tab, "File")
    press(tab, "Write the faults into the file")
    wait_until(tab, "page.state.acts.length === 0")
    check_access(tab, "dialog[open]")
    assert [fault.cause for fault in load(server.file).resolve("baseline").faults] == ["web-host-1 dies"]


@pytest.mark.slow
def test_the_tab_key_passes_every_control(tab: Page) -> None:
    tab.evaluate("() => { window.reached = []; addEventListener('focusin', ({ target }) => reached.push(target)) }")
    for _ in range(90):
        tab.keyboard.press("Tab")
    names = tab.evaluate("reached.map((control) => control.ariaLabel ?? control.textContent)")
    assert {"Look inside web", "Next event", "File", "Share", "Evidence", "Play", "Add a slider"} <= set(names)
