"""The output of `dsim run`: the summary of each variant, and with `--full` the details."""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from html import escape

from rich.console import Console
from rich.text import Text

from sim.answer import Answer, answers, runs_sentence
from sim.answer._filling_caches import FILLING
from sim.answer._jobs import JOBS
from sim.answer._outcome import outcome_sentence, plain_lines
from sim.answer._why.shortening import FEWEST_LINES, MOST_LINES
from sim.answer.cause import RootCause
from sim.answer.claims import MARKS, claim_lines
from sim.answer.long_runs import SAMPLED
from sim.answer.outlier_groups import WORST_HIT
from sim.answer.simplifications import SIMPLIFIED
from sim.core.grid import TextTable, html_paragraph, to_html
from sim.core.words import listed
from sim.experiment import Results
from sim.scenario.notes import summarize_notes
from sim.ui.report._causes import cause_html, has_timeline, print_fixes, print_why
from sim.ui.report._detail_tables import background_grids, detail_tables
from sim.ui.report._labelled_lines import (
    LABEL_WIDTH,
    MOST_BLOCKS,
    first_lines,
    first_lines_html,
    labelled_lines,
    print_first_lines,
    simplified_lines,
)
from sim.ui.report._one_screen import (
    Importance,
    Printer,
    Section,
    count_lines,
    has_room_for_required,
    print_within_screen,
)
from sim.ui.report._variants_table import variants_grid
from sim.ui.report.screen import print_fitting_columns, print_heading, print_paragraph, print_parts

MOST_SERVICES = 20
"""Maximum number of rows in the table of services, without `--full`."""
_FIGURE = re.compile(r"(?<![\w-])\d[\d.,]*(?: (?:[µm]?s|min)\b)?|, the last at \S+ s")
_FEW_SERVICES, _BUSY = 6, 0.6
"""With more services than this, or with harm, that table has only those with this utilization or with a queue."""
_IMPORTANCE = {
    **dict.fromkeys(["Answer", "Why", "Fix", "Load", "Latency", "Availability", "Bottleneck"], Importance.REQUIRED),
    **dict.fromkeys(["Failed", "Late", WORST_HIT, JOBS, "Released"], Importance.HARM),
    **dict.fromkeys([FILLING, SAMPLED], Importance.CAVEAT),
    **dict.fromkeys(["Effects", "Timeline", "Connections", "All work done"], Importance.DETAIL),
}
"""Which labelled lines give way first if the summary exceeds a screen. The others report a measure."""


def print_summary(
    results: Results,
    console: Console,
    *,
    full: bool = False,
    pending: Collection[str] = (),
    test_causes: Callable[[], Mapping[str, RootCause]] = dict,
) -> None:
    """Print the outcome of each variant, then the causes and fixes, then the figures.

    `test_causes` makes the reruns for the `pending` variants, once the outcomes are on the screen.
    """
    found, tested = without_tested_causes(results, answers(results, None if full else MOST_SERVICES), pending)
    outcomes = {answer.variant: outcome_sentence(results, answer.variant) for answer in found}
    print_head = partial(_print_head, results, found, outcomes)
    print_head(console)
    causes = {**tested, **test_causes()}
    found = tuple(
        replace(one, timeline="") if has_timeline(causes.get(one.variant)) and not full else one for one in found
    )
    if len(found) == 1:
        is_harmed = bool(found[0].alerts or outcomes[found[0].variant])
        sections = _single_variant_sections(results, replace(found[0], worst_period=""), is_harmed=is_harmed, full=full)
    else:
        sections = _several_variants_sections(results, found, full=full)
    if len(found) == 1 and not full:
        for why_lines in range(MOST_LINES, FEWEST_LINES - 1, -1):
            print_why_and_fix = partial(print_causes, results, causes, _why_lines=why_lines)
            above = count_lines([print_head, print_why_and_fix], console.width)
            if has_room_for_required(sections, console.width, above):
                break
        print_why_and_fix(console)
        print_within_screen(sections, console, above)
        return
    print_causes(results, causes, console, full=full)
    for section in sections:
        section.print(console)
    if full:
        from sim.ui.report.evidence import full_details

        print_parts(console, full_details(results))


