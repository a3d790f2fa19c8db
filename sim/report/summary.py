"""What `dsim run` prints: the answer of each variant, and with `--full` the evidence."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from html import escape

from rich.console import Console
from rich.text import Text

from sim.answer import Answer, answers, runs_sentence
from sim.answer.claims import claim_lines
from sim.answer.unknowns import Line, variant_lines
from sim.answer.verdicts import in_a_word
from sim.experiment import Results
from sim.experiment.comparison import Comparison
from sim.grid import Grid, paragraph, to_html
from sim.measures import MEASURES, Measure
from sim.numbers import INFINITE, MISSING, measured, write
from sim.report.evidence import evidence
from sim.report.screen import heading, say, show, show_fitting
from sim.scenario.notes import told

LABELS = 16
"""Columns of the labels, with what stands before them."""
MOST_BLOCKS = 3
"""More variants than these are rows of one table."""
MOST_SERVICES = 20
"""Rows of the table of services, without `--full`."""


def print_summary(results: Results, console: Console, *, full: bool = False) -> None:
    found = answers(results, None if full else MOST_SERVICES)
    heading(console, results.title, runs_sentence(results))
    if len(found) > MOST_BLOCKS:
        _print_rows(found, console)
    else:
        for answer in found:
            _print_block(answer, console, named=len(found) > 1)
    print_notes(results, console)
    if len(found) == 1:
        show(console, _details(found[0]))
    print_claims(results, console)
    notes = dict.fromkeys(note for answer in found for note in answer.all_traffic.notes)
    if notes:
        show(console, notes)
    if full:
        show(console, evidence(results))


def print_notes(results: Results, console: Console) -> None:
    """What the scenario says without any effect, a line each."""
    if results.notes:
        console.print()
        assert results.scenario is not None and results.scenario.file is not None
        for line in told(results.notes, results.scenario.file.name):
            say(console, line, style="dim")


def print_claims(results: Results, console: Console) -> None:
    """What the scenario expects, judged on these runs."""
    claims = claim_lines(results)
    if claims:
        console.print()
    for claim in claims:
        say(console, claim[2:], claim[:2], indent=2)


def _print_block(answer: Answer, console: Console, named: bool) -> None:
    console.print()
    if named:
        say(console, answer.variant, style="bold")
    for alert in answer.alerts:
        say(console, alert, "  ! ", indent=4, style="bold red")
    for label, text in answer.lines.items():
        say(console, text, Text(f"  {label}", "dim"), indent=LABELS)


def print_first_lines(lines: Sequence[Line], console: Console) -> None:
    """Print the labelled lines about unknowns and extrapolation, if there are any."""
    if lines:
        console.print()
    for label, text in lines:
        say(console, text, Text(label, "dim"), indent=LABELS - 2)


def first_lines_html(lines: Sequence[Line]) -> str:
    """Return the same lines for a notebook or a report."""
    return to_html(Grid("", ["", ""], [list(line) for line in lines], names=2)) if lines else ""


def _first_lines(found: Sequence[Answer]) -> list[Line]:
    outlooks = {answer.variant: answer.outlook for answer in found if answer.outlook}
    offered = {answer.variant: answer.all_traffic.estimates["offered_per_s"].value for answer in found}
    return variant_lines(outlooks, offered)


def _print_rows(found: Sequence[Answer], console: Console) -> None:
    """A row a variant, then what is remarkable of each."""
    print_first_lines(_first_lines(found), console)
    console.print()
    show_fitting(console, variants_grid(found))
    alerts = [f"{answer.variant}: {alert}" for answer in found for alert in answer.alerts]
    if alerts:
        console.print()
    for alert in alerts:
        say(console, alert, "! ", indent=2, style="bold red")
    whys = {answer.variant: answer.why for answer in found}
    for title, texts in (("Why", whys), ("Failed or late", {of.variant: of.failures.sentence for of in found})):
        if told := {variant: text for variant, text in texts.items() if text}:
            console.print()
            say(console, title)
        for variant, text in told.items():
            say(console, text, f"  {variant}", indent=max(map(len, told)) + 4)


Cell = Callable[[Answer], str]


def cell(metric: str, *, spread: bool = False) -> Cell:
    """Of a measure of all traffic, or of all its work."""
    return lambda of: MEASURES[metric].text(of.done.get(metric) or of.all_traffic.estimates[metric], spread=spread)


def last_cells(first: Answer, busy: str) -> dict[str, Cell]:
    """The extra measures that these answers have, and the bottleneck; costs come last."""

    def extras(*, costs: bool) -> dict[str, Cell]:
        measures = [MEASURES[name] for name in first.extras if MEASURES[name].is_cost == costs]
        return {of.label: partial(_extra, of) for of in measures}

    return {
        **extras(costs=False),
        "bottleneck": lambda of: MISSING if of.bottleneck is None else of.bottleneck.what,
        busy: lambda of: MISSING if of.bottleneck is None else write(of.bottleneck.busy, "share", 2),
        **extras(costs=True),
    }


def _extra(measure: Measure, of: Answer) -> str:
    return measure.text(of.extras[measure.name].estimate, spread=False)


def variants_grid(found: Sequence[Answer], comparison: Comparison | None = None) -> Grid:
    """The answers side by side: a row a variant, with its verdict where there is a comparison."""
    verdict = {}
    if comparison is not None:
        words = in_a_word(comparison)
        verdict = {f"against {comparison.baseline}": lambda of: words.get(of.variant, MISSING)}
    columns = {
        "": lambda of: of.variant,
        **verdict,
        "load": cell("offered_per_s"),
        "availability": cell("availability"),
        "p50": cell("latency_p50_s"),
        "p99": cell("latency_p99_s"),
        **({"all done": cell("done_share"), "done, p99": cell("done_p99_s")} if found[0].done else {}),
        **last_cells(found[0], "busy"),
    }
    return explained(Grid.of("", found, columns), found)


def explained(grid: Grid, found: Sequence[Answer]) -> Grid:
    """With what availability means here, and infinite latencies."""
    texts = [f"available: {found[0].all_traffic.well}"] if found[0].all_traffic.has_slo else []
    if any(cell.startswith(INFINITE) for row in grid.rows for cell in row):
        texts.append(f"{INFINITE}: failed requests count as endless")
    return replace(grid, caption="; ".join(texts))


def _details(answer: Answer) -> list[Grid]:
    """Classes of traffic where there are several, services, and workers of channels."""
    grids = [services_grid(answer)] if answer.services else []
    grids += [workers_grid(answer)] if answer.workers else []
    return [classes_grid(answer), *grids] if len(answer.classes) > 1 else grids


def classes_grid(answer: Answer) -> Grid:
    columns = {
        "traffic": lambda of: of.name,
        "load": lambda of: measured(of.estimates["offered_per_s"], "rate", spread=False),
        "p50": lambda of: measured(of.estimates["latency_p50_s"], "time"),
        "p99": lambda of: measured(of.estimates["latency_p99_s"], "time"),
        "availability": lambda of: measured(of.estimates["availability"], "share"),
    }
    return Grid.of("", answer.classes, columns)


def _mean_count(count: float) -> str:
    return write(count, digits=2) if count % 1.0 else f"{count:.0f}"


def services_grid(answer: Answer) -> Grid:
    has_workers = any(of.workers_busy is not None for of in answer.services)
    columns = {
        "service": lambda of: of.name,
        "instances": lambda of: _mean_count(of.instances),
        "answers": lambda of: write(of.finished_per_s, "rate"),
        "p99": lambda of: measured(of.p99_s, "time", spread=False),
        "CPU busy": lambda of: write(of.cores_busy, "share", 2),
        "workers busy": (lambda of: MISSING if of.workers_busy is None else write(of.workers_busy, "share", 2))
        if has_workers
        else None,
        "waiting": lambda of: write(round(of.waiting, 1), digits=2),
    }
    others = f"and {answer.services_left_out:,} less busy; dsim run --full shows all"
    return replace(Grid.of("", answer.services, columns), caption=others if answer.services_left_out else "")


def workers_grid(answer: Answer) -> Grid:
    columns = {
        "workers": lambda of: of.name,
        "number": lambda of: _mean_count(of.count),
        "working": lambda of: write(of.working, "share", 2),
        "blocked": lambda of: write(of.blocked, "share", 2),
        "work waiting": lambda of: write(round(of.waiting, 1), digits=2),
    }
    return Grid.of("", answer.workers, columns)


def results_html(results: Results) -> str:
    """For a notebook: the answer of each variant, and its services where there is one."""
    found = answers(results, MOST_SERVICES)
    parts = [f"<h4>{escape(results.title)}</h4>"]
    if len(found) > MOST_BLOCKS:
        parts += [first_lines_html(_first_lines(found)), to_html(variants_grid(found))]
    for answer in found:
        alerts = [f"{answer.variant}: {alert}" if len(found) > 1 else alert for alert in answer.alerts]
        parts.append("".join(f"<p><b>{escape(alert)}</b></p>" for alert in alerts))
        if len(found) <= MOST_BLOCKS:
            rows = [[label, text] for label, text in answer.lines.items()]
            parts.append(to_html(Grid(answer.variant if len(found) > 1 else "", ["", ""], rows, names=2)))
    parts += [paragraph([str(note)]) for note in results.notes]
    if len(found) == 1:
        parts += map(to_html, _details(found[0]))
    return "".join(parts) + paragraph([runs_sentence(results)])
