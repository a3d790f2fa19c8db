"""Capacity search: find the first value of a range for which a claim holds.

The claim is assumed to hold from some value on, so the search bisects the range, with the same requests at each value.
The value found is then confirmed on fresh runs; if that fails, the search continues upwards.
"""

from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import Executor
from dataclasses import dataclass, field, replace
from datetime import timedelta
from functools import partial
from itertools import takewhile
from typing import Any

from sim.answer.causes.failures import summarize_failures
from sim.answer.judgements.claims import claim_sentence
from sim.answer.tables.figure_text import utilization_text
from sim.core.errors import DsimError
from sim.experiment.display import _PrintsAnswer
from sim.experiment.results import Results
from sim.experiment.running.execution import Progress, check_plan, check_workers
from sim.experiment.selection.variant_resources import VariantResources
from sim.experiment.verdicts.judging import ClaimJudgement
from sim.scenario import scenario_of
from sim.scenario.analysis.outlook import outlook
from sim.scenario.analysis.ranges import describe_unknown_dependence
from sim.scenario.loader import ScenarioLike
from sim.scenario.variants.ranges import KeyRange, read_ranges
from sim.scenario.variants.unknowns import Corner, Unknown
from sim.search.budget import RunBudget
from sim.search.capacity.load_search import SCOUT_REPLICATIONS
from sim.search.confirmation import ClaimTrials, Confirmation, runs_to_confirm
from sim.search.interim import report_interim
from sim.search.objectives import claim_holds, parse_single_variant_claims
from sim.search.trials import trial_model, with_plan

MANY_FAILURES = 0.01
"""Share of failed requests above which the failures are reported instead of the busiest resource alone."""
MAX_INTEGER_RANGE = 10_000
_DEFAULT_RUNS = 2000


@dataclass(frozen=True, slots=True)
class TriedValue:
    """The outcome of simulating one candidate value, such as an instance count, in a capacity search."""

    value: str
    holds: bool
    judged: tuple[ClaimJudgement, ...]
    why: str
    """The busiest resource: `Busiest: CPU of api at 45 %`. If many requests failed, how they failed."""
    confirmation: Confirmation | None = None
    """The result of rechecking this value on fresh runs, if it passed the search. `holds` and `judged` then refer to
    those runs."""
    instability: str = ""
    """Why the value fails whatever the claim says, such as `it does not recover`; "" if the runs are stable."""

    @property
    def worst_claim(self) -> ClaimJudgement:
        """Return the claim that fails, else one that is undecided, else the first."""
        return min(self.judged, key=lambda one: (claim_holds(one), one.status == "holds", _is_open_in_long_run(one)))

    @property
    def _is_undecided(self) -> bool:
        """Whether the value is rejected only because a long-run interval includes the limit of its claim."""
        return _is_open_in_long_run(self.worst_claim) and not self.instability


def _is_open_in_long_run(judged: ClaimJudgement) -> bool:
    return judged.is_long_run and judged.status == "undecided"


