"""All that the page draws of a state, made from its runs."""

from __future__ import annotations

from dataclasses import asdict, dataclass, field, replace
from functools import cached_property
from typing import Any

from sim.answer.answer import Answer
from sim.answer.cause import Cause
from sim.answer.simplifications import SIMPLIFIED
from sim.core.statistics.means import CONFIDENCE
from sim.core.words import first_few
from sim.engine.observed.outline import Outline
from sim.engine.observed.outline import outline as outline_of
from sim.engine.observed.run import Run
from sim.engine.observed.series import Series
from sim.experiment import Results
from sim.experiment.warmup import Warmup
from sim.model import Model
from sim.scenario.analysis.outlook import Outlook
from sim.scenario.resolved import plain
from sim.ui.page.difference import MAX_LISTED_CHANGES, change_verdict, is_undecided, what_changed
from sim.ui.page.headline import StateResults, alerts, headline, run_markers
from sim.ui.page.incidents import Outages, degraded_instances, degraded_rows, events, fault_bands
from sim.ui.page.request_path import animated_messages
from sim.ui.page.structure import Structure, build_structure
from sim.ui.page.time_series import cell_series, flows, good_series, traffic_series
from sim.ui.page.values import edits

Figures = dict[str, Any]


@dataclass(eq=False)
class Seen:
    """A state with what was simulated of it: replications 0, 1, 2 … in order."""

    state: Figures
    model: Model
    runs: list[Run]
    knobs: list[Figures]
    warmup: Warmup | None = None
    """What was found, where the scenario left it to be found."""
    given: Any = None
    """The variant as it is written, to tell what an edit of the file changed."""
    outlook: Outlook | None = None
    """The saturation range and the unknowns of the state."""
    _looks: dict[int, StateResults] = field(default_factory=dict, init=False, repr=False)

    def look(self, replications: int) -> StateResults:
        """At the first runs. The file, and the state before a change, are compared again and again."""
        if replications not in self._looks:
            runs = self.runs[:replications]
            outlines = {self.model.variant: self.outline}
            outlooks = {self.model.variant: self.outlook} if self.outlook else {}
            self._looks[replications] = StateResults(
                Results(outlines, runs, 0.0, warmup=self.warmup, outlooks=outlooks)
            )
        return self._looks[replications]

    @property
    def most_telling(self) -> int:
        """The first replication of those that the answer speaks of."""
        return _most_telling(self.look(len(self.runs)))

    @cached_property
    def system(self) -> Structure:
        return build_structure(self.model)

    @cached_property
    def outline(self) -> Outline:
        return outline_of(plain(self.model))


def _most_telling(found: StateResults) -> int:
    return min(found.bad_runs.runs) if found.bad_runs else 0


def point(
    now: Seen, before: Seen | None, file: Seen | None, view: int | None, of: int, confidence: float = CONFIDENCE
) -> Figures:
    """What was measured in a state so far.

    Args:
        before, file: what it is compared with: the state before the last change, and that of the file; they have at
            least as many runs.
        view: the replication that is shown through time; None: one of those that the answer speaks of.
        of: how many replications there will be; further ones are left out.
        confidence: of the comparisons.
    """
    found = now.look(min(len(now.runs), of))
    runs, trouble = found.results.runs, found.bad_runs
    if view is None or view >= len(runs):
        view = _most_telling(found)
    fates_differ = trouble is not None and len(trouble.runs) < len(runs)
    answer = headline(found)
    change = _compared(now, before, len(runs), "before", confidence)
    against_file = _compared(now, file, len(runs), "in the file", confidence)
    return {
        "runs": len(runs),
        "of": of,
        "view": view,
        "answer": answer,
        "outlook": _outlook(found.answer.first_lines),
        "cause": found.answer.cause and asdict(found.answer.cause),
        "unfolded": _unfolded(now.system, found.answer.cause),
        "changed": change,
        "against_file": against_file,
        "unsure": any(is_undecided(told) for told in (change, against_file) if told),
        "squares": run_markers(found),
        "lines": _lines(found, runs[view]) if fates_differ else _labelled(found.answer),
        "alerts": list(alerts(found, answer)),
        "others": [good_series(other) for other in runs if other is not runs[view]] if fates_differ else [],
        **through_time(now, now.runs[view]),
    }


def _outlook(lines: dict[str, str]) -> str:
    """Return the lines about unknowns and extrapolation as one paragraph, which appears below the headline."""
    starts = {"Saturation": "It ", "Extrapolated": "Extrapolated: ", "Replay": "Replay: "}
    return " ".join(f"{starts.get(label, '')}{text}." for label, text in lines.items())


def _unfolded(system: Structure, cause: Cause | None) -> list[int]:
    """The groups of the picture that are open at first: the way to the culprit."""
    return sorted(system.folding().opened((*cause.chain, *cause.culprits) if cause else ()))


def _lines(found: StateResults, run: Run) -> list[tuple[str, str]]:
    """Of one run alone, where a mean would describe none."""
    alone = StateResults(replace(found.results, runs=[run]))
    return [("Shown", f"run {run.replication + 1} alone"), *_labelled(alone.answer)]


def _labelled(answer: Answer) -> list[tuple[str, str]]:
    """Return the lines of the answer, followed by the simplifications that matter."""
    simplified = [(SIMPLIFIED, " ".join(answer.simplifications))] if answer.simplifications else []
    return [*answer.lines.items(), *simplified]


def through_time(seen: Seen, run: Run) -> Figures:
    """What happened in one run."""
    outages = Outages(run)
    return {
        "course": traffic_series(run.windows, seen.model.run.window_s),
        "cells": cell_series(run, seen.system, outages.spans),
        "flows": flows(run),
        "out": outages.instance_spans(),
        "down": outages.in_rows(seen.system),
        "down_cells": outages.in_cells(seen.system),
        "hurt": degraded_rows(run, seen.system, seen.model.faults),
        "hurt_instances": degraded_instances(run, seen.model),
        "shaded": fault_bands(run),
        "events": events(run),
        "stopped": run.stopped or "",
        **animated_messages(run.sample, seen.system),
    }


def _compared(now: Seen, other: Seen | None, replications: int, then: str, confidence: float) -> Figures | None:
    if other is None:
        return None
    faults = [dict.fromkeys(fault.cause for fault in seen.model.faults) for seen in (other, now)]
    what = what_changed(other.state, now.state, now.knobs, *faults)
    if other.state == now.state and (edited := list(edits(other.given, now.given))):
        what = f"{what}. {', '.join(first_few(edited, MAX_LISTED_CHANGES))}"
    return change_verdict(other.look(replications), now.look(replications), what, then, confidence)


def growing(model: Model, windows: Series) -> Figures:
    """Of a run that goes on, from its windows so far."""
    return {"growing": True, "course": traffic_series(windows, model.run.window_s)}
