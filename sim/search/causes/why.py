"""`sim.why`: rerun each harmed variant with changes, and state what each change did."""

from collections.abc import Callable, Sequence
from concurrent.futures import Executor
from dataclasses import replace
from statistics import fmean

from sim.accounting.registry import Candidate
from sim.answer.causes.cause import Factor, RootCause
from sim.answer.causes.harm import Harm, harm_to_data, other_harm
from sim.answer.diagnosis import Diagnosis, needs_reruns
from sim.answer.findings.queues import summarize_queues
from sim.answer.findings.trends import deadlock_sentence, find_backlog_growth
from sim.experiment import Results
from sim.experiment.replays.replay import check_model_gives_run, with_original_plan
from sim.experiment.running.work import run_work
from sim.search.budget import RunBudget
from sim.search.causes.fixes import SUFFICIENT, FixSearch
from sim.search.causes.rerun_text import describe_reruns, rerun_sentences
from sim.search.causes.reruns import Counterfactual, Reruns, Simulate
from sim.search.causes.search import CauseSearch
from sim.search.work import has_python_steps, python_events_per_run

USUAL_EVENTS, MOST_EVENTS, RUN_OVERHEAD_EVENTS = 12_000_000, 40_000_000, 200_000
"""The work that reruns may always use; that while most harm is unexplained; and the fixed cost of a run."""
USUAL_SHARE = 0.8
"""The number of reruns that is always allowed, relative to the variant's replications."""
FEWEST_RUNS, MOST_RUNS = 6, 60
"""The bounds on the reruns for a variant while most of its harm is unexplained. All variants together may always make
the lower number."""
_MOST_IN_SENTENCE = 3
_CHEAP_EVENTS = 1_000_000
"""In a comparison, the search for a variant ends at the first sufficient cause and fix, unless one run of all variants
has less work than this."""


def find_causes(
    results: Results,
    *,
    thorough: bool = False,
    executor: Executor | None = None,
    progress: Callable[[str], None] = lambda text: None,
) -> dict[str, RootCause]:
    """Return the cause of failed or late requests, or of a backlog, for each variant that has any.

    The same requests are simulated again without a fault, or with a setting changed. `RootCause.tried` has each change
    and its result. The results keep the outcome. A healthy variant needs no reruns.

    Args:
        thorough: allow 60 reruns per variant whatever they cost, and also test slight harm and the slowest requests.
        executor: an executor that runs the reruns instead of this process.
        progress: called with a short text during the reruns.

    Raises: DsimError if loaded results need reruns, but their own runs would now give other numbers.
    """
    budget = RunBudget(workers=executor or 1, progress=lambda _: progress(f"Testing causes: {budget.spent} reruns"))
    found = {
        variant: prove_cause(results, variant, budget.run_one, thorough=thorough, _scores_fixes=True)
        for variant in results.variants
    }
    return {variant: cause for variant, cause in found.items() if cause}


def prove_cause(
    results: Results, variant: str, simulate: Simulate, *, thorough: bool = False, _scores_fixes: bool = False
) -> RootCause | None:
    """Return the cause of one variant's harm, and record it in `results.causes` if reruns were made."""
    runs, is_growing = results.of(variant), find_backlog_growth(results, variant) is not None
    if any(map(deadlock_sentence, runs)):
        return None
    diagnosis = Diagnosis(results, variant, summarize_queues(results, variant), is_growing)
    is_wanted = needs_reruns(results, variant, thorough=thorough)
    if not (is_wanted and diagnosis.symptom and diagnosis.scenario and diagnosis.scenario.file):
        return diagnosis.cause
    model = diagnosis.scenario.models[variant]
    if results._saved is not None:  # the reruns are compared with the saved runs
        for run in runs:
            check_model_gives_run(results, run, with_original_plan(results, model), "why")
    python_work = python_events_per_run(model) if has_python_steps(model) else 0.0
    cost = (fmean(map(run_work, runs)) + python_work + RUN_OVERHEAD_EVENTS) * len(results.variants)
    most = MOST_RUNS if thorough else min(max(MOST_EVENTS / cost, FEWEST_RUNS, 1.5 * len(runs)), MOST_RUNS)
    usual = max(USUAL_EVENTS / cost, USUAL_SHARE * len(runs), FEWEST_RUNS / len(results.variants))
    usual = most if thorough else min(usual, most)
    is_brief = not thorough and len(results.variants) > 1 and cost >= _CHEAP_EVENTS
    search = CauseSearch(
        Reruns(diagnosis, simulate, expects_few=is_brief, _scores_fixes=_scores_fixes),
        usual,
        most,
        seeks_alternatives=not is_brief,
    )
    if not (thorough or is_growing) and diagnosis.has_excessive_delay:
        search.excluded = ("service time",)  # less work shortens any p99, but this delay far exceeds the work
    if not any(search.reruns.amounts.values()):
        return diagnosis.cause
    if (causes := search.find_causes()).steps:
        cause, outline = _confirmed_cause(diagnosis, search, causes), results.models[variant]
        other = other_harm(outline, runs)
        harms = [
            other if other and other.concern.group == "data" else None,
            harm_to_data(outline, runs, diagnosis.queues),
        ]
        for harm in {one.label: one for one in harms if one and one.label != search.reruns.harm.label}.values():
            cause = _with_harm_to_data(cause, diagnosis, harm, search, simulate)
    else:
        cause = diagnosis.observed
        cause = FixSearch(search.reruns, diagnosis.chains, [], [], usual, search.seeks_alternatives).add_to(cause)
        cause = replace(cause, tried=describe_reruns(search.reruns, ()))
        if cause.tried:
            text = f". {rerun_sentences(cause.tried[:_MOST_IN_SENTENCE])}"
            cause = replace(cause, sentence=cause.sentence + text)
    cause = replace(cause, reruns=search.reruns.count)
    results.causes = {**results.causes, variant: cause.to_data()}
    return cause


