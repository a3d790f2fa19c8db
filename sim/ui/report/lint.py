"""What `dsim lint` says: the findings with their proofs, and what was not tried."""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Sequence
from dataclasses import asdict
from html import escape
from typing import Any

from rich.console import Console

from sim.answer.linting.assumptions import assumptions_of
from sim.answer.linting.figures import AVAILABILITY
from sim.answer.linting.lint import OBVIOUS_RULE, Lint
from sim.answer.linting.proof import Dropped, LintFinding, TrialResult
from sim.answer.linting.rule import LintSuspicion, Urgency
from sim.answer.linting.suspects import options
from sim.core.grid import paragraph
from sim.core.numbers import write
from sim.core.words import first_few, listed
from sim.ui.report.screen import heading, say

UNEXPLAINED = 0.99
RANGE_KEYS = ("value", "low", "high")
OUTCOMES = {
    "harmless": "Tried, did no harm",
    "not_cured": "Tried; the trial hurts, but the cure does not help, so the cause is another",
    "not_tried": "Not tried",
}


def _count(number: int, word: str) -> str:
    return f"{number:,} {word}{'s' * (number != 1)}"


def verdict(found: Lint) -> str:
    tried = len(found.findings) + len(found.dropped) - len(found.not_tried)
    if found.findings:
        first = f"{_count(len(found.findings), 'finding')}, the worst first. Each was simulated"
        guessed = sum(finding.assumptions.is_guess for finding in found.findings)
        if guessed == len(found.findings):
            return f"{first}, but with guessed calls or assumed traffic, so none is proven."
        return f"{first}, {guessed} of them with guessed calls or assumed traffic." if guessed else f"{first}."
    if not tried:
        return "No suspicion could be tried." if found.not_tried else "No findings: no rule suspects anything."
    text = f"No findings: {_count(tried, 'suspicion')} {'was' if tried == 1 else 'were'} tried, and none confirmed."
    guesses = assumptions_of(found.system).guesses
    return f"{text} This rests on {guesses}." if guesses else text


def first_sentences(found: Lint) -> list[str]:
    """Return the saturation range, what is unknown, and how far the load lies beyond the recorded one."""
    system = found.system
    return system.outlook.sentences(sum(system.loads.rates_per_s.values())) if system.outlook else []


def proof(of: LintFinding) -> list[tuple[str, str]]:
    """Under which conditions, and the figure then."""

    def told(seen: TrialResult) -> str:
        if of.assumptions.is_guess:
            rough = of.trial.figure.phrase(seen.value, is_rough=True)
            return f"{rough}; it may never recover" if seen.stuck else rough
        never = f"; {seen.stuck} of {seen.runs} runs never recover" if seen.stuck else ""
        worst = min(seen.sources, key=seen.sources.__getitem__)
        is_apart = of.trial.figure.kind == "share" and 1.0 - seen.sources[worst] > max(2.0 * (1.0 - seen.value), 0.02)
        apart = f" ({worst}: {write(seen.sources[worst], 'share')})" if is_apart else ""
        return f"{of.trial.figure.name} {of.trial.figure.text(seen.value)}{apart}{never}"

    rows = [("as it is", told(of.tried))]
    if of.calm is not None:
        rows = [("as it is, on a calm day", told(of.calm)), (f"when {of.trial.text}", told(of.tried))]
    if of.cure is None or of.cured is None:
        return [*rows, ("no cure was tried", "dsim cannot replicate this store")]
    return [*rows, (f"{'the same with' if of.calm else 'with'} {of.cure.text}", told(of.cured))]


def _groups(found: Lint, full: bool) -> Iterator[tuple[LintFinding, list[LintFinding]]]:
    """The worst finding of each kind, and the others of this kind."""
    kinds: dict[object, list[LintFinding]] = {}
    for number, of in enumerate(found.findings):
        if of.suspicion.rule == OBVIOUS_RULE and not full:
            continue
        alone = full or of.suspicion.rule == "connections"
        kinds.setdefault(number if alone else (of.suspicion.rule, of.trial.when, of.assumptions.is_guess), []).append(
            of
        )
    return ((first, others) for first, *others in kinds.values())


def _likewise(others: Sequence[LintFinding]) -> str:
    named = [
        other.suspicion.subject
        if other.assumptions.is_guess
        else f"{other.suspicion.subject} ({other.trial.figure.text(other.tried.value)})"
        for other in others
    ]
    return f"Likewise: {', '.join(first_few(named, 8))}." if others else ""


def _single_instances(found: Lint) -> list[str]:
    """Return one line for all services and stores that run only once, if there are any."""
    findings = [finding for finding in found.findings if finding.suspicion.rule == OBVIOUS_RULE]
    if not findings:
        return []
    names = listed(first_few([finding.suspicion.subject for finding in findings], 8))
    guessed = ", if the guessed calls are right" if any(one.assumptions.handlers for one in findings) else ""
    if len(findings) == 1:
        return [
            f"{findings[0].suspicion.title} ({findings[0].suspicion.place}): requests fail while it restarts{guessed}."
        ]
    return [f"{names} have only one instance each: requests fail while one restarts{guessed}."]


