"""The lines that open the default output, and the headline that every other view takes from them."""

__lazy_modules__ = [
    "sim.answer.judgements.verdicts",
    "sim.answer.tables.over_time",
    "sim.experiment.verdicts.comparison",
    "sim.experiment.verdicts.robustness",
    "sim.experiment.verdicts.scorecard.verdict",
    "sim.scenario.editing.pairing",
]

from collections.abc import Iterable, Sequence
from itertools import islice
from typing import NamedTuple

from sim.answer.findings.remarks import Remarks
from sim.answer.judgements.outcome import downtime_sentences, figures_sentence, outcome_sentence
from sim.answer.judgements.verdicts import ORDER
from sim.answer.overview.blocks import Line, labelled
from sim.answer.tables.over_time import variant_names
from sim.core.words import listed, truncate_names
from sim.experiment import Results
from sim.experiment.long_run.budget import SHARES
from sim.experiment.verdicts.comparison import Comparison
from sim.experiment.verdicts.judging import judge_all_claims
from sim.experiment.verdicts.robustness import overall_verdict
from sim.experiment.verdicts.scorecard.verdict import OverallVerdict
from sim.scenario.editing.pairing import ScenarioPair

OUTCOME = "Outcome"
MOST_NAMED = 4


class Headline(NamedTuple):
    """The answer in one line, and what stands beside it."""

    text: str
    aside: str = ""
    is_bad: bool = False


def with_owners(texts: Iterable[tuple[str, str]], variants: Sequence[str]) -> list[str]:
    """Return each text once, after the variants that have it. `texts` has pairs of a variant and a text."""
    owners: dict[str, list[str]] = {}
    for variant, text in texts:
        owners.setdefault(text, []).append(variant)
    owners.pop("", None)
    return [f"{variant_names(own, variants)}: {text}" if len(variants) > 1 else text for text, own in owners.items()]


def alert_lines(found: Sequence[Remarks]) -> list[Line]:
    alerts = ((answer.variant, alert) for answer in found for alert in answer.alerts)
    return [Line("!", text, "alert") for text in with_owners(alerts, [answer.variant for answer in found])]


def outcome_lines(results: Results, variants: Sequence[str]) -> list[Line]:
    """Return the harm of each variant. A single variant leads with its downtime, or without harm its main figures."""
    if len(variants) == 1 and (downtime := downtime_sentences(results, variants[0])):
        return labelled(OUTCOME, ["; ".join(filter(None, downtime))], "headline")
    outcomes = [(variant, outcome_sentence(results, variant)) for variant in variants]
    if len(variants) == 1 and not outcomes[0][1]:
        return labelled(OUTCOME, [figures_sentence(results, variants[0])], "headline")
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


def variant_headline(results: Results, remarks: Remarks) -> Headline:
    """Return the gravest line of a variant: a breakdown, the measure of `judge_by`, its harm, or its main figures.

    The downtime from rare faults replaces an availability of the runs, which seldom meet those faults.
    """
    harm = outcome_sentence(results, remarks.variant)
    if remarks.breakdown_alerts:
        text, _, detail = remarks.breakdown_alerts[0].partition(": ")
        return Headline(text, detail or harm, is_bad=True)
    is_about_availability = results.judged is None or results.judged.measure.name in SHARES
    if is_about_availability and (downtime := downtime_sentences(results, remarks.variant)):
        return Headline(*downtime, is_bad=bool(harm))
    text, *others = filter(None, (remarks.judged, harm, figures_sentence(results, remarks.variant)))
    return Headline(text, next(iter(others), ""), is_bad=bool(harm))


def comparison_headline(results: Results, comparison: Comparison, found: Sequence[Remarks]) -> str:
    """Return the answer in one line: failed claims, and for each variant its largest loss and gain."""
    if isinstance(results._fresh_scenario, ScenarioPair) and results._fresh_scenario.has_equal_models:
        return "No difference: both files describe the same system."
    failed = sum(claim.status == "fails" for claim in judge_all_claims(results))
    claims = [f"{failed} {'claim fails' if failed == 1 else 'claims fail'}."] if failed else []
    others = [answer for answer in found if answer.variant != comparison.baseline]
    if comparison.replications == 1:
        return " ".join([*claims, "No verdict: one run shows no spread; run at least two."])
    if len(others) > 1:
        groups: dict[str, list[str]] = {}
        for answer in others:
            groups.setdefault(overall_verdict(comparison, answer.variant), []).append(answer.variant)
        parts = "; ".join(
            f"{verdict}: {listed(truncate_names(names, MOST_NAMED, least_hidden=2))}"
            for verdict, names in groups.items()
        )
        breakdowns = (_warning(one.variant, alert) for one in found for alert in one.breakdown_alerts)
        return " ".join([*claims, *islice(breakdowns, 1), f"Compared with {comparison.baseline}, {parts}."])
    named = (
        []
        if isinstance(results._fresh_scenario, ScenarioPair)
        else [f"{others[0].variant} against {comparison.baseline}."]
    )
    return " ".join([*claims, *named, *_variant_sentences(results, comparison, others[0], found)])


def _warning(variant: str, alert: str) -> str:
    return f"Warning for {variant}: {alert.rstrip('.')}."


def _variant_sentences(results: Results, comparison: Comparison, own: Remarks, found: Sequence[Remarks]) -> list[str]:
    """Return the sentences that summarize a variant: its first warning, and its verdict."""
    verdict = comparison.overall[own.variant]
    warned = [own] if comparison.decided(own.variant) else [own, *found]
    alerts = [_warning(answer.variant, alert) for answer in warned for alert in answer.alerts]
    if verdict.word == "equal":
        harm = outcome_sentence(results, own.variant)
        return alerts[:1] or [f"No difference found in {comparison.replications} runs{f': {harm}' if harm else ''}."]
    return [*alerts[:1], f"{verdict.word.capitalize()}: {verdict.text}."]
