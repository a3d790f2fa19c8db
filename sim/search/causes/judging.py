"""Judge a change of the design by its scorecard, for `Fix` and for `lint`."""

from collections import Counter
from collections.abc import Iterator, Sequence
from statistics import fmean
from typing import NamedTuple

from sim.accounting.phrases import counted
from sim.core.numbers import format_quantity
from sim.engine.measures import MEASURES
from sim.experiment.verdicts.concerns import objectives
from sim.experiment.verdicts.judging import judge_claim
from sim.experiment.verdicts.scorecard.cells import Cell
from sim.experiment.verdicts.scorecard.readings import STOPPED_RUNS
from sim.experiment.verdicts.scorecard.verdict import Change, OverallVerdict, Side, Word, first_look
from sim.model import Model
from sim.model.reporting.claims import Expectation
from sim.search.objectives import claim_holds

Pair = tuple[Side, Side]
"""The same runs without and with a change."""
NORMAL = "in normal operation, "


class Judgement(NamedTuple):
    """The verdict on a change, and the reason why it is no fix, if there is one."""

    verdict: OverallVerdict
    objection: str


def judge_change(faulty: Pair, calm: Pair | None, expectations: Sequence[Expectation]) -> Judgement:
    """Judge a change under the conditions that do harm and, if those include a fault, also without it.

    It is no fix if it breaks an objective that held, or makes requests fail on a normal day.
    """
    verdict, objections = first_look(*faulty), list(_broken_objectives(faulty, expectations))
    objections += [verdict.clause(cell) for cell in verdict.cells if (cell.topic, cell.state) == ("runs", "worse")]
    # So few runs cannot decide an open cell. It never counts for a fix, and its price names it as a risk.
    gains, losses = [one for one in verdict.gains if not one.is_minor], list(_losses(verdict, ""))
    if calm:
        normal, named = first_look(*calm), {loss.metric for loss in losses}
        losses += [loss for loss in _losses(normal, NORMAL) if loss.metric not in named]
        objections += [NORMAL + text for text in _broken_objectives(calm, expectations)]
        objections += [NORMAL + normal.clause(cell) for cell in normal.cells if _is_new_failure(cell)]
    word: Word = ("trade-off" if losses else "better") if gains else "worse" if losses else "equal"
    return Judgement(OverallVerdict(word, tuple(gains), tuple(losses), verdict.cells), next(iter(objections), ""))


def _losses(verdict: OverallVerdict, prefix: str) -> Iterator[Change]:
    return (Change("worse", cell.metric, prefix + verdict.clause(cell)) for cell in verdict.possible_losses)


def _is_new_failure(cell: Cell) -> bool:
    return cell.state == "worse" and cell.is_large and cell.metric in (STOPPED_RUNS, "availability")


def _broken_objectives(pair: Pair, expectations: Sequence[Expectation]) -> Iterator[str]:
    for claim in objectives(*pair[0], expectations):
        if claim in objectives(*pair[1], (*pair[0][0].origin.expectations, *expectations)):
            before, after = (judge_claim(results, claim, variant) for results, variant in pair)
            if claim_holds(before) and not claim_holds(after):
                yield f"{claim.text} no longer holds"


def added_resources(before: Model, after: Model) -> dict[str, float]:
    """Return how many more instances and cores a design starts with, by their noun."""
    old, new = _resources(before), _resources(after)
    return {noun: new[noun] - old[noun] for noun in old if new[noun] > old[noun]}


def _resources(model: Model) -> dict[str, float]:
    """Count the instances, except the agents that a registry has on every node, and the cores of their nodes.

    The groups under `nodes` count whole, since an idle node is paid for too. The users' DNS is outside the system.
    """
    public = set(model.public_entries)
    outside = {member for one in model.directories if public.intersection(one.services) for member in one.members}
    hosts = Counter(
        one.node
        for service in model.services
        for one in service.instances
        if one.name != f"{service.name}-{one.node}" and one.name not in outside
    )
    groups = model.billing.nodes
    others = (node for node in model.nodes if node.name in hosts and not any(one.has_node(node.name) for one in groups))
    cores = sum(group.count * group.cores for group in groups) + sum(node.cores for node in others)
    return {"instance": hosts.total(), "core": cores}


def price_clauses(verdict: OverallVerdict, before: Model, after: Model) -> tuple[str, ...]:
    """Return everything that a change makes worse, and the machines that it adds."""
    added = [counted(count, f"more {noun}") for noun, count in added_resources(before, after).items()]
    own = [loss for loss in verdict.losses if not loss.metric.startswith("done_")]  # the others only sum up flows
    return (*(loss.text for loss in own or verdict.losses), *([" and ".join(added)] if added else []))


def cost_text(side: Side, model: Model) -> str:
    """Return the monthly cost of a design or, without prices, the cores that it starts with."""
    seen = side[0]._measured(side[1]).seen
    cost = fmean(MEASURES["monthly_cost"].of_run(run, seen) for run in seen.runs)
    amount = f"{format_quantity(cost, digits=2)} {model.billing.currency}".strip()
    return f"{amount} a month" if cost > 0.0 else counted(_resources(model)["core"], "core")
