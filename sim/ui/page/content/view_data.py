"""Build the JSON that the page draws from the runs of one combination of variant, sliders and faults."""

import math
from collections.abc import Sequence
from dataclasses import asdict, dataclass, field, replace
from functools import cached_property
from typing import Any

from sim.answer.causes.cause import RootCause
from sim.answer.diagnosis import harmed_path, needs_reruns
from sim.answer.overview.blocks import Paragraph
from sim.core.statistics.means import CONFIDENCE
from sim.core.words import capitalized, truncate_names
from sim.engine.fault_free import FaultFreeRun
from sim.engine.observed.outline import Outline
from sim.engine.observed.outline import build_outline as outline_of
from sim.engine.observed.run import Run
from sim.engine.observed.series import Series
from sim.experiment import Results
from sim.experiment.long_run.budget import LongRun
from sim.experiment.long_run.estimates import LongRuns
from sim.experiment.running.origin import ResultProvenance
from sim.experiment.running.warmup import Warmup
from sim.experiment.selection.activity import activities
from sim.model import Model
from sim.scenario import Scenario
from sim.scenario.analysis.outlook import Outlook
from sim.scenario.description import describe_model
from sim.ui.page.content.design_charts import design_charts, flows_with_hits, peak_backlogs
from sim.ui.page.content.difference import MAX_LISTED_CHANGES, change_verdict, describe_state_change, is_undecided
from sim.ui.page.content.headline import StateResults, further_alerts, headline, run_markers
from sim.ui.page.content.incidents import (
    InstanceOutages,
    control_plane_events,
    degraded_instances,
    degraded_rows,
    fault_bands,
)
from sim.ui.page.content.long_run import DeferredLongRuns
from sim.ui.page.content.moments import moments, network_faults
from sim.ui.page.content.request_path import animated_messages
from sim.ui.page.content.scheduled_jobs import job_bands
from sim.ui.page.content.structure import SystemLayout, build_structure
from sim.ui.page.content.time_series import cell_series, service_latencies, successes_per_window, traffic_series
from sim.ui.page.controls.values import describe_edits
from sim.ui.report.picture.balancers import balancers
from sim.ui.report.picture.build import machine_picture
from sim.ui.report.picture.parts import MachinePicture
from sim.ui.report.picture.readings import readings_json
from sim.ui.report.tables.causes import known_causes

Figures = dict[str, Any]


@dataclass(eq=False)
class SimulatedState:
    """One combination of page settings (variant, sliders and faults) with the runs simulated so far, in order of
    replication."""

    state: Figures
    model: Model
    runs: list[Run]
    knobs: list[Figures]
    warmup: Warmup | None = None
    """The detected warm-up, if the scenario has `warmup: auto`."""
    given: Any = None
    """The variant as written, used to describe what an edit of the file changed."""
    outlook: Outlook | None = None
    """The range of the saturation load, and the scenario's uncertain values, for these page settings."""
    scenario: Scenario | None = None
    """The scenario with these page settings, from which the accounting reads its keys."""
    causes: dict[str, Figures] = field(default_factory=dict)
    """The outcome of the reruns that tested the cause, as in `Results.causes`."""
    is_saved: bool = False
    """Whether the runs come from a folder. They then have only the fault-free runs that were saved with them."""
    machine_readings: dict[int, Figures] = field(default_factory=dict, init=False, repr=False)
    """By replication. Each further run sends the shown one again."""
    _long_runs: LongRuns | None = field(default=None, init=False, repr=False)
    """None until it is known whether the state has a long run."""
    _results: dict[int, StateResults] = field(default_factory=dict, init=False, repr=False)

    def first_runs(self, replications: int) -> StateResults:
        """Return the results of the first `replications` runs. They are cached, since comparisons reuse them."""
        if replications not in self._results:
            runs = self.runs[:replications]
            if not self.is_saved:
                for run in runs:
                    run.fault_free = run.fault_free or FaultFreeRun(self.model, run.replication)
            outlines = {self.model.variant: self.outline}
            outlooks = {self.model.variant: self.outlook} if self.outlook else {}
            self._results[replications] = StateResults(
                Results(
                    outlines,
                    runs,
                    0.0,
                    warmup=self.warmup,
                    origin=ResultProvenance(expectations=self.scenario.expectations if self.scenario else ()),
                    outlooks=outlooks,
                    scenario=self.scenario,
                    causes=self.causes,
                    _long_runs=self._long_runs or DeferredLongRuns({self.model.variant: self.model}),
                )
            )
        return self._results[replications]

    def keep_causes(self, causes: dict[str, Figures]) -> None:
        """Show the outcome of reruns from now on."""
        self.causes = causes
        self._results = {}

    def keep_long_run(self, long_run: LongRun | None) -> None:
        """Show this long run from now on, or with None only the runs."""
        self._long_runs = LongRuns(known={self.model.variant: long_run})
        self._results = {}

    @property
    def representative_run(self) -> int:
        """Return the replication to display: the first run that stopped or collapsed if there is one, otherwise the
        first run."""
        return _representative_run(self.first_runs(len(self.runs)))

    @cached_property
    def system_layout(self) -> SystemLayout:
        return build_structure(self.model)

    @cached_property
    def outline(self) -> Outline:
        return outline_of(self.plain_model)

    @cached_property
    def plain_model(self) -> Figures:
        return describe_model(self.model)

    @cached_property
    def machines(self) -> MachinePicture:
        return machine_picture(self.plain_model)

    def structure_json(self) -> Figures:
        """Return `Structure` of `protocol.ts`, without the controls."""
        views = {"machines": self.machines.to_dict(), "balancers": balancers(self.plain_model)}
        return self.system_layout.to_dict() | views


