"""The page and the report show the tables of `dsim compare`, and make reruns only on request."""

import asyncio
import re
from html import unescape
from pathlib import Path
from typing import Any

import pytest
from typer.testing import CliRunner

import sim
from sim.answer import Overview
from sim.core.grid import TextTable
from sim.engine import simulate
from sim.engine.observed.traces import Tracing
from sim.experiment import Results
from sim.ui.cli import app
from sim.ui.page.content.request_path import tracing_for_window
from sim.ui.page.editing.source_file import WatchedFile
from sim.ui.page.serving.dispatch import PageRequest, dispatch, to_json
from sim.ui.page.serving.session import Line, PageSession, TabQuery
from sim.ui.site.pool import InProcessPool
from tests.ui.page.html_report.test_report import held
from tests.ui.page.traced_requests import request_trace

FILE = Path(__file__).parents[1] / "reviewed.yaml"


def state_of(variant: str, **changes: str) -> dict[str, Any]:
    return {"variant": variant, "set": changes, "acts": []}


def reply(route: str, state: dict[str, Any], before: dict[str, Any] | None = None, **fields: object) -> Line:
    """Return the reply to a request that follows the simulation of a state."""

    async def ask() -> Line:
        session = PageSession(WatchedFile(FILE), InProcessPool())
        session.start()
        async for line in session.ask("tab", TabQuery(state, before)):
            if line.get("runs") == 3 and (line["changed"] or not before):
                break
        body = to_json({"state": state, "before": before, **fields}).encode()
        found = await dispatch(session, route, PageRequest.parse(body))
        assert isinstance(found, dict)
        return found

    return asyncio.run(ask())


def rows_of(found: Line, title: str) -> list[list[str]]:
    (table,) = (table for table in found["tables"] if table["title"].startswith(title))
    return list(table["rows"])


@pytest.fixture(scope="module")
def results() -> Results:
    return sim.run(FILE, workers=1)


@pytest.fixture(scope="module")
def html(results: Results, tmp_path_factory: pytest.TempPathFactory) -> str:
    return sim.report(results, tmp_path_factory.mktemp("report") / "reviewed.html").read_text("utf-8")


@pytest.mark.slow
def test_the_page_has_the_tables_and_the_breakdown_of_the_terminal(results: Results) -> None:
    found = reply("tables", state_of("with_batch"), state_of("normal"))
    shown = [(table["title"], table["rows"]) for table in found["tables"]]
    pair = results.only(["normal", "with_batch"])
    blocks = Overview(pair, pair.compare(), has_details=True).evidence_blocks()
    expected = [(block.title, [list(row) for row in block.rows]) for block in blocks if isinstance(block, TextTable)]
    assert len(expected) >= 4 and [table for table in expected if table not in shown] == []
    assert "db: waiting for a core" in str(rows_of(found, "Why"))


@pytest.mark.slow
def test_a_moved_slider_is_compared_with_the_state_before() -> None:
    found = reply("tables", state_of("normal", **{"run.load": "400%"}), state_of("normal"))
    assert {"before", "now"} <= set(found["tables"][0]["headers"])


@pytest.mark.slow
def test_a_period_has_the_figures_and_the_verdict_of_a_selection(results: Results) -> None:
    found = reply("tables", state_of("with_crash"), state_of("normal"), period=[8, 10])
    selection = results.select(variant=["normal", "with_crash"], time=(8, 10))
    assert f"worse: {selection.compare().overall['with_crash'].text}" in found["notes"][0]
    errors = selection.select(variant="with_crash").table("errors")["value"].item()
    normal, crashed, *_ = rows_of(found, "Requests and jobs")
    assert errors > 0.05 and (normal[:2], normal[3], crashed[3]) == (
        ["users", "normal"],
        "0 %",
        f"{100 * errors:.2g} %",
    )


def test_a_period_in_the_warm_up_says_so() -> None:
    assert "warm-up" in reply("tables", state_of("normal"), period=[0, 2])["error"]


