"""The output of `dsim run`: the summary of each variant, and with `--full` the details."""

__lazy_modules__ = ["sim.answer.causes.cause"]

import re
from collections.abc import Callable, Collection, Mapping
from contextlib import suppress
from dataclasses import replace
from html import escape

from rich.console import Console
from rich.text import Text

from sim.answer import runs_sentence
from sim.answer.causes.cause import RootCause
from sim.answer.judgements.claims import claim_lines
from sim.answer.overview.overview import Overview
from sim.core.errors import DsimError
from sim.core.grid import html_paragraph
from sim.core.words import listed
from sim.experiment import Results
from sim.scenario.notes import summarize_notes
from sim.ui.report.tables.causes import cause_html, known_causes, print_fixes, print_why
from sim.ui.report.terminal.blocks import print_blocks
from sim.ui.report.terminal.screen import print_heading, print_paragraph, print_parts

LABEL_WIDTH = 16
"""The width of the column of labels, including its indent."""
_FIGURE = re.compile(r"(?<![\w-])\d[\d.,]*(?: (?:[µm]?s|min)\b)?|, the last at \S+ s")


def print_summary(
    results: Results,
    console: Console,
    *,
    full: bool = False,
    why: bool = False,
    pending: Collection[str] = (),
    test_causes: Callable[[], Mapping[str, RootCause]] = dict,
    file_notes: bool = True,
) -> None:
    """Print the outcome of each variant, its flows, why and when they were harmed, and the claims.

    `full` shows all rows. Causes follow if `sim.why` has tested them; `why` calls it first.
    `test_causes` makes the reruns for the `pending`
    variants, once the measurements are on the screen. `file_notes=False` leaves out the notes on the scenario itself,
    for a caller that has printed them before simulating.
    """
    overview = Overview(results, has_details=full)
    print_heading(console, results.title, runs_sentence(results))
    print_blocks(console, overview.blocks())
    print_notes(results, console, file_notes=file_notes)
    print_claims(results, console)
    if full:
        from sim.ui.report.tables.evidence import full_details

        print_parts(console, full_details(results))
    if why:
        from sim.search.causes.why import find_causes

        find_causes(results)
    print_causes(results, {**known_causes(results, pending), **test_causes()}, console, full=full)


def _print_claim(line: str, console: Console) -> None:
    print_paragraph(console, line[2:], line[:2], indent=2)


def print_causes(
    results: Results,
    causes: Mapping[str, RootCause],
    console: Console,
    *,
    full: bool = False,
) -> None:
    """Print the lines `Why` and `Fix`, once for variants whose chains differ only in their figures."""
    groups: dict[object, dict[str, RootCause]] = {}
    for variant, cause in causes.items():
        factors = tuple((one.mechanism, one.name) for one in cause.factors if one.role != "contributor")
        story = factors, _FIGURE.sub("", " ".join(one.text for one in cause.observations))
        groups.setdefault(story if cause.is_confirmed and not full else variant, {})[variant] = cause
    for group in groups.values():
        (first, cause), *others = group.items()
        console.print()
        if len(results.variants) > 1:
            print_paragraph(console, listed(group), style="bold")
        differs = any(other.summary != cause.summary for _, other in others)
        shown = replace(cause, summary="") if full else cause
        suffix = f". The figures are those of {first}" if differs else ""
        print_why(console, shown, LABEL_WIDTH, suffix)
        _print_fixes(results, group, console, full=full)


def _print_fixes(results: Results, causes: Mapping[str, RootCause], console: Console, *, full: bool) -> None:
    needs_selection = len(results.variants) > 1 and not (results._fresh_scenario and results._fresh_scenario.derived)
    alike: dict[tuple[str, tuple[str, ...]], list[str]] = {}
    for variant, cause in causes.items():
        if cause.fix or cause.no_fix:
            alike.setdefault((cause.fix.options, cause.fix.price) if cause.fix else (cause.no_fix, ()), []).append(
                variant
            )
    for (text, _), variants in alike.items():
        cause, selection = causes[variants[0]], "".join(f"--variant {name} " for name in variants if needs_selection)
        also = f". The first also helps {listed(variants[1:])}" if len(variants) > 1 else ""
        if cause.fixes:
            title = f"For {variants[0]}{also}" if len(causes) > 1 else ""
            print_fixes(console, cause, LABEL_WIDTH, selection, title, full=full)
            continue
        line = f"{cause.fix.sentence}: {selection}{cause.fix.options}" if cause.fix else text  # saved by version 0.4
        prefix = f"{listed(variants)}: " if len(causes) > 1 else ""
        print_paragraph(console, prefix + line, Text("  Fix", "dim"), indent=LABEL_WIDTH)


def print_notes(results: Results, console: Console, *, file_notes: bool = True) -> None:
    """Print the warnings that arose in the runs and, with `file_notes`, those about the scenario's settings."""
    if notes := results.notes if file_notes or results._fresh_scenario is None else results._warnings():
        console.print()
        assert results._fresh_scenario is not None and results._fresh_scenario.file is not None
        for line in summarize_notes(notes, results._fresh_scenario.file.name):
            print_paragraph(console, line, style="dim")


def print_claims(results: Results, console: Console) -> None:
    """Print the scenario's claims, judged on these runs."""
    claims = claim_lines(results)
    if claims:
        console.print()
    for claim in claims:
        _print_claim(claim, console)


def results_html(results: Results) -> str:
    """Return the results as a slide for a notebook, with the tables folded below it.

    It has causes and fixes once `sim.why` has tested them.
    """
    from sim.ui.report.slide.slide import notebook_html  # matplotlib takes long to import

    overview = compared = Overview(results)
    with suppress(DsimError):  # a single variant, or variants with different replications
        compared = Overview(results, results.compare(corners=False))
    causes = known_causes(results)
    parts = [notebook_html(compared, overview.blocks())]
    for name, cause in causes.items():
        parts.append((f"<h5>{escape(name)}</h5>" if len(results.variants) > 1 else "") + cause_html(cause))
    parts += [html_paragraph([str(note)]) for note in results.notes]
    return "".join(parts) + (html_paragraph(claims) if (claims := claim_lines(results)) else "")