def _representative_run(found: StateResults) -> int:
    return min(found.bad_runs.runs) if found.bad_runs else 0


def state_json(
    now: SimulatedState,
    before: SimulatedState | None,
    file: SimulatedState | None,
    view: int | None,
    planned: int,
    confidence: float = CONFIDENCE,
) -> Figures:
    """Return everything measured in a state so far, as JSON for the page.

    Args:
        before, file: the states to compare with: the one before the last change, and the file's own. They must have
            at least as many runs.
        view: the replication to plot over time; by default a representative one.
        planned: the planned number of replications; any further runs are ignored.
        confidence: the confidence level of the comparisons.
    """
    found = now.first_runs(min(len(now.runs), planned))
    runs, bad_runs = found.results.runs, found.bad_runs
    if view is None or view >= len(runs):
        view = _representative_run(found)
    is_bimodal = bad_runs is not None and len(bad_runs.runs) < len(runs)
    cause = known_causes(found.results).get(found.variant)
    path = cause.chain if cause else harmed_path(found.results, found.variant)
    change = _comparison_json(now, before, len(runs), "before", confidence)
    against_file = _comparison_json(now, file, len(runs), "in the file", confidence)
    p99_s = found.results._measured(found.variant)["latency_p99_s"].value
    return {
        "runs": len(runs),
        "of": planned,
        "view": view,
        "answer": headline(found),
        "outlook": _outlook_paragraph(found.remarks.uncertainty_lines),
        "cause": _cause_json(found, cause, path, is_final=len(runs) >= planned),
        "unfolded": sorted(
            now.system_layout.service_grouping().groups_to_expand((*path, *(cause.culprits if cause else ())))
        ),
        "changed": change,
        "against_file": against_file,
        "unsure": any(is_undecided(verdict) for verdict in (change, against_file) if verdict),
        "squares": run_markers(found),
        "lines": _single_run_lines(found, runs[view]) if is_bimodal else _summary_lines(found),
        "p99_s": p99_s if math.isfinite(p99_s) else None,
        "alerts": further_alerts(found),
        "others": [successes_per_window(other) for other in runs if other is not runs[view]] if is_bimodal else [],
        **run_timeline(now, now.runs[view]),
    }


def _outlook_paragraph(lines: dict[str, str]) -> str:
    """Join the notes about uncertain values and about extrapolation beyond the recorded load into one paragraph, which
    appears below the page's headline."""
    starts = {"Saturation": "It ", "Extrapolated": "Extrapolated: ", "Replay": "Replay: "}
    return " ".join(f"{starts.get(label, '')}{text}." for label, text in lines.items())


