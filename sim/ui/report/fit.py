"""What `dsim fit` says: the system, recorded beside simulated, what was assumed, and what to try next."""

from __future__ import annotations

import math
import shlex
from collections.abc import Iterator
from dataclasses import asdict
from html import escape
from typing import Any

from rich.console import Console

from sim.answer.linting.rule import RULES
from sim.answer.linting.suspects import command, likeliest
from sim.answer.linting.system import LintedSystem
from sim.core.grid import Grid, paragraph, to_html
from sim.core.numbers import write
from sim.core.words import first_few
from sim.importers.fitting.agreement import Agreement
from sim.importers.fitting.assumptions import MAX_QUESTIONS, Assumption
from sim.importers.fitting.distributions import time_text
from sim.importers.fitting.fit import Fit
from sim.importers.fitting.writer import Service
from sim.ui.report.calibration import (
    calibration_document,
    changes_grid,
    range_document,
    stages_grid,
    undetermined_sentences,
)
from sim.ui.report.lint import print_command, suspicion_document
from sim.ui.report.screen import heading, say, show

ROWS_SHOWN = 20
MOST_TOLD = 3
SUSPECTED = "What may hurt first. These are suspicions; nothing was simulated yet:"


def forecast(found: Fit) -> list[str]:
    """Return the saturation range, and how well the recording's own quiet periods predicted its busiest one."""
    sentences = [f"It {found.saturation.sentence}."]
    return [*sentences, *([found.backtest.sentence] if found.backtest else [])]


def verdict(found: Fit) -> list[str]:
    """Whether the scenario gives again what was recorded."""
    differing = [of for of in found.agreements if of.difference]
    if differing:
        more = [f"{len(differing) - MOST_TOLD} more classes of traffic differ: --full"] * (len(differing) > MOST_TOLD)
        return [f"Simulated {of.source} differs: {of.difference}" for of in differing[:MOST_TOLD]] + more
    if not found.agreements and found.calibration:
        return []
    if not found.agreements:
        return ["It runs, but no request of yours was recorded: its figures rest on the assumptions below."]
    if not (known := [of for of in found.agreements if of.recorded.count >= 200]):
        return ["Too few requests were recorded to say how well the scenario agrees with them."]
    within = []
    for key in ("p50", "p99"):
        pairs = [(getattr(of.recorded, f"{key}_s"), getattr(of.simulated, f"{key}_s")) for of in known]
        if apart := [abs(now / was - 1.0) for was, now in pairs if was > 0.0 < now]:
            within.append(f"{key} within {math.ceil(100 * max(apart))} %")
    if not within:
        return ["It runs, but no p50 or p99 was recorded to hold it against."]
    return [f"The scenario gives the recorded {', and '.join(within)}."]


def _has_limit(service: Service) -> bool:
    return any("% utilization" in text for text in (service.limit, *service.calls))


def services_grid(found: Fit, most: int | None) -> Grid:
    """Of many services those with a limit, then the busiest."""
    shown = found.services
    if most is not None and len(shown) > most:
        shown = tuple(sorted(shown, key=lambda of: (not _has_limit(of), -of.per_s)))
    columns: dict[str, Any] = {
        "service": lambda of: of.name + f" × {of.instances}" * (of.instances > 1),
        "calls": lambda of: ", ".join(first_few(of.calls, 4)),
        "limit": lambda of: of.limit,
    }
    if any(math.isfinite(of.per_s) for of in shown):
        columns["requests"] = lambda of: write(of.per_s, "rate")
    return Grid.of("", shown, columns, names=len(columns) - 1, most=most, more="more services: --full")


def agreement_grid(found: Fit, most: int | None) -> Grid:
    def both(key: str, kind: Any) -> Any:
        return lambda of: " → ".join(
            write(getattr(side, key), kind, 2 if kind == "share" else 3) for side in (of.recorded, of.simulated)
        )

    columns: dict[str, Any] = {"traffic": _name, "load": lambda of: write(of.per_s, "rate")}
    columns |= {"p50": both("p50_s", "time"), "p99": both("p99_s", "time"), "errors": both("errors", "share")}
    return Grid.of("Recorded → simulated", found.agreements, columns, most=most, more="more: --full")


def _grids(found: Fit, most: int | None) -> list[Grid]:
    grids = [services_grid(found, most), *([agreement_grid(found, most)] if found.agreements else [])]
    if calibration := found.calibration:
        grids += [stages_grid(calibration), *([changes_grid(calibration, most)] if calibration.changed else [])]
    return grids


def _name(of: Agreement) -> str:
    return f"{of.source} ({of.shown[:40]})" if "/" in of.shown else of.source


def questions(found: Fit, file: str, most: int | None) -> Iterator[tuple[str, str]]:
    """Each with the line to change."""
    for of in found.assumptions[:most]:
        yield f"{of.question} {of.assumed} {_when(of)}".rstrip(), f"{file}:{of.line}: write e.g. {of.write}"


