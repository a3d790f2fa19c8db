"""Drawing a system on the canvas, in a real browser."""

import json
import re
from collections.abc import Iterator
from pathlib import Path

import pytest

pytest.importorskip("playwright", reason="needs Playwright: pip install playwright")

from playwright.sync_api import Browser
from typer.testing import CliRunner

import sim
from sim.scenario import Scenario, load_text
from sim.ui.cli import app
from sim.ui.page.content.structure import build_structure
from sim.ui.page.editing.canvas import Gesture, draw
from tests.ui.browser.canvas import Canvas
from tests.ui.browser.tab import Server, chromium, opened, try_changes, wait_for_runs, wait_until

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(chromium() is None, reason="needs Chromium: apt-get install chromium"),
]
AWKWARD = (Path(__file__).parents[1] / "page" / "awkward.yaml").read_text("utf-8").replace("\n", "\r\n")
RANDOM_GESTURES = Path(__file__).with_name("random_gestures.js").read_text("utf-8")
SHARD = re.compile(r"-s\d+\b")
"""The shards of a part share its card."""
OPEN_EACH = """async (replies) => {
  const { draw } = page.source;
  const labels = (selector) => [...document.querySelectorAll(selector)].map((item) => item.ariaLabel);
  const shown = [];
  document.body.style.opacity = 0; // laid out, but not painted
  for (const reply of JSON.parse(replies)) {
    page.source.draw = async () => ({ ...reply, needs_files: true }); // so it is not simulated
    await draft.setText(reply.text);
    const arrows = gestures.graphOf(draft.design()).connections.length;
    let frames = 0;
    do await new Promise(requestAnimationFrame);
    while (labels(".react-flow__edge").length !== arrows && frames++ < 100);
    shown.push([await draft.settled(), labels(".react-flow__node"), labels(".react-flow__edge"), draft.variant]);
  }
  page.source.draw = draw;
  document.body.style.opacity = 1;
  return shown;
}"""


@pytest.fixture
def canvas(browser: Browser, server: Server) -> Iterator[Canvas]:
    """Open a new tab, because tests leave panels, links and undo steps behind."""
    server.show(AWKWARD)
    with opened(server.address, motion=False, browser=browser) as (tab, _):
        canvas = Canvas(tab)
        assert canvas.text() == AWKWARD
        yield canvas


def test_random_gestures_keep_the_scenario_valid_and_undo_restores_the_bytes(canvas: Canvas) -> None:
    found = canvas.tab.evaluate(RANDOM_GESTURES, [7, 30])
    assert len(found["made"]) >= 18, found["refused"]
    for text in found["made"]:
        load_text(text, "drawn.yaml")
        assert text.count("\n") == text.count("\r\n") and text.endswith("# the end\r\n")
    assert found["undone"] == [*found["made"][-2::-1], AWKWARD]
    assert found["redone"] == found["made"]


def test_every_bundled_scenario_is_drawn_and_keeps_its_bytes(canvas: Canvas, bundled: dict[Path, Scenario]) -> None:
    """The replies are made here, since the server would load each file again. tests/ui/page saves each of them."""
    replies = [draw(scenario, None, "", Gesture()) for scenario in bundled.values()]
    shown = canvas.tab.evaluate(OPEN_EACH, json.dumps(replies))
    assert len(shown) > 50
    for (file, scenario), (text, cards, arrows, variant) in zip(bundled.items(), shown, strict=True):
        system = build_structure(scenario.resolve(variant)).to_dict()
        assert text.encode() == file.read_bytes()
        form = scenario.forms[variant]
        parts = {SHARD.sub("", name) for name in (*form.services, *form.stores, *form.traffic)}
        assert parts <= {card.split()[1] for card in cards}, file
        # A service's own outbox has no arrow.
        calls = [call for call in system["calls"] if not call["name"].endswith(f"→ {call['from']}.relay")]
        assert {SHARD.sub("", f"{call['from']} → {call['to']}") for call in calls} <= set(arrows), file


def test_the_keyboard_adds_connects_moves_saves_and_undoes(canvas: Canvas, server: Server) -> None:
    keyboard = canvas.tab.keyboard
    canvas.button("Add queue").press("Enter")
    canvas.item("services.web").press("Enter")
    canvas.button("Connect to").press("Enter")
    keyboard.type("qu\n")
    assert "        - {publish: queue.jobs}\r\n" in canvas.text()
    canvas.item("services.web").press("ArrowDown")
    assert "services.web: [" in canvas.text()
    canvas.item("services.twin").press("Delete")
    assert "twin" not in canvas.text()
    keyboard.press("Control+s")
    assert canvas.text().encode() == server.file.read_bytes() != AWKWARD.encode()
    for key in ["Control+z"] * 4 + ["Control+s"]:
        keyboard.press(key)
    assert canvas.text().encode() == server.file.read_bytes() == AWKWARD.encode()