def remarks(found: Lint) -> list[str]:
    """What was left out."""
    late = [of for of in found.not_tried if of.is_late]
    told = [f"Not tried: {of.suspicion.title}; {of.why}." for of in found.not_tried if not of.is_late][:3]
    if found.availability < UNEXPLAINED and not any(of.trial.when is Urgency.NOW for of in found.findings):
        state = f"its availability is {write(found.availability, 'share')}"
        if guesses := assumptions_of(found.system).guesses:
            state = f"{AVAILABILITY.phrase(found.availability, is_rough=True)} with {guesses}"
        told.insert(0, f"As it is, {state}. No rule has a cure for that; dsim run says what fails.")
    if late:
        names = "; ".join(first_few([of.suspicion.title for of in late], 3))
        told.append(f"Not tried within {found.budget.text}: {names}. {found.budget.advice}.")
    if others := [name for name in found.system.scenario.variants if name != found.system.variant]:
        told.append(f"This is the variant {found.system.variant}. For another: --variant {shlex.quote(others[0])}")
    return told


def print_command(console: Console, label: str, text: str) -> None:
    """On one line, so that it can be pasted."""
    console.print(f"    {label}{text}", highlight=False, markup=False, soft_wrap=True, style="dim")


def print_lint(found: Lint, console: Console, full: bool) -> None:
    heading(console, found.system.file, _count(len(found.findings) + len(found.dropped), "suspicion"))
    console.print()
    for sentence in (first := first_sentences(found)):
        say(console, sentence)
    if first:
        console.print()
    say(console, verdict(found))
    groups = list(_groups(found, full))
    for number, (of, others) in enumerate(groups, 1):
        console.print()
        _print_finding(found, of, number, console)
        if others:
            say(console, _likewise(others), indent=4)
    for outcome, label in OUTCOMES.items() if full else ():
        if dropped := [of for of in found.dropped if of.outcome == outcome]:
            console.print(f"\n{label}:", highlight=False)
            for one in dropped:
                say(console, f"{one.suspicion.title} ({one.suspicion.place}): {one.why}", "  - ", indent=4)
    is_more = not full and (found.dropped or len(groups) < len(found.findings))
    summary = [] if full else _single_instances(found)
    for text in [
        *summary,
        *remarks(found),
        *(["--full shows every finding, and all that was tried"] if is_more else []),
    ]:
        console.print()
        say(console, text)


def _print_finding(found: Lint, of: LintFinding, number: int, console: Console) -> None:
    say(console, of.suspicion.title, f"{number}. ", indent=4, style="bold")
    say(console, f"{of.suspicion.place}: {of.suspicion.why}", indent=4)
    if of.assumptions.sentence:
        say(console, of.assumptions.sentence, indent=4)
    rows = proof(of)
    width = max(len(when) for when, _ in rows) + 9
    for when, figure in rows:
        if width + max(len(text) for _, text in rows) <= min(console.width, 110):
            say(console, figure, f"      {when}", indent=width)
        else:
            say(console, f"{when}: {figure}", indent=6)
    print_command(console, "See it:  ", found.command(of))
    if of.cure is not None:
        print_command(console, "Cure it: add ", options(of.cure.changes))


def suspicion_document(of: LintSuspicion) -> dict[str, Any]:
    return {"rule": of.rule, "subject": of.subject, "title": of.title, "why": of.why, "place": of.place}


def _finding_document(found: Lint, of: LintFinding) -> dict[str, Any]:
    command = found.command(of)
    seen = {"calm": of.calm, "under_trial": of.tried, "with_cure": of.cured}
    cure = of.cure and {
        "text": of.cure.text,
        "changes": dict(of.cure.changes),
        "command": f"{command} {options(of.cure.changes)}",
    }
    return suspicion_document(of.suspicion) | {
        "when": of.trial.when.name.lower(),
        "figure": of.trial.figure.name,
        "is_guess": of.assumptions.is_guess,
        "rests_on": of.assumptions.keys,
        **{key: value and asdict(value) for key, value in seen.items()},
        "trial": {"text": of.trial.text, "changes": dict(of.trial.changes), "command": command},
        "cure": cure,
    }


def _dropped_document(of: Dropped) -> dict[str, Any]:
    return suspicion_document(of.suspicion) | {"outcome": of.outcome, "seen": of.why}


def lint_document(found: Lint) -> dict[str, Any]:
    """Plain data; numbers may be inf or nan."""
    outlook = found.system.outlook
    return {
        "scenario": found.system.scenario.name,
        "variant": found.system.variant,
        "answer": verdict(found),
        "unknowns": first_sentences(found),
        "saturation_per_s": {key: getattr(outlook.saturation, key) for key in RANGE_KEYS} if outlook else None,
        "availability": found.availability,
        "findings": [_finding_document(found, of) for of in found.findings],
        "not_confirmed": [_dropped_document(of) for of in found.dropped if of.outcome != "not_tried"],
        "not_tried": [_dropped_document(of) for of in found.not_tried],
    }


def lint_html(found: Lint) -> str:
    """For a notebook."""
    items = []
    for of, others in _groups(found, False):
        rows = "".join(f"<tr><td>{escape(when)}</td><td>{escape(figure)}</td></tr>" for when, figure in proof(of))
        cure = f"<br>Cure it: add <code>{escape(options(of.cure.changes))}</code>" if of.cure else ""
        reasons = [f"{of.suspicion.place}: {of.suspicion.why}", *filter(None, [of.assumptions.sentence])]
        items.append(
            f"<li><b>{escape(of.suspicion.title)}</b>{paragraph(reasons)}"
            f"<table>{rows}</table>See it: <code>{escape(found.command(of))}</code>{cure}"
            f"{paragraph([_likewise(others)]) if others else ''}</li>"
        )
    first = paragraph(sentences) if (sentences := first_sentences(found)) else ""
    last = paragraph([*_single_instances(found), *remarks(found)])
    return f"{first}<h4>{escape(verdict(found))}</h4><ol>{''.join(items)}</ol>{last}"
