"""Test the links of the observed chains: find a small set of their triggers and resources that the harm needs.

Candidates are tried in the order of their scores. The first that helps is kept, and the search continues with the
accounting of that rerun. One that does not help alone is tried again with the first suspects of its own rerun, because
two causes can hide each other.
"""

from collections.abc import Collection, Generator, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from heapq import heappop, heappush
from itertools import count, islice

from sim.accounting.registry import Candidate
from sim.answer.causes.harm import Backlog, Latency
from sim.core.address_space.limits import MemoryLimitError
from sim.core.errors import DsimError
from sim.search.budget import BudgetSpentError
from sim.search.causes.reruns import Counterfactual, Reruns, Step, overrides

CAUSES, AMPLIFIERS = ("trigger", "limit", "work"), ("limit", "protection")
MIN_RELIEF, MIN_SHARE = 0.3, 0.1
"""A step is kept if it removes this share of the remaining harm, and this share of the whole."""
MAJORITY = 0.5
MIN_SCORE = 0.04
ALTERNATIVE, PAIRED = 0.8, 0.6
"""The factors on the score of a resource's next relaxation, and of a pair of steps."""
MAX_STEPS = 5
MAX_CONTRIBUTORS, CONTRIBUTOR_TRIALS, CONTRIBUTOR_SCORE, CONTRIBUTION = 2, 8, 0.4, 0.6
"""The most contributing factors that are named and tried, the score that one needs unless its resource asks for the
test, and the share of the harm that it must remove on its own."""
CONFIRMING_RUNS, VARYING_RUNS = 3, 6
"""The replications on which a step is confirmed, and their number if the harm differs widely between replications."""


def _replaces_named_step(step: Step, named: Sequence[Step]) -> bool:
    """Return whether a change replaces a handler's step that is a confirmed cause, and so could only repeat it."""
    replaced = tuple(f"{key}." for key in step.relaxation.changes if key.rpartition(".")[2].isdigit())
    return any(key.startswith(replaced) for one in named for key in one.relaxation.changes)


def _smaller_subsets(settings: Sequence[str]) -> Generator[Sequence[str], bool]:
    """Yield subsets to try, and receive whether each sufficed: the likeliest alone, then all but one at a time."""
    for key in settings[:2] if len(settings) > 1 else ():
        if (yield [key]):
            return
    for key in reversed(settings):
        if (rest := [other for other in settings if other != key]) and (yield rest):
            settings = rest


