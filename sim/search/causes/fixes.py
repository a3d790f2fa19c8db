"""Choose the fixes: try the options, and keep those that reduce the harm, win on the scorecard and do the same work."""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cached_property
from typing import NamedTuple

from sim.answer.causes.cause import RootCause
from sim.answer.why.chains import Chains
from sim.core.errors import DsimError
from sim.search.budget import BudgetSpentError
from sim.search.causes.catalogue import OWN_CHOICE, catalogue, settings_in, without_setting
from sim.search.causes.fix_options import Basis, FixOptions, Part, Plan
from sim.search.causes.fix_text import describe_fix, fix_table, no_fix_text, rejection_text
from sim.search.causes.fix_trials import FixTrials
from sim.search.causes.reruns import Counterfactual, Reruns, Step
from sim.search.causes.search import CONFIRMING_RUNS, MAJORITY, MIN_SHARE

MOST_FIXES = 3
MOST_PARTS = 3
MOST_JUDGED = 9
"""The number of plans that may be judged on whole runs."""
FEWEST_TRIALS, MOST_TRIALS = 4, 16
HARDWARE_TRIALS = 2
"""The further trials for more or larger machines, if the free changes have used up the others in vain."""
JUDGING_RUNS = 2
"""The reruns that judge a plan: a whole run, and one without the triggers."""
MIN_GAIN, MIN_CONFIRMED_GAIN = 0.3, 0.15
"""The share of the harm that a fix must remove, and the same at a confirmed link."""
SUFFICIENT = 0.2
"""A plan suffices if it leaves at most this share of the harm. Plans within one such step count as equally good."""
NEGLIGIBLE = 0.05
"""A part of a plan, or a stronger value, must remove a further share of the harm that is larger than this."""
LOST_DATA = ("lost_writes", "dropped_messages", "duplicated_effects")
INSEPARABLE_KEYS = ("cores", "store")
"""Keys that accompany the settings of a change, and mean nothing alone."""


class Rank(NamedTuple):
    """The order in which plans are judged. Lower values come first."""

    steps_of_harm_left: float
    is_last_resort: bool
    costs_money: bool
    parts: int
    basis: Basis
    place_in_catalogue: int


class FinalRank(NamedTuple):
    """The order in which accepted fixes are shown. Those of equal rank keep the order in which they were judged."""

    loses_data_or_requests: bool
    is_not_clearly_better: bool


