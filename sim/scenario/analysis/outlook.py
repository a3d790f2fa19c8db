"""The lines that head every result: the saturation range, the unknowns, and the distance from the recorded load.

The terminal, notebooks, the page and JSON documents all take these sentences from here.
"""

import math
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

import numpy as np

from sim.core.station_kinds import ComputedLimit
from sim.core.traffic import Trace
from sim.core.units import format_duration
from sim.model import Model
from sim.scenario.analysis import words
from sim.scenario.analysis.demands import Demand, station_demands
from sim.scenario.analysis.expected_load import computed_limits
from sim.scenario.analysis.operational import analyse_model
from sim.scenario.analysis.ranges import SaturationRange, analysed_saturation_point, saturation_range_from_point
from sim.scenario.variants.unknowns import CORNERS, Unknown

if TYPE_CHECKING:
    from sim.scenario import Scenario

CLEARLY_ABOVE = 1.2
"""Ratio of a load to the highest recorded load above which results are marked as an extrapolation."""
LABELS = ("Saturation", "Unknowns", "Extrapolated", "Replay")
POINT_VALUES = "latencies and all other figures are those of the most plausible values"


@dataclass(frozen=True, slots=True)
class Outlook:
    """The analytic saturation range of one variant, with its caveats. Rates are user requests per second."""

    saturation: SaturationRange
    is_contended: bool = False
    """Whether CPU contention makes a worker pool saturate earlier than the utilization law predicts, with the
    scenario's most plausible values."""
    unknowns: tuple[str, ...] = ()
    """A description of each uncertain scenario value that is not fixed by this variant, the most influential first."""
    skipped: tuple[str, ...] = ()
    """Keys of the uncertain scenario values whose pessimistic or optimistic value is invalid for this variant."""
    recorded_per_s: float | None = None
    recorded_peak_per_s: float | None = None
    planned_peak_per_s: float = 0.0
    """The highest rate of a ramp, a spike or a daily cycle; the mean rate of other traffic."""
    replay: str = ""
    """A warning if `run.load` plays a trace so fast that it ends well before the run does."""
    limits: tuple[ComputedLimit, ...] = ()
    """The limits on throughput that runs do not measure."""
    demands: tuple[Demand, ...] = field(default=(), kw_only=True, repr=False)

    @property
    def saturation_sentence(self) -> str:
        """Return a sentence with the range of the saturation load, or "" if the variant has no uncertain values."""
        return self.saturation.sentence if self.unknowns else ""

    @property
    def unknowns_sentence(self) -> str:
        """Return a sentence that says how many scenario values are uncertain and which values the other results assume,
        or "" if none are."""
        if not self.unknowns:
            return ""
        count = f"{len(self.unknowns):,} value{' is' if len(self.unknowns) == 1 else 's are'} not known"
        return "; ".join(filter(None, (count, POINT_VALUES, self.skipped_sentence)))

    @property
    def skipped_sentence(self) -> str:
        """Return a sentence that names the uncertain values left out of the saturation range, or "" if there are
        none."""
        return (
            f"unknowns that are not varied, because an override conflicts with them: "
            f"{words.join_first_few(self.skipped)}"
            if self.skipped
            else ""
        )

    @property
    def unknowns_listed(self) -> str:
        """Return the names of the first few uncertain scenario values, or "" if there are none."""
        return f"not known: {words.join_first_few(list(dict.fromkeys(self.unknowns)))}" if self.unknowns else ""

    def extrapolation(self, rate_per_s: float) -> str:
        """Return "3.1 times the recorded load (11.4/s)" for a rate clearly above all recorded loads, or else ""."""
        if self.recorded_per_s is None:
            return ""
        if not CLEARLY_ABOVE * max(self.recorded_per_s, self.recorded_peak_per_s or 0.0) < rate_per_s < math.inf:
            return ""
        peak = f", peak {words.format_rate(self.recorded_peak_per_s)}" if self.recorded_peak_per_s else ""
        factor = words.format_number(rate_per_s / self.recorded_per_s, 2)
        return f"{factor} times the recorded load ({words.format_rate(self.recorded_per_s)}{peak})"

    def lines(self, offered_per_s: float) -> dict[str, str]:
        """Return the opening lines of a run's summary, by label, for the mean load `offered_per_s`. Empty lines are
        omitted."""
        beyond = self.extrapolation(offered_per_s)
        if self.planned_peak_per_s > CLEARLY_ABOVE * offered_per_s:
            peak = self.extrapolation(self.planned_peak_per_s)
            beyond = peak and f"the peak is {peak}"
        texts = (self.saturation_sentence, self.unknowns_sentence, beyond, self.replay)
        return {label: text for label, text in zip(LABELS, texts, strict=True) if text}

    def sentences(self, offered_per_s: float) -> list[str]:
        """Return the saturation range, the unknowns and the extrapolation as full sentences, for outputs that have no
        labelled lines."""
        lines = self.lines(offered_per_s)
        texts = [f"It {lines['Saturation']}", self.unknowns_listed, lines["Unknowns"]] if self.unknowns else []
        if "Extrapolated" in lines:
            texts.append(f"This is an extrapolation: {lines['Extrapolated']}")
        return [f"{text[0].upper()}{text[1:]}." for text in texts]

    def __str__(self) -> str:
        return "\n".join(filter(None, [self.saturation.sentence, self.unknowns_sentence, self.skipped_sentence]))

    def to_json(self) -> dict[str, Any]:
        """Return plain data for a result folder. Rates are text, because JSON has no infinity."""
        found = self.saturation
        return {
            "saturation": [repr(float(rate)) for rate in (found.value, found.low, found.high)],
            "depends_on": [[u.key, u.pessimistic, u.optimistic, u.about, u.narrow] for u in found.depends_on],
            "ignores": found.ignores,
            "is_contended": self.is_contended,
            "unknowns": self.unknowns,
            "skipped": self.skipped,
            "recorded_per_s": [self.recorded_per_s, self.recorded_peak_per_s],
            "planned_peak_per_s": self.planned_peak_per_s,
            "replay": self.replay,
            "attempts": (),  # nothing reads it, but every folder of this format has the key
            "limits": self.limits,
            "demands": self.demands,
        }

    @classmethod
    def from_json(cls, data: Mapping[str, Any]) -> Outlook:
        """Read what `to_json` returned. Raises: KeyError, TypeError or ValueError for damaged data."""
        value, low, high = map(float, data["saturation"])
        depends_on = tuple(Unknown(*entry) for entry in data["depends_on"])
        saturation = SaturationRange(value, low, high, depends_on, data.get("ignores", ""))
        rate, peak = data["recorded_per_s"]
        unknowns, skipped = tuple(data["unknowns"]), tuple(data["skipped"])
        planned, replay = data["planned_peak_per_s"], data["replay"]
        limits = tuple(
            ComputedLimit(kind, name, tuple(members), tuple(endpoints), *rest)
            for kind, name, members, endpoints, *rest in data.get("limits", ())
        )
        demands = tuple(Demand(*entry) for entry in data.get("demands", ()))
        caveats = unknowns, skipped, rate, peak, planned, replay
        return cls(saturation, data["is_contended"], *caveats, limits, demands=demands)