def test_typing_updates_the_canvas_with_errors_and_completion(canvas: Canvas) -> None:
    tab = canvas.tab
    canvas.click("YAML")
    editor = tab.locator(".cm-content")

    def replace_text(text: str, key: str) -> None:
        editor.press("Control+a")
        tab.keyboard.insert_text(text)
        tab.keyboard.press(key)

    text = "scenario: s\nservices: {typed: {cpu: 1ms}}\ntraffic: {users: {to: typed, arrivals: poisson(9/s)}}"
    replace_text(text.replace("1ms", "soon"), "End")
    assert tab.inner_text(".cm-line:has(.cm-lintRange-error)") == "services: {typed: {cpu: soon}}"
    assert canvas.item("traffic.users>services.typed").count() == 1
    for typed, offered in [
        ("services:\n  api:\n    insta", "instances"),
        ("traffic: {users: {to: api, arri", "arrivals"),
        ("services:\n  api:\n    steps:\n    - publ", "publish"),
        ("defaults:\n  calls: {balance: round_", "round_robin"),
    ]:
        replace_text(typed, "Control+Space")
        tab.click(f".cm-completionLabel:has-text('{offered}')")
        assert offered in editor.inner_text()
    editor.press(".")  # the page's shortcuts do not apply in the editor
    assert "round_robin." in editor.inner_text() and tab.evaluate("page.inside.stepped") is None
    replace_text(text, "Control+Enter")
    wait_until(tab, "page.structure.columns[0].name === 'typed'")
    canvas.click("Revert all edits")
    assert canvas.text() == AWKWARD and "# the entry point" in editor.inner_text()
    editor.press("Escape")


def test_a_system_is_drawn_compared_and_fixed_without_yaml(canvas: Canvas, tmp_path: Path) -> None:
    tab, file = canvas.tab, tmp_path / "design.yaml"
    canvas.click("New drawing")
    canvas.draw_shop()
    wait_until(tab, "page.isAnswered && page.last.runs === 5 && page.last.changed && page.before?.runs === 5")
    tab.locator(".caption", has_text=tab.evaluate("page.before.answer.text")).wait_for()
    assert tab.inner_text("#change .chip") == "better" and tab.locator(".board").count() == 2
    with tab.expect_download() as download:
        canvas.click("Download")
    download.value.save_as(file)
    assert canvas.gestures <= 25

    figures = re.findall(r"availability ([\d.]+) %", " ".join(tab.locator(".caption").all_inner_texts()))
    printed = CliRunner().invoke(app, ["compare", str(file), "--workers", "1"]).output
    assert "availability rises from {} % to {} %".format(*figures) in printed

    try_changes(tab)
    canvas.click("Apply fix")
    assert "retry: {attempts: 3, server: untried}" in canvas.text()
    wait_until(tab, "page.last.answer.text.startsWith('Availability 100 %')")


def test_a_challenge_is_solved_in_a_form_that_refuses_a_wrong_value(canvas: Canvas) -> None:
    start = sim.challenge("slow-server").load_scenario().text
    canvas.tab.evaluate("(text) => draft.startNew(text)", start)
    canvas.click(canvas.item("traffic.users"))
    canvas.enter("timeout", "soon")
    assert "must be a time" in canvas.tab.inner_text(".refusal") and canvas.text() == start
    canvas.click("Discard")
    canvas.enter("balance", "power_of_two")
    assert canvas.text() == start.replace("round_robin", "power_of_two") != start


def test_names_in_a_link_stay_text_and_its_positions_are_kept(canvas: Canvas) -> None:
    tab, markup = canvas.tab, "<img src=x onerror=alert(1)>"
    scenario = {
        "title": markup,
        "run": {"duration": "4s", "warmup": "1s", "replications": 1},
        "services": {"__proto__": {"cpu": "1ms"}},
        "traffic": {"constructor": {"to": "__proto__", "arrivals": "poisson(9/s)"}},
        "failures": {markup: {"at": "2s", "loss": "1%"}},
        "x-canvas": {f"zones.{markup}": [0, 200, 300, 100], "traffic.constructor": markup},
    }
    tab.evaluate("(text) => draft.startNew(text)", json.dumps(scenario))
    canvas.drag(canvas.item("services.__proto__"), "#selected", 700, 60)
    wait_for_runs(tab, 1)
    position = canvas.item("services.__proto__").evaluate("(card) => card.style.transform")
    canvas.click("Share")
    link = tab.input_value("dialog[open] [aria-label='The link']")
    tab.goto("about:blank")
    tab.goto(link)
    canvas.click(canvas.item("services.__proto__"))
    canvas.enter("cores", "3")
    assert "cores: 3" in canvas.text() and tab.evaluate("({}).cores") is None
    assert canvas.item("services.__proto__").evaluate("(card) => card.style.transform") == position
    assert all(markup in tab.inner_text(place) for place in ("h1", ".fault-bar", ".zone-name"))
    assert tab.locator("img").count() == canvas.button("Save").count() == 0
