"""The result of `sim.advise`, and the sentences that state it."""

import math
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any

from sim.answer.judgements.claims import claim_sentence
from sim.core.errors import DsimError
from sim.core.numbers import format_number, format_percentage
from sim.core.words import listed
from sim.experiment.display import NotebookDisplay
from sim.experiment.storage.folder import write_atomically
from sim.experiment.storage.tables import make_data_frame
from sim.experiment.verdicts.judging import ClaimJudgement
from sim.model.reporting.billing import cost_caveats
from sim.scenario import Scenario
from sim.scenario.editing.editing import text_for_other_folder, with_overrides
from sim.search.budget import resume_advice
from sim.search.confirmation import Confirmation
from sim.search.decisions.design_trials import DesignCost
from sim.search.decisions.variables import DesignVariable

if TYPE_CHECKING:
    import pandas as pd


@dataclass(frozen=True, slots=True)
class JudgedDesign:
    """One simulated design: its `changes` to the scenario, its cost, and how it did in the search's `runs`."""

    changes: Mapping[str, str]
    cost: DesignCost
    excess: float
    """The share of the claim's allowance that the design used, such as of the 1 % of requests that p99 permits to be
    slower. Above 1, the claim is violated."""
    runs: int
    status: str
    """`passes`, `fails` or `undecided` in the search, or `rejected` by fresh runs."""
    claims: tuple[ClaimJudgement, ...] = ()
    """The judgements on fresh runs, if the design was confirmed."""
    confirmation: Confirmation | None = None
    instability: str = ""
    """Why a run failed although it met the claim, such as `it does not recover`."""
    long_run: tuple[ClaimJudgement, ...] = ()
    """The claims that were judged over months of faults, because the runs see too few of those."""

    @property
    def open_claims(self) -> list[ClaimJudgement]:
        """The long-run claims whose interval includes their limit, unless the design fails anyway."""
        return [one for one in self.long_run if one.status == "undecided" and self.status == "undecided"]


