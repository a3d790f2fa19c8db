"""`sim.advise`: find the cheapest design that meets a claim, and confirm it on runs that the search did not use."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from concurrent.futures import Executor
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import timedelta
from functools import reduce
from typing import Any

from sim.core.errors import DsimError, ScenarioErrors
from sim.experiment.running.execution import check_plan, check_workers
from sim.experiment.verdicts.scorecard.verdict import judge
from sim.scenario import scenario_of
from sim.scenario.loader import ScenarioLike
from sim.search.budget import BudgetSpentError, RunBudget
from sim.search.confirmation import (
    EVENTS,
    FEWEST_RUNS,
    ClaimTrials,
    risk_of_attempt,
)
from sim.search.decisions.advice import Advice, JudgedDesign
from sim.search.decisions.design_search import DesignSearch
from sim.search.decisions.design_trials import COLLAPSE, LOOKS, DesignTrial, DesignTrials
from sim.search.decisions.variables import OPTION, Design, design_overrides, read_variables
from sim.search.decisions.zone_loss import detection_time_notes, with_worst_case_placement
from sim.search.interim import report_interim
from sim.search.objectives import read_upper_bounds
from sim.search.system import LintedSystem
from sim.search.trials import trial_model

DEFAULT_BUDGET = 500
MAX_CONFIRMING_RUNS = 40
TIGHTENING = 0.85
"""After a winner fails its confirmation, the search wants an excess below this share of the winner's limit."""
NOT_MONOTONIC = (
    "A design with at least as much of every capacity failed, so more capacity does not always help here, and the "
    "search may have skipped a cheaper design. This design may avoid the target of a fault, or collapse by chance"
)


