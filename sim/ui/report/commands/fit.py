"""The output of `dsim fit`: the system, recorded against simulated figures, the assumptions, and next steps."""

import math
from collections.abc import Iterator
from dataclasses import asdict
from html import escape
from typing import Any

from rich.console import Console

from sim.core.grid import TextTable, html_paragraph, to_html
from sim.core.numbers import format_quantity
from sim.core.shell import quote_argument
from sim.core.words import listed, truncate_names
from sim.importers.fitting.agreement import RecordedVersusSimulated
from sim.importers.fitting.assumptions import MAX_QUESTIONS, Assumption
from sim.importers.fitting.fit import Fit
from sim.importers.fitting.writing.distributions import format_duration
from sim.importers.fitting.writing.writer import ServiceSummaryRow
from sim.search.linting.rule import RULES
from sim.search.linting.suspects import likeliest_suspicions, trial_command
from sim.search.system import LintedSystem
from sim.ui.report.commands.calibration import (
    calibration_document,
    changes_grid,
    range_document,
    stages_grid,
    undetermined_sentences,
)
from sim.ui.report.commands.lint import print_command, suspicion_document
from sim.ui.report.terminal.screen import print_heading, print_paragraph, print_parts

ROWS_SHOWN = 20
MAX_LISTED = 3
CORRECTION_HINT = "? marks a guess. Correct it with --entry, --call, --no-call, --worker, --ignore or --set."
SUSPECTED = "Likely weak points. These are suspicions; nothing was simulated yet:"


def forecast(found: Fit) -> list[str]:
    """Return sentences on the range of the saturation load, and on how well a fit to the recording's quiet periods
    predicted its busiest period."""
    sentences = [f"It {found.saturation.sentence}."]
    return [*sentences, *([found.backtest.summary_sentence] if found.backtest else [])]


def verdict(found: Fit) -> list[str]:
    """Return sentences on how well the scenario reproduces the recording."""
    differing = [agreement for agreement in found.agreements if agreement.difference]
    if differing:
        hidden = len(differing) - MAX_LISTED
        more = [f"{hidden} more classes of traffic differ: --full"] if hidden > 0 else []
        return [
            f"Simulated {agreement.source} differs: {agreement.difference}" for agreement in differing[:MAX_LISTED]
        ] + more
    if not found.agreements and found.calibration:
        return []
    if not found.agreements:
        return ["The scenario runs, but no request of yours was recorded: its figures rest on the assumptions below."]
    if not (known := [agreement for agreement in found.agreements if agreement.recorded.count >= 200]):
        return ["Too few requests were recorded to say how well the scenario agrees with them."]
    within = []
    for key in ("p50", "p99"):
        pairs = [
            (getattr(agreement.recorded, f"{key}_s"), getattr(agreement.simulated, f"{key}_s")) for agreement in known
        ]
        if apart := [abs(now / was - 1.0) for was, now in pairs if was > 0.0 < now]:
            within.append(f"{key} within {math.ceil(100 * max(apart))} %")
    if not within:
        return ["The scenario runs, but no p50 or p99 was recorded to compare it with."]
    return [f"The scenario reproduces the recorded {', and '.join(within)}."]


def _has_limit(service: ServiceSummaryRow) -> bool:
    return any("% utilization" in text for text in (service.limit, *service.calls))


def _marked_name(name: str, is_guess: bool) -> str:
    return f"{name}?" if is_guess else name


def entry_sentences(found: Fit) -> list[str]:
    """Return a sentence that names the entry points with their evidence, if they were not taken from traces."""
    named = [f"{_marked_name(entry.name, entry.is_guess)} ({entry.evidence})" for entry in found.entry_points]
    return [f"Users enter at {listed(truncate_names(named, 6))}."] if named else []


def _correction_hint(found: Fit) -> list[str]:
    has_guess = any(service.guessed_calls or service.is_guessed_consumer for service in found.services)
    return [CORRECTION_HINT] if has_guess or any(entry.is_guess for entry in found.entry_points) else []


