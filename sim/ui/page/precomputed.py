"""All that a report shows, simulated beforehand: each variant as the file has it, and each position of its sliders."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator, Mapping, Sequence
from copy import copy
from dataclasses import dataclass, replace
from itertools import product
from math import prod
from pathlib import Path
from typing import Any

import numpy as np

from sim.core.errors import DsimError
from sim.engine import simulate
from sim.engine.observed.traces import Traced, Tracing
from sim.experiment import Results
from sim.experiment.execution import Experiment
from sim.experiment.outlooks import outlook_if_shown
from sim.experiment.unfinished import Scratch
from sim.model import Model
from sim.scenario import Scenario, load
from sim.scenario.ranges import Range
from sim.ui.page.controls import Knob, knob_of
from sim.ui.page.injected_faults import scenario_of_state
from sim.ui.page.patch import patch_text
from sim.ui.page.request_path import journey, one_in_for
from sim.ui.page.state_cache import for_page
from sim.ui.page.view_data import Seen, point, through_time

MOST_POSITIONS = 1000
GOLDEN = 0.618034
"""Its multiples, without their whole part, are spread evenly however few they are."""
MESSAGES_OF, JOURNEYS_AMONG = 100, 10_000
"""Requests: a position of a slider shows the messages of so many, and a variant finds single ones among so many."""
Figures = dict[str, Any]
RunAll = Callable[[Sequence[Sequence[Model]], Callable[[int, Experiment], None]], object]
"""Runs groups of models, and hands over the number of each group with its runs."""


@dataclass(frozen=True, slots=True)
class _State:
    """`set` is what was moved away from the file."""

    variant: str
    set: Mapping[str, str]

    def to_dict(self) -> Figures:
        return {"variant": self.variant, "set": self.set, "acts": []}


def scenario_of(results: Results) -> Scenario:
    """The scenario of results that were read from a folder. Raises: DsimError where it needs further files."""
    files, given = results.origin.files, results.origin.overrides
    depth = max(Path(name).parts.count("..") for name in files)  # it may include files beside its own folder
    with Scratch() as root:
        folder = Path(root, *["below"] * depth)
        for name, text in files.items():
            place = Path(os.path.normpath(folder / name))
            if not place.is_relative_to(
                root
            ):  # a name in a folder from elsewhere could lead to any file of this machine
                raise DsimError(f"{name}: is no path of a scenario's file; run the scenario again")
            place.parent.mkdir(parents=True, exist_ok=True)
            place.write_text(text, "utf-8")
        try:
            return load(folder / next(iter(files)), given)
        except DsimError as error:
            raise DsimError(
                "The scenario of these results needs a plugin or a file of numbers, which their folder does not hold. "
                "Make the report from the scenario file."
            ) from error


class Baked:
    """`states` and `structures` are what `baked.js` reads."""

    def __init__(self, scenario: Scenario, variants: Sequence[str], ranges: Sequence[Range] = ()) -> None:
        """Raises: DsimError for a range that makes no slider, and for too many positions."""
        self.scenario, self.variants = scenario, variants
        found = {v: [knob_of(scenario, v, range_, "declared") for range_ in ranges] for v in self.variants}
        for place, range_ in enumerate(ranges):
            if not any(knobs[place] for knobs in found.values()):
                scenario.changed({range_.key: range_.values[0]})  # says what is wrong with the key or its value
                raise DsimError(
                    f"--over {range_.key}: changes nothing in this scenario; choose another key, or leave it out"
                )
        self._knobs = {variant: [knob for knob in knobs if knob] for variant, knobs in found.items()}
        self._moved = [_State(v, moved) for v in self.variants for moved in _positions(self._knobs[v])]
        self.own: dict[str, Seen] = {}
        """Each variant as the file has it."""
        self.structures: list[Figures] = []
        self.states: list[Figures] = []

    @property
    def positions(self) -> int:
        """Of the sliders, those of the file itself left out."""
        return len(self._moved)

    def bake_variants(self, run_all: RunAll) -> Experiment:
        """Simulate them as they are."""
        experiments: dict[int, Experiment] = {}
        run_all([[for_page(self.scenario.resolve(variant)) for variant in self.variants]], experiments.__setitem__)
        self.take(experiments[0])
        return experiments[0]

    def take(self, experiment: Experiment) -> None:
        """The runs of the variants as they are."""
        for model in experiment.models:
            runs = [run for run in experiment.runs if run.variant == model.variant]
            state = _State(model.variant, {}).to_dict()
            knobs, limit = self._knobs[model.variant], outlook_if_shown(self.scenario, model.variant)
            self.own[model.variant] = Seen(state, model, runs, knobs, experiment.warmup, outlook=limit)
        traced = {}
        for variant, seen in self.own.items():
            self.own[variant], traced[variant] = _with_messages(seen, one_in_for(seen.model, JOURNEYS_AMONG))
        for variant, seen in self.own.items():
            others = {place: other for place, other in enumerate(self.own.values()) if other is not seen}
            file = None if variant == self.variants[0] else self.own[self.variants[0]]
            entry = self._entry(seen, file, others)
            entry["others"] = {
                run.replication: {"view": run.replication, **through_time(seen, run)}
                for run in seen.runs
                if run.sample is None
            }
            entry["journeys"] = _journeys(traced[variant], entry["point"]["course"])
            self.states.append(entry)

    def bake_positions(self, run_all: RunAll, tell: Callable[[int, float], None] = lambda done, share: None) -> None:
        """Simulate everything that the sliders can reach; `tell` hears how many positions are done, and which share of
        the work. The ends of each variant's ranges come first, then positions from all over them: those show how long
        their neighbours will take.
        """
        names = ["", *(state.variant for state in self._moved), ""]
        order = sorted(range(self.positions), key=lambda at: (len(set(names[at : at + 3])) == 1, at * GOLDEN % 1.0))
        took_s: dict[int, float] = {}
        found: dict[int, Figures] = {}

        def take(turn: int, experiment: Experiment) -> None:
            number = order[turn]
            state, own = self._moved[number], self.own[self._moved[number].variant]
            seen = Seen(state.to_dict(), experiment.models[0], list(experiment.runs), own.knobs, experiment.warmup)
            seen.outlook = outlooks[turn]
            seen, _ = _with_messages(seen, one_in_for(seen.model, MESSAGES_OF))
            found[number] = self._entry(seen, own, {self.variants.index(state.variant): own})
            took_s[number] = sum(run.wall_s for run in experiment.runs)
            tell(len(found), _share_done(took_s, self.positions))

        states = [self._moved[number] for number in order]
        groups, outlooks = [], []
        for state in states:
            scenario = scenario_of_state(self.scenario, state.to_dict())
            groups.append([for_page(scenario.resolve(state.variant))])
            outlooks.append(outlook_if_shown(scenario, state.variant))
        run_all(groups, take)
        self.states += [found[number] for number in sorted(found)]

    def _entry(self, seen: Seen, file: Seen | None, before: Mapping[int, Seen]) -> Figures:
        """`before` are the states from which a reader may come, by their places in `states`."""
        of = len(seen.runs)
        structure = {**seen.system.to_dict(), "knobs": seen.knobs}
        if structure not in self.structures:
            self.structures.append(structure)
        return {
            "state": {"variant": seen.state["variant"], "set": seen.state["set"]},
            "structure": self.structures.index(structure),
            "patch": patch_text(self.scenario, seen.state),
            "point": point(seen, None, file, None, of),
            "changed": {place: point(seen, other, None, None, of)["changed"] for place, other in before.items()},
            "others": {},
        }


def _share_done(took_s: Mapping[int, float], positions: int) -> float:
    """Of the work for all positions, if each of the others takes the geometric mean of its neighbours."""
    known = sorted(took_s)
    each_s = np.exp(np.interp(range(positions), known, np.log([max(took_s[at], 1e-6) for at in known])))
    return float(each_s[known].sum() / each_s.sum())


def _positions(knobs: Sequence[Knob]) -> Iterator[dict[str, str]]:
    """Every combination of positions, but that of the file itself, as keys and values."""
    count = prod(len(knob["positions"]) for knob in knobs)
    if count > MOST_POSITIONS:
        raise DsimError(
            f"--over: got {count:,} positions of all sliders together; must be at most {MOST_POSITIONS:,}; write e.g. "
            f"{knobs[0]['key']}=LOW..HIGH:10 for ten positions of one"
        )
    for chosen in product(*(enumerate(knob["positions"]) for knob in knobs)):
        places = zip(knobs, chosen, strict=True)
        moved = {knob["key"]: position["value"] for knob, (at, position) in places if at != knob["at"]}
        if moved:
            yield moved


def _with_messages(seen: Seen, one_in: int) -> tuple[Seen, Traced]:
    """The run that shows most is simulated again for its messages."""
    view = seen.most_telling
    run = simulate(seen.model, view, tracing=Tracing(one_in=one_in))
    assert run.traced is not None
    shown = copy(seen)  # with what was worked out of it, which is the same with messages
    shown.runs = [replace(of, sample=run.traced.fewer()) if of.replication == view else of for of in seen.runs]
    return shown, run.traced


def _journeys(traced: Traced, course: Figures) -> Figures:
    """Of each window a typical request and a slow one; None where there is none."""
    found = {
        name: [journey(traced, start_s, course["window_s"], slow) for start_s in course["starts_s"]]
        for name, slow in (("typical", False), ("slow", True))
    }
    return {name: [None if "error" in of else of for of in journeys] for name, journeys in found.items()}
