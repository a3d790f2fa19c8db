"""The first section of an HTML report: the slide, and below it the tables behind each verdict."""

from collections.abc import Iterable, Mapping
from html import escape

from sim.answer import runs_sentence
from sim.answer.judgements.claims import claim_lines
from sim.answer.overview.overview import Overview
from sim.ui.page.html_report.markup import block_html, paragraphs_html
from sim.ui.report.slide.slide import Slide

GUIDE = (
    "In the interactive picture, click a part for its charts and who uses it, or drag over a chart to select a period. "
    "The tables with all their rows are at the end."
)


def summary_html(overview: Overview, texts: Mapping[str, str], omissions: Iterable[str] = ()) -> str:
    """Return the section. `texts` has the explanation of the scenario's author, if there is one, and `omissions` say
    which parts the report lacks."""
    slide = Slide(overview, has_links=True)
    parts = [slide.html(), slide.all_variants_html(), paragraphs_html(dict.fromkeys(omissions), "alert")]
    parts += [f"<h2>{escape(runs_sentence(overview.results))}</h2>", *map(block_html, overview.blocks())]
    if claims := claim_lines(overview.results):
        parts += ["<h2>What the scenario expects</h2>", paragraphs_html(claims, "claim")]
    if explanation := texts.get("look_at"):
        parts += ["<h2>The author’s explanation</h2>", paragraphs_html([explanation], "prose")]
    parts.append(paragraphs_html([GUIDE], "soft"))
    return f'<section id="summary" class="document" aria-label="Summary">{"".join(parts)}</section>'