def _with_harm_to_data(
    cause: RootCause, first: Diagnosis, harm: Harm, search: CauseSearch, simulate: Simulate
) -> RootCause:
    """Add the chain of lost, stale or duplicated data and, if the other harm has no fix, the fixes of this one."""
    diagnosis = replace(first)
    diagnosis.harm = harm
    if not diagnosis.symptom:
        return cause
    reruns = Reruns(diagnosis, simulate, _scores_fixes=search.reruns._scores_fixes)
    proof = CauseSearch(reruns, max(search.usual_runs / 6, 0.5), 0).find_mechanism()
    if proof.steps and not cause.fixes:
        fixed = FixSearch(reruns, diagnosis.chains, [], [proof], 0).add_to(replace(cause, no_fix=""))
        cause = fixed if fixed.fixes else cause
    search.reruns.count += reruns.count
    run = first.typical if harm.amount(first.typical, first.results.models[first.variant]) else diagnosis.typical
    observed = replace(diagnosis.chains, run=run).tell([step.candidate for step in proof.steps[:1]])
    if run is not first.typical:
        note = f" (in run {run.replication + 1})"
        observed = tuple(replace(one, sentence=one.sentence + note, replication=run.replication) for one in observed)
    text = "".join(f". {one.text}" for one in observed)
    tried = describe_reruns(reruns, [proof])
    text += "".join(f". {rerun_sentences([one])}" for one in tried if one.is_decisive)
    return replace(
        cause,
        sentence=cause.sentence + text,
        summary=cause.summary + text,
        observations=cause.observations + observed,
        tried=cause.tried + tried,
    )


def _confirmed(reruns: Reruns, causes: Counterfactual, design: Counterfactual) -> list[tuple[Candidate, str]]:
    """Return each confirmed resource with its role, as it was measured in the actual runs if it stood out there."""
    actual = {one.identity: one for one in reruns.candidates(reruns.actual)}
    found: dict[tuple[str, str], tuple[Candidate, str]] = {}
    for role, system in (("cause", causes), ("amplifier", design)):
        for step in system.steps:
            candidate = actual.get(step.candidate.identity, step.candidate)
            found.setdefault(candidate.identity, (candidate, "trigger" if step.is_trigger else role))
    return list(found.values())


def _confirmed_cause(diagnosis: Diagnosis, search: CauseSearch, causes: Counterfactual) -> RootCause:
    assert diagnosis.symptom
    reruns, design, symptom = search.reruns, search.find_remedy(search.find_fix(causes)), diagnosis.symptom
    triggers = [step for step in causes.steps if step.is_trigger]
    faults = list(search.find_aggravating_faults(causes.steps)) if triggers else []
    usual_runs, search.usual_runs = search.usual_runs, 0.8 * search.usual_runs - 4  # the rest is for the fix
    is_explained = not search.seeks_alternatives and design.steps and reruns.remaining(design) <= SUFFICIENT
    contributors = [] if is_explained else search.find_contributors([*causes.steps, *design.steps])
    contributors = list(dict.fromkeys([*contributors, *faults]))
    confirmed = _confirmed(reruns, causes, design) + [(one.steps[0].candidate, "contributor") for one in contributors]
    factors = [Factor.from_candidate(*one) for one in confirmed]
    culprits = _culprits(symptom, [factor for factor in factors if factor.role in ("cause", "trigger")])
    on_path = [symptom.chain.index(name, 1) for name in culprits if name in symptom.chain[1:]]
    calm = reruns.build(triggers) if triggers and not faults else None
    observed = diagnosis.chains.tell([one for one, _ in confirmed], calm.runs.get(reruns.typical) if calm else None)
    decisive = [causes, design, *contributors]
    path, share = symptom.chain[: max(on_path) + 1] if on_path else (), 1.0 - reruns.remaining(causes)
    found = RootCause("", culprits, path, share, True, True, tuple(factors), observations=observed)
    triggers += [system.steps[0] for system in faults]
    proofs = [design if design.steps else causes, *contributors]
    found = FixSearch(reruns, diagnosis.chains, triggers, proofs, usual_runs, search.seeks_alternatives).add_to(found)
    tried = describe_reruns(reruns, decisive)
    evidence = rerun_sentences([one for one in tried if one.is_decisive])
    sentence = ". ".join([*(one.text for one in observed), evidence])
    return replace(
        found, sentence=sentence, summary=sentence, evidence=evidence, tried=tried, replication=reruns.typical
    )


def _culprits(symptom: RootCause, factors: Sequence[Factor]) -> tuple[str, ...]:
    found: list[str] = []
    for factor in factors:
        seen = [name for name in symptom.culprits if name in factor.services and factor.role == "trigger"]
        found += (
            seen or ([factor.holder] if factor.holder in factor.services else factor.services[:1]) or symptom.culprits
        )
    return tuple(dict.fromkeys(found))
