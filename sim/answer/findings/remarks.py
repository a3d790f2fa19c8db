"""What the default output says about a variant beside its tables: alerts, caveats and optional measures."""

import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

from sim.answer.budget.wording import IN_RUNS
from sim.answer.findings.bimodal import bimodal_sentence
from sim.answer.findings.connections import connection_hazards
from sim.answer.findings.filling_caches import filling_sentence
from sim.answer.findings.idle_faults import ineffective_fault_sentences
from sim.answer.findings.long_runs import worst_period_sentence
from sim.answer.findings.releases import ReleaseSummary, summarize_releases
from sim.answer.findings.simplifications import simplification_caveats
from sim.answer.findings.trends import (
    NoRecovery,
    deadlock_sentence,
    find_backlog_growth,
    find_no_recovery,
    hanging_calls_sentence,
)
from sim.core.names import EarlyStop
from sim.core.statistics import Estimate
from sim.core.words import capitalized
from sim.engine.measures.nodes import blocked_drain_reason, pending_pods_sentence
from sim.engine.observed.collapse import find_final_failure
from sim.engine.observed.incidents import incidents_of
from sim.engine.observed.outline import Outline, SourceOutline
from sim.engine.observed.run import Run
from sim.experiment import Results
from sim.experiment.long_run.budget import SHARES
from sim.experiment.metrics.bimodal import ENDED_FAILING, NOT_RECOVERED, BimodalOutcome
from sim.experiment.selection.budgets import has_long_run
from sim.experiment.verdicts.concerns import objective_claim
from sim.experiment.verdicts.judging import ClaimJudgement, judge_claim

if TYPE_CHECKING:
    from sim.scenario.analysis.outlook import Outlook


@dataclass(frozen=True, slots=True)
class OptionalMeasure:
    """An optional measure that gets its own line in the summary. The sentence is empty if the variant has no value."""

    estimate: Estimate
    sentence: str
    currency: str = ""
    """The currency of an amount of money, if the scenario names one."""


@dataclass(frozen=True, slots=True)
class Remarks:
    """The sentences about one variant. An empty one does not apply."""

    variant: str
    offered_per_s: float
    stuck: NoRecovery | None
    fates: tuple[BimodalOutcome, ...]
    """The traffic classes whose runs fall into two distinct groups."""
    breakdown_alerts: tuple[str, ...]
    """The alerts after which no mean describes the runs: they stop, hang, pile up work or do not recover."""
    other_alerts: tuple[str, ...]
    extras: Mapping[str, OptionalMeasure]
    """The optional measures that matter in some variant, by name."""
    releases: tuple[ReleaseSummary, ...]
    hazards: tuple[str, ...]
    """Risky connection settings that failed no request in these runs. Those that did are alerts."""
    judged: str
    """The measure of `judge_by` with its value, such as `time of a job 7.3 s`."""
    outlook: Outlook | None
    """How the figures depend on the scenario's `unknowns`, and on more load than was recorded."""
    simplifications: tuple[str, ...]
    worst_period: str
    """For a run as long as a day: whether the objective is met over its period, and the worst time window."""
    filling_caches: str

    @property
    def alerts(self) -> tuple[str, ...]:
        return *self.breakdown_alerts, *self.other_alerts

    @property
    def uncertainty_lines(self) -> dict[str, str]:
        return self.outlook.lines(self.offered_per_s) if self.outlook else {}


def remarks_on(results: Results, variant: str) -> Remarks:
    runs, outline, bimodal = results.of(variant), results.models[variant], results.only([variant]).fates()
    no_recovery = find_no_recovery(results, variant)
    hazards = list(connection_hazards(outline, runs))
    return Remarks(
        variant=variant,
        offered_per_s=results._measured(variant)["offered_per_s"].value,
        stuck=no_recovery,
        fates=bimodal,
        breakdown_alerts=tuple(_breakdown_alerts(results, variant, no_recovery, bimodal)),
        other_alerts=(*_other_alerts(results, variant), *(hazard.sentence for hazard in hazards if hazard.occurred)),
        extras=dict(_extra_measures(results, variant)),
        releases=tuple(summarize_releases(results, variant)),
        hazards=tuple(hazard.sentence for hazard in hazards if not hazard.occurred),
        judged=primary_measure_text(results, variant),
        outlook=results.outlook(variant, only_if_shown=True),
        simplifications=simplification_caveats(outline, runs),
        worst_period=_objective_sentence(results, variant),
        filling_caches=filling_sentence(runs),
    )


