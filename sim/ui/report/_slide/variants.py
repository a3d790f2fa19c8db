"""The line of each variant on a slide, and the choice of the variants that fit on it."""

from __future__ import annotations

import math
from collections.abc import Sequence
from html import escape
from itertools import zip_longest
from typing import NamedTuple
from urllib.parse import urlencode

from sim.answer import Answer
from sim.answer._budget.wording import IN_RUNS
from sim.answer._outcome import outcome_sentence
from sim.answer._overview.headline import ranked_verdicts
from sim.answer._overview.overview import Overview
from sim.answer._tables.figures import estimate_text
from sim.answer.traffic import PERCENTILES, has_infinite_percentile
from sim.core.numbers import MISSING
from sim.experiment._selection.budgets import has_long_run
from sim.experiment._verdicts.comparison import Comparison
from sim.experiment._verdicts.scorecard.verdict import OverallVerdict
from sim.ui.report._slide.changes import changes_by_variant
from sim.ui.report._variants_table import metric_cell_formatter

MOST_LINES, MOST_CHARTED = 8, 5
"""The most variants that get a line on the slide, and that get a colour in its charts, including the baseline."""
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
    answers = {answer.variant: answer for answer in overview.answers}
    lines = []
    for variant in dict.fromkeys([baseline, *verdicts, *overview.variants]):
        if verdict := verdicts.get(variant):
            word, text = str(verdict.word), verdict.text
        else:
            word, text = BASELINE if verdicts else "", _outcome_text(overview, answers[variant])
        lines.append(VariantLine(variant, word, text, changes.get(variant, "")))
    return lines


def _outcome_text(overview: Overview, answer: Answer) -> str:
    """Return the harm of a variant, or its main figures if it has none."""
    return outcome_sentence(overview.results, answer.variant) or figures_text(overview, answer)


def figures_text(overview: Overview, answer: Answer) -> str:
    """Return the load, the availability and the latency of all traffic together."""
    estimates = answer.all_traffic.estimates
    if not estimates["offered_per_s"].value > 0.0:
        return "no request was measured"
    figures = {
        "load": metric_cell_formatter("offered_per_s")(answer),
        "availability": metric_cell_formatter("availability")(answer),
    }
    is_of_successes = has_infinite_percentile([estimates], "latency_{}_s", PERCENTILES)
    latencies = {name: estimates[f"latency_{name}_{'ok_s' if is_of_successes else 's'}"] for name in PERCENTILES}
    latencies = {name: estimate for name, estimate in latencies.items() if math.isfinite(estimate.value)}
    figures |= {name: estimate_text(estimate, "time") for name, estimate in latencies.items()}
    text = ", ".join(f"{name} {text}" for name, text in figures.items() if text != MISSING)
    if is_of_successes and latencies:
        text += " (latency of successful requests)"
    return f"{IN_RUNS}: {text}" if has_long_run(overview.results, answer.variant) else text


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


def lines_html(title: str, lines: Sequence[VariantLine], charted: Sequence[str], *, has_links: bool) -> str:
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
            f'<li><b class="label {colour_class(line.variant, charted)}">{name}</b> {chip} '
            f'<span class="verdict" title="{text}">{text}</span> '
            f'<span class="changes" title="{changes}">{changes}</span></li>'
        )
    return f'<ul class="lines">{"".join(items)}</ul>'


def colour_class(variant: str, charted: Sequence[str]) -> str:
    """Return the CSS class that gives a variant the same colour in all parts of the slide."""
    return f"c{charted.index(variant)}" if variant in charted else ""