def services_grid(found: Fit, most: int | None) -> TextTable:
    """Return the table of services. If there are many, those with a limit come first, then the busiest."""
    shown = found.services
    if most is not None and len(shown) > most:
        shown = tuple(sorted(shown, key=lambda service: (not _has_limit(service), -service.per_s)))
    columns: dict[str, Any] = {
        "service": lambda service: f"{service.name} × {service.instances}" if service.instances > 1 else service.name,
        "consumes": lambda service: _marked_name(service.consumes, service.is_guessed_consumer),
        "calls": lambda service: ", ".join(
            truncate_names([_marked_name(callee, callee in service.guessed_calls) for callee in service.calls], 4)
        ),
        "limit": lambda service: service.limit,
    }
    if not any(service.consumes for service in shown):
        del columns["consumes"]
    if any(math.isfinite(service.per_s) for service in shown):
        columns["requests"] = lambda service: format_quantity(service.per_s, "rate")
    return TextTable.of("", shown, columns, names=len(columns) - 1, most=most, more="more services: --full")


def agreement_grid(found: Fit, most: int | None) -> TextTable:
    def both(key: str, kind: Any) -> Any:
        return lambda agreement: " → ".join(
            format_quantity(getattr(side, key), kind, 2 if kind == "share" else 3)
            for side in (agreement.recorded, agreement.simulated)
        )

    columns: dict[str, Any] = {
        "traffic": _traffic_label,
        "load": lambda agreement: format_quantity(agreement.per_s, "rate"),
    }
    columns |= {"p50": both("p50_s", "time"), "p99": both("p99_s", "time"), "errors": both("errors", "share")}
    return TextTable.of("Recorded → simulated", found.agreements, columns, most=most, more="more: --full")


def _agreement_tables(found: Fit, most: int | None) -> list[TextTable]:
    grids = [] if found.entry_points or not found.services else [services_grid(found, most)]
    grids += [agreement_grid(found, most)] if found.agreements else []
    if calibration := found.calibration:
        grids += [stages_grid(calibration), *([changes_grid(calibration, most)] if calibration.changed else [])]
    return grids


def _traffic_label(agreement: RecordedVersusSimulated) -> str:
    return f"{agreement.source} ({agreement.shown[:40]})" if "/" in agreement.shown else agreement.source


def questions(found: Fit, file: str, most: int | None) -> Iterator[tuple[str, str]]:
    """Yield each question that the recorded data left open, with the line of the scenario file at which to answer
    it."""
    for assumption in found.assumptions[:most]:
        yield (
            f"{assumption.question} {assumption.assumed} {_relevance_text(assumption)}".rstrip(),
            f"add e.g. {assumption.flag}"
            if assumption.flag
            else f"{file}:{assumption.line}: write e.g. {assumption.write}",
        )


def _relevance_text(assumption: Assumption) -> str:
    if not assumption.from_load:
        return ""
    if math.isinf(assumption.from_load):
        return "It matters when that service is slow or fails."
    if assumption.from_load < 1.25:
        return "It may matter already."
    return f"It may matter from {format_quantity(assumption.from_load, digits=2)} times the load."


def top_suspicions(found: Fit, file: str, most: int = MAX_LISTED) -> list[dict[str, Any]]:
    """Return the likeliest weaknesses that `dsim lint` suspects in a fitted scenario, each with the command that
    reproduces it."""
    system = LintedSystem(found.scenario, found.scenario.baseline, file)
    return [
        suspicion_document(suspicion)
        | {
            "likewise": others,
            "trial": suspicion.primary_trial.text,
            "command": trial_command(system, suspicion.primary_trial),
        }
        for suspicion, others in likeliest_suspicions(system, most)
    ]


def _suspicion_text(suspicion: dict[str, Any]) -> str:
    likewise = f" Likewise: {', '.join(truncate_names(suspicion['likewise'], 4))}." if suspicion["likewise"] else ""
    when = f" when {suspicion['trial']}" if suspicion["trial"] else ""
    return f"{suspicion['title']} ({suspicion['place']}).{likewise} See it{when}:"


def _print_suspicions(found: Fit, file: str, console: Console, full: bool) -> None:
    if suspicions := top_suspicions(found, file, len(RULES) if full else MAX_LISTED):
        print_parts(console, [SUSPECTED])
    for suspicion in suspicions:
        print_paragraph(console, _suspicion_text(suspicion), "  - ", indent=4)
        print_command(console, "", suspicion["command"])


