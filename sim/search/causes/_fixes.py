"""Search for a fix: a change of design choices only, the cheapest first, judged with and without the triggers."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import chain, islice, product
from statistics import fmean

from sim.accounting.phrases import counted, percent
from sim.answer.cause import Fix
from sim.core.errors import DsimError
from sim.core.words import listed
from sim.engine.measures.wording import change_clause
from sim.engine.observed._effects import allowed_repeats
from sim.experiment._verdicts.concerns import concerns
from sim.scenario._choices import changed_facts
from sim.search.budget import BudgetSpentError
from sim.search.causes._judging import Judgement, added_resources, judge_change, price_clauses
from sim.search.causes.reruns import Counterfactual, Reruns, Step, overrides
from sim.search.causes.search import CONFIRMING_RUNS, MIN_RELIEF, MIN_SCORE, MIN_SHARE

MAX_COMBINATIONS, MAX_OTHERS = 8, 8
"""The most changes that are tried at the confirmed resources, and at others."""
SMALLER_SIZE = 0.02
"""The further share of the harm that may remain with a smaller value of the same keys."""


@dataclass
class FixSearch:
    """One search, within the limit of its reruns. `proof` has the relaxations that proved the mechanism."""

    reruns: Reruns
    triggers: Sequence[Step]
    proof: Counterfactual
    contributors: Sequence[Counterfactual]
    facts: list[str] = field(default_factory=list)
    """The keys that the proof changed, and that a fix may not."""
    objection: str = ""
    """Why the first change that helped is no fix."""
    is_cut_short: bool = False
    chosen: Counterfactual | None = None
    _judged: dict[Counterfactual, Judgement] = field(default_factory=dict)

    def find(self) -> Fix | None:
        """Return the first change that removes the harm without a serious price, or else the one that removes most."""
        self.facts, partial = self._changed_facts(self.proof), list[Counterfactual]()
        for systems in (self._at_confirmed_resources(), self._elsewhere()):
            risky = None
            for system in systems:
                if system in partial or (left := self._remaining(system)) > 1.0 - MIN_RELIEF:
                    continue
                partial.append(system)
                if left <= self._tolerated(system) and self._is_acceptable(system):
                    if not self._harms_data(system):
                        return self._fix(system)
                    risky = risky or system
            if risky:
                return self._fix(risky)
        partial.sort(key=lambda system: int(self._remaining(system) / MIN_SHARE))
        return next((self._fix(system) for system in partial if self._is_acceptable(system)), None)

    @property
    def no_fix_sentence(self) -> str:
        """Say why there is no fix."""
        text = "None found among the design choices"
        if self.is_cut_short:
            text = "None found within the budget; --reruns tries more"
        if self.objection:
            return f"{text}. {self.objection}"
        drops_writes = any(key.endswith(".guard.resource") for key in self.facts)  # no design could choose that
        if self.facts and not drops_writes and not self.reruns.actual.form.design.only:
            return f"{text}. If you can change {self.facts[0]}, list it under design.choices"
        return text

    def _changed_facts(self, system: Counterfactual) -> list[str]:
        return changed_facts(self.reruns.actual.form, system.form, self.reruns.actual.model)

    def _design(self, steps: Sequence[Step]) -> Counterfactual | None:
        """Return the variant with these steps, if they change design choices and nothing else."""
        system = self.reruns.build(steps)
        return system if system and system.steps and not self._changed_facts(system) else None

    def _at_confirmed_resources(self) -> list[Counterfactual]:
        """Return the proof with its relaxations or their remedies, and the contributing factors; the cheapest first."""
        options = []
        for identity in dict.fromkeys(step.candidate.identity for step in self.proof.steps):
            own = [step for step in self.proof.steps if step.candidate.identity == identity]
            remedies = [[Step(own[0].candidate, remedy)] for remedy in own[0].candidate.resource.remedies]
            options.append([steps for steps in (*remedies, own) if self._design(steps)] or [[]])
        parts = [*islice(product(*options), MAX_COMBINATIONS), tuple(steps[-1] for steps in options)]
        first, last = list[Sequence[Step]](), list[Sequence[Step]]()
        for (step,) in (system.steps for system in self.contributors):
            if step.relaxation in step.candidate.resource.remedies:
                first.append([step])
            elif step.candidate.mechanism.role in ("protection", "condition"):
                last.append([step])
        found = list(filter(None, map(self._design, [*first, *(list(chain(*part)) for part in parts), *last])))
        costs = {one: sum(added_resources(self.reruns.actual.model, one.model).values()) for one in found}
        if self.proof in costs:  # it was sized to be certain, and faster disks or weaker guarantees add no machine
            costs[self.proof] = max(costs.values())
        return sorted(costs, key=costs.__getitem__)

    def _elsewhere(self) -> Iterator[Counterfactual]:
        """Yield changes of the other suspects, the most suspect first."""
        reruns = self.reruns
        yield from filter(None, (self._design(system.steps) for system in self.contributors))
        suspects = [*(step.candidate for step in self.proof.steps), *reruns.candidates(reruns.actual)]
        steps = (
            Step(one, change)
            for one in suspects
            if one.mechanism.role != "trigger" and one.score >= MIN_SCORE
            for change in (*one.resource.remedies, *one.resource.relaxations)
        )
        designs = filter(None, (self._design([step]) for step in steps if not self.is_cut_short))
        yield from islice((system for system in designs if not system.runs), MAX_OTHERS)

    def _remaining(self, system: Counterfactual) -> float:
        """Return the share of the harm that a change leaves; all of it if the budget allows no trial."""
        try:
            return self.reruns.remaining(system)
        except BudgetSpentError:
            self.is_cut_short = True
        except DsimError:  # it exceeds a limit of the simulator
            pass
        return 1.0

    def _tolerated(self, system: Counterfactual) -> float:
        proved = self._remaining(self.proof) if self.proof.steps else MIN_SHARE
        own, proof = ({key for step in one.steps for key in step.relaxation.changes} for one in (system, self.proof))
        return min(proved, MIN_RELIEF) + (SMALLER_SIZE if own == proof else MIN_SHARE)

    def _is_acceptable(self, system: Counterfactual) -> bool:
        """Judge a change on whole runs, and without the triggers. The first two may exceed the budget for that."""
        reruns = self.reruns
        if system not in self._judged:
            if len(self._judged) > 1 and reruns.spent >= reruns.limit:
                self.is_cut_short = True
                return False
            whole, numbers = reruns.whole(system), [reruns.typical]
            calm = [reruns.build([*steps, *self.triggers]) for steps in ((), self._without_rollouts(system))]
            try:
                with reruns.unlimited():
                    reruns.amount(whole, reruns.typical)
                    without = reruns.pair(calm[0], calm[1], numbers) if self.triggers and calm[0] and calm[1] else None
            except (BudgetSpentError, DsimError):  # the budget of an outer search, or a limit of the simulator
                self.is_cut_short = True
                return False
            with suppress(BudgetSpentError):
                reruns.remaining(whole, list(dict.fromkeys([*numbers, *reruns.amounts]))[:CONFIRMING_RUNS])
            faulty = reruns.pair(reruns.actual, whole, list(whole.runs))
            self._judged[system] = judge_change(faulty, without, reruns.expectations)
        if objection := self._judged[system].objection:
            removed = percent(1.0 - reruns.remaining(system))
            self.objection = (
                self.objection or f"With {_remedy(system)}, {removed} of the harm disappears, but {objection}"
            )
        return not objection and reruns.remaining(reruns.whole(system)) <= 1.0 - MIN_RELIEF

    def _without_rollouts(self, system: Counterfactual) -> list[Step]:
        return [
            step for step in system.steps if not all(key.startswith("rollouts.") for key in step.relaxation.changes)
        ]

    def _harms_data(self, system: Counterfactual) -> bool:
        """Return whether a change loses or corrupts data, so that it is worth looking for another."""
        serious = {concern.metric for concern in concerns() if concern.group == "data" and concern.headline}
        return any(loss.metric in serious for loss in self._judged[system].verdict.losses)

    def _fix(self, system: Counterfactual) -> Fix:
        self.chosen = system
        reruns, harm, whole = self.reruns, self.reruns.harm, self.reruns.whole(system)
        numbers, verdict = list(whole.runs), self._judged[system].verdict
        before, after = (fmean(reruns.amount(one, number) for number in numbers) for one in (reruns.actual, whole))
        price = price_clauses(verdict, reruns.actual.model, system.model)
        old, new = (allowed_repeats([one.runs[number] for number in numbers]) for one in (reruns.actual, whole))
        if new > old:
            price += (f"it repeats {counted(new, 'effect')} per run, which no rule forbids",)
        gain = change_clause(harm.label, harm.text(before), harm.text(after), rises=False)
        text = f"With {_remedy(system)}, {gain} ({counted(len(numbers), 'paired run')})"
        text += f". Price: {'; '.join(price)}" if price else ""
        word = "trade-off" if verdict.losses else "better"
        return Fix(text, overrides(system.steps), before, after, len(numbers), _remedy(system), word, price)


def _remedy(system: Counterfactual) -> str:
    latest = {
        (step.candidate.identity, next(iter(step.relaxation.changes))): step.relaxation.text for step in system.steps
    }
    return listed(dict.fromkeys(latest.values()))
