"""The output of `dsim lint`: the findings with their simulated evidence, and the trials that were skipped."""

from collections.abc import Iterator, Sequence
from dataclasses import asdict
from html import escape
from typing import Any

from rich.console import Console

from sim.core.grid import html_paragraph
from sim.core.numbers import format_quantity
from sim.core.shell import quote_argument
from sim.core.words import listed, truncate_names
from sim.scenario.analysis.python_work import describe_python_code
from sim.search.linting.assumptions import assumptions_behind_suspicion
from sim.search.linting.figures import AVAILABILITY
from sim.search.linting.lint import OBVIOUS_RULE, UNEXPLAINED, Lint
from sim.search.linting.proof import DroppedSuspicion, LintFinding, TrialResult
from sim.search.linting.rule import LintSuspicion, Urgency
from sim.search.linting.suspects import format_set_options
from sim.ui.report.terminal.screen import print_heading, print_paragraph

RANGE_KEYS = ("value", "low", "high")
OUTCOMES = {
    "harmless": "Tried, did no harm",
    "not_cured": "Tried; the trial does harm, but the fix does not help, so the cause lies elsewhere",
    "not_tried": "Not tried",
}


def _count_with_noun(number: int, word: str) -> str:
    return f"{number:,} {word}{'' if number == 1 else 's'}"


def lint_summary_sentence(found: Lint) -> str:
    tried = len(found.findings) + len(found.dropped) - len(found.not_tried)
    if found.findings:
        first = f"{_count_with_noun(len(found.findings), 'finding')}, the worst first. Each was simulated"
        guessed = sum(finding.assumptions.is_mostly_guessed for finding in found.findings)
        if guessed == len(found.findings):
            return f"{first}, but with guessed calls or assumed traffic, so none is proven."
        return f"{first}, {guessed} of them with guessed calls or assumed traffic." if guessed else f"{first}."
    if not tried:
        return "No suspicion could be tried." if found.not_tried else "No findings: no rule suspects anything."
    text = (
        f"No findings: {_count_with_noun(tried, 'suspicion')} {'was' if tried == 1 else 'were'} tried, "
        f"and none confirmed."
    )
    guesses = assumptions_behind_suspicion(found.system).describe_guesses
    return f"{text} This rests on {guesses}." if guesses else text


def outlook_sentences(found: Lint) -> list[str]:
    """Return sentences on the range of the saturation load, the scenario's uncertain values, and how far the load
    exceeds the recorded load."""
    system = found.system
    return (
        system.saturation_outlook.sentences(sum(system.loads.rates_per_s.values())) if system.saturation_outlook else []
    )


def evidence_rows(finding: LintFinding) -> list[tuple[str, str]]:
    """Return the evidence for a finding, as (condition, measured value) rows."""

    def describe(result: TrialResult) -> str:
        if finding.assumptions.is_mostly_guessed:
            rough = finding.trial.figure.describe_value(result.value, is_rough=True)
            return f"{rough}; it may not recover" if result.stuck else rough
        never = f"; {result.stuck} of {result.runs} runs do not recover" if result.stuck else ""
        worst = min(result.sources, key=result.sources.__getitem__)
        is_apart = finding.trial.figure.is_availability and 1.0 - result.sources[worst] > max(
            2.0 * (1.0 - result.value), 0.02
        )
        apart = f" ({worst}: {format_quantity(result.sources[worst], 'share')})" if is_apart else ""
        return f"{finding.trial.figure.name} {finding.trial.figure.format_value(result.value)}{apart}{never}"

    rows = [("as it is", describe(finding.tried))]
    if finding.calm is not None:
        rows = [
            ("as it is, without faults", describe(finding.calm)),
            (f"when {finding.trial.text}", describe(finding.tried)),
        ]
    if finding.cure is None or finding.cured is None:
        if finding.suspicion.rule == OBVIOUS_RULE and not finding.objection:
            return [*rows, ("no fix was tried", "dsim cannot replicate this store")]
        return [*rows, ("no fix", finding.objection or "none was found among the design choices")]
    return [*rows, (f"{'the same with' if finding.calm else 'with'} {finding.cure.text}", describe(finding.cured))]


def _group_findings(found: Lint, full: bool) -> Iterator[tuple[LintFinding, list[LintFinding]]]:
    """Yield the worst finding of each kind, with the other findings of that kind."""
    kinds: dict[object, list[LintFinding]] = {}
    for number, finding in enumerate(found.findings):
        if finding.suspicion.rule == OBVIOUS_RULE and not full:
            continue
        alone = full or finding.suspicion.rule in ("connections", "proved_cause")
        trial = finding.trial
        kind = finding.suspicion.rule, trial.when, trial.figure.kind, finding.assumptions.is_mostly_guessed
        kinds.setdefault(number if alone else kind, []).append(finding)
    return ((first, others) for first, *others in kinds.values())