def find_cheapest_design(
    scenario: ScenarioLike,
    claim: str,
    vary: str | Iterable[str] | Mapping[str, Any],
    *,
    variant: str | None = None,
    budget: int | str | timedelta = DEFAULT_BUDGET,
    replications: int | None = None,
    seed: int | None = None,
    workers: int | None = None,
    executor: Executor | None = None,
    progress: Callable[[str], None] = lambda text: None,
) -> Advice:
    """Find the cheapest design that meets a claim under the scenario's faults, and confirm it on fresh runs.

    Cost is money per month if the scenario has `prices`, and cores otherwise. Among designs of the same cost, the one
    farthest from the claim's limit wins. With `unknowns`, the design must also hold at their pessimistic values.
    If the runs see too few faults, a claim about availability must hold in the long run, with its whole interval.
    Ctrl-C ends the search and returns the best design so far.

    Args:
        claim: `[source.]metric < quantity`, several joined by `and`.
        vary: the keys that may change, each as `KEY` or `KEY=RANGE`; `*` matches any entry, as in
            `services.*.instances`.
        variant: the variant to start from; by default the baseline.
        budget: runs (`200` or `200runs`), a wall time (`60s`) or a multiple (`5x`), including the confirmation.
        replications: the number of fresh runs that confirm a design; by default 10 to 40, depending on their size.
        seed, workers, executor: as for `sim.run`.
        progress: called repeatedly with a line about the state of the search.
    Raises: DsimError if the claim, a key or a range is invalid.
    """
    replications, seed = check_plan(replications, seed)
    runs = RunBudget.parse(budget, DEFAULT_BUDGET, check_workers(workers, executor), progress)
    runs.activity = "measuring the file's design"
    if runs.limit < (least := 2 * LOOKS[-1] + max(replications or 0, FEWEST_RUNS)):
        raise DsimError(f"budget: got {budget}; must be at least {least} runs, to try a design and to confirm it")
    scenario = scenario_of(scenario)
    name = variant or scenario.baseline
    scenario, placement_notes = with_worst_case_placement(scenario, name)
    variables = read_variables(vary, LintedSystem(scenario, name, scenario.name))
    model = trial_model(scenario, name, seed=seed)
    trials = DesignTrials(
        scenario, name, variables, read_upper_bounds(claim, model), runs.settle_warmup(model).run, runs
    )
    _check_variables(trials)
    own = _measure_current_design(trials)
    runs.start_pacing()
    affordable = min(EVENTS // max(own.events, 1), MAX_CONFIRMING_RUNS, runs.limit // 4)
    trials.reserve = max(replications or max(affordable, FEWEST_RUNS), 2)
    current = _judged_design(trials, own, {})
    searches = _search_across_unknowns(trials)
    advice = replace(_build_advice(claim, current, searches), price=_price_of_winner(own, searches))
    outage_notes = detection_time_notes(own.outline) if advice.best is None and advice.is_complete else ()
    return replace(advice, notes=(*advice.notes, *outage_notes, *placement_notes))


def _measure_current_design(trials: DesignTrials) -> DesignTrial:
    """Race the scenario as it is. Raises: DsimError if it gives no value for the metric of a claim."""
    own = trials.trial_of({})
    trials.race([own])
    if own.unmeasured:
        raise DsimError(f"claim: {own.unmeasured}; change the scenario so that it can be measured")
    return own


def _search_across_unknowns(trials: DesignTrials) -> list[_ConfirmedSearch]:
    """Search with the file's values, and then from its winner with the pessimistic values of the unknowns."""
    likely = _ConfirmedSearch(trials)
    likely.find(tuple(variable.start for variable in trials.variables))
    if not trials.scenario.unknowns_in(trials.variant) or likely.winner is None or likely.is_interrupted:
        return [likely]
    pessimistic = _ConfirmedSearch(replace(trials, corner="pessimistic", trials={}, errors={}, counterexamples=[]))
    pessimistic.find(likely.winner, try_first=True)
    return [likely, pessimistic]


def _price_of_winner(own: DesignTrial, searches: Sequence[_ConfirmedSearch]) -> tuple[str, ...]:
    """Return what the winner's scorecard shows to be worse than in the file, apart from the cost."""
    winner = next((search.winner for search in reversed(searches) if search.winner is not None), None)
    trial = None if winner is None else searches[0].trials.trials.get(winner)  # with the file's values of the unknowns
    if not (trial and trial.readings and own.readings):
        return ()
    verdict = judge(own.readings, trial.readings, confidence=None)
    return tuple(verdict.clause(cell) for cell in verdict.possible_losses if cell.topic != "cost")


def _build_advice(claim: str, current: JudgedDesign, searches: Sequence[_ConfirmedSearch]) -> Advice:
    """Return the result of the last search that has a winner, or else of the first."""
    likely, trials = searches[0], searches[0].trials
    chosen = searches[-1] if searches[-1].winner is not None else likely
    return Advice(
        trials.scenario,
        trials.variant,
        claim,
        tuple(trials.variables),
        current,
        chosen.judged_designs(),
        chosen.judged_winner(),
        trials.budget.spent,
        trials.budget.limit,
        is_complete=all(search.is_complete for search in searches),
        is_interrupted=any(search.is_interrupted for search in searches),
        holds_across_unknowns=chosen is not likely if trials.scenario.unknowns_in(trials.variant) else None,
        most_plausible=likely.judged_winner() if chosen.winner != likely.winner else None,
        notes=(NOT_MONOTONIC,) if chosen.has_larger_failure() else (),
    )


@dataclass
class _ConfirmedSearch:
    """Alternates between searching and confirming, until a design is confirmed or none is left."""

    trials: DesignTrials
    winner: Design | None = None
    is_complete: bool = False
    is_interrupted: bool = False
    _confirmations: int = 0
    _collapsed: Design | None = None

    def __post_init__(self) -> None:
        self._search = DesignSearch(self.trials)
        self._confirmed: dict[Design, JudgedDesign] = {}

    def find(self, start: Design, *, try_first: bool = False) -> None:
        """Search from `start`. With `try_first`, that design wins without a search if it is confirmed."""
        self.trials.budget.report_answer = self._report_best
        try:
            if try_first and self.trials.passing([start]) and self._confirm(start):
                self.winner, self.is_complete = start, True
            while self.winner is None:
                self.is_complete = self._search_within_budget(start)
                if not (ranked := self._search.ranked()):
                    return
                candidate = self._choose_candidate(ranked)
                self.is_complete &= candidate == ranked[0]
                self.winner = candidate if self._confirm(candidate) else None
        except BudgetSpentError:
            self.is_complete = False
        except KeyboardInterrupt:
            self.is_complete, self.is_interrupted = False, True

    def _report_best(self) -> None:
        trials, text = self.trials, "no design has met the claim"
        if passing := [design for design, trial in trials.trials.items() if trials.passes(trial)]:
            best = reduce(lambda best, design: design if self._search.is_better(design, best) else best, passing)
            changes = ", ".join(f"{key}={value}" for key, value in design_overrides(trials.variables, best).items())
            text = f"the cheapest design that met the claim is {changes or 'that of the file'}"
        report_interim(f"with {trials.corner} values, {text}" if trials.corner else text, trials.corner or "")

    def _choose_candidate(self, ranked: Sequence[Design]) -> Design:
        """Return the cheapest design; but the largest for the last affordable confirmation, if a winner has collapsed.

        The few runs of the search cannot see a collapse that strikes by chance, so the cheapest would likely fail too.
        """
        is_last_attempt = self.trials.budget.left < 2 * self.trials.reserve
        return ranked[-1] if is_last_attempt and self.trials.counterexamples else ranked[0]

    def _search_within_budget(self, start: Design) -> bool:
        self.trials.budget.activity = "searching" + (" with pessimistic values" if self.trials.corner else "")
        with suppress(BudgetSpentError):
            self._search.search(start, self._collapsed)
            return True
        return False

    def _confirm(self, design: Design) -> bool:
        """Judge a design on fresh runs. If it fails, make the search stricter."""
        trials, trial = self.trials, self.trials.trials[design]
        trials.budget.activity = "confirming"
        self._confirmations += 1
        fresh = ClaimTrials(trials.scenario, trials.claims, trials.budget).confirm(
            trial.model, trials.reserve, self._confirmations, risk_of_attempt(self._confirmations)
        )
        excesses = [trials.excess_of(run, trial) for run in fresh.results.runs]
        if fresh.holds and max(excesses) < COLLAPSE * len(excesses):
            self._confirmed[design] = replace(
                self._judged(design), claims=fresh.judged, confirmation=fresh.confirmation
            )
            return True
        trial.is_rejected = True
        self._collapsed = design if max(excesses) >= COLLAPSE else None
        if self._collapsed:
            trials.counterexamples.append((fresh.results.runs[0].seed, excesses.index(max(excesses))))
        else:
            trials.threshold *= TIGHTENING
        return False

    def _judged(self, design: Design) -> JudgedDesign:
        return _judged_design(self.trials, self.trials.trials[design], design_overrides(self.trials.variables, design))

    def has_larger_failure(self) -> bool:
        """Return whether a design with more capacity than the winner failed by far, which the search assumes cannot
        happen."""
        larger = [] if self.winner is None else self._search.larger_failures(self.winner)
        return any(self.trials.trials[design].excess >= COLLAPSE for design in larger)

    def judged_winner(self) -> JudgedDesign | None:
        return None if self.winner is None else self._confirmed[self.winner]

    def judged_designs(self) -> tuple[JudgedDesign, ...]:
        """Return the simulated designs: those that pass, the best first, and then the others by their excess."""
        ranked, trials = self._search.ranked(), self.trials.trials
        judged = [design for design, trial in trials.items() if design not in ranked and self.trials.is_judged(trial)]
        others = sorted(judged, key=lambda design: trials[design].excess)
        return tuple(map(self._judged, (*ranked, *others)))


def _judged_design(trials: DesignTrials, trial: DesignTrial, changes: Mapping[str, str]) -> JudgedDesign:
    status = "passes" if trials.passes(trial) else "fails" if trials.fails_clearly(trial) else "undecided"
    status, instability = "rejected" if trial.is_rejected else status, "" if status == "passes" else trial.instability
    runs = len(trial.excesses)
    return JudgedDesign(
        changes, trial.cost, trial.excess, runs, status, instability=instability, long_run=trial._long_run
    )


def _check_variables(trials: DesignTrials) -> None:
    """Check that each variable has a valid value that changes the model. Raises: DsimError."""
    own = trials.scenario.changed({}, [trials.variant]).resolve(trials.variant)
    for variable in trials.variables:
        problem = "none of its values changes the simulated system"
        for index in sorted(range(len(variable.values)), key=lambda index: abs(index - variable.start))[:20]:
            try:
                if (
                    variable.overrides(index)
                    and trials.scenario.resolve(trials.variant, variable.overrides(index)) != own
                ):
                    break
            except ScenarioErrors as error:
                problem = error.messages[0].removeprefix(f"--set {variable.key}").lstrip(": ")
        else:
            raise DsimError(f"{OPTION} {variable.key}: {problem}")
