"""Treat a fix as an ordinary variant: its scorecard, the harm that remains, its cost and the scenario's claims."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from sim.answer.causes.rerun_results import FixScorecard
from sim.answer.judgements.claims import MARKS, claim_text
from sim.core.words import listed
from sim.engine.measures import CLAIMED
from sim.experiment import Results
from sim.experiment.verdicts.comparison import compare
from sim.experiment.verdicts.concerns import objectives
from sim.experiment.verdicts.judging import judge_claim, unless_faults_are_unseen
from sim.experiment.verdicts.scorecard.cells import Cell
from sim.experiment.verdicts.scorecard.harm import harm_clauses
from sim.experiment.verdicts.scorecard.verdict import OverallVerdict, Side, first_look, without_repeats
from sim.model import Model
from sim.model.reporting.claims import Expectation
from sim.search.causes.fix_options import Plan
from sim.search.causes.fix_trials import FixTrials
from sim.search.causes.judging import Pair, cost_text
from sim.search.rare_faults.claims import long_run_claims, unproven

MONTHLY_COST = "monthly_cost"
HARDWARE_KEYS = ("cores", "memory", "speed", "disk", "bandwidth")
"""The keys of a node group that make its nodes other machines, to which the group's price does not apply."""


def fix_scorecard(trials: FixTrials, plan: Plan, replications: Sequence[int]) -> FixScorecard:
    """Compare the system with a plan to the actual one, on some paired runs."""
    reruns, fixed = trials.reruns, trials.whole(plan)
    before, after = pair = reruns.pair(reruns.actual, fixed, sorted(replications))
    is_tested, unpriced = len(replications) > 1, unpriced_parts(trials, plan)
    verdict = _verdict(pair) if is_tested else first_look(*pair)
    cells = [cell for cell in verdict.cells if cell.is_notable and not (unpriced and cell.metric == MONTHLY_COST)]
    rows = tuple(
        (cell.flow or "whole system", cell.shown.label, *cell.shown.value_texts, _state_text(cell))
        for cell in without_repeats(cells)
    )
    old, new = cost_text(before, reruns.actual.model), cost_text(after, fixed.model)
    cost = f"{old}, as before" if old == new else f"{old} → {new}"
    cost = "; ".join(filter(None, (cost, fixed.model.billing.omissions_text)))
    return FixScorecard(
        verdict=verdict.word if is_tested else "",
        rows=rows,
        remaining=tuple(harm_clauses(*after).values()),
        cost=f"unknown, because the scenario has no price for {listed(unpriced)}" if unpriced else cost,
        claims=tuple(_claim_lines(after, fixed.model, reruns.expectations, knows_cost=not unpriced)),
    )


def _state_text(cell: Cell) -> str:
    return cell.state if cell.state == "not counted" else cell.state_text  # the reason is too long for the table


def _verdict(pair: Pair) -> OverallVerdict:
    sides = dict(zip(("actual", "fixed"), pair, strict=True))
    models = {name: results.models[variant] for name, (results, variant) in sides.items()}
    runs = [replace(run, variant=name) for name, (results, _) in sides.items() for run in results.runs]
    return compare(Results(models, runs, 0.0)).overall["fixed"]


def _claim_lines(side: Side, model: Model, expectations: Sequence[Expectation], *, knows_cost: bool) -> Iterator[str]:
    results, variant = side
    claims = objectives(results, variant, expectations)
    beyond_runs = long_run_claims(claims, model, results.runs)
    for claim in claims:
        if not knows_cost and CLAIMED[claim.metric].name == MONTHLY_COST:
            yield f"{MARKS['undecided']} {claim.text} is undecided: the cost is unknown"
        else:
            judged = judge_claim(results, claim, variant)
            judged = unproven(judged) if claim in beyond_runs else unless_faults_are_unseen(results, judged)
            yield f"{MARKS[judged.status]} {claim_text(judged, several=False)}"


def unpriced_parts(trials: FixTrials, plan: Plan) -> list[str]:
    """Return what a plan buys that `cost_text` does not count. Without prices, that function counts only cores."""
    actual, fixed = trials.reruns.actual, trials.system(plan)
    billing = fixed.model.billing
    prices = {group.name: group.monthly_price for group in billing.nodes}
    old_groups, new_groups = (system.form.given.get("nodes", {}) for system in (actual, fixed))
    uncounted = [key for key in HARDWARE_KEYS if billing.has_prices or key != "cores"]
    found = []
    for name, group in new_groups.items():
        old = old_groups.get(name)
        if old is not None and any(old.get(key) != group.get(key) for key in uncounted):
            found.append(f"the changed machines of {name}")
        elif billing.has_prices and not prices.get(name) and (old is None or old.get("count") != group.get("count")):
            found.append(f"the nodes of {name}")
    for key in (key for part in plan if part.costs_money or "memory" in str(part.changes) for key in part.changes):
        section, name, *_ = *key.split("."), ""
        if section == "network" or (section == "services" and key.endswith(".bandwidth")):
            found.append("bandwidth")
        elif section != "nodes" and name in billing.unpriced and billing.has_prices:
            found.append(name)
        elif section != "nodes" and "memory" in key and not actual.form.given.get("prices", {}).get("memory"):
            found.append(f"the memory of {name}")
        elif "autoscale" in key and not billing.has_prices:
            found.append(f"the instance-hours of {name}")
    return list(dict.fromkeys(found))
