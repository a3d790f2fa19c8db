"""`sim.why`: test the suspected causes of each variant's harm, and state the result."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from concurrent.futures import Executor
from dataclasses import asdict, replace
from statistics import fmean

from sim.accounting.phrases import counted, duration
from sim.answer.cause import Factor, Fix, RootCause
from sim.answer.diagnosis import Diagnosis, needs_reruns
from sim.answer.harm import Backlog, success_p99_s
from sim.answer.queues import summarize_queues
from sim.answer.trends import deadlock_sentence, find_backlog_growth
from sim.core.words import listed
from sim.engine.observed._effects import allowed_repeats, mean_count, violations_text
from sim.experiment import Results
from sim.search.budget import RunBudget
from sim.search.causes.reruns import Counterfactual, Reruns, Simulate, overrides
from sim.search.causes.search import MAJORITY, MAX_CONTRIBUTORS, CauseSearch

USUAL_EVENTS, MOST_EVENTS, RUN_OVERHEAD_EVENTS = 5_000_000, 40_000_000, 100_000
"""The simulated events that reruns may always use; those while most harm is unexplained; and the fixed cost of a
run."""
USUAL_SHARE = 0.7
"""The number of reruns that is always allowed, relative to the variant's replications."""
FEWEST_RUNS, MOST_RUNS = 6, 60
"""The bounds on the reruns for a variant while most of its harm is unexplained."""


def find_causes(
    results: Results,
    *,
    thorough: bool = False,
    executor: Executor | None = None,
    progress: Callable[[str], None] = lambda text: None,
) -> dict[str, RootCause]:
    """Return the cause of failed or late requests, or of a backlog, for each variant that has any.

    Suspects are tested by simulating the same requests again without them. The results keep the outcome, so their
    summaries and reports show it afterwards. A healthy variant needs no reruns.

    Args:
        thorough: allow 60 reruns per variant whatever they cost, and also test slight harm and the slowest requests.
        executor: an executor that runs the reruns instead of this process.
        progress: called with a short text during the reruns.
    """
    budget = RunBudget(workers=executor or 1, progress=lambda _: progress(f"Testing causes: {budget.spent} reruns"))
    found = {variant: prove_cause(results, variant, budget.run_one, thorough=thorough) for variant in results.variants}
    return {variant: cause for variant, cause in found.items() if cause}


def prove_cause(results: Results, variant: str, simulate: Simulate, *, thorough: bool = False) -> RootCause | None:
    """Return the cause of one variant's harm, and record it in `results.causes` if reruns were made."""
    runs, is_growing = results.of(variant), find_backlog_growth(results, variant) is not None
    if any(map(deadlock_sentence, runs)):
        return None
    diagnosis = Diagnosis(results, variant, summarize_queues(results, variant), is_growing)
    is_wanted = needs_reruns(results, variant, thorough=thorough)
    if not (is_wanted and diagnosis.symptom and diagnosis.scenario and diagnosis.scenario.file):
        return diagnosis.cause
    cost = (fmean(run.events for run in runs) + RUN_OVERHEAD_EVENTS) * len(results.variants)
    most = MOST_RUNS if thorough else min(max(int(MOST_EVENTS / cost), FEWEST_RUNS, 2 * len(runs)), MOST_RUNS)
    usual = most if thorough else min(int(max(USUAL_EVENTS / cost, USUAL_SHARE * len(runs))), most)
    search = CauseSearch(Reruns(diagnosis, simulate), usual, most)
    if not (thorough or is_growing) and diagnosis.has_excessive_delay:
        search.excluded = ("service time",)  # less work shortens any p99, but this delay far exceeds the work
    if not any(search.reruns.amounts.values()):
        return diagnosis.cause
    if not (causes := search.find_causes()).steps:
        causes = search.find_setting((), diagnosis.symptom.culprits) or causes
    if causes.steps:
        cause = _confirmed_cause(diagnosis.symptom, search, causes)
    else:
        untested = [one for one in diagnosis.candidates if one.identity not in search.refuted]
        cause = diagnosis.suspicion(untested, "Suspected, not confirmed")
        if refuted := sorted({mechanism for mechanism, _ in search.refuted}):
            cause = replace(cause, sentence=f"{cause.sentence}. Reruns found little effect of: {', '.join(refuted)}")
    cause = replace(cause, reruns=search.reruns.spent)
    results.causes = {**results.causes, variant: asdict(cause)}
    return cause