def _cause_json(found: StateResults, tested: RootCause | None, path: Sequence[str], *, is_final: bool) -> Figures:
    """Return the outcome of the reruns; without any, the first row of *Why* and the `path` of the harmed requests."""
    if tested:
        return asdict(replace(tested, sentence=tested.summary or tested.sentence)) | {"is_tested": True}
    reason = capitalized(found.overview.main_reason) if found.overview.has_harmed_flow else ""
    # The exact check is too slow for the first results, which follow a slider.
    can_be_tested = needs_reruns(found.results, found.variant) if is_final else bool(reason)
    observed = {"sentence": reason, "is_trouble": bool(reason), "chain": list(path), "can_be_tested": can_be_tested}
    return observed | {"is_tested": False, "is_confirmed": False, "culprits": []}


def _single_run_lines(found: StateResults, run: Run) -> list[tuple[str, str]]:
    """Return the summary lines of a single run, for bimodal outcomes in which a mean would describe no run."""
    alone = StateResults(replace(found.results, runs=[run]))
    return [("Shown", f"run {run.replication + 1} alone"), *_summary_lines(alone)]


def _summary_lines(found: StateResults) -> list[tuple[str, str]]:
    """Return the labelled lines of the default output. The alerts are shown apart."""
    blocks = (*found.overview.opening_blocks(), *found.overview.closing_blocks())
    lines = (line for block in blocks if isinstance(block, Paragraph) for line in block.lines)
    return [(line.label, line.text) for line in lines if line.emphasis != "alert"]


def run_timeline(simulated: SimulatedState, run: Run) -> Figures:
    """Return the time series, outages and events of one run, as JSON."""
    outages = InstanceOutages(run)
    return {
        "course": traffic_series(run.windows, simulated.model.run.window_s),
        "cells": cell_series(run, simulated.system_layout, outages.spans, outline=simulated.outline),
        "latencies_s": service_latencies(run),
        "caches": _cache_lookups(run),
        "flows": flows_with_hits(run),
        "charts": design_charts(run, simulated.model, outages.spans),
        "peak_backlogs": peak_backlogs(run),
        "out": outages.instance_spans(),
        "down": outages.row_outage_spans(simulated.system_layout),
        "down_cells": outages.cell_outage_spans(simulated.system_layout),
        "hurt": degraded_rows(run, simulated.system_layout, simulated.model.faults),
        "hurt_instances": degraded_instances(run, simulated.model),
        "shaded": [*fault_bands(run), *job_bands(run, simulated.outline)],
        "events": control_plane_events(run),
        "moments": moments(run),
        "network_faults": network_faults(run, simulated.model),
        **_machine_readings(simulated, run),
        "stopped": run.stopped or "",
        **animated_messages(run.sample, simulated.system_layout),
    }


def _machine_readings(simulated: SimulatedState, run: Run) -> Figures:
    """Return the loads of the machines and links; nothing if the run has no time window."""
    known = simulated.machine_readings
    if run.replication not in known and (measured := activities([run], simulated.outline)):
        known[run.replication] = {"machines": readings_json(simulated.plain_model, simulated.machines, measured[0])}
    return known.get(run.replication, {})


def _cache_lookups(run: Run) -> list[tuple[str, int, int]]:
    """Return the hits and lookups of each cached call, under the store that it asks, or else under its caller."""
    return [
        (
            scope.call.to.service if scope.call.about else scope.call.caller.client,
            scope.cached["hits"],
            scope.cohort.offered,
        )
        for scope in run.scopes
        if scope.kind == "call" and scope.cached
    ]


def _comparison_json(
    now: SimulatedState, other: SimulatedState | None, replications: int, then: str, confidence: float
) -> Figures | None:
    if other is None:
        return None
    faults = [dict.fromkeys(fault.cause for fault in simulated.model.faults) for simulated in (other, now)]
    description = describe_state_change(other.state, now.state, now.knobs, *faults)
    if other.state == now.state and (edited := list(describe_edits(other.given, now.given))):
        description = f"{description}. {', '.join(truncate_names(edited, MAX_LISTED_CHANGES))}"
    return change_verdict(other.first_runs(replications), now.first_runs(replications), description, then, confidence)


def partial_run_json(model: Model, windows: Series) -> Figures:
    """Return the time series of an unfinished run so far, as JSON."""
    return {"growing": True, "course": traffic_series(windows, model.run.window_s)}