@pytest.mark.parametrize("period", [[5, 5], [-1, 3], [1], "ab", [0, "inf"], 7])
def test_a_malformed_period_is_refused(period: object) -> None:
    with pytest.raises(ValueError, match=r"not a|convert|unpack"):
        PageRequest.parse(to_json({"state": state_of("normal"), "period": period}).encode())


@pytest.mark.parametrize("period, holder", [([7, 10], "batch"), ([15, 20], "users → web.search")])
def test_a_part_names_the_flow_that_holds_it_in_a_period(period: list[int], holder: str) -> None:
    found = reply("users", state_of("with_batch"), name="db", period=period)
    assert rows_of(found, "CPU of db")[0][0] == holder
    flow, rate = rows_of(found, "Who calls it")[0]
    assert flow == "users → web.search" and float(rate.removesuffix("/s")) == pytest.approx(40, abs=4 * (40 / 9) ** 0.5)


@pytest.mark.slow
def test_the_report_opens_with_the_question_all_verdicts_and_their_breakdowns(results: Results, html: str) -> None:
    summary = html.partition("<body>")[2].partition('<header id="header">')[0]
    assert "<b>batch</b>" not in html and "<batch>" not in html
    text, comparison = unescape(re.sub("<[^>]+>", " ", summary)), results.compare()
    verdicts = [text.index(verdict.text) for verdict in comparison.overall.values()]
    assert text.index("Who notices the <b>batch</b>") < min(verdicts) < max(verdicts) < text.index("Why: ")
    assert "db: waiting for a core" in text and "waiting in a queue" in text
    assert "✓ normal: users.p99" in text


@pytest.mark.slow
def test_the_report_has_the_tables_and_no_diagnosis(html: str) -> None:
    document = html.partition("<body>")[2].partition("<script")[0]
    for wanted in ("<h2>All rows", "Incident", "Over time", "Resources", "jobs.slow → worker.thumbnail", "Events"):
        assert wanted in document
    assert not re.search("ottleneck|Slowest|rerun|not confirmed|--full", document.partition("<h2>Run it again")[0])
    causes = [state["point"]["cause"] for state in held(html)["states"]]
    assert causes[3]["can_be_tested"] and not any(cause["is_tested"] for cause in causes if cause)


@pytest.mark.slow
def test_why_adds_the_causes_to_a_report(tmp_path: Path) -> None:
    storefront, out = Path(__file__).parents[2] / "browser" / "storefront.yaml", tmp_path / "why.html"
    assert CliRunner().invoke(app, ["report", str(storefront), "--why", "--workers=1", f"--out={out}"]).exit_code == 0
    html = out.read_text("utf-8")
    assert held(html)["states"][0]["point"]["cause"]["is_confirmed"] and "<b>Fix</b>" in html and " --why</pre>" in html


@pytest.mark.slow
def test_the_timeline_has_scheduled_jobs_until_their_queued_work_is_done(html: str) -> None:
    normal, batch, imported, _ = (state["point"]["shaded"] for state in held(html)["states"])
    assert normal == [] and (batch[0]["name"], batch[0]["kind"], batch[0]["from_s"]) == ("batch", "job", 6)
    assert imported == [{"name": "customer", "kind": "job", "from_s": 6, "to_s": 12}]  # 50 chunks take just over 5 s


def test_a_trace_follows_a_job_through_its_queue() -> None:
    model = sim.load(FILE, ["traffic.users.to=web.upload", "traffic.users.arrivals=poisson(9/s)"]).resolve(
        "with_import"
    )
    whole, short = (simulate(model, tracing=one).traced for one in (Tracing(), tracing_for_window(model, 7.0, 1.0)))
    assert whole and short
    trace = request_trace(short, 7.0, 1.0, True, model)
    (job,) = (span for span in trace["spans"] if span.get("is_job"))
    assert trace == request_trace(whole, 7.0, 1.0, True, model)
    assert trace["took_s"] < 0.1 < 3.0 < job["queued_s"] < job["back_s"]
    assert re.search(r"Its job ended after [345]\.\d+ s; the longest wait in a queue was [345]\.", trace["sentence"])