def _similar_findings_text(others: Sequence[LintFinding]) -> str:
    named = [
        other.suspicion.subject
        if other.assumptions.is_mostly_guessed
        else f"{other.suspicion.subject} ({other.trial.figure.format_value(other.tried.value)})"
        for other in others
    ]
    return f"Likewise: {', '.join(truncate_names(named, 8))}." if others else ""


def _single_instance_lines(found: Lint) -> list[str]:
    """Return one line for all services and stores that run only once, if there are any."""
    findings = [finding for finding in found.findings if finding.suspicion.rule == OBVIOUS_RULE]
    if not findings:
        return []
    names = listed(truncate_names([finding.suspicion.subject for finding in findings], 8))
    guessed = ", if the guessed calls are right" if any(one.assumptions.handlers for one in findings) else ""
    if len(findings) == 1:
        return [
            f"{findings[0].suspicion.title} ({findings[0].suspicion.place}): requests fail while it restarts{guessed}."
        ]
    return [f"{names} have only one instance each: requests fail while one restarts{guessed}."]


def untried_and_unexplained_notes(found: Lint) -> list[str]:
    """Return sentences about the lint trials that were skipped, unexplained results, and predicted harms."""
    late = [entry for entry in found.not_tried if entry.ran_out_of_budget]
    sentences = [
        f"Not tried: {entry.suspicion.title}; {entry.why}." for entry in found.not_tried if not entry.ran_out_of_budget
    ][:3]
    if found.availability < UNEXPLAINED and not any(entry.trial.when is Urgency.NOW for entry in found.findings):
        state = f"its availability is {format_quantity(found.availability, 'share')}"
        if guesses := assumptions_behind_suspicion(found.system).describe_guesses:
            state = f"{AVAILABILITY.describe_value(found.availability, is_rough=True)} with {guesses}"
        sentences.insert(0, f"As written, {state}. No rule has a fix for that; dsim run says what fails.")
    if found.is_interrupted:
        sentences.append(f"Interrupted; {_count_with_noun(len(late), 'suspicion')} not tried.")
    elif late:
        names = "; ".join(truncate_names([entry.suspicion.title for entry in late], 3))
        sentences.append(
            f"Not tried within {found.budget.describe_limit}: {names}. {found.budget.larger_budget_option}."
        )
    sentences += [f"Note, predicted but not confirmed by a trial: {note}." for note in found.notes]
    if code := describe_python_code(found.system.model):
        sentences.append(f"The rules cannot see the load, timeouts and retries in {code}, and may miss weaknesses.")
    if others := [name for name in found.system.scenario.variants if name != found.system.variant]:
        sentences.append(
            f"This is the variant {found.system.variant}. For another: --variant {quote_argument(others[0])}"
        )
    return sentences


def print_command(console: Console, label: str, text: str) -> None:
    """Print a command on a single line, so that it can be pasted."""
    console.print(f"    {label}{text}", highlight=False, markup=False, soft_wrap=True, style="dim")


def print_lint(found: Lint, console: Console, full: bool) -> None:
    print_heading(console, found.system.file, _count_with_noun(len(found.findings) + len(found.dropped), "suspicion"))
    console.print()
    for sentence in (first := outlook_sentences(found)):
        print_paragraph(console, sentence)
    if first:
        console.print()
    print_paragraph(console, lint_summary_sentence(found))
    groups = list(_group_findings(found, full))
    for number, (entry, others) in enumerate(groups, 1):
        console.print()
        _print_finding(found, entry, number, console)
        if others:
            print_paragraph(console, _similar_findings_text(others), indent=4)
    for outcome, label in OUTCOMES.items() if full else ():
        if dropped := [entry for entry in found.dropped if entry.outcome == outcome]:
            console.print(f"\n{label}:", highlight=False)
            for one in dropped:
                print_paragraph(console, f"{one.suspicion.title} ({one.suspicion.place}): {one.why}", "  - ", indent=4)
    is_more = not full and (found.dropped or len(groups) < len(found.findings))
    summary = [] if full else _single_instance_lines(found)
    for text in [
        *summary,
        *untried_and_unexplained_notes(found),
        *(["--full shows every finding and every trial"] if is_more else []),
    ]:
        console.print()
        print_paragraph(console, text)


