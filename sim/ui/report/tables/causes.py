"""Show the chain of events, the reruns and the fixes, in a terminal and in HTML."""

__lazy_modules__ = ["sim.accounting.phrases", "sim.answer.causes.cause", "sim.answer.causes.rerun_results"]

from collections.abc import Collection, Sequence
from html import escape

from rich.console import Console
from rich.text import Text

from sim.accounting.phrases import counted
from sim.answer.causes.cause import Fix, RootCause
from sim.answer.causes.rerun_results import Rerun
from sim.answer.traffic import display_order
from sim.core.grid import TextTable, to_html
from sim.core.words import truncate_names
from sim.experiment import Results
from sim.ui.report.terminal.screen import print_paragraph

MOST_KEYS = 6
"""The changed keys that are shown for one rerun."""
SCORECARD_HEADERS = ("flow", "measure", "as it is", "with the fix", "")


def known_causes(results: Results, pending: Collection[str] = ()) -> dict[str, RootCause]:
    """Return the causes that reruns have tested, except those of the `pending` variants, which get new reruns."""
    shown = (name for name in display_order(results) if name in results.causes and name not in pending)
    return {name: RootCause.from_data(results.causes[name]) for name in shown}


def _print_chains(console: Console, cause: RootCause, indent: int) -> None:
    """Print the sentence of each group of harmed requests, and below it the events with their times."""
    first: Text | str = Text("  Why", "dim")
    width = max((len(time) for one in cause.observations for time, _ in one.rows), default=0)
    for observation in cause.observations:
        print_paragraph(console, f"{observation.sentence}.", first, indent=indent)
        for time, text in observation.rows:
            print_paragraph(console, text, time.rjust(indent + 2 + width), indent=indent + 4 + width)
        first = ""
    if note := _origin_note(cause):
        print_paragraph(console, note, indent=indent, style="dim")


def _chains_html(cause: RootCause) -> str:
    parts = ["<p><b>Why</b></p>"]
    for one in cause.observations:
        items = "".join(f"<li>{escape(f'{time}: {text}' if time else text)}</li>" for time, text in one.rows)
        parts.append(f"<p>{escape(one.sentence)}.</p><ul>{items}</ul>")
    return "".join(parts) + (f"<p>{note}.</p>" if (note := _origin_note(cause)) else "")


def _origin_note(cause: RootCause) -> str:
    """Return where the shares and the times of the chains come from, as far as there are any."""
    is_sampled = any("% of the" in one.sentence for one in cause.observations)
    notes = ["Shares are estimated from a sample"] if is_sampled else []
    own = [one for one in cause.observations if one.replication is None]
    if any(link.time_s is not None for one in own for link in one.links):
        subject = "Times" if len(own) == len(cause.observations) else "Other times"
        notes.append(f"{subject} are those of run {cause.replication + 1}")
    return ". ".join(notes)


def print_why(console: Console, cause: RootCause, indent: int, suffix: str = "") -> None:
    """Print the chain of events, then what each rerun changed and measured."""
    if not cause.observations:
        print_paragraph(console, (cause.summary or cause.sentence) + suffix, Text("  Why", "dim"), indent=indent)
        return
    _print_chains(console, cause, indent)
    # A cause that version 0.6 saved has no `tried`.
    if note := ("" if cause.tried else cause.evidence) + suffix:
        print_paragraph(console, note.removeprefix(". "), indent=indent)
    for table in _rerun_tables(cause.tried):
        width = max(len(row[0]) for row in table.rows)
        heading = f"{table.headers[0]}, without and with each change:"
        print_paragraph(console, heading, Text("  Reruns", "dim"), indent=indent)
        for figures, changes in table.rows:
            print_paragraph(console, changes, " " * (indent + 2) + figures, indent=indent + width + 4)


def _rerun_tables(tried: Sequence[Rerun]) -> list[TextTable]:
    """Return a table for each measure of harm."""
    rows: dict[str, list[tuple[str, str]]] = {}
    for one in tried:
        changes = "; ".join(truncate_names(list(one.changes), MOST_KEYS))
        basis = "; ".join(filter(None, [counted(one.runs, "run"), one.remark]))
        rows.setdefault(one.measure, []).append((f"{one.before} → {one.after}", f"{changes} ({basis})"))
    return [TextTable("Reruns", (measure, "change"), own, names=2) for measure, own in rows.items()]


def print_fixes(
    console: Console, cause: RootCause, indent: int, selection: str, title: str, *, full: bool = False
) -> None:
    """Print each fix with its options, which are not wrapped, and its scorecard. `full` adds a table of all fixes."""
    label: Text | str = Text("  Fix", "dim")
    if title:
        print_paragraph(console, title, label, indent=indent)
        label = ""
    inner = indent + 3
    for number, fix in enumerate(cause.fixes, 1):
        first = Text.assemble(label, str(number).rjust(indent + 1 - len(label)))
        print_paragraph(console, _fix_heading(fix), first, indent=inner, style="bold")
        console.print(Text(" " * inner + selection + fix.options), soft_wrap=True, highlight=False)
        if fix.scorecard and fix.scorecard.rows:
            _print_columns(console, [SCORECARD_HEADERS, *fix.scorecard.rows], inner, numbers=(2, 3))
        for sentence in _fix_sentences(fix):
            print_paragraph(console, sentence, indent=inner)
        label = ""
    if full:
        header, actual, *fixed = cause.fix_table
        rows = [header, actual, *((f"fix {number}", *row[1:]) for number, row in enumerate(fixed, 1))]
        _print_columns(console, rows, indent, numbers=range(1, len(header)))


def _fix_heading(fix: Fix) -> str:
    if fix.scorecard is None:
        return fix.sentence
    verdict = fix.scorecard.verdict or "no verdict"
    return f"With {fix.remedy}: {verdict} ({counted(fix.runs, 'paired run')})"


def _fix_sentences(fix: Fix) -> list[str]:
    return list(filter(None, [*fix.scorecard.sentences, fix.drawbacks])) if fix.scorecard else []


def _print_columns(console: Console, rows: Sequence[Sequence[str]], indent: int, numbers: Sequence[int]) -> None:
    """Print a header and its rows, with the columns `numbers` aligned right. A wide table gives up indentation."""
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    indent = max(min(indent, console.width - sum(widths) - 2 * (len(widths) - 1)), 0)
    for position, row in enumerate(rows):
        cells = (cell.rjust(widths[at]) if at in numbers else cell.ljust(widths[at]) for at, cell in enumerate(row))
        console.print(Text(" " * indent + "  ".join(cells).rstrip(), "" if position else "dim"), highlight=False)


def cause_html(cause: RootCause) -> str:
    """Return the chains as lists, and the reruns and the fixes' scorecards as tables."""
    parts = [_chains_html(cause)]
    parts += map(to_html, _rerun_tables(cause.tried)) if cause.tried else [f"<p>{escape(cause.evidence)}.</p>"]
    for fix in cause.fixes:
        parts.append(f"<p><b>Fix</b> {escape(_fix_heading(fix))} <code>{escape(fix.options)}</code></p>")
        if fix.scorecard and fix.scorecard.rows:
            parts.append(to_html(TextTable("", SCORECARD_HEADERS, fix.scorecard.rows, names=2)))
        parts += [f"<p>{escape(sentence)}.</p>" for sentence in _fix_sentences(fix)]
    if cause.no_fix and not cause.fixes:
        parts.append(f"<p><b>Fix</b> {escape(cause.no_fix)}.</p>")
    return "".join(parts)
