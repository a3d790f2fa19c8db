"""A local search for the cheapest design that passes: grow until one passes, then shrink, tune and exchange.

It assumes that a design fails if it has no more capacity in any variable than one that clearly failed. It does not
prove that its result is the cheapest; `benchmarks/advise.py` compares it with exhaustive sweeps.
"""

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from itertools import permutations, product

from sim.search.decisions.design_trials import COLLAPSE, COST_TOLERANCE, DesignTrials
from sim.search.decisions.variables import Design

GROWTH = 1.5
MAX_GRID = 48
"""Settings other than capacities are tried in all combinations if there are at most this many, else one at a time."""
MAX_SETTING_VALUES = 9
MAX_EXCHANGE = 4
"""The most steps of one variable that are exchanged for one step of another."""
CLEAR_GAIN = 0.9
"""A design of the same cost is better if its excess is below this share of the other's."""
NEGLIGIBLE_EXCESS = 0.02
PROMISING = 1.2
"""A design gets more than one run if its predicted excess is below this multiple of the limit."""


@dataclass
class DesignSearch:
    """Chooses the designs that `trials` simulates."""

    trials: DesignTrials
    _visited: set[Design] = field(default_factory=set)

    def __post_init__(self) -> None:
        variables = self.trials.variables
        self._last = [len(variable.values) - 1 for variable in variables]
        self._capacities = [number for number, variable in enumerate(variables) if variable.is_capacity]
        self._settings = [number for number, variable in enumerate(variables) if not variable.is_capacity]

    def search(self, start: Design, collapsed: Design | None = None) -> None:
        """Try designs until no neighbour of the best one is better. Raises: BudgetSpentError.

        `collapsed` is the previous winner, if it collapsed in its confirmation.
        """
        self._visited.clear()
        best = self._repair(collapsed) if collapsed else None
        best = best or next(iter(self.trials.passing(self.ranked()[:1])), None) or self._grow(start)
        while best is not None:
            self._visited.add(best)
            best = self._shrink(best, 3.0) or self._shrink(best, math.inf) or self._tune(best) or self._exchange(best)

    def ranked(self) -> list[Design]:
        """Return the designs that have passed so far, the best first."""
        left = [design for design, trial in self.trials.trials.items() if self.trials.passes(trial)]
        ranked = []
        while left:
            best = left[0]
            for design in left:
                best = design if self.is_better(design, best) else best
            left.remove(best)
            ranked.append(best)
        return ranked

    def is_better(self, design: Design, other: Design) -> bool:
        """Compare by cost, then by the distance from the claim's limit, then by the number of changes to the file."""
        one, two = self.trials.trials[design], self.trials.trials[other]
        if one.cost.is_below(two.cost) or two.cost.is_below(one.cost):
            return one.cost.is_below(two.cost)
        runs = min(len(one.excesses), len(two.excesses))
        own, theirs = (trial.excess_in(runs) + NEGLIGIBLE_EXCESS for trial in (one, two))
        if min(own, theirs) < CLEAR_GAIN * max(own, theirs):
            return own < theirs
        return self._change_count(design) < self._change_count(other)

    def _change_count(self, design: Design) -> int:
        return sum(bool(variable.overrides(i)) for variable, i in zip(self.trials.variables, design, strict=True))

    def _excess(self, design: Design) -> float:
        return self.trials.trials[design].excess if design in self.trials.trials else math.inf

    def _promising(self, best: Design, designs: Sequence[Design]) -> dict[Design, float]:
        """Probe designs with one run, and return those that may pass, each with its predicted excess.

        The prediction corrects for the luck of that run, which `best` shares.
        """
        new = [design for design in designs if design not in self._visited and not self.larger_failures(design)]
        trials, luck = self.trials.trials, self._excess(best) - self.trials.trials[best].excess_in(1)
        left = [design for design in self.trials.probe(new) if not self.trials.is_settled_failure(trials[design])]
        predicted = {design: trials[design].excess_in(1) + luck for design in left}
        return {design: excess for design, excess in predicted.items() if excess < PROMISING * self.trials.threshold}

    def _best_improvement(self, best: Design, candidates: Sequence[Design]) -> Design | None:
        """Race the promising candidates in the order of their first runs, and return the first that is better."""
        promising = self._promising(best, candidates)
        left = [design for design in promising if self.is_better(design, best)]
        while left:
            found = left[0]
            for design in left:
                found = design if self.is_better(design, found) else found
            if self.trials.passing([found]) and self.is_better(found, best):
                return found
            left.remove(found)
        return None

    def larger_failures(self, design: Design) -> list[Design]:
        """Return the designs that clearly failed with the same settings and at least as much of every capacity."""
        return [
            other
            for other, trial in self.trials.trials.items()
            if all(other[number] >= design[number] for number in self._capacities)
            and all(other[number] == design[number] for number in self._settings)
            and self.trials.fails_clearly(trial)
        ]

    def _grow(self, design: Design) -> Design | None:
        """Return the first design that passes as the settings improve and all capacities grow, or None."""
        while not self.trials.passing([design]):
            closest = min([design, *self.trials.probe(list(self._other_settings(design)))], key=self._first_excess)
            if closest != design and self.trials.passing([closest]):
                return closest
            steps = {number: math.ceil((GROWTH - 1.0) * (design[number] + 1)) for number in self._capacities}
            if (following := self._moved(closest, steps)) == design:
                return None
            design = following
        return design

    def _repair(self, collapsed: Design) -> Design | None:
        """Return the cheapest design that passes with one more step of a single capacity, or None."""
        larger = [self._moved(collapsed, {number: 1}) for number in self._capacities]
        survivors = sorted(self.trials.surviving(larger), key=lambda design: self.trials.trials[design].cost)
        return next((design for design in survivors if self.trials.passing([design])), None)

    def _first_excess(self, design: Design) -> float:
        trial = self.trials.trials.get(design)
        return trial.excess_in(1) if trial and not trial.is_rejected else math.inf

    def _shrink(self, best: Design, divisor: float) -> Design | None:
        """Reduce each capacity by up to its `divisor`th part, and combine the reductions that do the least harm."""
        steps = {number: max(int(best[number] / divisor), 1) for number in self._capacities if best[number] > 0}
        found: dict[int, tuple[float, int]] = {}
        while steps:
            moves = {number: self._moved(best, {number: -step}) for number, step in steps.items()}
            predicted = self._promising(best, list(moves.values()))
            for number, design in moves.items():
                if design in predicted and (saving := self._cost_difference(best, design)) > 0.0:
                    harm = max(predicted[design] - self._excess(best), 0.0) + NEGLIGIBLE_EXCESS
                    found[number] = harm / saving, -steps[number]
            steps = {number: step // 2 for number, step in steps.items() if step > 1 and number not in found}
        order = sorted(found, key=found.__getitem__)
        groups = [order[: len(order) >> halvings] for halvings in range(len(order).bit_length())]
        for group in (*groups, *([number] for number in order[1:])):
            if better := self._best_improvement(best, [self._moved(best, {n: found[n][1] for n in group})]):
                return better
        return None

    def _cost_difference(self, larger: Design, smaller: Design) -> float:
        """Return the difference in cost. Requested cores count only as a fraction of the tolerance."""
        high, low = (self.trials.trials[design].cost for design in (larger, smaller))
        requested = (high.requested_cores - low.requested_cores) / (
            max(high.requested_cores, low.requested_cores) or 1.0
        )
        return billed if (billed := high.billed_difference(low)) > 0.0 else requested * COST_TOLERANCE

    def _tune(self, best: Design) -> Design | None:
        return self._best_improvement(best, list(self._other_settings(best)))

    def _other_settings(self, design: Design) -> Iterator[Design]:
        choices = {number: self._setting_choices(number, design[number]) for number in self._settings}
        if math.prod(map(len, choices.values())) <= MAX_GRID:
            changes = [dict(zip(choices, values, strict=True)) for values in product(*choices.values())]
        else:
            changes = [{number: value} for number, values in choices.items() for value in values]
        for change in changes:
            if (other := tuple(change.get(number, index) for number, index in enumerate(design))) != design:
                yield other

    def _setting_choices(self, number: int, index: int) -> list[int]:
        """Return all indices of a short range; of a long one, those at doubling distances from the current index."""
        last = self._last[number]
        if last < MAX_SETTING_VALUES:
            return list(range(last + 1))
        distances = [0, *(2**power for power in range(last.bit_length() + 1))]
        return sorted({min(max(index + sign * distance, 0), last) for distance in distances for sign in (-1, 1)})

    def _exchange(self, best: Design) -> Design | None:
        """Give up a capacity that nearly suffices with less, and add one that helps, at no higher cost."""
        smaller = {number: self._moved(best, {number: -1}) for number in self._capacities if best[number] > 0}
        spare = [number for number, design in smaller.items() if self._nearly_suffices(design)]
        if not spare or len(self._capacities) < 2:
            return None
        larger = {number: self._moved(best, {number: 1}) for number in self._capacities}
        self.trials.probe(list(larger.values()))
        prices = {
            number: self._cost_difference(high, low)
            for number in self._capacities
            for high, low in ((larger[number], best), (best, smaller.get(number, best)))[::-1]
            if high != low and self._excess(high) + self._excess(low) < math.inf
        }
        candidates = [
            self._moved(best, {up: added, down: -removed})
            for up, down in permutations(prices, 2)
            if down in spare and self._first_excess(larger[up]) < self._first_excess(best)
            for added, removed in _affordable_exchanges(prices[up], prices[down])
            if removed <= best[down]
        ]
        return self._best_improvement(best, candidates)

    def _nearly_suffices(self, design: Design) -> bool:
        failures = self.larger_failures(design) or [design]
        return max(map(self._excess, failures)) < COLLAPSE

    def _moved(self, design: Design, steps: dict[int, int]) -> Design:
        return tuple(min(max(index + steps.get(n, 0), 0), self._last[n]) for n, index in enumerate(design))


def _affordable_exchanges(price_added: float, price_removed: float) -> Iterator[tuple[int, int]]:
    """Yield the numbers of steps to add and to remove that cost about the same, but not more."""
    ratio = price_removed / price_added if price_added > 0.0 else float(MAX_EXCHANGE)
    if ratio >= 0.95:
        yield from {
            (min(int(ratio + 0.05), MAX_EXCHANGE), 1): None,
            (max(min(math.ceil(ratio - 0.05) - 1, MAX_EXCHANGE), 1), 1): None,
        }
    elif ratio * MAX_EXCHANGE >= 0.95:
        yield 1, math.ceil(0.95 / ratio)