def _single_variant_sections(results: Results, answer: Answer, *, is_harmed: bool, full: bool) -> list[Section]:
    is_brief = not full and (is_harmed or len(answer.services) > _FEW_SERVICES)
    details = detail_tables(_with_busy_services(answer) if is_brief else answer)
    claims = claim_lines(results)
    return [
        Section("", Importance.REQUIRED, Console.print),
        *_block_sections(answer, full=full),
        *_caveat_sections(results, [answer]),
        *map(_table_section, details),
        *([Section("", Importance.REQUIRED, Console.print)] if claims else []),
        *map(_claim_section, claims),
        Section("notes", Importance.DETAIL, partial(print_parts, parts=answer.all_traffic.notes)),
    ]


def _several_variants_sections(results: Results, found: Sequence[Answer], *, full: bool) -> list[Section]:
    printers: list[Printer] = [partial(_print_rows, found)]
    if len(found) <= MOST_BLOCKS:
        printers = [partial(_print_block, answer, full=full) for answer in found]
    notes = dict.fromkeys(note for answer in found for note in answer.all_traffic.notes)
    printers += [section.print for section in _caveat_sections(results, found)]
    printers += [partial(print_claims, results), partial(print_parts, parts=notes)]
    return [Section("", Importance.REQUIRED, printer) for printer in printers]


def _block_sections(answer: Answer, *, full: bool) -> Iterator[Section]:
    """Yield the labelled lines of a variant, and its tables of background work."""
    for label, text in (answer.lines if full else plain_lines(answer)).items():
        importance = Importance.REQUIRED if label in answer.uncertainty_lines else _IMPORTANCE.get(label)
        if label != "Queues":
            line = partial(print_paragraph, text=text, first=Text(f"  {label} ", "dim"), indent=LABEL_WIDTH)
            yield Section(label, Importance.MEASURE if importance is None else importance, line)
    yield from map(_table_section, background_grids(answer, full=full))


def _caveat_sections(results: Results, found: Sequence[Answer]) -> list[Section]:
    return [
        Section(SIMPLIFIED, Importance.CAVEAT, partial(print_first_lines, simplified_lines(found))),
        Section("", Importance.REQUIRED, partial(print_notes, results)),
    ]


def _table_section(grid: TextTable) -> Section:
    """Return the section of a table, which is named after its first column."""
    importance = Importance.FLOWS if grid.headers[0] in ("traffic", "background work") else Importance.DETAIL
    return Section(f"the {grid.headers[0]} table", importance, partial(print_parts, parts=[grid]))


def _claim_section(line: str) -> Section:
    importance = Importance.CAVEAT if line.startswith(MARKS["holds"]) else Importance.REQUIRED
    return Section("claims that hold", importance, partial(_print_claim, line))


def _print_claim(line: str, console: Console) -> None:
    print_paragraph(console, line[2:], line[:2], indent=2)


def _print_head(results: Results, found: Sequence[Answer], outcomes: Mapping[str, str], console: Console) -> None:
    """Print the title, and the alerts and the harm of each variant."""
    if len(found) == 1 and found[0].worst_period:
        print_paragraph(console, f"{found[0].worst_period}.", style="bold")
        console.print()
    print_heading(console, results.title, runs_sentence(results))
    prefixes = {answer.variant: f"{answer.variant}: " if found[1:] else "" for answer in found}
    alerts = [prefixes[answer.variant] + alert for answer in found for alert in answer.alerts]
    harms = [prefixes[variant] + text for variant, text in outcomes.items() if text]
    if alerts or harms:
        console.print()
    for alert in alerts:
        print_paragraph(console, alert, "  ! ", indent=4, style="bold red")
    for label, text in labelled_lines("  Outcome", harms):
        print_paragraph(console, text, Text(label, "dim"), indent=LABEL_WIDTH, style="bold")


def _with_busy_services(answer: Answer) -> Answer:
    busy = tuple(
        one for one in answer.services if max(one.workers_busy or 0.0, one.cores_busy) >= _BUSY or one.waiting >= 1
    )
    busy = answer.services if answer.services_left_out else busy  # they have been selected already
    return replace(answer, services=busy, services_left_out=answer.services_left_out + len(answer.services) - len(busy))


def without_tested_causes(
    results: Results, found: Sequence[Answer], pending: Collection[str]
) -> tuple[tuple[Answer, ...], dict[str, RootCause]]:
    """Return the summaries without the causes that reruns have tested or will test, and those tested already."""
    done = results.causes.keys() - pending
    tested = {one.variant: one.cause for one in found if one.cause and one.variant in done}
    rest = tuple(replace(one, cause=None) if one.variant in {*done, *pending} else one for one in found)
    return rest, {variant: tested[variant] for variant in results.variants if variant in tested}


