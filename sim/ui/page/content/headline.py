"""The runs of a state of the page, with the headline of the default output and a marker for each run."""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any, Literal

from sim.answer import Overview
from sim.answer.findings.remarks import Remarks
from sim.core.numbers import (
    format_quantity,
)
from sim.core.words import capitalized
from sim.engine.measures.availability import pooled_availability
from sim.engine.observed.outline import SourceOutline
from sim.engine.observed.processes import RAISED
from sim.experiment import Results
from sim.experiment.metrics.bimodal import ENDED_FAILING, NOT_RECOVERED
from sim.ui.page.content.long_run import NOT_ESTIMATED, is_pending

Tone = Literal["good", "late", "bad"]
GOOD, LATE = 0.99, 0.9
"""Availability thresholds for colouring a run if the scenario declares no objective: from GOOD it counts as good, and
from LATE as merely degraded."""


@dataclass(frozen=True, slots=True)
class BadRuns:
    """The runs that stopped, collapsed or otherwise differ so much from the rest that a mean describes neither."""

    short: str
    """The phrase that follows a run's name: `does not recover`."""
    many: str
    """The phrase that describes several bad runs: `do not recover`."""
    runs: frozenset[int]
    """Replication numbers of these runs."""


BAD_RUN_PHRASES = {
    "stopped": ("stops at a limit", "stop at a limit"),
    RAISED: ("ends with an exception", "end with an exception"),
    NOT_RECOVERED: ("does not recover", "do not recover"),
    ENDED_FAILING: ("is still failing at the end", "are still failing at the end"),
    "had lower availability": ("many more requests fail", "fail many more requests"),
    "were much slower": ("is much slower", "are much slower"),
}


class StateResults:
    """The runs completed so far for the page's current settings (variant, sliders and faults), with their summary."""

    def __init__(self, results: Results) -> None:
        """Wrap the results of a single variant."""
        self.results, self.variant = results, results.variants[0]
        self.overview = Overview(results, has_details=True)

    @property
    def remarks(self) -> Remarks:
        return self.overview.remarks[0]

    @cached_property
    def bad_runs(self) -> BadRuns | None:
        """Return the runs with the most serious problem, or None if there is none."""
        if raised := [run.replication for run in self.results.runs if run.stopped and run.logged(RAISED)]:
            return BadRuns(*BAD_RUN_PHRASES[RAISED], frozenset(raised))
        stopped = [run.replication for run in self.results.runs if run.stopped is not None]
        if stopped:
            return BadRuns(*BAD_RUN_PHRASES["stopped"], frozenset(stopped))
        if stuck := self.remarks.stuck:
            return BadRuns(*stuck.state, frozenset(stuck.replications))
        for bimodal in self.remarks.fates:
            return BadRuns(*BAD_RUN_PHRASES[bimodal.happened], frozenset(bimodal.groups[0].replications))
        return None

    @property
    def sources(self) -> Sequence[SourceOutline]:
        return self.results.models[self.variant].sources


def headline(look: StateResults) -> dict[str, str]:
    """Return `Result.answer` of `protocol.ts`."""
    text, aside, _ = look.overview.headline
    return {"text": capitalized(text), "aside": NOT_ESTIMATED if is_pending(look.results) else aside}


def further_alerts(look: StateResults) -> list[str]:
    """Return the alerts of the default output, except the one that is the headline."""
    return [*look.remarks.breakdown_alerts[1:], *look.remarks.other_alerts]


def availability_tone(share: float, look: StateResults) -> Tone:
    """Return the tone (good, late or bad) for an availability."""
    declared = [source.slo_availability for source in look.sources if source.slo_availability is not None]
    due = max(declared, default=GOOD)
    return "good" if share >= due else "late" if share >= min(LATE, due) else "bad"


def run_markers(look: StateResults) -> list[dict[str, Any]]:
    """Return one marker per run, with its tone and its tooltip."""
    found = []
    for run in look.results.runs:
        share = pooled_availability([run])
        text, tone = (
            f"run {run.replication + 1}: availability {format_quantity(share, 'share')}",
            availability_tone(share, look),
        )
        tone = "late" if look.overview.headline.is_bad and tone == "good" else tone
        if look.bad_runs and run.replication in look.bad_runs.runs:
            text, tone = f"{text}, {look.bad_runs.short}", "bad"
        found.append({"replication": run.replication, "tone": tone, "text": text})
    return found
