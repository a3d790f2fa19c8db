"""The output of `dsim run`: the summary of each variant, and with `--full` the details."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import replace
from html import escape

from rich.console import Console
from rich.text import Text

from sim.answer import Answer, answers, runs_sentence
from sim.answer._outcome import outcome_sentence, plain_lines, shown_alerts
from sim.answer.cause import RootCause
from sim.answer.claims import claim_lines
from sim.answer.outlier_groups import WORST_HIT
from sim.core.grid import TextTable, html_paragraph, to_html
from sim.core.words import listed
from sim.experiment import Results
from sim.model.billing import cost_caveats
from sim.scenario.notes import summarize_notes
from sim.ui.report._causes import cause_html, print_fixes, print_why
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
from sim.ui.report._measurements import FIGURE, EventChains, flow_and_resource_grids, known_causes, outcome_grids
from sim.ui.report._variants_table import variants_grid
from sim.ui.report._wide_tables import print_tables
from sim.ui.report.screen import print_fitting_columns, print_heading, print_paragraph, print_parts

MOST_SERVICES = 20
"""The number of services that earlier versions listed without `--full`."""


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
    """Print the outcome of each variant, its figures, the tables, the events and the claims.

    Causes follow with `why` or `full`, or if they have been tested. `test_causes` makes the reruns for the `pending`
    variants, once the measurements are on the screen. `file_notes=False` leaves out the notes on the scenario itself,
    for a caller that has printed them before simulating.
    """
    found = answers(results, None if full else 0)
    causes = known_causes(results, found, pending, with_untested=why or full)
    chains = EventChains(results, found, without=[*causes, *pending])
    outcomes = {answer.variant: outcome_sentence(results, answer.variant) for answer in found}
    _print_head(results, found, outcomes, console)
    if len(found) > MOST_BLOCKS:
        _print_rows(found, console)
        for text in cost_caveats(model.billing for model in results.models.values()):
            print_paragraph(console, f"{text}.")
    for answer in found if len(found) <= MOST_BLOCKS else ():
        _print_block(answer, outcomes[answer.variant], chains, console, is_alone=not found[1:], full=full)
        print_tables(console, outcome_grids(results, answer.variant) if found[1:] else ())
    print_tables(console, flow_and_resource_grids(results, found))
    print_tables(console, () if found[1:] else outcome_grids(results, found[0].variant))
    chains.print(console)
    print_first_lines(simplified_lines(found), console)
    print_notes(results, console, file_notes=file_notes)
    print_claims(results, console)
    print_parts(console, dict.fromkeys(note for answer in found for note in answer.all_traffic.notes))
    print_causes(results, {**causes, **test_causes()}, console, full=full)
    if full:
        from sim.ui.report.evidence import full_details

        print_parts(console, full_details(results))


def _figure_lines(answer: Answer, outcome: str, chains: EventChains, *, is_alone: bool, full: bool) -> dict[str, str]:
    """Return the labelled lines of a variant, without those that another part of the output has."""
    elsewhere = {"Queues", "Why", "Fix"}
    if not full and chains.has_timeline(answer.variant):
        elsewhere.add("Timeline")
    classes = {traffic.name for traffic in answer.classes if not traffic._duration_text}
    if not full and is_alone and len(classes) > 1 and all(group.name in classes for group in answer.minorities):
        elsewhere.add(WORST_HIT)
    lines = answer.lines if full else plain_lines(answer)
    share, _, reasons = lines.get("Failed", "").partition(": ")
    if not full and reasons and f" {share} of the requests fail" in f" {outcome}":
        lines["Failed"] = reasons
    return {label: text for label, text in lines.items() if label not in elsewhere}


def _print_claim(line: str, console: Console) -> None:
    print_paragraph(console, line[2:], line[:2], indent=2)


def _print_head(results: Results, found: Sequence[Answer], outcomes: Mapping[str, str], console: Console) -> None:
    """Print the title, and the alerts and the harm of each variant."""
    if len(found) == 1 and found[0].worst_period:
        print_paragraph(console, f"{found[0].worst_period}.", style="bold")
        console.print()
    print_heading(console, results.title, runs_sentence(results))
    prefixes = {answer.variant: f"{answer.variant}: " if found[1:] else "" for answer in found}
    alerts = [prefixes[answer.variant] + alert for answer in found for alert in shown_alerts(answer)]
    harms = [prefixes[variant] + text for variant, text in outcomes.items() if text]
    if alerts or harms:
        console.print()
    for alert in alerts:
        print_paragraph(console, alert, "  ! ", indent=4, style="bold red")
    for label, text in labelled_lines("  Outcome", harms):
        print_paragraph(console, text, Text(label, "dim"), indent=LABEL_WIDTH, style="bold")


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
    _why_lines: int | None = None,
) -> None:
    """Print the lines `Why` and `Fix`, once for variants whose chains differ only in their figures.

    `_why_lines` is a released keyword without effect, since the chain is no longer shortened.
    """
    groups: dict[object, dict[str, RootCause]] = {}
    for variant, cause in causes.items():
        factors = tuple((one.mechanism, one.name) for one in cause.factors if one.role != "contributor")
        story = factors, FIGURE.sub("", " ".join(one.text for one in cause.observations))
        groups.setdefault(story if cause.is_confirmed and not full else variant, {})[variant] = cause
    for group in groups.values():
        (first, cause), *others = group.items()
        console.print()
        if results.variants[1:]:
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
        also = f". The first also helps {listed(variants[1:])}" if variants[1:] else ""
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


def _print_block(
    answer: Answer, outcome: str, chains: EventChains, console: Console, *, is_alone: bool, full: bool
) -> None:
    console.print()
    if is_alone:
        answer = replace(answer, worst_period="")  # it is the headline
    else:
        print_paragraph(console, answer.variant, style="bold")
    for label, text in _figure_lines(answer, outcome, chains, is_alone=is_alone, full=full).items():
        print_paragraph(console, text, Text(f"  {label} ", "dim"), indent=LABEL_WIDTH)
    print_parts(console, [*(detail_tables(answer) if is_alone else ()), *background_grids(answer, full=full)])


def _print_rows(found: Sequence[Answer], console: Console) -> None:
    """Print a table with one row per variant, followed by each variant's failures."""
    print_first_lines(first_lines(found), console)
    console.print()
    print_fitting_columns(console, variants_grid(found))
    if failures := {answer.variant: answer.failures.sentence for answer in found if answer.failures.sentence}:
        console.print()
        print_paragraph(console, "Failed or late")
    for variant, text in failures.items():
        print_paragraph(console, text, f"  {variant}", indent=max(map(len, failures)) + 4)