@dataclass(frozen=True, slots=True, repr=False)
class MinimumSearchResult(_PrintsAnswer):
    """The result of `find_least`. `enough` is the first value for which the claim holds, or None if there is none."""

    scenario: str
    key: str
    claim: str
    enough: TriedValue | None
    tried: tuple[TriedValue, ...]
    """The values that were simulated, in the order of the range."""
    corners: Mapping[Corner, str | None] = field(default_factory=dict)
    """The smallest sufficient value with all uncertain parameters (`unknowns:`) at their pessimistic values, and with
    all at their optimistic values. A value is None if nothing suffices; the mapping is empty without such
    parameters."""
    depends_on: tuple[Unknown, ...] = ()
    extrapolation: str = ""
    """A note on how far the simulated load exceeds the load recorded on the real system; empty unless it clearly
    does."""
    stopped_after: int = 0
    """The number of runs after which the budget or Ctrl-C ended the search, or 0."""
    is_interrupted: bool = False

    @property
    def last_insufficient_value(self) -> TriedValue | None:
        """Return the last value for which the claim fails, or None."""
        below = self.tried if self.enough is None else self.tried[: self.tried.index(self.enough)]
        return next((one for one in reversed(below) if not one.holds), None)

    @property
    def _is_undecided(self) -> bool:
        """Whether no value is proven to be enough, although one may be."""
        if self.enough:
            return bool(self.enough.confirmation and self.enough.confirmation.unproven)
        return bool(self.stopped_after) or any(one._is_undecided for one in self.tried)

    @property
    def sentences(self) -> list[str]:
        """Return the search result as sentences: its range across the uncertain parameters, if there are any, and then
        the result with the values in the scenario file."""
        if self.stopped_after:
            held, little = self.enough, self.last_insufficient_value
            known = [f"{_verb(one)} with {one.value}" for one in (held, little) if one]
            caveat = f"This is a partial answer after {self.stopped_after} runs; a larger --budget searches further"
            return [f"{self.key}: so far, {self.claim} {' and '.join(known)}", caveat]
        first, *rest = self._point_sentences()
        if self.corners:
            first, rest = self._range_sentence(), [f"With the most plausible values, {first}", *rest]
        return [first, *rest, *([f"This is an extrapolation: {self.extrapolation}"] if self.extrapolation else [])]

    def _range_sentence(self) -> str:
        least, most = self.corners["optimistic"], self.corners["pessimistic"]
        last, likely = self.tried[-1].value, f" (most likely {self.enough.value})" if self.enough else ""
        if least is None:
            return f"{self.key}: even {last} is not enough for {self.claim}, across the unknowns"
        if least == most:
            return f"{self.key}: {least} is enough for {self.claim}, across the unknowns"
        if most is None:
            text = f"{self.claim} needs at least {least}{likely}; with pessimistic values even {last} is not enough"
        else:
            text = f"{self.claim} needs between {least} and {most}{likely}"
        return f"{self.key}: {text}; {describe_unknown_dependence(self.depends_on)}"

    def _point_sentences(self) -> list[str]:
        """Return `services.api.instances: 14 is enough for p99 < 400ms`, followed by why the previous value is not."""
        little = self.last_insufficient_value
        rejected = [] if little is None else _rejection_sentences(little)
        if self.enough is None:
            assert little is not None
            is_close = (claim_holds(little.worst_claim) or little._is_undecided) and not little.instability
            verdict = "is not proven to be enough" if is_close else "is not enough"
            return [f"{self.key}: even {little.value} {verdict} for {self.claim}", *rejected]
        confirmed = [self.enough.confirmation.sentence] if self.enough.confirmation else []
        if little is None:
            first = f"{self.key}: {self.enough.value}, the first value of the range, is enough for {self.claim}"
            return [first, *confirmed]
        return [f"{self.key}: {self.enough.value} is enough for {self.claim}", *rejected, *confirmed]


def _verb(tried: TriedValue) -> str:
    return "holds" if tried.holds else "is undecided" if tried._is_undecided else "fails"


def _rejection_sentences(tried: TriedValue) -> list[str]:
    """Return why a value is not enough, and whether only fresh runs showed that."""
    unstable = f", but {tried.instability}" if tried.instability and claim_holds(tried.worst_claim) else ""
    reason = ". ".join(filter(None, [f"With {tried.value}: {claim_sentence(tried.worst_claim)}{unstable}", tried.why]))
    if (fresh := tried.confirmation) is None:
        return [reason]
    collapsed = f", of which {fresh.collapsed} collapsed" if fresh.collapsed else ""
    return [reason, f"{tried.value} was not confirmed on {fresh.runs} fresh runs (--seed {fresh.seed}){collapsed}"]