@dataclass
class CauseSearch:
    """One search. It tries no new candidate after `usual_runs` reruns, or `most_runs` while most harm is
    unexplained."""

    reruns: Reruns
    usual_runs: float
    most_runs: float
    refuted: set[tuple[str, str]] = field(default_factory=set)
    """The candidates that did not help on their own."""
    excluded: Collection[str] = ()
    """The mechanisms that are not tried."""
    seeks_alternatives: bool = True
    """Whether contributing factors and further fixes are sought once one cause and one fix remove most of the harm."""

    def find_causes(self) -> Counterfactual:
        """Return the counterfactual without the confirmed causes. It has no steps if there are none."""
        self.reruns.limit = self.most_runs
        found = self._triggers_together() or self._extend(self.reruns.actual, CAUSES)
        return found if found.steps else self._alike_together() or found

    def _triggers_together(self) -> Counterfactual | None:
        """Return the system without any trigger, if they are too many to test one by one and explain the harm."""
        steps: dict[tuple[str, str], Step] = {}
        for _, step in self._options(self.reruns.actual, ("trigger",)):
            steps.setdefault(step.candidate.identity, step)
        if len(steps) > max(MAX_STEPS, self.most_runs / 2) and (system := self.reruns.build(list(steps.values()))):
            with suppress(BudgetSpentError, DsimError):
                return system if self.reruns.remaining(system) <= MIN_SHARE else None
        return None

    def _alike_together(self) -> Counterfactual | None:
        """Return the relaxation of all resources of one mechanism, if that helps: small delays add up along a chain."""
        reruns, groups = self.reruns, dict[str, dict[tuple[str, str], Step]]()
        for _, step in self._options(reruns.actual, ("limit",)):
            groups.setdefault(step.candidate.mechanism.name, {}).setdefault(step.candidate.identity, step)
        for steps in islice((list(group.values()) for group in groups.values() if len(group) > 2), 2):
            reruns.limit = max(reruns.limit, reruns.spent + 1)
            with suppress(BudgetSpentError, DsimError):
                if (system := reruns.build(steps)) and self._helps(system, reruns.actual):
                    return self._without_needless_steps(system, reruns.actual)
        return None

    def find_fix(self, causes: Counterfactual) -> Counterfactual:
        """Return the relaxations that remove the harm although the triggers occur: the proof of the mechanism."""
        design = self.reruns.build([step for step in causes.steps if not step.is_trigger]) or self.reruns.actual
        self.reruns.limit = max(self.usual_runs - CONFIRMING_RUNS + 1, self.reruns.spent + 2)
        design = causes if design is causes else self._extend(design, AMPLIFIERS)
        return design if design.runs and self.reruns.remaining(design) <= 1.0 - MIN_RELIEF else self.reruns.actual

    def find_remedy(self, design: Counterfactual, contributors: Sequence[Counterfactual] = ()) -> Counterfactual:
        """Return the proof without the settings that were changed along with others, but do not matter."""
        reruns, typical = self.reruns, [self.reruns.typical]
        reruns.limit = self.usual_runs
        with suppress(BudgetSpentError, DsimError):
            for index, (candidate, relaxation) in enumerate(design.steps):
                resource, tolerated = candidate.resource, reruns.remaining(design, typical) + MIN_SHARE
                if not resource.narrowed or relaxation != resource.relaxations[0]:
                    continue
                trials = _smaller_subsets(resource.settings)
                with suppress(StopIteration):
                    keys = next(trials)
                    while True:
                        part = resource.narrowed(keys)
                        step = Step(candidate._replace(resource=part), part.relaxations[0])
                        system = reruns.build([*design.steps[:index], step, *design.steps[index + 1 :]])
                        if system and reruns.remaining(system, typical) <= tolerated:
                            design = system
                        keys = trials.send(design is system)
        return design

    def find_mechanism(self) -> Counterfactual:
        """Return the relaxations that remove the harm, without testing its triggers."""
        self.reruns.limit = self.usual_runs
        return self._extend(self.reruns.actual, AMPLIFIERS)

    def find_aggravating_faults(self, named: Sequence[Step]) -> Iterator[Counterfactual]:
        """Yield each further fault without which clearly less of the harm remains."""
        reruns, known = self.reruns, {step.candidate.identity for step in named} | self.refuted
        reruns.limit = self.usual_runs
        for _, step in islice(self._options(reruns.actual, ("trigger",)), 3):
            if step.candidate.identity not in known and (system := reruns.build([step])):
                with suppress(BudgetSpentError, DsimError):
                    if self._helps(system, reruns.actual) and reruns.remaining(system) <= 1.0 - 2 * MIN_SHARE:
                        yield system

    def find_contributors(self, named: Sequence[Step]) -> list[Counterfactual]:
        """Return further single steps that each remove most of the harm, as far as the usual reruns allow.

        Harm often needs several things at once, such as a small pool and the convoy that fills it. The first change
        that helps hides the others. Capacities are left out, because more of one relieves almost any queue.
        """
        reruns, found = self.reruns, list[Counterfactual]()
        known = {step.candidate.identity for step in named}
        kinds = {step.candidate.mechanism.name for step in named if not step.is_trigger}

        def is_worth_testing(one: Candidate) -> bool:
            if one.identity in known or one.mechanism.name in kinds or one.score < MIN_SCORE:
                return False
            if one.resource.needs_trigger and not any(step.is_trigger for step in named):
                return False
            is_specific = one.mechanism.role in ("trigger", "limit") and not one.mechanism.stations
            is_wanted = one.resource.contributes or one.mechanism.role == "condition"
            return is_wanted or (is_specific and one.score >= CONTRIBUTOR_SCORE)

        candidates = filter(is_worth_testing, reruns.candidates(reruns.actual))
        steps = (Step(one, change) for one in candidates for change in one.resource.relaxations if change.changes)
        steps = (step for step in steps if not _replaces_named_step(step, named))
        for step in islice(steps, CONTRIBUTOR_TRIALS):
            if len(found) == MAX_CONTRIBUTORS or reruns.spent >= self.usual_runs:
                break
            reruns.limit = self.usual_runs
            is_new = all(step.candidate.identity[1] != one.steps[0].candidate.identity[1] for one in found)
            if is_new and (system := self._test_alone(step)):
                found.append(system)
        return found

    def _test_alone(self, step: Step) -> Counterfactual | None:
        """Return the counterfactual with only this step, if that removes most of the harm."""
        reruns, most = self.reruns, MIN_SHARE if step.is_trigger else 1.0 - CONTRIBUTION
        if system := reruns.build([step]):
            with suppress(BudgetSpentError, DsimError):
                if all(reruns.remaining(system, part) <= most for part in ([reruns.typical], self._confirming())):
                    return system
        return None

    def _confirming(self) -> list[int]:
        least, most = min(self.reruns.amounts.values()), max(self.reruns.amounts.values())
        return self._replications(VARYING_RUNS if least < MIN_SHARE * most else CONFIRMING_RUNS)

    def _extend(self, system: Counterfactual, roles: Collection[str]) -> Counterfactual:
        start, tolerated = system, MIN_SHARE if roles == CAUSES else 2 * MIN_SHARE
        with suppress(BudgetSpentError):
            while self.reruns.remaining(system) > tolerated and len(system.steps) < MAX_STEPS:
                if roles == CAUSES and self.reruns.remaining(system) < MIN_RELIEF:
                    self.reruns.limit = self.usual_runs - (2 if any(step.is_trigger for step in system.steps) else 0)
                if (better := self._improve(system, roles)) is None:
                    break
                system, before = better, system
                # An amplifier that a later one makes needless was only its symptom, but redundancy hides any of them.
                is_specific = system.steps[-1].candidate.mechanism.name != "no redundancy"
                retests_all = roles == AMPLIFIERS and is_specific and self.reruns.spent < self.reruns.limit
                system = self._without_needless_steps(system, start if retests_all else before)
        return system

    def _options(self, system: Counterfactual, roles: Collection[str]) -> Iterator[tuple[float, Step]]:
        applied = set(overrides(system.steps))
        changed = {key for step in system.steps for key in step.relaxation.changes}
        known = {
            one.identity
            for one in (*self.reruns.candidates(self.reruns.actual), *(step.candidate for step in system.steps))
        }
        for candidate in (one for one in self.reruns.candidates(system) if one.mechanism.role in roles):
            steps = [Step(candidate, relaxation) for relaxation in candidate.resource.relaxations]
            is_resized = any(f"services.{name}.instances" in changed for name in candidate.resource.services[:1])
            is_added = is_resized or all(step.relaxation.changes.keys() <= changed for step in steps)
            if candidate.mechanism.name in self.excluded or (roles == AMPLIFIERS and candidate.identity not in known):
                continue
            if candidate.resource.narrowed and any(
                one.candidate.identity == candidate.identity for one in system.steps
            ):
                continue  # timers that are shortened twice have implausible values
            if is_added and candidate.identity not in known:
                continue  # a relaxation has added this resource
            for number, step in enumerate(step for step in steps if not applied.issuperset(overrides([step]))):
                yield candidate.score * ALTERNATIVE**number, step

    def _improve(self, start: Counterfactual, roles: Collection[str]) -> Counterfactual | None:
        """Return the first extension of `start` that helps, or None."""
        queue: list[tuple[float, int, Counterfactual, Step | None]] = []
        order = count()
        found = {step.candidate.identity for step in start.steps}
        # Some backlog or latency always remains, and faster work would shorten it; that is not a second cause.
        is_settled = isinstance(self.reruns.harm, Backlog | Latency) and self.reruns.remaining(start) < MAJORITY

        def options(system: Counterfactual) -> Iterator[tuple[float, Step]]:
            for score, option in self._options(system, roles):
                if not is_settled or option.is_trigger or option.candidate.identity in found:
                    yield score, option

        for score, option in options(start):
            heappush(queue, (-score, next(order), start, option))
        while queue and (score := -queue[0][0]) >= MIN_SCORE:
            _, _, parent, step = heappop(queue)
            if step is None:
                for own, option in islice(options(parent), 3):
                    if option.candidate.identity == parent.steps[-1].candidate.identity:
                        own /= PAIRED  # the same resource, relaxed further
                    heappush(queue, (-min(score, own), next(order), parent, option))
            elif system := self.reruns.build([*parent.steps, step]):
                try:
                    if self._helps(system, start):
                        return system
                except MemoryLimitError:
                    raise
                except DsimError:  # the relaxed system exceeds a limit of the simulator
                    continue
                if parent is self.reruns.actual:
                    self.refuted.add(step.candidate.identity)
                if len(system.steps) - len(start.steps) < 3 and system is not parent:
                    is_close = roles == AMPLIFIERS and self.reruns.remaining(system) < 0.8 * self.reruns.remaining(
                        start
                    )
                    heappush(queue, (-score if is_close else -PAIRED * min(score, 1.0), next(order), system, None))
        return None

    def _replications(self, most: int) -> list[int]:
        return list(dict.fromkeys([self.reruns.typical, *self.reruns.amounts]))[:most]

    def _helps(self, system: Counterfactual, before: Counterfactual) -> bool:
        """Return whether a counterfactual has clearly less harm than another, first in the typical replication."""
        reruns, typical = self.reruns, self.reruns.typical

        def is_relief(replications: Sequence[int]) -> bool:
            was = reruns.remaining(before, replications)
            least = MIN_SHARE if system.steps[-1].is_trigger else MIN_RELIEF * was
            return was - reruns.remaining(system, replications) >= max(least, MIN_SHARE)

        if not is_relief([typical]):
            return False
        # A change also perturbs the run. A drop far beyond the range of the actual replications is not due to that.
        least, most = min(reruns.amounts.values()), max(reruns.amounts.values())
        was, left = reruns.amount(before, typical), reruns.amount(system, typical)
        if was - left > 1.5 * (most - least) or left < 0.2 * min(least, was):
            return True
        numbers = self._confirming()
        missing = sum(number not in one.runs for one in (system, before) for number in numbers)
        reruns.limit = max(reruns.limit, reruns.spent + missing)  # a confirmation is never cut short
        return is_relief(numbers)

    def _without_needless_steps(self, system: Counterfactual, before: Counterfactual) -> Counterfactual:
        """Drop each resource without which the result is as good. Those that explain most of the harm alone stay."""
        reruns, typical = self.reruns, [self.reruns.typical]
        kept = [*(before.steps if reruns.remaining(before) <= MAJORITY else ()), system.steps[-1]]
        for identity in dict.fromkeys(step.candidate.identity for step in system.steps):
            if any(step.candidate.identity == identity for step in kept):
                continue
            reruns.limit = max(reruns.limit, reruns.spent + 1)  # an untested step must not be reported
            rest = reruns.build(
                [self._as_measured(step) for step in system.steps if step.candidate.identity != identity]
            )
            if rest and reruns.remaining(rest, typical) < reruns.remaining(system, typical) + MIN_SHARE / 2:
                system = rest
        return system

    def _as_measured(self, step: Step) -> Step:
        """Return a step as the actual system has it, since it may come from a rerun with a step that is dropped."""
        for actual in self.reruns.candidates(self.reruns.actual):
            if actual.identity == step.candidate.identity:
                # The change that removes a rerun's last fault would remove all faults of the actual system.
                own = (
                    one for one in actual.resource.relaxations if step.is_trigger and one.text == step.relaxation.text
                )
                return Step(step.candidate, next(own, step.relaxation))
        return step
