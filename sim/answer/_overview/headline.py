"""The lines that open the default output: the alerts, the verdicts, and the harm of each variant."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from sim.answer._outcome import outcome_sentence, shown_alerts
from sim.answer._overview.blocks import Line, labelled
from sim.answer._remarks import Remarks
from sim.answer._tables.over_time import variant_names
from sim.answer.verdicts import ORDER
from sim.experiment import Results
from sim.experiment._verdicts.comparison import Comparison
from sim.experiment._verdicts.scorecard.verdict import OverallVerdict

OUTCOME = "Outcome"


def with_owners(texts: Iterable[tuple[str, str]], variants: Sequence[str]) -> list[str]:
    """Return each text once, after the variants that have it. `texts` has pairs of a variant and a text."""
    owners: dict[str, list[str]] = {}
    for variant, text in texts:
        owners.setdefault(text, []).append(variant)
    owners.pop("", None)
    return [f"{variant_names(own, variants)}: {text}" if variants[1:] else text for text, own in owners.items()]


def alert_lines(found: Sequence[Remarks]) -> list[Line]:
    alerts = ((answer.variant, alert) for answer in found for alert in shown_alerts(answer))
    return [Line("!", text, "alert") for text in with_owners(alerts, [answer.variant for answer in found])]


def outcome_lines(results: Results, variants: Sequence[str]) -> list[Line]:
    outcomes = ((variant, outcome_sentence(results, variant)) for variant in variants)
    return labelled(OUTCOME, with_owners(outcomes, variants), "headline")


def ranked_verdicts(comparison: Comparison) -> list[tuple[str, OverallVerdict]]:
    """Return each variant with its verdict, the worst first; none after a single run."""
    judged = comparison.overall if comparison.replications > 1 else {}
    return sorted(judged.items(), key=lambda item: ORDER.index(item[1].word))


def verdict_lines(comparison: Comparison) -> list[Line]:
    """Return the verdict on each variant, the worst first."""
    ranked = ranked_verdicts(comparison)
    width = max((len(verdict.word) for _, verdict in ranked), default=0)
    return [Line(f"{verdict.word:<{width}}  {variant}", verdict.text, verdict.word) for variant, verdict in ranked]


def baseline_heading(comparison: Comparison, *, with_runs: bool) -> str:
    """Return the sentence that names the baseline, the selected part and the number of runs."""
    start = ", ".join(filter(None, [f"Compared with {comparison.baseline}", comparison.part]))
    if comparison.replications == 1:
        return f"{start}: one run shows no spread, so there is no verdict; run at least two"
    return f"{start}, {comparison.replications} runs each:" if with_runs else f"{start}:"
