"""The outcome of a variant in one line: the harm on the list of concerns, and the objectives that it misses."""

import math
from collections.abc import Sequence
from dataclasses import replace

from sim.answer.budget.rows import ALL_TRAFFIC
from sim.answer.budget.wording import IN_RUNS, downtime_text, period_text, total_downtime_text
from sim.answer.tables.figures import estimate_text, percentile_text
from sim.answer.traffic import PERCENTILES, has_infinite_percentile
from sim.core.numbers import format_estimate, format_quantity
from sim.core.words import listed, truncate_names
from sim.engine.measures import CLAIMED
from sim.experiment import Results
from sim.experiment.long_run.budget import DISCONNECTED, SHARES, LongRun
from sim.experiment.long_run.estimates import LongRuns
from sim.experiment.long_run.questions import is_about_long_run
from sim.experiment.selection.budgets import has_long_run
from sim.experiment.verdicts.concerns import NOTABLE_SHARE, objective_claim, objectives
from sim.experiment.verdicts.judging import judge_claim
from sim.experiment.verdicts.scorecard.harm import harm_clauses

MOST_CLAUSES = 3


def missed_objectives(results: Results, variant: str, *, of_runs_only: bool = False) -> list[str]:
    """Return the objectives of the file that fail. `of_runs_only` is without the long run and its shares."""
    claims = objectives(results, variant)
    if of_runs_only and has_long_run(results, variant):
        claims = [claim for claim in claims if not is_about_long_run(claim) or CLAIMED[claim.metric].name not in SHARES]
        results = replace(results, _long_runs=LongRuns())
    return list(dict.fromkeys(one.text for one in claims if judge_claim(results, one, variant).status == "fails"))


def has_harm_in_runs(results: Results, variant: str) -> bool:
    """Return whether the simulated runs show any harm, which reruns could explain."""
    return bool(harm_clauses(results, variant) or missed_objectives(results, variant, of_runs_only=True))


def outcome_clauses(results: Results, variant: str) -> dict[str, str]:
    """Return `harm_clauses`, with the failures of the long run if there is one and they are notable."""
    clauses = harm_clauses(results, variant)
    if not has_long_run(results, variant):
        return clauses
    clauses |= {
        metric: f"{clauses[metric]} {IN_RUNS}" for metric in ("availability", DISCONNECTED) if metric in clauses
    }
    sources = [source.name for source in results.models[variant].sources]
    if (long_run := results._long_run(variant)) and (clause := _long_run_clause(long_run, sources)):
        clauses.pop(DISCONNECTED, None)
        clauses["availability"] = clause
    elif long_run and "availability" in clauses and (downtime := _downtime_clause(long_run)):
        clauses["availability"] = f"{downtime}; {clauses['availability']}"
    return clauses


def _long_run_clause(long_run: LongRun, sources: Sequence[str]) -> str:
    """Return `the long-run unavailability is 0.55 %`, or "" if no traffic class has notable downtime."""
    estimates = {name: long_run.estimate_of("availability", name) for name in sources}
    shares = {name: 1.0 - one.value for name, one in estimates.items() if one and 1.0 - one.value > NOTABLE_SHARE}
    harmed = sorted(shares, key=lambda name: -shares[name])
    texts = [
        format_quantity(shares[name], "share", 2) + (f" for {name}" if len(sources) > 1 else "") for name in harmed
    ]
    return f"the long-run unavailability is {listed(truncate_names(texts, MOST_CLAUSES))}" if texts else ""


def _downtime_clause(long_run: LongRun) -> str:
    """Return the availability and the downtime of all traffic; "" without any, since there is then only a bound."""
    budget = long_run.budget_of(ALL_TRAFFIC)
    if not (budget and budget.causes):
        return ""
    share = format_estimate(budget.availability, "share", spread=False)
    downtime = f"{total_downtime_text(budget)} of downtime per {period_text(budget.downtime_period_s)}"
    if budget.without_service:
        unserved_s = budget.as_downtime_s(budget.without_service).value
        downtime += f" by requests, and {downtime_text(unserved_s, budget.downtime_period_s)} without service"
    classes = [one for one in long_run.budgets if one.kind == "source" and one.name and not one.region]
    share += " over all traffic" if len(classes) > 1 else ""
    return f"availability {share} in the long run, {downtime}; largest cause: {next(iter(budget.causes))}"


def outcome_sentence(results: Results, variant: str) -> str:
    """Return `45 % of the reads are stale; it misses p99 < 300ms`, or "" for a healthy variant."""
    clauses = list(outcome_clauses(results, variant).values())[:MOST_CLAUSES]
    if missed := missed_objectives(results, variant, of_runs_only=results._long_run(variant) is None):
        clauses.append(f"it misses {listed(truncate_names(missed, MOST_CLAUSES))}")
    return "; ".join(clauses)


def downtime_sentences(results: Results, variant: str) -> tuple[str, str] | None:
    """Return the downtime with its largest cause, and the verdict on the objectives, if only rare faults do harm."""
    long_run = results._long_run(variant)
    if not (long_run and (downtime := _downtime_clause(long_run))) or has_harm_in_runs(results, variant):
        return None
    claims = filter(None, map(objective_claim, results.models[variant].sources))
    met = [claim.text for claim in claims if judge_claim(results, claim, variant).status == "holds"]
    verdict = f"it meets {listed(truncate_names(met, MOST_CLAUSES))}" if met else ""
    return downtime, outcome_sentence(results, variant) or verdict


def figures_sentence(results: Results, variant: str) -> str:
    """Return the availability and the latency of all traffic together, or its downtime if it has a long run."""
    estimates = results._measured(variant)
    if not estimates["offered_per_s"].value > 0.0:
        return "no request was measured"
    if (long_run := results._long_run(variant)) and (downtime := _downtime_clause(long_run)):
        return downtime
    suffix = "_ok" if has_infinite_percentile([estimates]) else ""
    latencies = {name + suffix: estimates[f"latency_{name}{suffix}_s"] for name in PERCENTILES}
    figures = [f"availability {estimate_text(estimates['availability'], 'share')}"]
    figures += [f"{name} {percentile_text(one)}" for name, one in latencies.items() if math.isfinite(one.value)]
    return ", ".join(figures) + (f" {IN_RUNS}" if has_long_run(results, variant) else "")
