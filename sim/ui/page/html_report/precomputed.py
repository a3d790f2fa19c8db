"""Precompute everything that an HTML report shows: each variant as written, and each position of its sliders."""

import os
from collections.abc import Callable, Iterator, Mapping, Sequence
from copy import copy
from dataclasses import dataclass, replace
from itertools import product
from math import prod
from pathlib import Path
from typing import Any

import numpy as np

from sim.answer.diagnosis import needs_reruns
from sim.core.errors import DsimError
from sim.core.unfinished_folders import ScratchFolder
from sim.core.words import listed
from sim.engine import simulate
from sim.engine.observed.run import Run
from sim.engine.observed.traces import Tracing
from sim.experiment import Results
from sim.experiment.long_run.estimates import LongRuns
from sim.experiment.metrics.outlooks import outlook_if_shown
from sim.experiment.replays.replay import check_model_gives_run, with_original_plan
from sim.experiment.running.execution import Experiment
from sim.experiment.running.warmup import Warmup
from sim.experiment.selection.breakdown.traced_request import (
    RequestTraces,
    message_sample,
    request_traces,
    without_warmup,
)
from sim.model import Model
from sim.scenario import Scenario, load
from sim.scenario.variants.ranges import KeyRange
from sim.search.causes.why import find_causes
from sim.ui.page.content.evidence import evidence_json
from sim.ui.page.content.inside import STORED_EVENTS, event_log_json, window_around
from sim.ui.page.content.part_users import PartUsers
from sim.ui.page.content.request_json import request_json
from sim.ui.page.content.request_path import sampling_ratio
from sim.ui.page.content.structure import services_of_parts
from sim.ui.page.content.view_data import SimulatedState, run_timeline, state_json
from sim.ui.page.controls.injected_faults import scenario_of_state
from sim.ui.page.controls.knobs import Knob, control_for_range
from sim.ui.page.editing.patch import patch_text
from sim.ui.page.editing.view import initial_time_s, initial_view
from sim.ui.page.html_report.stored_periods import stored_periods
from sim.ui.page.serving.state_cache import adapt_model_for_page

MOST_POSITIONS = 1000
GOLDEN = 0.618034
"""The fractional part of the golden ratio, used to order slider positions: the fractional parts of its multiples are
evenly spread, however many are taken."""
MESSAGE_SAMPLE, JOURNEY_SAMPLE = 100, 10_000
"""How many requests a report traces: for the message animation at each slider position, and for the example requests of
each variant."""
Figures = dict[str, Any]
RunAll = Callable[[Sequence[Sequence[Model]], Callable[[int, Experiment], None]], object]
"""A function that runs groups of models, and calls back with each group's index and runs."""


@dataclass(frozen=True, slots=True)
class _State:
    """A variant with some sliders moved; `set` holds the values that differ from the file."""

    variant: str
    set: Mapping[str, str]

    def to_dict(self) -> Figures:
        return {"variant": self.variant, "set": self.set, "acts": []}


def rebuild_scenario(results: Results) -> Scenario:
    """Rebuild the scenario of results that were loaded from a folder. Raises: DsimError if it needs further files."""
    files, given = results.origin.files, results.origin.overrides
    depth = max(Path(name).parts.count("..") for name in files)  # it may include files beside its own folder
    with ScratchFolder() as root:
        folder = Path(root, *["below"] * depth)
        for name, text in files.items():
            path = Path(os.path.normpath(folder / name))
            if not path.is_relative_to(root):  # an untrusted name could point to any file
                raise DsimError(f"{name}: is not a valid path for a scenario file; run the scenario again")
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text, "utf-8", newline="\n")
        try:
            return load(folder / next(iter(files)), given)
        except DsimError as error:
            if (saved := results._saved) is None:
                raise _unbuildable_error([], str(error).replace(f"{folder}{os.sep}", "")) from error
            try:  # the folder may have copies of the data files
                return saved.scenario() if saved.original else saved.scenario_to_replay()
            except DsimError as obstacle:
                raise _unbuildable_error(saved.missing_plugins(), str(obstacle)) from error


def _unbuildable_error(missing_plugins: Sequence[str], details: str) -> DsimError:
    if missing_plugins:
        return DsimError(
            f"The scenario of these results needs {listed(missing_plugins)}, and a folder never loads code. If you "
            "trust that code, give its path with --plugin, or with sim.load_results(folder, plugins=[…])."
        )
    return DsimError(
        "The scenario of these results needs something that their folder does not hold. "
        f"Make the report from the scenario file.\n{details}"
    )


