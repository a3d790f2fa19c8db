"""How much of something is enough: the first value of a range with which a claim holds.

The claim is taken to hold from some value on. So the search halves the range again and again, with the same requests at
each value.
"""

from __future__ import annotations

import operator
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import Executor
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path

from sim.analysis.outlook import outlook
from sim.analysis.ranges import dependence
from sim.answer.claims import claim_sentence
from sim.answer.failures import failures_of
from sim.claims import Claim
from sim.errors import DsimError
from sim.experiment.bottleneck import FULL, Station, stations
from sim.experiment.judging import Judgement, judge
from sim.experiment.load_search import SCOUTS
from sim.experiment.results import Results
from sim.experiment.runner import run_scenario
from sim.forms import MistakeError
from sim.scenario import Scenario, scenario_of
from sim.scenario.expectations import parse_claims
from sim.scenario.ranges import Range, read_ranges
from sim.scenario.unknowns import Corner, Unknown

MANY = 0.01
"""Share of failed requests from which on they are the reason, not the bottleneck."""
MOST_WHOLE = 10_000
HOLDS = {"<": operator.lt, "<=": operator.le, ">": operator.gt, ">=": operator.ge}


@dataclass(frozen=True, slots=True)
class Tried:
    """What the runs with one value say."""

    value: str
    holds: bool
    judged: tuple[Judgement, ...]
    why: str
    """The bottleneck: `CPU of api: 45 % busy, full at 1,341/s`. Where many requests failed: what was full, and how."""

    @property
    def worst(self) -> Judgement:
        """The claim that fails, or the first one."""
        return next((one for one in self.judged if not _holds(one)), self.judged[0])


@dataclass(frozen=True, slots=True)
class Least:
    """`enough` is the first value with which the claim holds; None: it holds with none."""

    scenario: str
    key: str
    claim: str
    enough: Tried | None
    tried: tuple[Tried, ...]
    """In the order of the range."""
    corners: Mapping[Corner, str | None] = field(default_factory=dict)
    """The first value that is enough in each corner of the unknowns, or None if none is; empty without unknowns."""
    depends_on: tuple[Unknown, ...] = ()
    extrapolation: str = ""
    """How far the load lies beyond the recorded one, if it clearly does."""

    @property
    def too_little(self) -> Tried | None:
        """The last value with which it fails."""
        return next((one for one in reversed(self.tried) if not one.holds), None)

    @property
    def sentences(self) -> list[str]:
        """Return the range across the unknowns if there are any, then the answer at the file's own values."""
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
        return f"{self.key}: {text}; {dependence(self.depends_on)}"

    def _point_sentences(self) -> list[str]:
        """`services.api.instances: 14 is enough for p99 < 400ms. With 13: p99 512 ms, must be below 400 ms`"""
        little = self.too_little
        short = "" if little is None else f"With {little.value}: {claim_sentence(little.worst)}. {little.why}"
        if self.enough is None:
            assert little is not None
            return [f"{self.key}: even {little.value} is not enough for {self.claim}", short]
        if little is None:
            return [f"{self.key}: {self.enough.value}, the first value of the range, is enough for {self.claim}"]
        return [f"{self.key}: {self.enough.value} is enough for {self.claim}", short]


