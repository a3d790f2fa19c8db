"""The first section of an HTML report: the slide, and below it the tables behind each verdict."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from html import escape
from urllib.parse import urlencode

from sim.answer import Answer, runs_sentence
from sim.answer._breakdowns import outcome_breakdowns, verdict_breakdowns
from sim.answer._budget.wording import labelled_as_simulated
from sim.answer._outcome import outcome_sentence, shown_alerts
from sim.answer._overview.headline import ranked_verdicts
from sim.answer._overview.overview import Overview
from sim.answer.claims import claim_lines
from sim.answer.unknowns import comparison_lines
from sim.core.grid import TextTable
from sim.experiment import Results
from sim.experiment._verdicts.comparison import Comparison
from sim.ui.page._long_run import budget_grids
from sim.ui.page._report_html import labelled_html, paragraphs_html, table_html
from sim.ui.report._details import titled_as_simulated
from sim.ui.report._labelled_lines import first_lines_html, worst_period_lines
from sim.ui.report._scorecard import further_notes, scorecard_grid
from sim.ui.report._slide.slide import Slide
from sim.ui.report._variants_table import variants_grid
from sim.ui.report.columns import latency_caption
from sim.ui.report.comparison import baseline_sentence

MOST_OPEN = 4
"""The breakdowns of further variants are folded."""
GUIDE = (
    "In the interactive picture, click a part for its charts and who uses it, or drag over a chart to select a period. "
    "The tables over time, of resources and of all requests and jobs are at the end."
)
WITH_FAILURES = "Percentiles without “ok”, as in the verdicts, are higher: they rank failed requests as the slowest."
FIGURES = ("Answer", "Load", "Latency", "Availability")


def summary_html(
    results: Results, found: Sequence[Answer], texts: Mapping[str, str], omissions: Iterable[str] = ()
) -> str:
    """Return the section. `texts` has the explanation of the scenario's author, if there is one, and `omissions` say
    which parts the report lacks."""
    comparison = results.compare() if found[1:] else None
    slide = Slide(Overview(results, comparison), has_links=True)
    alerts = (f"{one.variant}: {alert}" if found[1:] else alert for one in found for alert in shown_alerts(one))
    parts = [slide.html(), slide.all_variants_html(), paragraphs_html([*alerts, *dict.fromkeys(omissions)], "alert")]
    parts += _comparison_parts(results, comparison, found) if comparison else _outcome_parts(results, found[0])
    if claims := claim_lines(results):
        parts += ["<h2>What the scenario expects</h2>", paragraphs_html(claims, "claim")]
    if explanation := texts.get("look_at"):
        parts += ["<h2>The author’s explanation</h2>", paragraphs_html([explanation], "prose")]
    parts.append(paragraphs_html([GUIDE], "soft"))
    return f'<section id="summary" class="document" aria-label="Summary">{"".join(parts)}</section>'


def _outcome_parts(results: Results, answer: Answer) -> Iterator[str]:
    lines = {"Outcome": outcome_sentence(results, answer.variant), **answer.uncertainty_lines}
    budget = budget_grids(results, [answer.variant])
    figures = {label: text for label, text in answer.lines.items() if label in FIGURES}
    lines |= labelled_as_simulated(figures) if budget else figures
    yield f"<h2>{escape(runs_sentence(results))} {_link(answer.variant)}</h2>"
    yield labelled_html(lines)
    yield from map(table_html, budget)
    yield _side_by_side(outcome_breakdowns(results, answer.variant))


def _comparison_parts(results: Results, comparison: Comparison, found: Sequence[Answer]) -> Iterator[str]:
    verdicts = ranked_verdicts(comparison)
    yield f"<h2>{escape(baseline_sentence(comparison).rstrip(':'))}</h2>"
    outlooks = {answer.variant: answer.outlook for answer in found if answer.outlook}
    yield first_lines_html([*worst_period_lines(found), *comparison_lines(comparison, outlooks)])
    yield paragraphs_html(further_notes(comparison), "soft")
    yield from map(table_html, budget_grids(results, [comparison.baseline, *comparison.overall], comparison))
    breakdowns = verdict_breakdowns(results, comparison) if verdicts else {}
    for position, (variant, verdict) in enumerate(verdicts):
        if body := _variant_html(comparison, variant, breakdowns[variant]):
            heading = f"<summary>{_chip(verdict.word)}<b>{escape(variant)}</b></summary>"
            yield f'<details class="variant"{" open" if position < MOST_OPEN else ""}>{heading}{body}</details>'
    yield "<h2>All variants</h2>" + table_html(titled_as_simulated(_all_variants_grid(found), results))


def _all_variants_grid(found: Sequence[Answer]) -> TextTable:
    grid = variants_grid(found)
    return replace(grid, caption=f"{grid.caption}. {WITH_FAILURES}") if latency_caption(grid.headers) else grid


def _variant_html(comparison: Comparison, variant: str, breakdowns: Sequence[TextTable]) -> str:
    """Return a variant's breakdowns beside its main differences. All others can be unfolded."""
    alone = replace(comparison, differences=(), endpoints=(), overall={variant: comparison.overall[variant]})
    main, every = (scorecard_grid(alone, full=full) for full in (False, True))
    if not every:
        return ""
    shown = _side_by_side([*breakdowns, *(replace(grid, title="What differs", caption="") for grid in main)])
    if main and not main[0].caption:
        return shown
    return f"{shown}<details><summary>All {len(every[0].rows)} differences</summary>{table_html(every[0])}</details>"


def _side_by_side(tables: Iterable[TextTable]) -> str:
    return f'<div class="tables">{"".join(map(table_html, tables))}</div>'


def _chip(word: str) -> str:
    return f'<span class="chip {escape(word.replace(" ", "-"))}">{escape(word)}</span>'


def _link(variant: str) -> str:
    address = escape(urlencode({"variant": variant}))
    return f'<a href="#{address}" data-variant="{escape(variant)}">Show the run</a>'