def _factors(reruns: Reruns, causes: Counterfactual, design: Counterfactual) -> list[Factor]:
    """Return each confirmed resource once, as it was measured in the actual runs if it stood out there."""
    actual = {one.identity: one for one in reruns.candidates(reruns.actual)}
    found: dict[tuple[str, str], Factor] = {}
    for role, system in (("cause", causes), ("amplifier", design)):
        for step in system.steps:
            candidate = actual.get(step.candidate.identity, step.candidate)
            candidate = (
                step.candidate if candidate.resource.priority < step.candidate.resource.priority / 2 else candidate
            )
            found.setdefault(
                candidate.identity, Factor.from_candidate(candidate, "trigger" if step.is_trigger else role)
            )
    return list(found.values())


def _confirmed_cause(symptom: RootCause, search: CauseSearch, causes: Counterfactual) -> RootCause:
    reruns, design = search.reruns, search.find_fix(causes)
    factors, share = _factors(reruns, causes, design), 1.0 - reruns.remaining(causes)
    main = [factor for factor in factors if factor.role != "amplifier"]
    parts = [factor.sentence for factor in main]
    if isinstance(reruns.harm, Backlog) or all(factor.role == "trigger" for factor in factors):
        parts.append(symptom.sentence)
    subject = "this explains" if len(main) == 1 else "together they explain"
    extent = f"{'only ' if share < MAJORITY else ''}{100 * share:.0f} %"
    parts.append(f"Confirmed by a rerun: {subject} {extent} of {reruns.harm.noun}")
    parts += [factor.sentence for factor in factors if factor.role == "amplifier"]
    contributors = search.find_contributors([*causes.steps, *design.steps])
    named = [step for system in (causes, design, *contributors) for step in system.steps]
    design = search.find_remedy(design, contributors)
    if len(contributors) < MAX_CONTRIBUTORS and (setting := search.find_setting(named, symptom.culprits)):
        contributors.append(setting)
        design = design if design.steps else setting
    for system in contributors:
        (candidate, relaxation), removed = system.steps[0], 1.0 - reruns.remaining(system)
        factors.append(Factor.from_candidate(candidate, "contributor"))
        parts.append(f"{factors[-1].sentence}; with {relaxation.text}, {100 * removed:.0f} % of the harm disappears")
    culprits = _culprits(symptom, main)
    on_path = [symptom.chain.index(name, 1) for name in culprits if name in symptom.chain[1:]]
    chain = symptom.chain[: max(on_path) + 1] if on_path else ()
    fix = _fix(reruns, design) if design.steps else None
    return RootCause(". ".join(parts), culprits, chain, share, True, True, tuple(factors), fix)


def _culprits(symptom: RootCause, factors: Sequence[Factor]) -> tuple[str, ...]:
    found: list[str] = []
    for factor in factors:
        seen = [name for name in symptom.culprits if name in factor.services and factor.role == "trigger"]
        found += (
            seen or ([factor.holder] if factor.holder in factor.services else factor.services[:1]) or symptom.culprits
        )
    return tuple(dict.fromkeys(found))


def _fix(reruns: Reruns, design: Counterfactual) -> Fix:
    harm, numbers = reruns.harm, list(design.runs)
    before, after = (fmean(reruns.amount(system, number) for number in numbers) for system in (reruns.actual, design))
    latest = {
        (step.candidate.identity, next(iter(step.relaxation.changes))): step.relaxation.text for step in design.steps
    }
    text = f"With {listed(latest.values())}, {harm.noun} fell from {harm.text(before)} to {harm.text(after)}"
    text += f" in {counted(len(numbers), 'paired run')}"
    old, new = ([system.runs[number] for number in numbers] for system in (reruns.actual, design))
    was_s, is_s = success_p99_s(old), success_p99_s(new)
    if is_s > 1.5 * was_s:
        text += f", but the p99 of successful requests rose from {duration(was_s)} to {duration(is_s)}"
    if any(mean_count(new, kind) > mean_count(old, kind) for kind in ("duplicated", "lost", "partial", "late")):
        text += f". It costs correctness: {violations_text(new)} per run, instead of {violations_text(old) or 'none'}"
    elif allowed_repeats(new) > allowed_repeats(old):
        text += f". It repeats {counted(allowed_repeats(new), 'effect')} per run, which no rule forbids"
    return Fix(text, overrides(design.steps), before, after, len(numbers), listed(latest.values()))
