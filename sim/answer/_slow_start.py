"""Say when a verdict rests on the slow start of idle paths, which only the variant with a bandwidth simulates."""

from __future__ import annotations

from collections.abc import Mapping

from sim.engine._recording.path_labels import SLOW_START
from sim.experiment._metrics.replications import Replications
from sim.experiment._selection.breakdown.breakdown import SubjectBreakdown
from sim.experiment._selection.breakdown.cohorts import Cohort

DECISIVE_SHARE = 0.5
"""The share of the difference in time from which slow start counts as its reason."""


def slow_start_note(results: Replications, subject: SubjectBreakdown, cohort: Cohort) -> str:
    """Return the note for the two variants of a breakdown, or an empty string if it does not apply."""
    variants = list(subject.populations)
    limited = [variant for variant in variants if _has_bandwidth(results.origin.models.get(variant))]
    if len(limited) != 1:
        return ""
    [with_bandwidth], [without] = limited, set(variants) - set(limited)
    rows = subject.times(cohort, "row")
    added_s = rows.values[with_bandwidth][0] - rows.values[without][0]
    in_slow_start = [label.detail.startswith(SLOW_START) for label in rows.labels]
    if not 0.0 < DECISIVE_SHARE * added_s.sum() <= added_s[in_slow_start].sum():
        return ""
    return (
        f"Note: most of this difference is TCP's slow start on idle paths, not bandwidth. Only the variant "
        f"“{with_bandwidth}” simulates it, because the other has no bandwidth. Give both one to compare them fairly."
    )


def _has_bandwidth(part: object) -> bool:
    """Return whether a part of a model, as plain data, sets a bandwidth anywhere."""
    if isinstance(part, Mapping):
        return bool(part.get("bandwidth_bps")) or any(map(_has_bandwidth, part.values()))
    return isinstance(part, list | tuple) and any(map(_has_bandwidth, part))
