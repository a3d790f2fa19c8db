"""The home page, a lesson and a coding lab of a site."""

import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

pytest.importorskip("playwright", reason="needs Playwright: pip install playwright")

from playwright.sync_api import Browser, Page

import sim
from sim.scenario.links import pack_link
from sim.search.challenges.definition import bundled_files
from sim.ui.site.lesson import BUNDLED
from tests.search.challenges.solutions import lab_solution
from tests.ui.browser.site import check_layout, open_cards, press, served
from tests.ui.browser.tab import check_access, chromium, opened, wait_until

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(not (chromium() and shutil.which("npm")), reason="needs Chromium and npm"),
]
MARKUP = "<img src=x onerror=alert(1)>"
PROTOCOLS = [f"watch-{name}" for name in ("raft", "gossip", "lease", "registry", "quorum", "commit")]
REQUESTS: list[str] = []
"""The paths that the site's own server was asked for."""
DOWNLOAD = """import js
request = js.XMLHttpRequest.new()
request.open("GET", "ADDRESS", False)
js.Reflect.apply(js.WorkerGlobalScope.prototype.fetch, js.self, js.Array.of("ADDRESS")).catch(lambda error: None)
js.WebSocket.new("ADDRESS".replace("http", "ws"))
print("origin", js.origin)
request.send()
"""


