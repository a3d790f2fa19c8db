"""A site on a plain file server. `opened` fails a test whose page requests anything else.

Starting Pyodide takes seconds, so the tests share their visits.
"""

import json
import shutil
import subprocess
import sys
from collections.abc import Iterator
from contextlib import closing
from operator import itemgetter
from pathlib import Path
from typing import Any

import pytest
import yaml

pytest.importorskip("playwright", reason="needs Playwright: pip install playwright")

from playwright.sync_api import Browser, Page
from typer.testing import CliRunner

import sim
from sim.scenario.gallery import gallery_scenarios
from sim.search.challenges.definition import catalog_files
from sim.ui.cli import app
from sim.ui.site.content import _read_entry
from tests.kernel.digests import FOLDER
from tests.ui.browser.site import IS_LIVE, NO_WORKER, check_layout, first_answer, in_worker, measure_run, press, served
from tests.ui.browser.tab import check_access, chromium, opened, wait_until

pytestmark = pytest.mark.skipif(not (chromium() and shutil.which("npm")), reason="needs Chromium and npm")
MARKUP = "<img src=x onerror=alert(1)>"
SHARES = 32
IDLE = "run: {replications: 1}\nservices: {api: {cpu: 1ms}}\ntraffic: {users: {to: api, arrivals: poisson(1/s)}}"
HOLD_WORKER = """{
  const send = Worker.prototype.postMessage, held = [];
  Worker.prototype.postMessage = function (...message) { held.push(() => send.apply(this, message)) };
  window.releaseWorker = () => { Worker.prototype.postMessage = send; held.splice(0).forEach((post) => post()) };
}"""
SHOWN = itemgetter("answer", "lines", "course", "cells")