def results_html(results: Results) -> str:
    """Return the summary as HTML for a notebook. It has causes and fixes once `sim.why` has tested them."""
    found = answers(results, most_services=0)
    causes = known_causes(results, found, (), with_untested=False)
    chains, is_alone = EventChains(results, found, without=causes), not found[1:]
    parts = [f"<h4>{escape(results.title)}</h4>"]
    if len(found) > MOST_BLOCKS:
        parts += [first_lines_html(first_lines(found)), to_html(variants_grid(found))]
    for answer in found:
        alerts = [alert if is_alone else f"{answer.variant}: {alert}" for alert in shown_alerts(answer)]
        parts += (f"<p><b>{escape(alert)}</b></p>" for alert in alerts)
        if len(found) <= MOST_BLOCKS:
            lines = {"Outcome": outcome_sentence(results, answer.variant)}
            lines |= _figure_lines(answer, lines["Outcome"], chains, is_alone=is_alone, full=False)
            rows = [[label, text] for label, text in lines.items() if text]
            parts.append(to_html(TextTable("" if is_alone else answer.variant, ["", ""], rows, names=2)))
            parts += map(to_html, [*(detail_tables(answer) if is_alone else ()), *background_grids(answer, full=False)])
            parts += map(to_html, outcome_grids(results, answer.variant))
    parts += [*map(to_html, flow_and_resource_grids(results, found)), chains.html()]
    parts += (("" if is_alone else f"<h5>{escape(name)}</h5>") + cause_html(cause) for name, cause in causes.items())
    parts.append(first_lines_html(simplified_lines(found)))
    parts += [html_paragraph([str(note)]) for note in results.notes]
    return "".join(parts) + html_paragraph([*claim_lines(results), runs_sentence(results)])
