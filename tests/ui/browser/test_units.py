"""A student's way through a lecturer's copy of the course, on a laptop and on a phone."""

import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

pytest.importorskip("playwright", reason="needs Playwright: pip install playwright")

from playwright.sync_api import Browser, expect

from sim.search.challenges.course_folder import COURSE_FOLDER, NOTEBOOK_FOLDER
from tests.ui.browser.picture import illegible
from tests.ui.browser.site import CLIPPED, NO_WORKER, press, served
from tests.ui.browser.tab import check_access, chromium, opened, wait_until

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(not (chromium() and shutil.which("npm")), reason="needs Chromium and npm"),
]
both_sizes = pytest.mark.parametrize("size", [(1366, 800), (390, 844)], ids=["laptop", "phone"])
Size = tuple[int, int]
NOTEBOOK = "02-queues-and-the-knee"
UNITS = f"""units:
  - {{title: Queues, goal: Wait <less>., lessons: [queueing], exercises: [slow-server], notebooks: [{NOTEBOOK}]}}
  - {{title: Quorums, goal: Agree., lessons: [quorums, links], exercises: [thin-link, spend-the-budget]}}
"""
COUNT_ENDED_TESTS = """window.counts = new Set();
new MutationObserver(() => counts.add(document.querySelectorAll(".so-far li").length))
  .observe(document.body, { childList: true, subtree: true })"""
MIDDLE_HEIGHT = """(path) => {
  const [first, middle, last] = [0, 0.5, 1].map((share) => path.getPointAtLength(share * path.getTotalLength()).y);
  return (middle - first) / (last - first);
}"""


