"""A design review in the report and in the page: verdicts, parts, periods and the trace of a job."""

from collections.abc import Iterator
from pathlib import Path

import pytest

pytest.importorskip("playwright", reason="needs Playwright: pip install playwright")

from playwright.sync_api import Browser, Page

import sim
from tests.ui.browser.canvas import Canvas
from tests.ui.browser.tab import (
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
FILE = Path(__file__).parents[1] / "page" / "reviewed.yaml"
LAPTOP = (1366, 768)
SECONDS = {"s": 1.0, "ms": 1e-3}


@pytest.fixture(scope="module")
def report(tmp_path_factory: pytest.TempPathFactory) -> str:
    file = tmp_path_factory.mktemp("review") / "reviewed.html"
    write_report(str(FILE), "--out", str(file))
    return file.as_uri()


@pytest.fixture
def tab(browser: Browser, report: str) -> Iterator[Page]:
    with opened(report, LAPTOP, motion=False, browser=browser) as (tab, _):
        wait_for_runs(tab, 3)
        yield tab


def show_run(tab: Page, variant: str) -> None:
    tab.click(f"#summary [data-variant={variant}]")
    wait_until(tab, f"page.state.variant === '{variant}' && page.isAnswered && page.before")


def drag(tab: Page, from_s: float, to_s: float) -> None:
    """Drag over the chart of requests, which must show the whole run."""
    box = tab.locator(".request-charts input").bounding_box()
    assert box
    start, end = (box["x"] + box["width"] * time_s / 20.0 for time_s in (from_s, to_s))
    tab.mouse.move(start, box["y"] + 10)
    tab.mouse.down()
    tab.mouse.move(end, box["y"] + 10, steps=3)
    tab.mouse.up()


def rows(tab: Page, within: str, title: str) -> list[list[str]]:
    table = tab.locator(f"{within} [aria-busy=false] table", has=tab.locator("caption", has_text=title))
    table.wait_for()
    return [row.locator("td").all_inner_texts() for row in table.locator("tbody tr").all()]


def width_of(tab: Page, selector: str) -> float:
    return float(tab.locator(selector).first.evaluate("(element) => element.getBoundingClientRect().width"))


@pytest.mark.parametrize("size", [(1440, 900), LAPTOP])
def test_all_parts_of_the_slide_lie_in_the_first_screen(browser: Browser, report: str, size: tuple[int, int]) -> None:
    parts = {".headline": 1, ".question": 1, ".word": 4, ".verdict": 4, "img": 1}
    with opened(report, size, motion=False, browser=browser) as (tab, _):
        wait_for_runs(tab, 3)
        slide = tab.locator(".dsim-slide .screen")
        assert {part: slide.locator(part).count() for part in parts} == parts
        assert slide.locator(".changes").last.inner_text().startswith("adds ")
        boxes = slide.locator("*").evaluate_all("(all) => all.map((one) => one.getBoundingClientRect().toJSON())")
        assert all(0 <= box["left"] <= box["right"] <= size[0] for box in boxes)
        assert all(0 <= box["top"] <= box["bottom"] <= size[1] for box in boxes)
        assert slide.locator("img").evaluate("(image) => image.naturalWidth > 0")
        assert width_of(tab, ".dsim-slide .image") > size[0] / 2


def test_the_summary_is_accessible_and_scrolls_only_downwards(tab: Page) -> None:
    assert tab.evaluate(
        "[...document.querySelectorAll('.text-table, html')].every((e) => e.scrollWidth <= e.clientWidth)"
    )
    check_access(tab)
    tab.keyboard.press("PageDown")
    wait_until(tab, "scrollY > 0")


def test_the_badge_compares_with_the_baseline_whatever_was_shown_before(tab: Page) -> None:
    for variant in ("with_crash", "with_batch", "with_import", "with_batch"):
        show_run(tab, variant)
        item = tab.locator(".verdicts li", has=tab.locator(f"[data-variant={variant}]"))
        assert tab.inner_text("#change b") == f"normal → {variant.replace('_', ' ')}"
        assert tab.inner_text("#change .chip") == item.locator(".word").inner_text()
        assert tab.evaluate("page.last.changed.text") in item.inner_text()
        assert tab.evaluate("page.before.shaded.length") == 0  # the grey curves are the baseline's
    assert abs(tab.evaluate("document.getElementById('header').getBoundingClientRect().top")) < 2


def test_a_click_on_a_part_shows_its_charts_and_who_uses_it(tab: Page) -> None:
    show_run(tab, "with_batch")
    assert tab.inner_text(".fault-bar.job") == "batch"
    assert tab.inner_text("[data-id='traffic.batch'] .reading") == "running"
    assert tab.inner_text("[data-id='services.report'] .utilization") == "1 in progress"
    tab.click("[data-id='stores.db']")
    assert {row[0] for row in rows(tab, "#part", "CPU of db")} == {"batch", "users → web.search"}
    assert tab.text_content("#part [aria-label^=Utilization] .reading") == "100 %"
    check_access(tab, "#picture")
    tab.get_by_label("Close the part").click()
    assert tab.is_hidden("#part")


def test_opening_a_part_goes_to_the_stored_messages(tab: Page) -> None:
    show_run(tab, "with_crash")
    tab.evaluate("page.seek(19.9)")
    tab.get_by_label("Look inside db").press("Enter")
    wait_until(tab, "page.inside.shownLog")
    assert tab.evaluate("page.clock.time_s") < 19.9


def test_a_drag_zooms_in_and_gives_the_figures_of_a_selection(tab: Page) -> None:
    show_run(tab, "with_crash")
    tab.wait_for_selector(".request-charts .shade.fault")
    narrow = width_of(tab, ".request-charts .shade.fault")
    drag(tab, 7.1, 10.9)
    assert tab.evaluate("page.period") == [7, 11]
    wait_until(tab, f"document.querySelector('.request-charts .shade.fault').getBBox().width > {3 * narrow}")
    selection = sim.run(FILE, workers=1).select(time=(7, 11), flow="users")
    expected = selection.table(["requests", "errors", "mean", "p50", "p99"]).set_index(["variant", "measure"])["value"]
    for _, variant, count, failed, _, *times in rows(tab, "#period", "Requests and jobs")[:2]:
        own = expected[variant]
        assert (int(count), failed) == (round(own["requests"]), f"{100 * own['errors']:.2g} %")
        for measure, text in zip(("mean", "p50", "p99"), times, strict=True):
            value_s = float("inf") if text == "no reply" else float(text.split()[0]) * SECONDS[text.split()[1]]
            # The report pools the runs for a mean. A percentile has the error of its bin, and only two digits.
            assert value_s == pytest.approx(own[measure], rel=0.02 if measure == "mean" else 0.03 + 0.05)
    check_access(tab, "#picture")
    tab.get_by_role("button", name="Show the whole run").click()
    assert tab.evaluate("page.period") is None and tab.is_hidden("#period")


def test_the_menu_selects_the_period_of_a_job_and_escape_clears_it(tab: Page) -> None:
    show_run(tab, "with_batch")
    tab.get_by_label("Period", exact=True).select_option(index=1)
    resource, utilization = rows(tab, "#period", "Resources")[0]
    assert resource == "CPU of db-1" and int(utilization.split()[0]) > 85
    tab.keyboard.press("Escape")
    assert tab.evaluate("page.period") is None


def test_the_trace_of_a_request_has_bars_for_its_job(tab: Page) -> None:
    show_run(tab, "with_import")
    tab.evaluate("page.openTrace(6, true)")  # the import itself
    job = tab.locator("#trace tbody tr", has_text="job, chunk").first
    queued, working = (float(str(job.locator(f".{kind}").get_attribute("width"))[:-1]) for kind in ("wait", "work"))
    assert queued > 90 and working > 1


def test_the_page_shows_tables_periods_and_parts_without_reruns(browser: Browser, server: Server) -> None:
    server.show(FILE.read_text("utf-8"))
    with opened(f"{server.address}#variant=with_batch", LAPTOP, motion=False, browser=browser) as (tab, _):
        wait_until(tab, "page.state.variant === 'with_batch' && page.isAnswered && page.last.runs === 3")
        tab.get_by_role("button", name="Breakdown").click()
        assert ["with_batch", "CPU of db-1"] in [row[:2] for row in rows(tab, "#evidence", "Resources")]
        assert "db: waiting for a core" in str(rows(tab, "#evidence", "Why"))
        tab.keyboard.press("Escape")
        tab.click("button:text-is('Charts')")
        drag(tab, 7, 10)
        resource, holder, *_ = rows(tab, "#period", "Resources")[0]
        assert (resource, holder.split()[0]) == ("CPU of db-1", "batch")
        assert "Compared with normal in this period, worse" in tab.inner_text("#period")
        tab.get_by_label("Clear the period").click()
        tab.click("[data-id='stores.db']")
        tab.get_by_role("button", name="Show its charts and who uses it").click()
        assert "batch" in [row[0] for row in rows(tab, "#part", "CPU of db")]
        tab.click("[data-id='services.worker']")
        assert rows(tab, "#part", "Who calls it")[0][0] == "jobs.slow → worker.thumbnail"
        assert not tab.evaluate("page.last.cause.is_tested")


@pytest.mark.parametrize("size", [(1024, 768), LAPTOP])
def test_the_answer_follows_a_prediction_and_the_canvas_stays_in_place(
    browser: Browser, server: Server, size: tuple[int, int]
) -> None:
    server.show(short_quickstart().replace("24s, warmup", "90s, warmup").replace("400/s", "40/s"))
    top = "document.querySelector('.drawing').getBoundingClientRect().top"
    with opened(server.address, size, motion=False, browser=browser) as (tab, _):
        tab.fill("#expected", "the microservices")
        tab.keyboard.press("Enter")
        wait_for_runs(tab, 2)
        assert "the extra calls cost 4 ms" in tab.inner_text("#lesson")
        at_first = tab.evaluate(top)
        tab.locator("#controls input[type=range]").first.press("ArrowRight")
        tab.get_by_role("button", name="Keep changes").wait_for()
        assert tab.evaluate(top) == at_first

        tab.evaluate("page.seek(86)")
        canvas = Canvas(tab)
        canvas.click("New drawing")
        canvas.click("Add users")
        blank = tab.evaluate(top)
        canvas.click("Add service")
        wait_until(tab, "page.info.scenario === 'design' && page.last?.runs === 5")
        assert (tab.evaluate(top), tab.evaluate("page.clock.time_s")) == (blank, 0)
