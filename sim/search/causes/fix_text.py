"""Word the fixes and their table. Every figure is measured on the runs that the table names."""

from collections.abc import Sequence
from dataclasses import replace
from statistics import fmean

from sim.accounting.phrases import counted, duration, percent
from sim.answer.causes.cause import Fix
from sim.answer.causes.harm import Latency
from sim.core.words import listed
from sim.engine.measures.wording import change_clause
from sim.engine.observed.effects import allowed_repeats
from sim.engine.observed.run import combine_scopes
from sim.scenario.choices import changed_facts
from sim.scenario.editing.overrides import option_values
from sim.search.causes.fix_options import Plan
from sim.search.causes.fix_scorecard import MONTHLY_COST, fix_scorecard, unpriced_parts
from sim.search.causes.fix_trials import FixTrials
from sim.search.causes.judging import cost_text, price_clauses
from sim.search.causes.reruns import Counterfactual, overrides

QUANTILES = {"p50": 0.5, "p99": 0.99}


def plan_text(plan: Plan) -> str:
    """Return the changes of a plan in words. Of two parts that set the same key, the later one counts."""
    latest = {next(iter(part.changes)): part.step.relaxation.text for part in plan}
    return listed(dict.fromkeys(latest.values()))


def describe_fix(trials: FixTrials, plan: Plan, replications: Sequence[int]) -> Fix:
    """Return a plan as a fix, with its figures on some paired runs."""
    harm = trials.reruns.harm
    before, after = (trials.amount(system, replications) for system in (trials.reruns.actual, trials.whole(plan)))
    drawbacks = (cost for part in plan if (cost := part.remedy.cost_of(part.step)) not in ("", "money"))
    scenario = trials.reruns.actual.scenario
    scorecard = fix_scorecard(trials, plan, replications)
    fix = Fix(
        sentence="",
        changes=option_values(scenario, overrides([part.step for part in plan]), after=scenario.overrides),
        before=before,
        after=after,
        runs=len(replications),
        remedy=plan_text(plan),
        verdict=trials.judgement(plan, replications).verdict.word,
        price=_price(trials, plan, replications),
        names=tuple(dict.fromkeys(part.remedy.name for part in plan)),
        gives_up=", and ".join(dict.fromkeys(drawbacks)),
        scorecard=scorecard,
    )
    effect = change_clause(harm.label, harm.text(before), harm.text(after), rises=after > before)
    text = f"With {fix.remedy}, {effect} ({counted(fix.runs, 'paired run')})"
    return replace(fix, sentence=". ".join(filter(None, [text, fix.drawbacks, *scorecard.sentences])))


def _price(trials: FixTrials, plan: Plan, replications: Sequence[int]) -> tuple[str, ...]:
    actual, fixed = trials.reruns.actual, trials.whole(plan)
    verdict = trials.judgement(plan, replications).verdict
    if unpriced_parts(trials, plan):
        verdict = replace(verdict, losses=tuple(loss for loss in verdict.losses if loss.metric != MONTHLY_COST))
    price = list(price_clauses(verdict, actual.model, fixed.model))
    old, new = (allowed_repeats([system.runs[number] for number in replications]) for system in (actual, fixed))
    if new > old:
        price.append(f"it repeats {counted(new, 'effect')} per run, which no rule forbids")
    return tuple(price)


def fix_table(trials: FixTrials, plans: Sequence[Plan], replications: Sequence[int]) -> tuple[tuple[str, ...], ...]:
    """Return a header, a row for the unchanged system, and one for each plan."""
    harm = trials.reruns.harm
    shown = ["p50"] if isinstance(harm, Latency) else list(QUANTILES)  # the harm's own column has the p99 then
    labels = [f"{name} until done" if trials.is_about_queued_work else name for name in shown]
    rows = [(counted(len(replications), "paired run"), harm.label.removeprefix("the "), *labels, "cost")]
    for plan in ((), *plans):
        label, system = plan_text(plan) if plan else "as it is", trials.whole(plan)
        times = [_latency_text(trials, system, replications, QUANTILES[name]) for name in shown]
        cost = cost_text(trials.reruns.pair(system, system, replications)[0], system.model)
        cost = "unknown" if unpriced_parts(trials, plan) else cost
        rows.append((label, harm.text(trials.amount(system, replications)), *times, cost))
    return tuple(rows)


def _latency_text(trials: FixTrials, system: Counterfactual, replications: Sequence[int], quantile: float) -> str:
    kind = "done" if trials.is_about_queued_work else "source"
    runs = (system.runs[number] for number in replications)
    latencies = (combine_scopes([scope for scope in run.scopes if scope.kind == kind]).latency for run in runs)
    times_s = [latency.quantile_s(quantile) for latency in latencies if len(latency.bins)]
    return duration(fmean(times_s)) if times_s else "no success"


def rejection_text(plan: Plan, remaining: float, objection: str) -> str:
    """Return why a plan that leaves a share of the harm is no fix."""
    return f"With {plan_text(plan)}, {percent(1.0 - remaining)} of the harm disappears, but {objection}"


def no_fix_text(trials: FixTrials, proofs: Sequence[Counterfactual], rejection: str) -> str:
    """Return that there is no fix, with the first rejected change or the fact that stands in the way."""
    actual, text = trials.reruns.actual, "None found among the design choices"
    if trials.is_cut_short:
        text = "None found within the budget; --reruns tries more"
    if rejection:
        return f"{text}. {rejection}"
    designs = (proof for proof in proofs[:1] if not any(step.is_trigger for step in proof.steps))
    facts = [key for proof in designs for key in changed_facts(actual.form, proof.form, actual.model)]
    if facts and not actual.form.design.only and not any(key.endswith(".guard.resource") for key in facts):
        return f"{text}. If you can change {facts[0]}, list it under design.choices"
    return text