def find_least(
    scenario: ScenarioLike,
    claim: str,
    over: str | Mapping[str, Any],
    *,
    variant: str | None = None,
    replications: int | None = None,
    seed: int | None = None,
    workers: int | None = None,
    executor: Executor | None = None,
    progress: Callable[[str], None] = lambda value: None,
    budget: int | str | timedelta | None = None,
) -> MinimumSearchResult:
    """Return the first value of a range with which a claim holds, confirmed on 10 to 60 fresh runs.

    The claim is assumed to hold for all later values too. If the runs see too few faults, a claim about availability
    must hold in the long run, with its whole interval.

    Args:
        claim: `[source.]metric < quantity`, several joined by `and`.
        over: a key and its range, such as `services.api.instances=4..40` or `{key: range(4, 41)}`, in increasing order.
        variant: by default the scenario's baseline.
        replications, seed, workers, executor: see `run_scenario`.
        progress: called with each value that is tried, and repeatedly during its long run.
        budget: `200runs`, `60s` or `5x`; by default 2,000 runs. If it ends first, the answer is what is known so far.
    Raises: DsimError for a claim or a range that cannot be read.
    """
    scenario = scenario_of(scenario)
    span, *others = read_ranges([over] if isinstance(over, str) else over)
    if others:
        raise DsimError(f"over: got {len(others) + 1} keys; must be one; sim.advise varies several")
    key, values = span.key, candidate_values(span)
    claims = parse_single_variant_claims(claim)
    name = variant or scenario.baseline
    scenario.resolve(name)  # raises for an unknown variant
    replications, seed = check_plan(replications, seed)
    default = max(_DEFAULT_RUNS, 100 * (replications or scenario.models[name].run.replications))
    runs = RunBudget.parse(
        default if budget is None else budget, default, check_workers(workers, executor), lambda _: None
    )
    search = _MinimumValueSearch(ClaimTrials(scenario, claims, runs), name, key, values, replications, seed, progress)
    complete: MinimumSearchResult | None = None
    with runs.until_stopped():
        complete = _complete_search(search, claim)
    if complete and not runs.is_interrupted:
        return complete
    if not (tried := tuple(one for _, one in sorted(search.tried.items()))):
        raise (
            KeyboardInterrupt if runs.is_interrupted else DsimError(f"budget: got {budget}; too small to try one value")
        )
    held = list(takewhile(lambda one: one.holds, reversed(tried)))
    found = MinimumSearchResult(scenario.name, key, claim, held[-1] if held else None, tried)
    return replace(found, stopped_after=runs.spent, is_interrupted=runs.is_interrupted)


def _complete_search(search: _MinimumValueSearch, claim: str) -> MinimumSearchResult:
    scenario, name, key, values = search.trials.scenario, search.variant, search.key, search.values
    enough = search.first_confirmed_index(0)
    tried = {index: one for index, one in sorted(search.tried.items()) if not (one.holds and index < enough)}
    found = MinimumSearchResult(scenario.name, key, claim, tried.get(enough), tuple(tried.values()))
    if not scenario.unknowns_in(name) and scenario.recorded is None:
        return found
    chosen = scenario.changed({key: values[min(enough, len(values) - 1)]}, [name])
    limit = outlook(chosen, name)
    found = replace(found, extrapolation=limit.extrapolation(limit.planned_peak_per_s))
    if not limit.unknowns:
        return found
    pessimistic = replace(search, corner="pessimistic", tried={})
    optimistic = replace(search, corner="optimistic", tried={})
    places: dict[Corner, int] = {
        "pessimistic": pessimistic.first_confirmed_index(enough),
        "optimistic": _bisect(optimistic.holds_at, 0, enough),
    }
    corners = {corner: values[index] if index < len(values) else None for corner, index in places.items()}
    return replace(found, corners=corners, depends_on=limit.saturation.depends_on or chosen.unknowns_in(name))


