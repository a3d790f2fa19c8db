"""Assemble the slide: the question, the verdicts, the picture of the system, a chart over time, and bars."""

from __future__ import annotations

from collections.abc import Sequence
from functools import cached_property
from html import escape
from importlib.resources import files

from sim.answer import runs_sentence
from sim.answer._budget.rows import BudgetRows, is_of_long_run
from sim.answer._outcome import outcome_sentence
from sim.answer._overview.blocks import Block
from sim.answer._overview.headline import alert_lines, baseline_heading
from sim.answer._overview.overview import Overview
from sim.answer._overview.remarks import remarks_before
from sim.answer._overview.why import Section
from sim.ui.report._blocks import blocks_html
from sim.ui.report._budget_plots import is_about_error_budget
from sim.ui.report._slide.bars import Panel, breakdown_panels, budget_panels, panel_html
from sim.ui.report._slide.picture import picture_html, troubled_variant
from sim.ui.report._slide.time_chart import time_chart_html
from sim.ui.report._slide.variants import (
    MOST_CHARTED,
    MOST_LINES,
    by_interest,
    figures_text,
    lines_html,
    variant_lines,
)
from sim.ui.report.finding.indicators import capitalized

MOST_REMARKS = 2
QUESTION_CHARS = 140
"""The characters in a line of the question, which has at most three lines."""
FEW_VARIANTS = 4
"""With more variants, the text of each is cut to one line."""
ROOM_LINES, CHART_LINES, VARIANT_LINES, REMARK_LINES = 47.0, 14.0, 2.4, 1.3
"""Heights in bars, on a screen of 1440 by 900 pixels: of all that is below the question, of the chart over time, of a
variant with two lines of text, and of a line of text."""
TALL_CHART_LINES, THICKEST = 22.0, 1.6
"""If there is room beside a chart of this height, bars become up to this many times as thick."""


class Slide:
    """One screen that answers a scenario's question. `has_links` links each variant to its run in a report."""

    def __init__(self, overview: Overview, *, has_links: bool = False) -> None:
        self._overview, self._results, self._has_links = overview, overview.results, has_links
        self._question = overview.results.origin.texts.get("question", "")
        self._lines = variant_lines(overview)
        ranked = by_interest(overview.variants, overview.comparison)
        self._listed = [line for line in self._lines if line.variant in ranked[:MOST_LINES]]
        self._charted = [line.variant for line in self._lines if line.variant in ranked[:MOST_CHARTED]]
        self._troubled = troubled_variant(overview, ranked)

    def html(self) -> str:
        """Return the slide with its style sheet."""
        sheet = (files(__package__) / "slide.css").read_text("utf-8")
        question = escape(self._question)
        heading = "h1" if self._has_links else "h3"
        parts = [
            f'<{heading} class="headline">{escape(self._results.title)}</{heading}>',
            f'<p class="question" title="{question}">{question}</p>' if question else "",
            self._verdicts_html() if self._lines[1:] else self._outcome_html(),
            *self._remarks,
            f'<div class="figures">{self._figures_html()}</div>',
        ]
        classes = "screen" if self._lines[1:] else "screen single"
        return f'<style>{sheet}</style><div class="dsim-slide"><div class="{classes}">{"".join(parts)}</div></div>'

    def all_variants_html(self) -> str:
        """Return the lines of all variants in full, to follow the slide; "" for a single variant."""
        if not self._lines[1:]:
            return ""
        lines = lines_html(self._runs_text, self._lines, self._charted, has_links=self._has_links)
        title = f"The verdicts and changes of all {len(self._lines)} variants"
        return f'<details><summary>{title}</summary><div class="dsim-slide in-full">{lines}</div></details>'

    @property
    def _runs_text(self) -> str:
        comparison = self._overview.comparison
        return baseline_heading(comparison, with_runs=True).rstrip(":") if comparison else runs_sentence(self._results)

    def _verdicts_html(self) -> str:
        title = self._runs_text
        if len(self._listed) < len(self._lines):
            title += f". Shown: {len(self._listed)} of {len(self._lines)} variants; all are listed below"
        lines = lines_html(title, self._listed, self._charted, has_links=self._has_links)
        density = "many" if len(self._listed) > FEW_VARIANTS else "few"
        return f'<div class="verdicts {density}">{lines}</div>'

    def _outcome_html(self) -> str:
        (answer,) = self._overview.answers
        harm, figures = outcome_sentence(self._results, answer.variant), figures_text(self._overview, answer)
        rest = [figures] if harm else []
        note = ". ".join(map(capitalized, [*rest, runs_sentence(self._results)]))
        outcome = f'<p class="outcome{" harmed" if harm else ""}">{escape(capitalized(harm or figures))}</p>'
        return f'<div class="verdicts">{outcome}<p class="detail">{escape(note)}.</p></div>'

    @cached_property
    def _remarks(self) -> list[str]:
        """The first alerts, and the first lines that limit what the verdicts mean. The tables below have all."""
        remarks = self._overview.remarks
        found = [("warning", line.text) for line in alert_lines(remarks)][:MOST_REMARKS]
        for line in remarks_before(remarks, self._overview.comparison)[:MOST_REMARKS]:
            found.append(("detail", f"{line.label}: {line.text}" if line.label else line.text))
        return [f'<p class="caveat {kind}" title="{escape(text)}">{escape(text)}</p>' for kind, text in found]

    def _figures_html(self) -> str:
        per_variant = VARIANT_LINES if len(self._listed) <= FEW_VARIANTS else REMARK_LINES + 0.2
        room_lines = ROOM_LINES - per_variant * len(self._listed) - REMARK_LINES * len(self._remarks)
        room_lines -= REMARK_LINES * min(len(self._question) // QUESTION_CHARS, 2)
        chart, panels = "", self._budget_panels(room_lines)
        picture = picture_html(self._overview, self._troubled, is_about_budget=bool(panels))
        if not panels:
            chart = time_chart_html(self._overview, self._charted)
            panels = breakdown_panels(self._sections(), room_lines - CHART_LINES)
        bars = "".join(panel_html(panel, self._charted) for panel in panels)
        spare_lines = room_lines - (TALL_CHART_LINES if chart else 0.0)
        thickness = min(max(spare_lines / max(sum(panel.lines for panel in panels), 1.0), 1.0), THICKEST)
        bars = f'<div class="panels" style="--bar:{thickness:.2f}">{bars}</div>'
        return f'{picture}<div class="charts">{chart}{bars}</div>'

    def _sections(self) -> list[Section]:
        """Return the breakdowns of the verdicts; if none has one, those of the charted variants side by side."""
        charted = set(self._charted)
        sections = [one for one in self._overview.why_sections if one.rows.values.keys() <= charted]
        return sections or Overview(self._results.only(self._charted)).why_sections

    def _budget_panels(self, room_lines: float) -> Sequence[Panel]:
        """Return the error budget if the scenario asks about it, or if a verdict rests on it."""
        comparison = self._overview.comparison
        verdicts = comparison.overall.values() if comparison else ()
        decides = any(is_of_long_run(cell) for verdict in verdicts for cell in verdict.leading_cells)
        if not (decides or is_about_error_budget(self._results)):
            return []
        return budget_panels(BudgetRows(self._results, self._overview.variants, comparison), self._charted, room_lines)


def notebook_html(overview: Overview, blocks: Sequence[Block]) -> str:
    """Return the slide, and folded below it the blocks that the terminal prints."""
    slide = Slide(overview)
    tables = f"<details><summary>Tables and events</summary>{blocks_html(blocks)}</details>"
    return slide.html() + slide.all_variants_html() + tables