def _print_finding(found: Lint, finding: LintFinding, number: int, console: Console) -> None:
    print_paragraph(console, finding.suspicion.title, f"{number}. ", indent=4, style="bold")
    print_paragraph(console, f"{finding.suspicion.place}: {finding.suspicion.why}", indent=4)
    if finding.assumptions.sentence:
        print_paragraph(console, finding.assumptions.sentence, indent=4)
    rows = evidence_rows(finding)
    width = max(len(when) for when, _ in rows) + 9
    for when, figure in rows:
        if width + max(len(text) for _, text in rows) <= min(console.width, 110):
            print_paragraph(console, figure, f"      {when}", indent=width)
        else:
            print_paragraph(console, f"{when}: {figure}", indent=6)
    if finding.price:
        print_paragraph(console, "; ".join(finding.price), "    Price:", indent=13)
    print_command(console, "See it:  ", found.command(finding))
    if finding.cure is not None:
        print_command(console, "Fix it:  add ", format_set_options(finding.cure.changes))


def suspicion_document(suspicion: LintSuspicion) -> dict[str, Any]:
    return {
        "rule": suspicion.rule,
        "subject": suspicion.subject,
        "title": suspicion.title,
        "why": suspicion.why,
        "place": suspicion.place,
    }


def _finding_document(found: Lint, finding: LintFinding) -> dict[str, Any]:
    command = found.command(finding)
    results = {"calm": finding.calm, "under_trial": finding.tried, "with_cure": finding.cured}
    cure = finding.cure and {
        "text": finding.cure.text,
        "changes": dict(finding.cure.changes),
        "price": finding.price,
        "command": f"{command} {format_set_options(finding.cure.changes)}",
    }
    return suspicion_document(finding.suspicion) | {
        "when": finding.trial.when.name.lower(),
        "figure": finding.trial.figure.name,
        "is_guess": finding.assumptions.is_mostly_guessed,
        "rests_on": finding.assumptions.dotted_keys,
        **{key: value and asdict(value) for key, value in results.items()},
        "trial": {"text": finding.trial.text, "changes": dict(finding.trial.changes), "command": command},
        "cure": cure,
    }


def _dropped_document(dropped: DroppedSuspicion) -> dict[str, Any]:
    return suspicion_document(dropped.suspicion) | {"outcome": dropped.outcome, "seen": dropped.why}


def lint_document(found: Lint) -> dict[str, Any]:
    """Return the result of `dsim lint` as plain data for `--json`; numbers may be inf or nan."""
    outlook = found.system.saturation_outlook
    return {
        "scenario": found.system.scenario.name,
        "variant": found.system.variant,
        "answer": lint_summary_sentence(found),
        "unknowns": outlook_sentences(found),
        "saturation_per_s": {key: getattr(outlook.saturation, key) for key in RANGE_KEYS} if outlook else None,
        "availability": found.availability,
        "findings": [_finding_document(found, entry) for entry in found.findings],
        "not_confirmed": [_dropped_document(entry) for entry in found.dropped if entry.outcome != "not_tried"],
        "not_tried": [_dropped_document(entry) for entry in found.not_tried],
        "notes": list(found.notes),
    }


def lint_html(found: Lint) -> str:
    """Return the result of `sim.lint` as HTML, for a notebook."""
    items = []
    for finding, others in _group_findings(found, False):
        rows = "".join(
            f"<tr><td>{escape(when)}</td><td>{escape(figure)}</td></tr>" for when, figure in evidence_rows(finding)
        )
        cure = (
            f"<br>Fix it: add <code>{escape(format_set_options(finding.cure.changes))}</code>" if finding.cure else ""
        )
        reasons = [f"{finding.suspicion.place}: {finding.suspicion.why}", *filter(None, [finding.assumptions.sentence])]
        cure += f"<br>Price: {escape('; '.join(finding.price))}" if finding.price else ""
        items.append(
            f"<li><b>{escape(finding.suspicion.title)}</b>{html_paragraph(reasons)}"
            f"<table>{rows}</table>See it: <code>{escape(found.command(finding))}</code>{cure}"
            f"{html_paragraph([_similar_findings_text(others)]) if others else ''}</li>"
        )
    first = html_paragraph(sentences) if (sentences := outlook_sentences(found)) else ""
    last = html_paragraph([*_single_instance_lines(found), *untried_and_unexplained_notes(found)])
    return f"{first}<h4>{escape(lint_summary_sentence(found))}</h4><ol>{''.join(items)}</ol>{last}"