def _objective_sentence(results: Results, variant: str) -> str:
    """Return `worst_period`. If the variant has a long run, its error budget gives the verdict instead."""

    def judge(source: SourceOutline) -> ClaimJudgement | None:
        claim = objective_claim(source)
        return judge_claim(results, claim, variant) if claim and not has_long_run(results, variant) else None

    return worst_period_sentence(results.models[variant], results.of(variant), judge=judge)


def primary_measure_text(results: Results, variant: str) -> str:
    """Return the metric by which the scenario asks to be judged, with its value, or "" if it names none."""
    if (judged := results.judged) is None:
        return ""
    estimate = results._measured(variant)[judged.measure.name]
    if judged.measure.name in SHARES and has_long_run(results, variant):
        return f"{judged.label} {judged.measure.text(estimate, spread=True)} {IN_RUNS}"
    reason = f" ({estimate.reason})" if math.isnan(estimate.value) and estimate.reason else ""
    return f"{judged.label} {judged.measure.text(estimate, spread=True)}{reason}"


def _extra_measures(results: Results, variant: str) -> Iterator[tuple[str, OptionalMeasure]]:
    found = results._measured(variant)
    for measure in results.extra_measures():
        estimate = found[measure.name]
        is_missing = math.isnan(estimate.value)
        sentence = measure.missing_value_sentence(estimate) if is_missing else measure.sentence(estimate, found.seen)
        currency = found.seen.billing.currency if measure.name == "monthly_cost" else ""
        yield measure.name, OptionalMeasure(estimate, sentence, currency)


def _fails_after_last_repair(run: Run, outline: Outline) -> bool:
    failure = find_final_failure(run, outline)
    return bool(failure and failure.follows_incident and math.isfinite(incidents_of(run, outline)[-1].to_s))


def _breakdown_alerts(
    results: Results, variant: str, no_recovery: NoRecovery | None, bimodal: Sequence[BimodalOutcome]
) -> Iterator[str]:
    runs, outline = results.of(variant), results.models[variant]
    stopped = [run.stopped for run in runs if run.stopped is not None]
    if stopped:
        first = ": ".join(filter(None, EarlyStop.parse(stopped[0])))
        yield f"Stopped in {len(stopped)} of {len(runs)} runs, {first.rstrip('.')}"
    deadlocks = [deadlock for run in runs if (deadlock := deadlock_sentence(run))]
    if deadlocks:
        yield f"Deadlock in {len(deadlocks)} of {len(runs)} runs: {deadlocks[0]}"
    elif waiting := hanging_calls_sentence(results, variant):
        yield waiting
    elif no_recovery is not None:
        yield no_recovery.sentence
    elif growing := find_backlog_growth(results, variant):
        yield growing.sentence
    elif all(_fails_after_last_repair(run, outline) for run in runs):
        yield "It had not yet recovered when the run ended"

    for found in bimodal:
        if found.happened not in (NOT_RECOVERED, ENDED_FAILING) or no_recovery is None:
            yield bimodal_sentence(found, several=len(results.sources) > 1)


def _other_alerts(results: Results, variant: str) -> Iterator[str]:
    runs, outline = results.of(variant), results.models[variant]
    if results.caveat:
        yield capitalized(results.caveat)
    yield from ineffective_fault_sentences(outline, runs, has_long_run=has_long_run(results, variant))
    if blocked := next(filter(None, map(blocked_drain_reason, runs)), ""):
        yield blocked
    if pending := pending_pods_sentence(runs):
        yield pending
    violations = [text for run in runs for text in run.violations]
    if violations:
        among = f" in {len(runs)} runs" if len(runs) > 1 else ""
        times = f"{len(violations)} times{among}, first" if len(violations) > 1 else "once"
        yield f"Rule broken {times}: {violations[0].rstrip('.')}"