@pytest.fixture(scope="module")
def challenge(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return the file of a lecturer's own challenge."""
    file = tmp_path_factory.mktemp("lecturer") / "own.yaml"
    text = catalog_files()["slow-server"].read_text("utf-8").replace("warmup: 5s", "warmup: 5s, replications: 1")
    for start in ("title: ", "task: ", "question: ", "hints:\n  - "):
        text = text.replace(start, start + MARKUP)
    file.write_text(text.partition("  failures:")[0])
    return file


@pytest.fixture(scope="module")
def address(challenge: Path) -> Iterator[str]:
    # In its own process: other tests load plugins, which a site's stored results must not depend on.
    folder = challenge.with_name("course")
    subprocess.run([sys.executable, "-m", "sim", "site", folder, challenge, "quickstart"], check=True)
    with served(folder) as served_at:
        yield served_at


@pytest.fixture(scope="module")
def shared_tab(address: str, browser: Browser) -> Iterator[Page]:
    with opened(address, motion=False, browser=browser) as (page, _):
        page.context.route(lambda url: not url.startswith((address, "blob:")), lambda route: route.abort())
        page.add_init_script(HOLD_WORKER)
        check_access(page)
        yield page


def open_quickstart(tab: Page, address: str) -> None:
    """Open the quickstart as a new visitor. Its worker gets no request until the test calls `releaseWorker()`."""
    tab.goto(address)
    tab.evaluate("localStorage.clear(); sessionStorage.clear()")
    tab.click("[data-name=quickstart] a")
    tab.wait_for_url("**/play.html*")
    wait_until(tab, "page.last")


@pytest.fixture
def tab(shared_tab: Page, address: str) -> Page:
    """Return a tab whose worker is ready, and has simulated an almost idle system."""
    if "play.html" not in shared_tab.url:
        open_quickstart(shared_tab, address)
    shared_tab.evaluate("releaseWorker()")
    wait_until(shared_tab, f"{IS_LIVE} && window.draft")
    if shared_tab.evaluate("draft.settled()") != IDLE:
        if shared_tab.get_by_role("button", name="Show what happens").is_visible():
            press(shared_tab, "Show what happens")
        shared_tab.evaluate("(text) => draft.startNew(text)", IDLE)
    wait_until(shared_tab, "!draft.isBusy && page.isAnswered && page.last")
    return shared_tab


@pytest.fixture
def _discard_worker(tab: Page, address: str) -> Iterator[None]:
    """Leave the page after a test that makes its worker unfit for others."""
    yield
    tab.goto(address)


def opened_by(link: str, tab: Page) -> Any:
    """Return what a new tab asks its worker to open, without starting that worker."""
    with closing(tab.context.new_page()) as other:
        other.add_init_script(NO_WORKER)
        other.goto(link)
        other.wait_for_url("**/challenge.html*")
        wait_until(other, "window.sent")
        return json.loads(other.evaluate("sent"))


def next_simulated(tab: Page, condition: str) -> Any:
    tab.evaluate("window.simulated = null")
    tab.evaluate(
        f"void (window.unlisten = page.on('result', () => {{ if ({condition}) window.simulated ??= page.last }}))"
    )
    tab.evaluate("releaseWorker()")
    wait_until(tab, "window.simulated")
    return tab.evaluate("(unlisten(), simulated)")


@pytest.mark.slow
def test_the_native_result_is_shown_until_the_browser_has_simulated_the_same(shared_tab: Page, address: str) -> None:
    open_quickstart(tab := shared_tab, address)
    assert "stored result" in tab.text_content("#notices")
    assert SHOWN(tab.evaluate("page.last")) == SHOWN(next_simulated(tab, IS_LIVE))


@pytest.mark.slow
def test_the_lecturers_link_opens_the_challenge(shared_tab: Page, address: str, challenge: Path) -> None:
    link = CliRunner().invoke(app, ["challenge", "share", str(challenge), address]).output.strip()
    assert opened_by(link, shared_tab)["file"]["text"] == challenge.read_text("utf-8")


@pytest.mark.slow
def test_the_question_stands_beside_the_drawing_and_leads_to_both_designs(shared_tab: Page, address: str) -> None:
    open_quickstart(tab := shared_tab, address)
    tab.evaluate("releaseWorker()")
    tab.wait_for_selector(".card")
    assert (
        tab.locator(".card").first.is_visible()
        and tab.is_hidden("#answer")
        and not tab.locator(".card .reading").count()
    )
    press(tab, "Show what happens")
    wait_until(tab, "document.querySelectorAll('.board').length === 2")
    tab.evaluate("(text) => draft.startNew(text)", IDLE)


@pytest.fixture
def student(address: str, browser: Browser) -> Iterator[Page]:
    with opened(f"{address}play.html?open=own", motion=False, browser=browser) as (page, _):
        yield page


@pytest.mark.slow
def test_a_challenge_is_predicted_replayed_solved_and_regraded(student: Page, challenge: Path) -> None:
    tab, file = student, challenge.with_name("solution.yaml")
    tab.fill("#predicted", "2")
    assert tab.locator("#goals b").all_inner_texts() == ["?", "?"] and not tab.evaluate("page.last")
    assert tab.inner_text("body").count(MARKUP) == 3
    press(tab, "Show the result")
    assert "Too low" in tab.inner_text("#prediction summary") and "180" in tab.inner_text("#goals")
    assert tab.locator("#choices label").all_inner_texts() == ["Balancing of users", "Instances of api"]
    press(tab, "Hint 1 of 3")
    assert MARKUP in tab.inner_text("#hints") and not tab.locator("img").count()
    press(tab, "Grade")
    press(tab, "Replay")
    wait_until(tab, "page.last.runs === 4")
    assert tab.inner_text("#goals .failed b").removeprefix("✗ ") in tab.inner_text("#grade li.failed")
    check_access(tab)
    check_layout(tab)
    tab.select_option("#choices select", "least_outstanding")
    press(tab, "Grade")
    tab.wait_for_selector("#grade h2.passed")
    link = tab.input_value("#grade input")
    with tab.expect_download() as download:
        tab.click("#grade a")
    download.value.save_as(file)
    assert opened_by(link, tab)["file"]["text"] == challenge.read_text("utf-8")
    for solution in (link, file):
        grade = sim.challenge(challenge).grade(solution, workers=1)
        assert grade.is_passed
        assert [test.measured for test in grade.tests] == tab.locator("#grade small").all_inner_texts()
    tab.click("#home")
    assert "done" in tab.inner_text("[data-name=own] .progress")


@pytest.mark.slow
def test_the_browser_records_the_event_log(tab: Page) -> None:
    tab.evaluate("page.seek(0)")
    tab.locator("#selected .opener").first.click()
    tab.get_by_label("Next event").click()
    wait_until(tab, "page.inside.stepped")
    assert tab.evaluate("page.inside.stepped.text") == tab.text_content(".message-label.current")
    tab.evaluate("page.inside.show([]); page.seek(0)")


@pytest.mark.slow
@pytest.mark.parametrize("store", ["etcd", "kafka", "postgres"])
def test_a_store_gives_the_native_results(tab: Page, store: str) -> None:
    tree = yaml.safe_load((FOLDER / "stores.yaml").read_text("utf-8"))
    text = json.dumps(tree | {"variants": {store: tree["variants"][store]}})
    native, found = measure_run(text, store), in_worker(tab, measure_run, text, store)
    assert found["counts"] == native["counts"] and native["counts"][0] > 5000
    assert found["means_s"] == pytest.approx(native["means_s"], rel=1e-9)  # the C libraries may round differently


def test_a_link_stays_text_and_runs_no_code(tab: Page, challenge: Path) -> None:
    def visit(text: str) -> Any:
        return tab.evaluate("(text) => page.source.visit({name: 'a.yaml', text, changes: []})", text)

    for text in ("title: !!python/object/apply:print [1]", "include: other.yaml"):
        assert "runs no plugin and reads no file" in visit(f"{text}\n{sim.challenge(challenge).starting_text}")["error"]
    later = "new Promise((go) => setTimeout(go)).then(() => eval('1')).catch((error) => error.name)"
    assert tab.workers[-1].evaluate(later) == "EvalError"


@pytest.mark.slow
@pytest.mark.parametrize("share", range(SHARES))
def test_a_share_of_the_site_answers(tab: Page, share: int) -> None:
    given = [*catalog_files(), *gallery_scenarios().values()]
    entries = map(_read_entry, given[share::SHARES])
    assert all(
        in_worker(tab, first_answer, one.file.name, one.file.text) for one in entries if one.file and not one.code
    )


def values_read_back() -> list:
    import sim
    from sim.engine import simulate

    class App(sim.Process):
        async def on_start(self) -> None:
            for cache in self.redis("redis"), self.memcached("memcached"):
                found.append(await cache.set("a", 1) and await cache.get("a"))
            for db in self.postgres("postgres"), self.cassandra("cassandra"):
                found.append(await db.put("t", "a", {"n": 1}) or await db.get("t", "a"))
            found.append(await self.etcd().put("a", 1) and (await self.etcd().get("a")).value)
            await self.kafka("bus").send("jobs", 7, key="a")

        async def main(self, message) -> None:
            await message.commit()
            found.append(message.value)

    found: list[Any] = []
    stores: Any = {kind: kind for kind in ("redis", "memcached", "postgres", "cassandra", "etcd")}
    stores["bus"], app = {"kafka": {"topics": {"jobs": {}}}}, {"process": App, "consume": {"bus.jobs": {}}}
    simulate(sim.load({"run": {"duration": "1s"}, "stores": stores, "services": {"app": app}}).resolve("baseline"))
    return found[:6]


@pytest.mark.slow
@pytest.mark.usefixtures("_discard_worker")
def test_stores_hold_the_data_of_a_process(tab: Page) -> None:
    """A worker that has run code opens no more links."""
    assert in_worker(tab, values_read_back) == ["1", "1", {"n": 1}, {"n": 1}, "1", 7]


def collect_a_methodcaller() -> bool:
    import gc
    from operator import methodcaller

    caller = methodcaller("append", cycle := [])
    cycle.append(caller)
    del cycle
    gc.collect()  # this moves the list behind the caller, which is then cleared first
    del caller
    return gc.collect() > 0


def reply_from_high_memory() -> None:
    import gc

    from sim.core.compiled.wasm_memory import _grow_memory
    from sim.ui.site.worker import SiteWorker

    _grow_memory(max(2**31 - _grow_memory(0), 0))
    replies = ["x" * 100_000]
    while id(replies[-1]) < 2**31:
        replies.append("x" * len(replies[0]))
    next(one for one in gc.get_objects() if isinstance(one, SiteWorker))._send(-1, replies[-1])


@pytest.mark.slow
@pytest.mark.usefixtures("_discard_worker")
def test_the_worker_avoids_the_bugs_of_pyodide(tab: Page) -> None:
    assert in_worker(tab, collect_a_methodcaller)
    worker = tab.workers[-1]
    worker.evaluate("void (self.postMessage = ([number, json]) => number < 0 && (self.sent = json))")
    in_worker(tab, reply_from_high_memory)
    assert worker.evaluate("self.sent === 'x'.repeat(100000)")