@dataclass
class _MinimumValueSearch:
    """A search for the smallest value of one scenario key that meets a claim. Uncertain parameters keep the values in
    the file, or are all set to their pessimistic or their optimistic values."""

    trials: ClaimTrials
    variant: str
    key: str
    values: Sequence[str]
    replications: int | None
    seed: int | None
    progress: Callable[[str], None]
    corner: Corner | None = None
    tried: dict[int, TriedValue] = field(default_factory=dict)
    """The latest simulation outcome of each candidate value, keyed by its index in `values`."""
    fresh_runs: int = 0
    """Number of runs that confirm a value, derived from the cost of the last runs in which the claim held."""

    def first_confirmed_index(self, start: int) -> int:
        """Return the index of the first candidate value from `start` on that meets the claim on fresh runs, or the
        number of values if none does."""
        start, is_confirmed = _bisect(self.holds_at, start, len(self.values)), partial(self.holds_at, is_fresh=True)
        last, rejected, step = len(self.values) - 1, start - 1, 1
        while rejected < last:
            index = min(rejected + step, last)
            if is_confirmed(index):
                return _bisect(is_confirmed, rejected + 1, index + 1)
            rejected, step = index, step if index == start else 2 * step
        return last + 1

    def holds_at(self, index: int, *, is_fresh: bool = False) -> bool:
        """Return whether the claim holds for the value at `index`, in a few runs or in the fresh ones."""
        if index in self.tried and self.tried[index].confirmation:
            return self.tried[index].holds
        value, name = self.values[index], self.variant
        stage = ", ".join(filter(None, (self.corner, "confirming" if is_fresh else "")))
        self.progress(text := f"{self.key}: {value}{f' ({stage})' if stage else ''}")
        self.trials.budget.watch = partial(self._report_long_run, text)
        changed = self.trials.scenario.changed({self.key: value}, [name])
        model = trial_model(changed, name, corner=self.corner, seed=self.seed, replications=self.replications)
        if self.corner:
            model = with_plan(model, replications=min(model.run.replications, SCOUT_REPLICATIONS))
        trial = self.trials.confirm(model, self.fresh_runs) if is_fresh else self.trials.judge(model)
        self.trials.budget.start_pacing()
        if not is_fresh and trial.holds:
            self.fresh_runs = runs_to_confirm(trial.results.runs, self.replications)
        why = "" if self.corner else _limiting_factor(trial.results, name)
        self.tried[index] = TriedValue(value, trial.holds, trial.judged, why, trial.confirmation, trial.instability)
        if not self.corner:
            self._report_range()
        return self.tried[index].holds

    def _report_long_run(self, text: str, reached: Progress) -> None:
        if reached.activity:
            self.progress(f"{text}; {reached.activity}")

    def _report_range(self) -> None:
        fails = max((index for index, one in self.tried.items() if not one.holds), default=-1)
        holds = min((index for index in self.tried if index > fails), default=-1)
        known = [f"{_verb(self.tried[at])} with {self.values[at]}" for at in (holds, fails) if at >= 0]
        report_interim(f"for {self.key}, the claim {' and '.join(known)}")


def _bisect(holds: Callable[[int], bool], start: int, stop: int) -> int:
    """Return the first position in [start, stop) at which a monotonic condition holds, or `stop` if there is none."""
    fails, enough = start - 1, stop - 1
    if start >= stop or not holds(enough):
        return stop
    while enough - fails > 1:
        middle = (fails + enough) // 2
        fails, enough = (fails, middle) if holds(middle) else (middle, enough)
    return enough


def candidate_values(span: KeyRange) -> Sequence[str]:
    """Return the values to search. An integer range yields every integer, since bisection tries only a few."""
    whole = [int(number) for number in span.numbers if float(number).is_integer()]
    if (
        span.unit
        or span.logarithmic
        or not whole
        or len(whole) < len(span.values)
        or whole[-1] - whole[0] > MAX_INTEGER_RANGE
    ):
        return span.values
    return [str(number) for number in range(whole[0], whole[-1] + 1)]


def _limiting_factor(results: Results, variant: str) -> str:
    """Return the busiest resource. If many requests failed, return how, and that resource only if it was saturated."""
    resources, failures = VariantResources(results, variant), summarize_failures(results, variant)
    has_failures, sentences = failures.failed_count > MANY_FAILURES * failures.offered, []
    if (busiest := resources.busiest) and (resources.ranked[0].saturated_s or not has_failures):
        sentences.append(f"{busiest.label.capitalize()}: {busiest.name} at {utilization_text(busiest.utilization)}")
    if has_failures:
        sentences.append(f"Failed {failures.sentence}")
    return ". ".join(sentences)
