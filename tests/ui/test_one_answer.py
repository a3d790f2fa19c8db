"""The terminal, JSON, the page, a report, a comment and the picture give one answer, in the same words."""

import json
from html import unescape
from pathlib import Path

import pytest
from typer.testing import CliRunner

import sim
from sim.answer import Overview
from sim.experiment import Results
from sim.scenario.gallery import gallery_scenarios
from sim.ui.page.content.difference import change_verdict
from sim.ui.page.content.headline import StateResults, headline
from sim.ui.page.html_report.summary import summary_html
from sim.ui.report import comparison_document, document
from sim.ui.report.commands.comments import comparison_comment
from tests.answer.findings.test_gallery_figures import FAST_SCENARIOS, short_runs
from tests.answer.recomputed import printed_text
from tests.marks import slow_except


def plain(text: str) -> str:
    """Return a text without what a view may change: line breaks, escapes, and a capital at the start."""
    return " ".join(unescape(text).replace("\\", "").lower().split())


def check_headline(results: Results) -> None:
    on_page = plain(headline(StateResults(results))["text"])
    assert on_page and on_page == plain(document(results)["headline"])
    assert on_page in plain(printed_text(results))
    assert f">{on_page}</p>" in plain(summary_html(Overview(results), {}))


def check_verdict(results: Results) -> None:
    comparison = results.compare()
    ((variant, verdict),) = comparison.overall.items()
    on_page = change_verdict(*(StateResults(results.only([name])) for name in results.variants), "")
    assert (on_page["verdict"], on_page["text"]) == (verdict.word, verdict.text)
    line = plain(f"{verdict.word} {variant} {verdict.text}")
    assert line in plain(printed_text(results))
    report = plain(summary_html(Overview(results, comparison), {}))
    assert f">{verdict.word}</span>" in report and f">{plain(verdict.text)}</span>" in report
    title = plain(comparison_document(results, comparison)["headline"])
    assert f'alt="{title}"' in report and title in plain(comparison_comment(results, comparison))


@pytest.mark.parametrize("name", slow_except(list(gallery_scenarios()), ["quickstart", *FAST_SCENARIOS]))
def test_each_view_has_the_same_headline_and_verdict(name: str) -> None:
    results = short_runs(name, record="none")
    for variant in results.variants:
        check_headline(results.only([variant]))
    if len(results.variants) > 1:
        check_verdict(results)


HARMED = """
run: {duration: 20s, warmup: 2s, replications: 2}
services: {api: {instances: 2, endpoints: {read: [{io: 5ms}], write: [{io: 9ms}]}}}
traffic: {users: {to: {api.read: 1, api.write: 1}, arrivals: poisson(50/s), timeout: 1s}}
failures: {api dies: {at: 5s, crash: api-1, for: 5s}}
variants: {two: {}, four: {services: {api: {instances: 4}}}}
"""


@pytest.mark.parametrize(
    "arguments", ["run --full", "run --json", "compare --full", "compare --json", "compare --markdown"]
)
def test_only_why_makes_reruns(arguments: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    from sim.ui.cli import causes
    from sim.ui.cli.commands import app

    searches = []
    monkeypatch.setattr(causes, "find_causes", lambda results, **options: searches.append(results) or {})
    (file := tmp_path / "api.yaml").write_text(HARMED)
    command, option = arguments.split()
    for further, expected in (([], 0), (["--why"], 1)):
        outcome = CliRunner().invoke(app, [command, str(file), option, "--workers", "1", *further])
        assert (outcome.exit_code, len(searches)) == (0, expected), outcome.output


def test_full_has_every_row_of_the_default_tables_and_more() -> None:
    results = sim.run(sim.load_text(HARMED, "api.yaml"), workers=1)
    brief, full = (Overview(results, results.compare(), has_details=details) for details in (False, True))
    brief_rows, full_rows = (
        {(row.flow, row.label): [one.value for one in row.figures] for row in one.flow_rows.rows}
        for one in (brief, full)
    )
    assert brief_rows.items() <= full_rows.items()
    assert {flow for flow, _ in full_rows} - {flow for flow, _ in brief_rows} == {
        "users → api.read",
        "users → api.write",
    }


def test_the_labels_of_the_tables_are_measures_of_select() -> None:
    results = sim.run(sim.load_text(HARMED, "api.yaml"), workers=1)
    overview = Overview(results, results.compare(), has_details=True)
    cells = [(row.flow, row.label) for row in overview.flow_rows.rows]
    cells += [(row.subject.label, row.label) for row in overview.over_time.rows if row.subject.keyword == "source"]
    assert len(cells) >= 12
    for flow, label in cells:
        assert len(results.select(flow=flow).table(label)) == len(results.variants)


def test_json_has_the_printed_blocks() -> None:
    results = sim.run(sim.load_text(HARMED, "api.yaml"), workers=1)
    found = json.loads(json.dumps(comparison_document(results, results.compare())))
    cells = [cell for block in found["output"] for row in block["rows"] for cell in row]
    printed = plain(printed_text(results))
    assert len(cells) > 30 and all(word in printed for cell in cells for word in plain(cell).split())
    assert "answer" not in found["variants"]["two"] and found["variants"]["two"]["cause"] is None
