"""The line of each variant on a slide, and the choice of the variants that fit on it."""

import math
from collections.abc import Sequence
from html import escape
from itertools import zip_longest
from typing import NamedTuple
from urllib.parse import urlencode

from sim.answer.judgements.outcome import downtime_sentences, figures_sentence, outcome_sentence
from sim.answer.overview.headline import ranked_verdicts
from sim.answer.overview.overview import Overview
from sim.experiment.verdicts.comparison import Comparison
from sim.experiment.verdicts.scorecard.verdict import OverallVerdict
from sim.ui.report.slide.changes import changes_by_variant

MOST_LINES = 8
"""The most variants that get a line on the slide, including the baseline."""
BASELINE = "baseline"


class VariantLine(NamedTuple):
    variant: str
    word: str
    """The verdict, or `baseline`; empty without a comparison."""
    text: str
    changes: str


def variant_lines(overview: Overview) -> list[VariantLine]:
    """Return a line for each variant: the baseline with its outcome, and then the verdicts, the worst first."""
    comparison, baseline = overview.comparison, overview.variants[0]
    verdicts = dict(ranked_verdicts(comparison)) if comparison else {}
    changes = changes_by_variant(overview.results, baseline)
    lines = []
    for variant in dict.fromkeys([baseline, *verdicts, *overview.variants]):
        if verdict := verdicts.get(variant):
            word, text = str(verdict.word), verdict.text
        else:
            word = BASELINE if verdicts else ""
            text = "; ".join(filter(None, downtime_sentences(overview.results, variant) or ()))
            text = text or outcome_sentence(overview.results, variant) or figures_sentence(overview.results, variant)
        lines.append(VariantLine(variant, word, text, changes.get(variant, "")))
    return lines


def by_interest(variants: Sequence[str], comparison: Comparison | None) -> list[str]:
    """Return the baseline, then the largest difference with each verdict, then the second largest, and so on."""
    by_word: dict[str, list[str]] = {}
    verdicts = ranked_verdicts(comparison) if comparison else []
    for variant, verdict in sorted(verdicts, key=lambda entry: -_largest_factor(entry[1])):
        by_word.setdefault(verdict.word, []).append(variant)
    differing = [by_word.pop(word, []) for word in ("worse", "better", "trade-off")]
    in_turns = (variant for turn in zip_longest(*differing) for variant in turn if variant)
    return list(dict.fromkeys([variants[0], *in_turns, *variants]))


def _largest_factor(verdict: OverallVerdict) -> float:
    """Return the largest factor by which a figure of the verdict changes; for availability, its complement."""
    factors = [1.0]
    for cell in verdict.leading_cells:
        is_complement = cell.unit == "share" and cell.better == "more"
        low, high = sorted(1.0 - value if is_complement else value for value in (cell.before, cell.after))
        factors.append(high / low if low > 0.0 else math.inf if high > 0.0 else 1.0)
    return max(factors)


def lines_html(title: str, lines: Sequence[VariantLine], *, has_links: bool) -> str:
    """Return the lines as a list. `has_links` makes each name a link to its run in a report."""
    header = f"Changes from {escape(lines[0].variant)}" if any(line.changes for line in lines) else ""
    items = [
        f'<li class="heads"><span class="detail">{escape(title)}</span> <span class="changes">{header}</span></li>'
    ]
    for line in lines:
        name = escape(line.variant)
        if has_links:
            address = escape(urlencode({"variant": line.variant}))
            name = f'<a href="#{address}" data-variant="{name}" title="Show the run of {name}">{name}</a>'
        chip = f'<span class="word is-{escape(line.word)}">{escape(line.word)}</span>'
        text, changes = escape(line.text), escape(line.changes)
        items.append(
            f'<li><b class="label">{name}</b> {chip} '
            f'<span class="verdict" title="{text}">{text}</span> '
            f'<span class="changes" title="{changes}">{changes}</span></li>'
        )
    return f'<ul class="lines">{"".join(items)}</ul>'
