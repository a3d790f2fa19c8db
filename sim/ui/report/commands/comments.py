"""The Markdown comments of `dsim compare`, `check` and `lint` for pull requests. The first line is the answer."""

from collections import Counter
from collections.abc import Callable, Mapping, Sequence

from sim.answer import runs_sentence
from sim.answer.judgements.claims import MARKS, checked_claim_lines, claim_lines
from sim.answer.overview.overview import Overview
from sim.core.markdown import bold_text, bullet_list, code_span, escape_markdown, join_blocks
from sim.experiment import Results
from sim.experiment.checking import CheckResult
from sim.experiment.verdicts.comparison import Comparison
from sim.experiment.verdicts.judging import Status
from sim.scenario.editing.pairing import ScenarioPair
from sim.search.linting.lint import Lint
from sim.search.linting.proof import LintFinding
from sim.search.linting.suspects import format_set_options
from sim.ui.report.commands.comparison import key_change_lines
from sim.ui.report.commands.lint import (
    evidence_rows,
    lint_summary_sentence,
    outlook_sentences,
    untried_and_unexplained_notes,
)
from sim.ui.report.tables.causes import known_causes
from sim.ui.report.terminal.blocks import blocks_markdown

MOST_ITEMS = 12
MOST_FINDINGS = 5


def comparison_comment(results: Results, comparison: Comparison) -> str:
    """Return the answer of a comparison, the changed settings, the default output, the causes and the claims."""
    overview = Overview(results, comparison)
    tested = known_causes(results)
    changes = key_change_lines(results._fresh_scenario) if isinstance(results._fresh_scenario, ScenarioPair) else []
    causes = [f"Cause in {variant}: {cause.sentence}" for variant, cause in tested.items()]
    return join_blocks(
        bold_text(overview.headline.text),
        _titled_list("Changed settings:", changes, code_span),
        blocks_markdown(overview.blocks()),
        _titled_list("", causes),
        *(
            _titled_list(f"Fix for {variant}. {fix.sentence}:", [fix.options], code_span)
            for variant, cause in tested.items()
            if (fix := cause.fix)
        ),
        _titled_list("Claims:", sorted(claim_lines(results), key=lambda line: line.startswith(MARKS["holds"]))),
        escape_markdown(f"{results.title}: {runs_sentence(results)}"),
    )


def check_comment(checked: Mapping[str, CheckResult]) -> str:
    """Return how many claims fail, are undecided and hold, and then the claims in that order."""
    order: tuple[Status, ...] = ("fails", "undecided", "holds")
    lines = [(path, line) for path, result in checked.items() for line in checked_claim_lines(result)]
    lines.sort(key=lambda entry: order.index(entry[1].status))
    counts = Counter(line.status for _, line in lines)
    if counts["holds"] == len(lines):
        headline = "The claim holds." if len(lines) == 1 else f"All {len(lines)} claims hold."
    else:
        outcome = "Failed" if counts["fails"] else "Undecided"
        parts = ", ".join(
            f"{counts[status]} {word}"
            for status, word in zip(order, ("failed", "undecided", "passed"), strict=True)
            if counts[status]
        )
        headline = f"{outcome}: {lines[0][1].text}." + (f" Claims: {parts}." if len(lines) > 1 else "")
    items = [f"{line} ({path})" if len(checked) > 1 else str(line) for path, line in lines]
    return join_blocks(bold_text(headline), _titled_list("", items))


def lint_comment(found: Lint) -> str:
    """Return the summary of `dsim lint`, its worst findings with their evidence, and what was not tried."""
    worst = f" The worst: {found.findings[0].suspicion.title}." if found.findings else ""
    hidden = len(found.findings) - MOST_FINDINGS
    return join_blocks(
        bold_text(lint_summary_sentence(found) + worst),
        *(_finding_block(found, finding) for finding in found.findings[:MOST_FINDINGS]),
        f"{code_span('dsim lint --full')} shows {hidden} more." if hidden > 0 else "",
        _titled_list("Notes:", [*outlook_sentences(found), *untried_and_unexplained_notes(found)]),
    )


def _finding_block(found: Lint, finding: LintFinding) -> str:
    suspicion = finding.suspicion
    texts = [f"{suspicion.place}: {suspicion.why}", finding.assumptions.sentence]
    texts += [f"{condition}: {value}" for condition, value in evidence_rows(finding)]
    items = [*map(escape_markdown, filter(None, texts)), f"Reproduce: {code_span(found.command(finding))}"]
    if finding.cure is not None:
        items.append(f"Fix: add {code_span(format_set_options(finding.cure.changes))}")
    return join_blocks(bold_text(suspicion.title), bullet_list(items))


def _titled_list(title: str, texts: Sequence[str], render: Callable[[str], str] = escape_markdown) -> str:
    """Return a title and the first `MOST_ITEMS` texts as a list, or "" if there are no texts."""
    hidden = [f"and {len(texts) - MOST_ITEMS} more"] if len(texts) > MOST_ITEMS else []
    items = [*map(render, texts[:MOST_ITEMS]), *hidden]
    return join_blocks(escape_markdown(title), bullet_list(items)) if items else ""