@pytest.fixture(scope="module")
def address(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    course = shutil.copytree(COURSE_FOLDER, tmp_path_factory.mktemp("lecturer") / "mine")
    (course / "units.yaml").write_text(UNITS)
    subprocess.run([sys.executable, "-m", "sim", "site", course.with_name("public"), course, "watch-raft"], check=True)
    with served(course.with_name("public")) as served_at:
        yield served_at


@both_sizes
def test_the_home_page_leads_to_a_unit_its_notebook_and_the_next(address: str, browser: Browser, size: Size) -> None:
    with opened(address, size, motion=False, browser=browser) as (tab, _):
        for query, count in ("unit 2", 1), ("course", 2), ("notebook", 1):
            tab.fill("[type=search]", query)
            assert tab.locator(".gallery li:visible").count() == count
        tab.click("text=Start the course")
        assert tab.inner_text(".goal") == "Goal. Wait <less>." and not tab.evaluate(CLIPPED)
        check_access(tab)
        tab.click("#go-deeper a")
        wait_until(tab, "document.images.length && [...document.images].every((image) => image.naturalWidth)")
        assert not tab.evaluate(CLIPPED)
        with tab.expect_download() as download:
            tab.click("header >> text=Download")
        assert Path(download.value.path()).read_bytes() == (NOTEBOOK_FOLDER / f"{NOTEBOOK}.ipynb").read_bytes()
        tab.click("footer >> text=Unit 1")
        tab.click("[rel=next]")
        assert tab.wait_for_selector("h1:text-is('Unit 2: Quorums')") and not tab.locator("[rel=next]").count()


@both_sizes
def test_a_wrong_answer_stays_in_sight_with_its_own_reply(address: str, browser: Browser, size: Size) -> None:
    with opened(f"{address}lesson.html?open=quorums&step=3", size, motion=False, browser=browser) as (tab, _):
        press(tab, "An old value")
        assert "one answer is not a quorum" in tab.inner_text("#guide .reply")
        expect(tab.locator(".answers .failed")).to_be_in_viewport()
        expect(tab.locator("#guide .reply")).to_be_in_viewport()
        assert "constant(" not in tab.inner_text("#stage")


def test_a_lesson_resumes_and_is_done_only_with_all_answers(address: str, browser: Browser) -> None:
    with opened(f"{address}lesson.html?open=links&step=3", motion=False, browser=browser) as (tab, _):
        press(tab, "Back to normal")
        tab.goto(f"{address}unit.html?open=2")
        tab.click("li:has-text('step 3 of 8') a")
        assert tab.inner_text("article h2") == "More servers" and "Back to normal" in tab.inner_text(".answers .failed")
        press(tab, "8")
        assert tab.inner_text("#skipped button") == "Go to step 2"
        tab.goto(f"{address}unit.html?open=2")
        assert tab.inner_text("[data-name=links] .progress") == "step 8 of 8"


def test_the_machines_of_a_lesson_are_legible_on_a_phone(address: str, browser: Browser) -> None:
    with opened(f"{address}lesson.html?open=links&step=3", (390, 844), motion=False, browser=browser) as (tab, _):
        press(tab, "The same")
        tab.wait_for_selector(".picture-notes .saturated")
        assert illegible(tab) == []


def test_both_views_of_a_challenge_are_legible_on_a_laptop(address: str, browser: Browser) -> None:
    with opened(f"{address}challenge.html?open=thin-link", (1366, 768), motion=False, browser=browser) as (tab, _):
        tab.fill("#predicted", "2")
        press(tab, "Show the result")
        tab.wait_for_selector("#prediction summary")
        tab.fill("[id='services.inspect.instances']", "2")  # the third option
        wait_until(tab, "page.isAnswered && page.structure.machines.parts.some(({ title }) => title === 'inspect-3')")
        for view in "Machines and links", "Services and calls":
            press(tab, view)
            assert illegible(tab) == []


def test_the_card_of_an_error_budget_shows_its_grade(address: str, browser: Browser) -> None:
    with opened(f"{address}challenge.html?open=spend-the-budget", motion=False, browser=browser) as (tab, _):
        tab.fill("#predicted", "2")
        press(tab, "Show the result")
        press(tab, "Grade")
        tab.wait_for_selector("#grade h2")
        assert "✗ 99." in (card := tab.inner_text("#goals li"))
        tab.add_init_script(NO_WORKER)
        tab.reload()
        tab.wait_for_selector("#grade h2")
        assert tab.inner_text("#goals li") == card


def test_steady_growth_is_drawn_as_a_straight_line(address: str, browser: Browser) -> None:
    with opened(f"{address}lesson.html?open=queueing&step=4", motion=False, browser=browser) as (tab, _):
        press(tab, "It keeps growing")
        assert 1 / 3 < tab.locator(".request-charts path.delay.median").first.evaluate(MIDDLE_HEIGHT) < 2 / 3
        assert "server.main" not in tab.evaluate("JSON.stringify(page.inside.log.events)")


def test_a_protocol_keeps_its_answer_until_it_is_asked_for(address: str, browser: Browser) -> None:
    with opened(address, motion=False, browser=browser) as (tab, _):
        tab.goto(f"{address}play.html?open=watch-raft")
        assert "the users wait" not in tab.inner_text("#watch")
        press(tab, "Show the result")
        assert "the users wait" in tab.inner_text("#watch")


def test_a_lesson_ends_with_a_challenge_that_explains_its_grade(address: str, browser: Browser) -> None:
    with opened(f"{address}lesson.html?open=queueing&step=6", motion=False, browser=browser) as (tab, _):
        press(tab, "Next")
        assert "One slow server" in tab.inner_text("#following") and tab.inner_text("article h2") == "Summary"
        assert tab.is_hidden("#stage")
        tab.click("text=Start the challenge")
        tab.fill("#predicted", "2")
        press(tab, "Show the result")
        tab.evaluate(COUNT_ENDED_TESTS)
        press(tab, "Grade")
        tab.wait_for_selector("#grade h2.failed")
        assert "api" in tab.inner_text("#grade .cause") and not tab.locator("#grade .note").count()
        tab.get_by_role("button", name="Measurements").first.click()
        assert "Resources" in tab.inner_text("dialog[open]")
        tab.keyboard.press("Escape")
        assert tab.evaluate("[...counts]") == [0, 1, 2, 3, 4]
        tab.select_option("#choices select", "least_outstanding")
        press(tab, "Grade")
        assert "outstanding" in tab.inner_text("#grade .note")
        grade, link = tab.inner_text("#grade"), tab.input_value("#grade input")
        tab.reload()
        tab.wait_for_selector("#grade:not(.outdated) h2.passed")
        wait_until(tab, "document.querySelector('#choices select').value === 'least_outstanding'")
        assert (tab.inner_text("#grade"), tab.input_value("#grade input")) == (grade, link)
        press(tab, "Reset")
        tab.wait_for_selector("#grade.outdated")
        tab.click("#header >> text=Unit 1")
        assert "1 of 1 done" in tab.inner_text("#practise header .progress")