@dataclass(frozen=True, repr=False)
class Advice(NotebookDisplay):
    """The result of `sim.advise`. `best` is the cheapest design that fresh runs confirmed, or None."""

    scenario: Scenario
    variant: str
    claim: str
    variables: tuple[DesignVariable, ...]
    current: JudgedDesign
    """The scenario as it is."""
    designs: tuple[JudgedDesign, ...]
    """Every simulated design: those that pass, the best first, and then the others."""
    best: JudgedDesign | None
    runs: int
    budget: int
    is_complete: bool = True
    """Whether the search ended by itself, rather than by its budget or by Ctrl-C."""
    is_interrupted: bool = False
    holds_across_unknowns: bool | None = None
    """Whether `best` was confirmed with the pessimistic values of the unknowns; None if the scenario has none."""
    most_plausible: JudgedDesign | None = None
    """The cheaper design that suffices if the file's own values of the unknowns are right, or None."""
    notes: tuple[str, ...] = ()
    """Sentences about the assumptions of the search, such as the placement of instances."""
    price: tuple[str, ...] = ()
    """What `best` makes worse than the file apart from the cost, by the scorecard of one paired run."""

    def __repr__(self) -> str:
        return f"<Advice for {self.scenario.name}: {self.sentences[0]}>"

    @property
    def runner_up(self) -> JudgedDesign | None:
        """Return the best other design that passed the search, or None. It is not confirmed."""
        others = (d for d in self.designs if d.status == "passes" and (not self.best or d.changes != self.best.changes))
        return next(others, None)

    @property
    def _undecided(self) -> JudgedDesign | None:
        """The cheapest design that the long run neither proves nor refutes, or None."""
        return min((one for one in self.designs if one.open_claims), key=lambda one: one.cost, default=None)

    def _undecided_text(self, design: JudgedDesign) -> str:
        return f"{self._design_text(design)}, with {'; '.join(map(claim_sentence, design.open_claims))}"

    @property
    def sentences(self) -> list[str]:
        """Return the answer, followed by its evidence and its limits."""
        if self.best is None:
            return [*self._sentences_without_winner(), *self._cost_caveats, *self.notes, self._effort_sentence()]
        best, assured = self.best, self.best.confirmation
        assert assured is not None
        action = f"Set {self.changes_text(best)}" if best.changes else "Keep the file as it is"
        action = f"Undecided under the random faults. {action}, if they do no harm" if assured.unproven else action
        scope = {
            None: "",
            True: ", with the pessimistic values of the unknowns",
            False: ", but only if the unknowns have their most plausible values",
        }
        in_runs = [judged for judged in best.claims if not judged.is_long_run]
        held = " and ".join(judged.claim.text for judged in in_runs) if assured.long_run else self.claim
        evidence = [f"{judged.claim.text} holds in the long run" for judged in assured.long_run]
        evidence += [f"{held} held on {assured.runs} fresh runs"] if in_runs else []
        found = [f"{action}: {self._cost_change_text(best)}. {listed(evidence)}{scope[self.holds_across_unknowns]}"]
        if in_runs:
            found.append(f"On those runs (--seed {assured.seed}): {'; '.join(map(claim_sentence, in_runs))}")
        found.append(assured.sentence)
        if (undecided := self._undecided) and undecided.cost.is_below(best.cost):
            found.append(f"Cheaper, but not proven: {self._undecided_text(undecided)}")
        if self.price:
            found.append(f"Price, in one paired run: {'; '.join(self.price)}")
        if best.changes and self.current.instability and self.current.status == "fails":
            found.append(f"With the file as it is, {self.current.instability}")
        elif best.changes and self.current.status != "passes":
            relation = "does not meet" if self.current.status == "fails" else "is too close to the limit of"
            found.append(f"The file as it is {relation} the claim")
        if self.most_plausible:
            found.append(
                f"With the most plausible values, {self._design_text(self.most_plausible)} would be enough; "
                "dsim rank says which unknown is worth measuring"
            )
        if self.runner_up:
            found.append(f"Runner-up, not confirmed: {self._design_text(self.runner_up)}")
        return [*found, *self._range_end_sentences(best), *self._cost_caveats, *self.notes, self._effort_sentence()]

    @property
    def _cost_caveats(self) -> list[str]:
        return [] if self._is_billed_alike else cost_caveats([self.scenario.resolve(self.variant).billing])

    def _sentences_without_winner(self) -> list[str]:
        if self.runner_up:
            cause = "Interrupted" if self.is_interrupted else "Cannot tell within this budget"
            return [f"{cause}; the best design so far is not confirmed: {self._design_text(self.runner_up)}"]
        if not self.is_complete:
            first = "Interrupted before any design passed" if self.is_interrupted else "Cannot tell within this budget"
        elif undecided := self._undecided:
            first = f"No design that was tried is proven to meet {self.claim}"
            return [first, f"The cheapest that may meet it: {self._undecided_text(undecided)}"]
        else:
            first = f"No design that was tried meets {self.claim}"
        if not self.designs:
            return [first]
        closest = self.designs[0]
        used = f"which used {format_number(closest.excess)} times the claim's allowance"
        if missed := [judged for judged in closest.long_run if judged.status == "fails"]:
            used = f"with {'; '.join(map(claim_sentence, missed))}"
        reason = f"with which {closest.instability}" if closest.instability else used
        return [first, f"The closest: {self._design_text(closest)}, {reason}"]

    def _range_end_sentences(self, best: JudgedDesign) -> list[str]:
        """Return a sentence if a capacity is at the low end of its range, so that less might be enough."""
        ends = [
            variable.key
            for variable in self.variables
            if variable.is_capacity
            and variable.values[0] != "1"
            and best.changes.get(variable.key, variable.current) == variable.values[0]
        ]
        return [f"At the low end of its range: {listed(ends)}; less may be enough"] if ends else []

    def _effort_sentence(self) -> str:
        effort = f"Tried {len(self.designs):,} designs in {self.runs:,} runs"
        if self.is_complete:
            return f"{effort}; the search is local, so a very different design may do better"
        resume = resume_advice(self.budget, is_interrupted=self.is_interrupted).capitalize()
        return f"{effort}; the search did not finish, so cheaper designs may exist. {resume} resumes it"

    def changes_text(self, design: JudgedDesign) -> str:
        """Return a design's changes, such as `services.api.instances 3 → 5`."""
        changed = [variable for variable in self.variables if variable.key in design.changes]
        return ", ".join(f"{v.key} {v.current or 'default'} → {design.changes[v.key]}" for v in changed) or "no change"

    def _design_text(self, design: JudgedDesign) -> str:
        return f"{self.changes_text(design)} ({format_number(self.cost_of(design))} {self.cost_unit})"

    @property
    def _is_billed_alike(self) -> bool:
        """Return whether all designs are billed the same, and differ only in the cores that their instances request."""
        costs = [design.cost for design in (self.current, *self.designs) if math.isfinite(design.cost.billed)]
        is_billed_alike = not any(cost.billed_difference(costs[0]) for cost in costs)
        return is_billed_alike and any(cost.is_below(costs[0]) or costs[0].is_below(cost) for cost in costs)

    @property
    def cost_unit(self) -> str:
        """Return the unit of `cost_of`, such as `EUR per month`."""
        billing = self.scenario.resolve(self.variant).billing
        if self._is_billed_alike:
            return "requested core-hours per hour"
        return f"{billing.currency} per month".strip() if billing.has_prices else "core-hours per hour"

    def cost_of(self, design: JudgedDesign) -> float:
        """Return the cost by which the designs of this search differ, in `cost_unit`."""
        return design.cost.requested_cores if self._is_billed_alike else design.cost.billed

    def _cost_change_text(self, best: JudgedDesign) -> str:
        before, after = self.cost_of(self.current), self.cost_of(best)
        if (
            not (best.cost.is_below(self.current.cost) or self.current.cost.is_below(best.cost))
            or not 0 < before < math.inf
        ):
            return f"the cost {'stays' if 0 < before < math.inf else 'is'} {format_number(after)} {self.cost_unit}"
        change = f"{format_percentage(abs(after / before - 1.0))} {'less' if after < before else 'more'}"
        same_nodes = " on the same nodes" if self._is_billed_alike else ""
        return f"{format_number(after)} instead of {format_number(before)} {self.cost_unit}{same_nodes} ({change})"

    def to_frame(self) -> "pd.DataFrame":
        """Return one row per simulated design, with the value of each variable, its `cost`, `excess` and `status`."""
        return make_data_frame(self.design_rows())

    def design_rows(self) -> list[dict[str, Any]]:
        """Return the rows of `to_frame` as plain data."""
        return [
            {variable.key: design.changes.get(variable.key, variable.current) for variable in self.variables}
            | {"cost": self.cost_of(design), "excess": design.excess, "runs": design.runs, "status": design.status}
            for design in self.designs
        ]

    def plot(self, *, ax: Any = None) -> Any:
        """Plot how close each design is to the claim's limit, against its cost."""
        return self._figure(ax)

    def save(self, path: str | Path) -> None:
        """Write the scenario with the best design and its overrides. Raises: DsimError if there is no such design."""
        if self.best is None:
            raise DsimError(f"{path}: was not written, because no design is confirmed")
        changed = with_overrides(self.scenario, self.variant, self.best.changes)
        write_atomically(Path(path), text_for_other_folder(changed, Path(path).parent).encode())