def find_least(
    scenario: Scenario | str | Path,
    claim: str,
    over: str,
    *,
    variant: str | None = None,
    replications: int | None = None,
    seed: int | None = None,
    workers: int | None = None,
    executor: Executor | None = None,
    progress: Callable[[str], None] = lambda value: None,
) -> Least:
    """The first value of a range with which a claim holds, if it then holds for all later ones.

    Args:
        claim: `[source.]metric < quantity`, several joined by `and`.
        over: a key and its range, such as `services.api.instances=4..40`, from little to much.
        variant: by default the scenario's baseline.
        replications, seed, workers, executor: as `run_scenario` takes them.
        progress: called with each value that is tried.
    Raises: DsimError for a claim or a range that cannot be read.
    """
    scenario = scenario_of(scenario)
    (of,) = read_ranges([over])
    key, values = of.key, _every(of)
    claims = _claims(claim)
    name = variant or scenario.baseline
    plan = {"replications": replications, "seed": seed, "workers": workers, "executor": executor}
    tried: dict[int, Tried] = {}
    scenario.resolve(name)  # refuses a name that is no variant

    def with_value(place: int) -> Scenario:
        return scenario.changed({key: values[place]}, [name])

    def holds(place: int, corner: Corner | None = None) -> bool:
        progress(f"{key}: {values[place]}{f' ({corner})' if corner else ''}")
        changed = with_value(place)
        model = changed.at_corner(name, corner).model if corner else changed.resolve(name)
        model = replace(model, run=replace(model.run, record="none"))
        runs = {"replications": min(replications or model.run.replications, SCOUTS)} if corner else {}
        results = run_scenario(replace(scenario, variants=(name,), models={name: model}), **plan | runs)  # type: ignore[arg-type]
        judged = tuple(judge(results, one, name) for one in claims)
        if corner is None:
            why = _why(results, name, has_unknowns=bool(changed.unknowns_in(name)))
            tried[place] = Tried(values[place], all(map(_holds, judged)), judged, why)
        return all(map(_holds, judged))

    enough = _first(holds, 0, len(values))
    found = Least(scenario.name, key, claim, tried.get(enough), tuple(tried[place] for place in sorted(tried)))
    if not scenario.unknowns_in(name) and scenario.recorded is None:
        return found
    chosen = with_value(min(enough, len(values) - 1))
    limit = outlook(chosen, name)
    found = replace(found, extrapolation=limit.extrapolation(limit.planned_peak_per_s))
    if not limit.unknowns:
        return found
    places: dict[Corner, int] = {
        "pessimistic": _first(partial(holds, corner="pessimistic"), enough, len(values)),
        "optimistic": _first(partial(holds, corner="optimistic"), 0, enough),
    }
    corners = {corner: values[place] if place < len(values) else None for corner, place in places.items()}
    return replace(found, corners=corners, depends_on=limit.saturation.depends_on or chosen.unknowns_in(name))


def _first(holds: Callable[[int], bool], start: int, stop: int) -> int:
    """Return the first position in [start, stop) at which a monotonic condition holds, or `stop` if there is none."""
    fails, enough = start - 1, stop - 1
    if start >= stop or not holds(enough):
        return stop
    while enough - fails > 1:
        middle = (fails + enough) // 2
        fails, enough = (fails, middle) if holds(middle) else (middle, enough)
    return enough


def _every(of: Range) -> Sequence[str]:
    """Of whole numbers each one: the search needs few of them."""
    whole = [int(number) for number in of.numbers if float(number).is_integer()]
    if of.unit or of.logarithmic or not whole or len(whole) < len(of.values) or whole[-1] - whole[0] > MOST_WHOLE:
        return of.values
    return [str(number) for number in range(whole[0], whole[-1] + 1)]


def _why(results: Results, variant: str, *, has_unknowns: bool) -> str:
    def describe(station: Station) -> str:
        return f"{station.what}: {station.utilization_text}" if has_unknowns else station.sentence

    failures, busiest = failures_of(results, variant), stations(results, variant)[:1]
    if failures.failed <= MANY * failures.offered:
        return "".join(map(describe, busiest))
    full = [describe(station) for station in busiest if station.busy >= FULL or station.full_s > 0.0]
    return ". ".join([*full, f"Failed {failures.sentence}"])


def _claims(text: str) -> Sequence[Claim]:
    try:
        claims = parse_claims(text)
    except MistakeError as error:
        raise DsimError(f"claim: {error.text}") from None
    if any(claim.of for claim in claims):
        raise DsimError(f"claim: got {text!r}, which compares variants; must be about one, such as p99 < 300ms")
    return claims


def _holds(judged: Judgement) -> bool:
    """Surely, or by what was measured where that decides nothing."""
    if judged.status != "undecided":
        return judged.status == "holds"
    return bool(HOLDS[judged.claim.op](float(judged.value.value), float(judged.claim.limit)))
