"""Assemble the slide: the question, the verdicts, and the picture of `results.plot()`."""

from base64 import b64encode
from collections.abc import Sequence
from functools import cached_property
from html import escape
from importlib.resources import files

from sim.answer import runs_sentence
from sim.answer.overview.blocks import Block
from sim.answer.overview.headline import alert_lines, baseline_heading
from sim.answer.overview.overview import Overview
from sim.answer.overview.remarks import remarks_before
from sim.core.words import capitalized
from sim.ui.report.answer import answer
from sim.ui.report.slide.variants import MOST_LINES, by_interest, lines_html, variant_lines
from sim.ui.report.terminal.blocks import blocks_html

MOST_REMARKS = 2
FEW_VARIANTS = 6
"""With more variants, the text of each is cut to one line."""


class Slide:
    """One screen that answers a scenario's question. `has_links` links each variant to its run in a report."""

    def __init__(self, overview: Overview, *, has_links: bool = False) -> None:
        self._overview, self._results, self._has_links = overview, overview.results, has_links
        self._question = overview.results.origin.texts.get("question", "")
        self._lines = variant_lines(overview)
        ranked = by_interest(overview.variants, overview.comparison)
        self._listed = [line for line in self._lines if line.variant in ranked[:MOST_LINES]]

    def html(self) -> str:
        """Return the slide with its style sheet."""
        sheet = (files(__package__) / "slide.css").read_text("utf-8")
        question = escape(self._question)
        heading = "h1" if self._has_links else "h3"
        parts = [
            f'<{heading} class="headline">{escape(self._results.title)}</{heading}>',
            f'<p class="question" title="{question}">{question}</p>' if question else "",
            self._verdicts_html() if len(self._lines) > 1 else self._outcome_html(),
            *self._remarks,
            self._picture_html(),
        ]
        return f'<style>{sheet}</style><div class="dsim-slide"><div class="screen">{"".join(parts)}</div></div>'

    def all_variants_html(self) -> str:
        """Return the lines of all variants in full, to follow the slide; "" for a single variant."""
        if len(self._lines) <= 1:
            return ""
        lines = lines_html(self._runs_text, self._lines, has_links=self._has_links)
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
        lines = lines_html(title, self._listed, has_links=self._has_links)
        density = "many" if len(self._listed) > FEW_VARIANTS else "few"
        return f'<div class="verdicts {density}">{lines}</div>'

    def _outcome_html(self) -> str:
        headline = self._overview.headline
        note = ". ".join(map(capitalized, filter(None, [headline.aside, runs_sentence(self._results)])))
        outcome = f'<p class="outcome{" harmed" if headline.is_bad else ""}">{escape(capitalized(headline.text))}</p>'
        return f'<div class="verdicts">{outcome}<p class="detail">{escape(note)}.</p></div>'

    def _picture_html(self) -> str:
        png = answer(self._results, comparison=self._overview.comparison).png()
        source = f"data:image/png;base64,{b64encode(png).decode()}"
        return f'<div class="image"><img alt="{escape(self._overview.headline.text)}" src="{source}"></div>'

    @cached_property
    def _remarks(self) -> list[str]:
        """The first alerts, and the first lines that limit what the verdicts mean. The tables below have all."""
        remarks = self._overview.remarks
        found = [("warning", line.text) for line in alert_lines(remarks)][:MOST_REMARKS]
        for line in remarks_before(remarks, self._overview.comparison)[:MOST_REMARKS]:
            found.append(("detail", f"{line.label}: {line.text}" if line.label else line.text))
        return [f'<p class="caveat {kind}" title="{escape(text)}">{escape(text)}</p>' for kind, text in found]


def notebook_html(overview: Overview, blocks: Sequence[Block]) -> str:
    """Return the slide, and folded below it the blocks that the terminal prints."""
    slide = Slide(overview)
    tables = f"<details><summary>Tables and events</summary>{blocks_html(blocks)}</details>"
    return slide.html() + slide.all_variants_html() + tables