@dataclass
class FixSearch:
    """One search. `proofs` are the reruns that confirmed resources, the main one first."""

    reruns: Reruns
    chains: Chains
    triggers: Sequence[Step]
    proofs: Sequence[Counterfactual]
    usual_runs: float
    seeks_alternatives: bool = True
    """Whether to go on after the first fix that suffices."""
    rejection: str = ""
    """Why the first change that helped is no fix."""

    @cached_property
    def _options(self) -> FixOptions:
        return FixOptions(self.reruns.actual, self.chains, self.triggers, self.proofs)

    @cached_property
    def _trials(self) -> FixTrials:
        return FixTrials(self.reruns, self.triggers, self._options.settings)

    def add_to(self, cause: RootCause) -> RootCause:
        """Return a cause with up to three fixes, or with the reason why it has none."""
        plans = self._choose()
        replications = self._shared_replications(plans)
        plans = [plan for plan in plans if self._is_accepted(plan, replications)]
        if not plans:
            text = no_fix_text(self._trials, self.proofs, self.rejection)
            return replace(cause, no_fix=text if cause.is_confirmed else "")
        plans = self._best_first(plans, replications)
        fixes = tuple(describe_fix(self._trials, plan, replications) for plan in plans)
        return replace(cause, fix=fixes[0], fixes=fixes, fix_table=fix_table(self._trials, plans, replications))

    def _choose(self) -> list[Plan]:
        """Return the plans that are accepted on the typical replication."""
        reruns, chosen = self.reruns, list[Plan]()
        trials = min(max(self.usual_runs - JUDGING_RUNS - reruns.spent, FEWEST_TRIALS), MOST_TRIALS)
        reruns.limit = reruns.spent + trials
        with suppress(BudgetSpentError, DsimError):  # the budget of an outer search, or a limit of the simulator
            plans, other_values = self._single_plans()
            for plan in self._ranked([*plans, *self._combinations(plans), *other_values])[:MOST_JUDGED]:
                if not chosen or self._is_alternative(plan, chosen):
                    plan = self._accepted(plan)
                    chosen += [plan] if plan else []
        return chosen

    def _accepted(self, plan: Plan) -> Plan:
        """Return a plan without its needless parts, or () if it is no fix."""
        with self.reruns.unlimited():
            plan = self._pruned(plan)
            return plan if self._is_accepted(plan, [self.reruns.typical], is_final=False) else ()

    # Trying

    def _single_plans(self) -> tuple[list[Plan], list[Plan]]:
        """Try each remedy alone. Return each with its mildest sufficient value, and the other values that were run."""
        plans, other_values = list[Plan](), list[Plan]()
        hardware_limit = self.reruns.limit + HARDWARE_TRIALS
        for values in self._options.in_order():
            sufficient = [plan for plan in plans if self._suffices(plan)]
            solved = {plan[0].remedy for plan in sufficient}
            if len(solved) == MOST_FIXES or (solved and self.reruns.spent >= self.usual_runs):
                break
            if not self.seeks_alternatives and any(map(self._accepted, sufficient)):
                break
            is_fallback = values[0].basis == Basis.ON_CHAIN or self._options.is_last_resort(values[:1])
            if values[0].remedy in solved or (solved and is_fallback):
                continue
            if values[0].costs_money and not solved:
                self.reruns.limit = hardware_limit
            if tried := self._try_values(values):
                best = min(tried, key=lambda plan: self._trials.remaining(plan) // NEGLIGIBLE)
                plans.append(best)
                other_values += [plan for plan in tried if plan is not best]
        return plans, other_values

    def _try_values(self, values: Sequence[Part]) -> list[Plan]:
        """Try the values of a remedy until one leaves nearly no harm, and return those that were tried."""
        tried: list[Plan] = []
        for part in map(self._trials.legal, values):
            if part.changes:
                tried.append((part,))
                if self._trials.remaining((part,)) <= NEGLIGIBLE / 2 or self._is_enough((part,)):
                    break
        return tried

    def _suffices(self, plan: Plan) -> bool:
        return self._trials.remaining(plan) <= SUFFICIENT and not self._trials.drops_work(plan)

    def _is_enough(self, plan: Plan) -> bool:
        """Return whether the search may end with this plan."""
        return not self.seeks_alternatives and self._suffices(plan)

    def _combinations(self, singles: Sequence[Plan]) -> Iterator[Plan]:
        """Yield the changes that confirmed the cause together, then the best plan with others until it suffices."""
        remaining, plans = self._trials.remaining, [plan for plan in singles if not self._trials.drops_work(plan)]
        proof = tuple(part for part in map(self._trials.legal, self._options.of_main_proof()) if part.changes)
        if len({part.step.candidate.identity for part in proof}) > 1:
            plans.append(proof)
            yield proof
        best = min(plans, key=lambda plan: (self._options.is_last_resort(plan), remaining(plan)), default=())
        for other in sorted(plans, key=remaining):
            is_open = remaining(best) > SUFFICIENT and len(best + other) <= MOST_PARTS
            if is_open and remaining(best + other) <= min(remaining(best), remaining(other)) - SUFFICIENT:
                best += other
                yield best

    def _pruned(self, plan: Plan) -> Plan:
        """Drop each part, and each timer of a part, without which the plan is nearly as good."""
        remaining = self._trials.remaining
        tolerated = min(remaining(plan) + NEGLIGIBLE, _most_left(plan))
        for part in plan if len(plan) > 1 else ():
            rest = tuple(other for other in plan if other is not part)
            if rest and remaining(rest) <= tolerated:
                plan = rest
        for index, part in enumerate(plan):
            keys = list(dict(settings_in(part.changes)))
            for key in reversed(keys) if part.is_separable and len(keys) > 1 else ():
                if key not in INSEPARABLE_KEYS:
                    smaller = part.with_changes(without_setting(plan[index].changes, key))
                    rest = (*plan[:index], smaller, *plan[index + 1 :])
                    plan = rest if remaining(rest) <= tolerated else plan
        return plan

    # Judging

    def _ranked(self, plans: Sequence[Plan]) -> list[Plan]:
        """Return the plans that remove enough of the harm, the most promising first."""
        remedies = [OWN_CHOICE, *catalogue().values()]

        def rank(plan: Plan) -> Rank:
            left, is_last_resort = self._trials.remaining(plan), self._options.is_last_resort(plan)
            left = max(left, MAJORITY) if is_last_resort else left
            costs_money, place = _costs_money(plan), remedies.index(plan[0].remedy)
            return Rank(left // SUFFICIENT, is_last_resort, costs_money, len(plan), plan[0].basis, place)

        return sorted((plan for plan in plans if self._trials.remaining(plan) <= _most_left(plan)), key=rank)

    def _is_alternative(self, plan: Plan, chosen: Sequence[Plan]) -> bool:
        """Return whether a further plan is new and fits the budget. It must also be confirmed, help nearly as much, or
        be the first that is free."""
        if len(chosen) == MOST_FIXES or self._is_enough(chosen[0]) or self._options.is_last_resort(plan):
            return False
        is_new = {part.remedy for part in plan}.isdisjoint(part.remedy for other in chosen for part in other)
        is_good = self._trials.remaining(plan) <= self._trials.remaining(chosen[0]) + MIN_GAIN
        is_good = is_good or plan[0].basis <= Basis.CONFIRMED
        is_good = is_good or (all(map(_costs_money, chosen)) and not _costs_money(plan))
        return is_new and is_good and self.reruns.spent < self.usual_runs + JUDGING_RUNS

    def _shared_replications(self, plans: Sequence[Plan]) -> list[int]:
        """Return the replications on which the table compares the plans: as many as the budget allows."""
        reruns, replications = self.reruns, [self.reruns.typical]
        is_open = any(not self._trials.judgement(plan, replications).verdict.gains for plan in plans)
        reruns.limit = self.usual_runs if self.seeks_alternatives else 0.0
        if is_open:  # further runs may decide its gain
            reruns.limit = max(reruns.limit, reruns.spent + len(plans) * (CONFIRMING_RUNS - 1))
        systems = [self._trials.whole(plan) for plan in plans]
        with suppress(BudgetSpentError, DsimError):
            for number in [number for number in reruns.amounts if number != reruns.typical][: CONFIRMING_RUNS - 1]:
                missing = [system for system in systems if number not in system.runs]
                if reruns._scores_fixes or not missing or reruns.spent + len(missing) <= reruns.limit:
                    with reruns.unlimited():
                        for system in missing:
                            reruns.run(system, number)
                    replications.append(number)
        return replications

    def _is_accepted(self, plan: Plan, replications: Sequence[int], *, is_final: bool = True) -> bool:
        """Return whether a plan is a fix on some whole runs, and note the first objection to one that helps.

        Unless these runs are final, a gain may still be open.
        """
        trials = self._trials
        verdict, objection = trials.judgement(plan, replications)
        before, after = (trials.amount(system, replications) for system in (self.reruns.actual, trials.whole(plan)))
        if not before or after > _most_left(plan) * before:
            return False
        if not objection and self._must_keep_data(plan):
            objection = next((loss.text for loss in verdict.losses if loss.metric in LOST_DATA), "")
        may_gain = any((cell.state, cell.direction) == ("open", "better") for cell in verdict.cells)
        if not objection and not verdict.gains and (is_final or not may_gain):
            objection = next((loss.text for loss in verdict.losses), "no flow gets clearly better")
        if objection:
            self.rejection = self.rejection or rejection_text(plan, after / before, objection)
        return not objection

    def _must_keep_data(self, plan: Plan) -> bool:
        """Return whether lost data disqualifies a plan. Only dead-lettering may shrink a backlog that way."""
        answers_redelivery = any("redelivery" in part.remedy.mechanisms for part in plan)
        return self._options.is_last_resort(plan) or (self._trials.is_about_queued_work and not answers_redelivery)

    def _best_first(self, plans: Sequence[Plan], replications: Sequence[int]) -> list[Plan]:
        """Put last the plans that lose data or requests, and first any that is clearly better without costing money."""
        trials = self._trials
        before, first = (trials.amount(system, replications) for system in (self.reruns.actual, trials.whole(plans[0])))

        def rank(plan: Plan) -> FinalRank:
            losses = trials.judgement(plan, replications).verdict.losses
            is_free = not _costs_money(plan)
            is_better = is_free and trials.amount(trials.whole(plan), replications) < first - MIN_SHARE * before
            return FinalRank(any(loss.metric in (*LOST_DATA, "availability") for loss in losses), not is_better)

        return sorted(plans, key=rank)


def _costs_money(plan: Plan) -> bool:
    return any(part.costs_money for part in plan)


def _most_left(plan: Plan) -> float:
    """Return the largest share of the harm that a fix may leave."""
    return 1.0 - (MIN_CONFIRMED_GAIN if plan[0].basis <= Basis.CONFIRMED else MIN_GAIN)