class PrecomputedReport:
    """The precomputed data of an HTML report. Its script reads `states` and `structures`."""

    def __init__(
        self, scenario: Scenario, variants: Sequence[str], ranges: Sequence[KeyRange] = (), *, why: bool = False
    ) -> None:
        """Set up the sliders. With `why`, reruns test the cause of each harm.

        Raises: DsimError for a range that changes nothing, or for too many positions.
        """
        self.scenario, self.variants, self._why = scenario, variants, why
        found = {v: [control_for_range(scenario, v, range_, "declared") for range_ in ranges] for v in self.variants}
        for index, range_ in enumerate(ranges):
            if not any(knobs[index] for knobs in found.values()):
                scenario.changed({range_.key: range_.values[0]})  # raises if the key or its value is invalid
                raise DsimError(
                    f"--over {range_.key}: changes nothing in this scenario; choose another key, or leave it out"
                )
        self._knobs = {variant: [knob for knob in knobs if knob] for variant, knobs in found.items()}
        self._moved = [_State(v, moved) for v in self.variants for moved in _slider_combinations(self._knobs[v])]
        self.own: dict[str, SimulatedState] = {}
        """The results of each variant as written in the file."""
        self.structures: list[Figures] = []
        self.states: list[Figures] = []
        self.refused_replays: dict[str, str] = {}
        """Why the parts that need a replay are left out, for each variant whose earlier runs cannot be repeated."""

    @property
    def slider_position_count(self) -> int:
        """Return the number of slider positions to simulate, excluding the file's own values."""
        return len(self._moved)

    def simulate_variants(
        self, run_all: RunAll, *, _long_runs_of: Callable[[Experiment], LongRuns | None] = lambda experiment: None
    ) -> Experiment:
        """Simulate the variants as written. They get their long runs, by default by estimating them."""
        experiments: dict[int, Experiment] = {}
        run_all(
            [[adapt_model_for_page(self.scenario.resolve(variant)) for variant in self.variants]],
            experiments.__setitem__,
        )
        experiment = experiments[0]
        long_runs = _long_runs_of(experiment) or LongRuns({model.variant: model for model in experiment.models})
        for model in experiment.models:
            runs = [run for run in experiment.runs if run.variant == model.variant]
            state = self._add_variant(model, runs, experiment.warmup)
            state.keep_long_run(long_runs.of(model.variant, runs))
        self._add_variant_entries()
        return experiment

    def add_results(self, results: Results) -> None:
        """Add earlier runs of the variants as written, with their long runs and the causes that reruns have tested.

        A variant is replayed only if its model still gives these runs. Otherwise `refused_replays` has the reason.
        """
        for variant in self.variants:
            model, runs = with_original_plan(results, self.scenario.resolve(variant)), results.of(variant)
            state = self._add_variant(model, list(runs), results.warmup)
            if results._saved is not None:
                state.is_saved, state.outline = True, results.models[variant]
            state.keep_long_run(results._long_run(variant))
            if variant in results.causes:
                state.keep_causes({variant: results.causes[variant]})
            try:
                for run in runs if self._why else [runs[state.representative_run]]:
                    check_model_gives_run(results, run, model, "Traces, messages and reruns are left out")
            except DsimError as error:
                self.refused_replays[variant] = f"{error}."
                state.outlook = results.outlooks.get(variant)
                state.keep_causes(state.causes)  # renews the cached results
        self._add_variant_entries()

    def _add_variant(self, model: Model, runs: list[Run], warmup: Warmup | None) -> SimulatedState:
        variant = model.variant
        settings, outlook = _State(variant, {}).to_dict(), outlook_if_shown(self.scenario, variant)
        self.own[variant] = SimulatedState(
            settings, model, runs, self._knobs[variant], warmup, outlook=outlook, scenario=self.scenario
        )
        return self.own[variant]

    def _add_variant_entries(self) -> None:
        traced = {}
        for variant, result in self.own.items():
            if variant in self.refused_replays:
                continue
            if self._why:
                _test_cause(result)
            self.own[variant], traced[variant] = _simulate_with_messages(
                result, sampling_ratio(result.model, JOURNEY_SAMPLE)
            )
        for variant, result in self.own.items():
            file = None if variant == self.variants[0] else self.own[self.variants[0]]
            entry = self._report_entry(result, file)
            entry["others"] = {
                run.replication: {"view": run.replication, **run_timeline(result, run)}
                for run in result.runs
                if run.sample is None
            }
            series = entry["point"]["course"]
            if refusal := self.refused_replays.get(variant):
                entry["log"] = {"error": refusal}
                entry["journeys"] = dict.fromkeys(("typical", "slow"), [entry["log"]] * len(series["starts_s"]))
            else:
                entry["log"] = _stored_log(result, initial_time_s(initial_view(self.scenario), entry["point"]))
                entry["journeys"] = _example_requests(traced[variant], series, result.model)
            users = PartUsers(result.first_runs(len(result.runs)).results)
            entry["parts"] = {part: users.tables_json(own) for part, own in services_of_parts(result.model).items()}
            entry["parts"] |= {part.name: users.resource_json(part) for part in result.machines.parts if part.meters}
            self.states.append(entry)

    def simulate_positions(
        self, run_all: RunAll, report_progress: Callable[[int, float], None] = lambda done, share: None
    ) -> None:
        """Simulate every slider position. `report_progress` gets the number of finished positions and the share of the
        work.

        The ends of each variant's ranges come first, then positions spread over them, so that the time for their
        neighbours can be estimated.
        """
        names = ["", *(state.variant for state in self._moved), ""]
        order = sorted(
            range(self.slider_position_count), key=lambda at: (len(set(names[at : at + 3])) == 1, at * GOLDEN % 1.0)
        )
        took_s: dict[int, float] = {}
        found: dict[int, Figures] = {}

        def take(group: int, experiment: Experiment) -> None:
            number = order[group]
            state, own = self._moved[number], self.own[self._moved[number].variant]
            result = SimulatedState(
                state.to_dict(), experiment.models[0], list(experiment.runs), own.knobs, experiment.warmup
            )
            result.outlook, result.scenario = outlook_if_shown(scenarios[group], state.variant), scenarios[group]
            if self._why:
                _test_cause(result)
            result, _ = _simulate_with_messages(result, sampling_ratio(result.model, MESSAGE_SAMPLE))
            found[number] = self._report_entry(result, own)
            took_s[number] = sum(run.wall_s for run in experiment.runs)
            report_progress(len(found), _share_done(took_s, self.slider_position_count))

        states = [self._moved[number] for number in order]
        groups, scenarios = [], []
        for state in states:
            scenario = scenario_of_state(self.scenario, state.to_dict())
            groups.append([adapt_model_for_page(scenario.resolve(state.variant))])
            scenarios.append(scenario)
        run_all(groups, take)
        self.states += [found[number] for number in sorted(found)]

    def _report_entry(self, result: SimulatedState, file: SimulatedState | None) -> Figures:
        """Return the report's data for one combination of variant and slider positions. It is compared with `file`: a
        variant with the baseline, and moved sliders with their variant as written."""
        runs = len(result.runs)
        structure = {**result.structure_json(), "knobs": result.knobs}
        if structure not in self.structures:
            self.structures.append(structure)
        results, point = result.first_runs(runs).results, state_json(result, file, None, None, runs)
        return {
            "state": {"variant": result.state["variant"], "set": result.state["set"]},
            "structure": self.structures.index(structure),
            "patch": patch_text(self.scenario, result.state),
            "point": point | {"changed": None, "against_file": point["changed"]},
            "changed": {self.variants.index(file.model.variant): point["changed"]} if file else {},
            "others": {},
            "evidence": evidence_json(results, file.first_runs(runs).results if file else None),
            "periods": stored_periods(results, is_brief=bool(result.state["set"])),
        }