def outlook(scenario: Scenario, variant: str) -> Outlook:
    """Return a variant's analytic saturation range, with its uncertain values and caveats. Raises: DsimError for an
    invalid value under `unknowns:`."""
    with np.errstate(invalid="ignore", over="ignore"):  # means may be infinite
        analysis = analyse_model(scenario.resolve(variant))
        point, limits = analysed_saturation_point(analysis), tuple(computed_limits(analysis))
        demands = tuple(station_demands(analysis))
    saturation, recorded = saturation_range_from_point(scenario, variant, point), scenario.recorded
    unknowns = dict.fromkeys((*saturation.depends_on, *scenario.unknowns_in(variant)))
    skipped = {unknown.key: None for corner in CORNERS for unknown in scenario.at_corner(variant, corner).skipped}
    return Outlook(
        saturation,
        point.is_contended,
        tuple(unknown.subject for unknown in unknowns),
        tuple(skipped),
        recorded.rate if recorded else None,
        recorded.peak if recorded else None,
        point.planned_peak_per_s,
        _trace_replay_warning(scenario.resolve(variant)),
        limits,
        demands=demands,
    )


def _trace_replay_warning(model: Model) -> str:
    """Return a warning if a request trace is replayed so fast that the end of the run has no traffic. Only the first
    such trace is named."""
    duration_s = model.run.duration_s
    for source in model.sources:
        if isinstance(trace := source.arrivals, Trace):
            rate = trace.active_mean_rate(duration_s)
            if rate > CLEARLY_ABOVE * trace.mean_rate(duration_s):
                end = format_duration(float(trace.times_s[-1]), 3)
                return (
                    f"the trace of {source.name} is played at {words.format_rate(rate)} and ends after {end}, "
                    f"so load and "
                    f"utilization below include idle time; --set run.duration={end} leaves that out, and the trace's "
                    "repeat: fills the run"
                )
    return ""
