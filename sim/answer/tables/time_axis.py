"""The one time axis of all variants. It is cut at written times, or into equal parts, never at what was measured."""

import math
from collections.abc import Iterable, Mapping, Sequence
from itertools import pairwise

import numpy as np

from sim.engine.observed.incidents import incidents_of
from sim.engine.observed.outline import Outline
from sim.engine.observed.run import Run
from sim.experiment.selection.flows import period_edges_s, regular_edges_s
from sim.experiment.selection.periods import SLACK_S
from sim.experiment.selection.series import Phase

USUAL_PARTS, MOST_PARTS = 5, 7
TIME_UNITS = (("d", 86_400.0, 4), ("h", 3600.0, 4), ("min", 60.0, 30), ("s", 1.0, 0))
"""Each unit with its seconds, and the length of a run, in that unit, from which it is used."""


def clock_text(times_s: Iterable[float], end_s: float) -> str:
    """Return a time or a range of times, such as `30–330 s`, in the unit that suits a run which ends at `end_s`."""
    unit, unit_s = next((name, size_s) for name, size_s, least in TIME_UNITS if end_s >= least * size_s)
    return "–".join(dict.fromkeys(f"{round(time_s / unit_s, 2):g}" for time_s in times_s)) + f" {unit}"


def time_axis(runs: Sequence[Run], outlines: Mapping[str, Outline], fewest_parts: int = USUAL_PARTS) -> list[Phase]:
    """Return the parts of the measured time. Where written times give too few, the longest are halved."""
    longest = max(runs, key=lambda run: run.end_s)
    windows_s = np.append(longest.windows.start_s[longest.windows.start_s >= longest.warmup_s - SLACK_S], longest.end_s)
    regular_s, exact_s = (
        (regular_edges_s(longest), period_edges_s(longest)) if longest._flow_periods else [windows_s] * 2
    )
    cuts_s = {_nearest(exact_s, time_s) for time_s in (exact_s[0], exact_s[-1], *_written_times_s(runs, outlines))}
    if not 2 < len(cuts_s) <= MOST_PARTS + 1:
        cuts_s = {_nearest(regular_s, time_s) for time_s in np.linspace(exact_s[0], exact_s[-1], USUAL_PARTS + 1)}
    for _ in range(fewest_parts + 1 - len(cuts_s)):
        from_s, to_s = max(pairwise(sorted(cuts_s)), key=lambda span_s: span_s[1] - span_s[0], default=(0.0, 0.0))
        cuts_s.add(_nearest(regular_s, (from_s + to_s) / 2.0))
    return [Phase.between(clock_text(span_s, longest.end_s), *span_s) for span_s in pairwise(sorted(cuts_s))]


def _nearest(edges_s: np.ndarray, time_s: float) -> float:
    return float(edges_s[abs(edges_s - time_s).argmin()])


def _written_times_s(runs: Sequence[Run], outlines: Mapping[str, Outline]) -> set[float]:
    """Return the starts of the written disturbances, and the ends that are the same in all runs which have them."""
    ends_s: dict[tuple[str, float], set[float]] = {}
    for run in runs:
        for part in (part for incident in incidents_of(run, outlines[run.variant]) for part in incident.parts):
            if not part.is_random:
                ends_s.setdefault((part.name, part.from_s), set()).add(part.to_s)
    shared_ends_s = (to_s for own in ends_s.values() if len(own) == 1 for to_s in own if math.isfinite(to_s))
    return {*(from_s for _, from_s in ends_s), *shared_ends_s}