def _stored_log(state: SimulatedState, at_s: float) -> Figures:
    model, view = state.model, state.representative_run
    try:
        return event_log_json(model, view, window_around(state.runs[view], model.run.window_s, at_s, STORED_EVENTS))
    except DsimError as error:  # the rest of the report does not need it
        return {"error": str(error)}


def _test_cause(state: SimulatedState) -> None:
    results = state.first_runs(len(state.runs)).results
    if needs_reruns(results, state.model.variant):
        find_causes(results)
        state.keep_causes(results.causes)


def _share_done(took_s: Mapping[int, float], positions: int) -> float:
    """Estimate the fraction of the simulation work that is done, assuming that each remaining slider position takes the
    geometric mean of its neighbours' run times."""
    known = sorted(took_s)
    each_s = np.exp(np.interp(range(positions), known, np.log([max(took_s[at], 1e-6) for at in known])))
    return float(each_s[known].sum() / each_s.sum())


def _slider_combinations(knobs: Sequence[Knob]) -> Iterator[dict[str, str]]:
    """Yield every combination of slider positions except the file's own, as overrides."""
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


def _simulate_with_messages(result: SimulatedState, one_in: int) -> tuple[SimulatedState, RequestTraces]:
    """Simulate the most informative run again with tracing, and return the state with its messages, and the traces."""
    view = result.representative_run
    run = simulate(without_warmup(result.model), view, tracing=Tracing(one_in=one_in))
    shown = copy(result)  # keeps the cached summaries, which tracing does not change
    shown.runs = [replace(own, sample=message_sample(run)) if own.replication == view else own for own in result.runs]
    return shown, request_traces(run)


def _example_requests(traces: RequestTraces, series: Figures, model: Model) -> Figures:
    """Return a typical and a slow request for each window, or None for a window without any."""
    found = {
        name: [request_json(traces, start_s, series["window_s"], slow, model) for start_s in series["starts_s"]]
        for name, slow in (("typical", False), ("slow", True))
    }
    return {name: [None if "error" in entry else entry for entry in journeys] for name, journeys in found.items()}