def print_causes(
    results: Results,
    causes: Mapping[str, RootCause],
    console: Console,
    *,
    full: bool = False,
    _why_lines: int = MOST_LINES,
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
        if results.variants[1:]:
            print_paragraph(console, listed(group), style="bold")
        differs = any(other.summary != cause.summary for _, other in others)
        shown = replace(cause, summary="") if full else cause
        suffix = f". The figures are those of {first}" if differs else ""
        print_why(console, shown, LABEL_WIDTH, suffix, None if full else _why_lines)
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
        also = f". The first also helps {listed(variants[1:])}" if variants[1:] else ""
        if cause.fixes:
            title = f"For {variants[0]}{also}" if len(causes) > 1 else ""
            print_fixes(console, cause, LABEL_WIDTH, selection, title, full=full)
            continue
        line = f"{cause.fix.sentence}: {selection}{cause.fix.options}" if cause.fix else text  # saved by version 0.4
        prefix = f"{listed(variants)}: " if len(causes) > 1 else ""
        print_paragraph(console, prefix + line, Text("  Fix", "dim"), indent=LABEL_WIDTH)


def print_notes(results: Results, console: Console) -> None:
    """Print one line for each scenario setting that has no effect."""
    if results.notes:
        console.print()
        assert results._fresh_scenario is not None and results._fresh_scenario.file is not None
        for line in summarize_notes(results.notes, results._fresh_scenario.file.name):
            print_paragraph(console, line, style="dim")


def print_claims(results: Results, console: Console) -> None:
    """Print the scenario's claims, judged on these runs."""
    claims = claim_lines(results)
    if claims:
        console.print()
    for claim in claims:
        _print_claim(claim, console)


def _print_block(answer: Answer, console: Console, *, full: bool) -> None:
    console.print()
    print_paragraph(console, answer.variant, style="bold")
    for section in _block_sections(answer, full=full):
        section.print(console)


def _print_rows(found: Sequence[Answer], console: Console) -> None:
    """Print a table with one row per variant, followed by each variant's untested causes and failures."""
    print_first_lines(first_lines(found), console)
    console.print()
    print_fitting_columns(console, variants_grid(found))
    whys = {answer.variant: answer.why for answer in found}
    for title, texts in (
        ("Why", whys),
        ("Failed or late", {entry.variant: entry.failures.sentence for entry in found}),
    ):
        if shown := {variant: text for variant, text in texts.items() if text}:
            console.print()
            print_paragraph(console, title)
        for variant, text in shown.items():
            print_paragraph(console, text, f"  {variant}", indent=max(map(len, shown)) + 4)


def results_html(results: Results) -> str:
    """Return the summary as HTML for a notebook, with the table of services if there is only one variant."""
    from sim.search.causes.why import find_causes

    if results._fresh_scenario is not None and len(results.variants) <= MOST_BLOCKS:
        find_causes(results)
    found = answers(results, MOST_SERVICES)
    parts = [f"<h4>{escape(results.title)}</h4>"]
    if len(found) > MOST_BLOCKS:
        parts += [first_lines_html(first_lines(found)), to_html(variants_grid(found))]
    for answer in found:
        alerts = [f"{answer.variant}: {alert}" if len(found) > 1 else alert for alert in answer.alerts]
        parts.append("".join(f"<p><b>{escape(alert)}</b></p>" for alert in alerts))
        if len(found) <= MOST_BLOCKS:
            lines = {"Outcome": outcome_sentence(results, answer.variant), **plain_lines(answer)}
            chains = cause_html(answer.cause) if answer.cause and answer.cause.observations else ""
            apart = ("Queues", "Why", "Fix") if chains else ("Queues",)
            rows = [[label, text] for label, text in lines.items() if text and label not in apart]
            parts.append(to_html(TextTable(answer.variant if len(found) > 1 else "", ["", ""], rows, names=2)))
            parts += [chains, *map(to_html, background_grids(answer, full=False))]
    parts.append(first_lines_html(simplified_lines(found)))
    parts += [html_paragraph([str(note)]) for note in results.notes]
    if len(found) == 1:
        parts += map(to_html, detail_tables(found[0]))
    return "".join(parts) + html_paragraph([runs_sentence(results)])