def next_commands(found: Fit, file: str) -> list[tuple[str, str]]:
    slowest_s = max(
        (agreement.recorded.p99_s for agreement in found.agreements if agreement.recorded.p99_s > 0.0), default=0.5
    )
    limit, file = format_duration(2.0 * slowest_s, 1), quote_argument(file)
    lint = f"dsim lint {file}", "what are the weak points? Each finding is simulated, with a fix"
    if math.isinf(found.saturation.low):
        return [
            lint,
            (f"dsim play {file}", "change it in the browser"),
            (f"dsim explain {file}", "what saturates first, once you have added limits"),
        ]
    return [
        lint,
        (f"dsim play {file}", "change it in the browser"),
        (f"dsim capacity {file} {quote_argument(f'p99 < {limit}')}", "how much load does it carry?"),
    ]


def print_fit(found: Fit, file: str, console: Console, full: bool) -> None:
    most = None if full else ROWS_SHOWN
    print_heading(console, f"{file} is written", found.recorded)
    console.print()
    for text in found.warnings:
        print_paragraph(console, text, "! ", indent=2)
    if found.entry_points:
        print_paragraph(console, entry_sentences(found)[0])
        print_parts(console, [services_grid(found, most), *_correction_hint(found)])
        console.print()
    for text in (*forecast(found), *verdict(found)):
        print_paragraph(console, text)
    print_parts(console, _agreement_tables(found, most))
    print_parts(console, undetermined_sentences(found.calibration) if found.calibration else ())
    if found.assumptions:
        print_parts(console, ["Your files cannot tell the following. Most influential first:"])
    for number, (question, line) in enumerate(questions(found, file, None if full else MAX_QUESTIONS), 1):
        print_paragraph(console, question, f"{number}. ", indent=4)
        print_paragraph(console, line, indent=4, style="dim")
    if not full and len(found.assumptions) > MAX_QUESTIONS:
        print_paragraph(console, f"and {len(found.assumptions) - MAX_QUESTIONS:,} more: --full", indent=4)
    print_parts(console, filter(None, [" ".join(found.notes)]))
    _print_suspicions(found, file, console, full)
    print_parts(console, ["Next:"])
    width = max(len(text) for text, _ in next_commands(found, file))
    for text, purpose in next_commands(found, file):
        console.print(f"  {text:{width}}   {purpose}", highlight=False, markup=False, soft_wrap=True)


def fit_document(found: Fit, file: str) -> dict[str, Any]:
    """Return the result of a fit as plain data for `--json`; numbers may be inf or nan."""
    lists: dict[str, Any] = {"services": found.services, "traffic": found.agreements, "assumptions": found.assumptions}
    lists["entry_points"] = found.entry_points
    head = {
        "file": file,
        "recorded": found.recorded,
        "answer": verdict(found),
        "forecast": forecast(found),
        "saturation_per_s": range_document(found.saturation),
        "backtest": found.backtest and asdict(found.backtest),
        "calibration": found.calibration and calibration_document(found.calibration, file),
        "origins": {key: origin.basis for key, origin in found.scenario.origins.items()},
        "warnings": found.warnings,
        "notes": found.notes,
        "suspicions": top_suspicions(found, file, len(RULES)),
    }
    return head | {key: [asdict(item) for item in items] for key, items in lists.items()}


def fit_html(found: Fit) -> str:
    """Return the result of a fit as HTML, for a notebook."""
    asked = "".join(
        f"<li>{escape(a)}<br><code>{escape(b)}</code></li>"
        for a, b in questions(found, found.scenario.name, MAX_QUESTIONS)
    )
    grids = "".join(map(to_html, _agreement_tables(found, ROWS_SHOWN)))
    graph = html_paragraph([*entry_sentences(found), *_correction_hint(found)]) + to_html(
        services_grid(found, ROWS_SHOWN)
    )
    head = f"<h4>{escape(found.recorded)}</h4>{graph if found.entry_points else ''}"
    head += f"{html_paragraph([*found.warnings, *forecast(found), *verdict(found)])}"
    suspicions = "".join(
        f"<li>{escape(_suspicion_text(suspicion))}<br><code>{escape(suspicion['command'])}</code></li>"
        for suspicion in top_suspicions(found, f"{found.scenario.name}.yaml")
    )
    end = f"{html_paragraph([SUSPECTED])}<ul>{suspicions}</ul>{html_paragraph(['sim.lint(fit.scenario) proves them.'])}"
    return f"{head}{grids}<ol>{asked}</ol>{html_paragraph(found.notes)}{end if suspicions else ''}"