def _when(of: Assumption) -> str:
    if not of.from_load:
        return ""
    if math.isinf(of.from_load):
        return "It matters when that service is slow or fails."
    return (
        f"It may matter {'already' if of.from_load < 1.25 else f'from {write(of.from_load, digits=2)} times the load'}."
    )


def suspected(found: Fit, file: str, most: int = MOST_TOLD) -> list[dict[str, Any]]:
    """The likeliest suspicions of `dsim lint`, each with the command that shows it."""
    system = LintedSystem(found.scenario, found.scenario.baseline, file)
    return [
        suspicion_document(of) | {"likewise": others, "trial": of.likely.text, "command": command(system, of.likely)}
        for of, others in likeliest(system, most)
    ]


def _suspicion(of: dict[str, Any]) -> str:
    likewise = f" Likewise: {', '.join(first_few(of['likewise'], 4))}." if of["likewise"] else ""
    return f"{of['title']} ({of['place']}).{likewise} See it{' when ' * bool(of['trial'])}{of['trial']}:"


def _print_suspicions(found: Fit, file: str, console: Console, full: bool) -> None:
    if suspicions := suspected(found, file, len(RULES) if full else MOST_TOLD):
        show(console, [SUSPECTED])
    for of in suspicions:
        say(console, _suspicion(of), "  - ", indent=4)
        print_command(console, "", of["command"])


def commands(found: Fit, file: str) -> list[tuple[str, str]]:
    slowest_s = max((of.recorded.p99_s for of in found.agreements if of.recorded.p99_s > 0.0), default=0.5)
    limit, file = time_text(2.0 * slowest_s, 1), shlex.quote(file)
    lint = f"dsim lint {file}", "what hurts first? Each finding with a simulated proof and a cure"
    if math.isinf(found.saturation.low):
        return [
            lint,
            (f"dsim play {file}", "change it in the browser"),
            (f"dsim explain {file}", "what saturates first, once you have written limits"),
        ]
    return [
        lint,
        (f"dsim play {file}", "change it in the browser"),
        (f"dsim capacity {file} 'p99 < {limit}'", "how much load does it carry?"),
    ]


def print_fit(found: Fit, file: str, console: Console, full: bool) -> None:
    most = None if full else ROWS_SHOWN
    heading(console, f"{file} is written", found.recorded)
    console.print()
    for text in found.warnings:
        say(console, text, "! ", indent=2)
    for text in (*forecast(found), *verdict(found)):
        say(console, text)
    show(console, _grids(found, most))
    show(console, undetermined_sentences(found.calibration) if found.calibration else ())
    if found.assumptions:
        show(console, ["Your files cannot tell the following. Most influential first:"])
    for number, (question, line) in enumerate(questions(found, file, None if full else MAX_QUESTIONS), 1):
        say(console, question, f"{number}. ", indent=4)
        say(console, line, indent=4, style="dim")
    if not full and len(found.assumptions) > MAX_QUESTIONS:
        say(console, f"and {len(found.assumptions) - MAX_QUESTIONS:,} more: --full", indent=4)
    show(console, filter(None, [" ".join(found.notes)]))
    _print_suspicions(found, file, console, full)
    show(console, ["Next:"])
    width = max(len(text) for text, _ in commands(found, file))
    for text, what in commands(found, file):
        console.print(f"  {text:{width}}   {what}", highlight=False, markup=False, soft_wrap=True)


def fit_document(found: Fit, file: str) -> dict[str, Any]:
    """Plain data; numbers may be inf or nan."""
    lists: dict[str, Any] = {"services": found.services, "traffic": found.agreements, "assumptions": found.assumptions}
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
        "suspicions": suspected(found, file, len(RULES)),
    }
    return head | {key: [asdict(of) for of in items] for key, items in lists.items()}


def fit_html(found: Fit) -> str:
    """For a notebook."""
    asked = "".join(
        f"<li>{escape(a)}<br><code>{escape(b)}</code></li>"
        for a, b in questions(found, found.scenario.name, MAX_QUESTIONS)
    )
    grids = "".join(map(to_html, _grids(found, ROWS_SHOWN)))
    head = f"<h4>{escape(found.recorded)}</h4>{paragraph([*found.warnings, *forecast(found), *verdict(found)])}"
    suspicions = "".join(
        f"<li>{escape(_suspicion(of))}<br><code>{escape(of['command'])}</code></li>"
        for of in suspected(found, f"{found.scenario.name}.yaml")
    )
    end = f"{paragraph([SUSPECTED])}<ul>{suspicions}</ul>{paragraph(['sim.lint(fit.scenario) proves them.'])}"
    return f"{head}{grids}<ol>{asked}</ol>{paragraph(found.notes)}{end if suspicions else ''}"