@pytest.fixture(scope="module")
def address(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    lesson = tmp_path_factory.mktemp("lecturer") / "election.md"
    lesson.write_text(BUNDLED["raft"].read_text("utf-8").replace("etcd-1 is the", f"{MARKUP} is the"), "utf-8")
    shutil.copy(BUNDLED["raft"].with_name("raft-failover.yaml"), lesson.parent)
    folder = lesson.with_name("course")
    subprocess.run(
        [sys.executable, "-m", "sim", "site", folder, lesson, "unique-ids", "overselling", *PROTOCOLS], check=True
    )
    with served(folder, REQUESTS) as served_at:
        yield served_at


def test_the_home_page_runs_and_breaks_without_the_simulator(address: str, browser: Browser) -> None:
    with opened(address, browser=browser) as (tab, _):
        wait_until(tab, "page.clock.time_s > 8")
        assert tab.inner_text("#outcome .failed") == "0 % failed"
        press(tab, "crash a server")
        wait_until(tab, "parseInt(document.querySelector('#outcome .failed').textContent) > 20")
        press(tab, "Pause")
        check_access(tab)
        check_layout(tab)
        tab.fill("[type=search]", "Elections")
        assert tab.locator(".gallery li:visible svg + a").all_text_contents() == [
            "A Raft election",
            "Watch a Raft election",
        ]
        assert not tab.workers


def test_each_protocol_is_one_click_from_the_home_page(address: str, browser: Browser) -> None:
    with opened(address, motion=False, browser=browser) as (tab, _):
        shown = [name for name in open_cards(tab, "#protocols a") if tab.wait_for_selector(".react-flow.detailed")]
        assert sorted(shown) == sorted(PROTOCOLS)


def test_a_lesson_waits_for_each_prediction(address: str, browser: Browser) -> None:
    with opened(address, motion=False, browser=browser) as (tab, _):
        tab.click("text=Start a lesson")
        assert MARKUP in tab.inner_text("article") and not tab.locator("img").count()
        assert tab.wait_for_selector(".time-series .future")
        assert not any(word in tab.text_content(".time-series") for word in ("crashes", "cannot write"))
        press(tab, "Next")
        assert (
            tab.is_hidden(".time-series") and tab.is_hidden("#guide .note") and tab.evaluate("page.clock.time_s") == 4.9
        )
        press(tab, "A follower commits them")
        assert "Not quite" in tab.inner_text("#guide .note") and tab.evaluate("page.clock.time_s") == 5.85
        check_access(tab)
        press(tab, "5")
        press(tab, "No, writes stop")
        check_layout(tab)
        press(tab, "8")
        tab.wait_for_selector("#skipped")
        while tab.locator("#skipped").count():
            tab.click("#skipped button")
            tab.click(".answers button:enabled")
            press(tab, "8")
            tab.wait_for_selector("text=Finish")
        tab.click("text=Finish")
        assert "1 of 1 done" in tab.inner_text("#lessons header .progress")


def write_code(tab: Page, code: str) -> None:
    tab.click(".cm-content")
    tab.keyboard.press("ControlOrMeta+a")
    tab.keyboard.insert_text(code)


def test_a_lab_runs_only_on_request_and_is_regraded_alike(address: str, browser: Browser, tmp_path: Path) -> None:
    endless = "import js; js.hasRun = True; js.console.log('looping'); any(iter(int, 1))"
    lab = {
        "name": "unique-ids.yaml",
        "text": bundled_files()["unique-ids"].read_text("utf-8"),
        "changes": [],
        "id": "",
    }
    content = {"challenge": lab | {"text": lab["text"].replace("import sim", endless)}, "file": lab | {"text": endless}}
    packed = pack_link(content | {"state": {"variant": "", "set": {}, "acts": []}, "at_s": 0})
    with opened(f"{address}play.html#link={packed}", motion=False, browser=browser) as (tab, wrong):
        assert endless in tab.inner_text(".cm-content") and not tab.workers[-1].evaluate("self.hasRun")
        with tab.expect_console_message(lambda message: message.text == "looping"):
            press(tab, "Run")
        with tab.workers[-1].expect_event("close"):
            press(tab, "Stop")
        assert "Stopped" in tab.inner_text("#problem") and not wrong

        write_code(tab, DOWNLOAD.replace("ADDRESS", f"{address}from-the-lab"))
        press(tab, "Run")
        assert "NetworkError" in tab.inner_text("#problem:has-text('.py:7')") and "null" in tab.inner_text("#output")

        write_code(tab, "broken(")
        tab.keyboard.type("self.pe")
        assert "peers" in tab.inner_text(".cm-tooltip-autocomplete")
        press(tab, "Grade")
        assert tab.inner_text("#problem:has-text('not valid Python')") and tab.is_visible("#grade .hand-in a")

        write_code(tab, lab_solution("unique-ids").replace('self.disk["starts"], ', ""))
        press(tab, "Grade")
        press(tab, "Replay")
        assert "duplicate ids" in tab.inner_text("#goals .failed") and "crashes" in tab.inner_text("#grade pre")
        assert tab.wait_for_selector(".space-time .entry.is-failure:has-text('violation: returns')")
        check_access(tab, "#guide")
        check_layout(tab)
        press(tab, "Drawing")
        assert "violation" in str(tab.text_content(".message-label.is-failure"))
        write_code(tab, lab_solution("unique-ids"))
        press(tab, "Grade")
        tab.wait_for_selector("#grade h2.passed")
        with tab.expect_download() as download:
            tab.click("#grade a")
        download.value.save_as(tmp_path / "mine.py")
        assert (tmp_path / "mine.py").read_text("utf-8") == lab_solution("unique-ids")
        grade = sim.challenge("unique-ids").grade(tab.input_value("#grade input"), run_code=True)
        assert grade.is_passed and [t.measured for t in grade.tests] == tab.locator("#grade small").all_inner_texts()
        check_layout(tab)
        assert REQUESTS and not [path for path in REQUESTS if "from-the-lab" in path]
        wrong[:] = [message for message in wrong if "from-the-lab" not in message]


def test_a_python_example_runs_after_a_click(address: str, browser: Browser) -> None:
    with opened(address, motion=False, browser=browser) as (tab, wrong):
        tab.goto(f"{address}play.html?open=overselling")
        assert "class DecrementStock" in tab.inner_text(".example pre") and not tab.evaluate("Boolean(window.page)")
        press(tab, "Run this code")
        wait_until(tab, "window.page?.isAnswered")
        assert not wrong
