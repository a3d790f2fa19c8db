"""Name a saturated link in the page's headline, if the harmed requests have waited for bandwidth."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from sim.answer._tables.figures import Figures
from sim.answer._tables.saturated import saturated_in
from sim.answer._tables.series import time_text, utilization_text
from sim.answer._tables.variant import VariantSeries
from sim.engine.observed._subjects import TrafficClass
from sim.experiment._selection.breakdown.breakdown import SubjectBreakdown
from sim.experiment._selection.breakdown.cohorts import Cohort
from sim.experiment._selection.breakdown.rows import Rows
from sim.experiment._selection.breakdown.sources import Part, PathSource
from sim.experiment._verdicts.concerns import NOTABLE_SHARE
from sim.model._waits import NETWORK
from sim.ui.page.headline import StateResults

LEAST_SHARE, MOST = 0.1, 0.5
"""The share of the harm from which the link is named, and from which it is named first."""
BANDWIDTH_DETAILS = ("bandwidth", f"{NETWORK}: bandwidth")
"""The detail of a breakdown's row for time and for timeouts, before the name of the caller."""


class BandwidthShare(NamedTuple):
    share: float
    clause: str


def with_saturated_link(sentence: str, look: StateResults) -> str:
    """Add two measurements to the sentence on the cause: the link's saturation, and the harm at waits for bandwidth."""
    if not (look.answer.cause and look.answer.cause.is_trouble):
        return sentence
    largest = max(_bandwidth_shares(look), default=None)
    if largest is None or largest.share < LEAST_SHARE:
        return sentence
    series = VariantSeries(look.results, look.variant, Figures(look.results, None).whole)
    links = {usage.name for usage in series.whole_usages if usage.family.kind == "link"} if series.runs else set()
    link = next((one for one in saturated_in(series) if one.group in links), None) if links else None
    if link is None or link.name in sentence:
        return sentence
    text = f"The {link.name} was saturated for {time_text(link.saturated_s)}, and {largest.clause}"
    return f"{text}. {sentence}" if largest.share >= MOST else f"{sentence}. {text}"


def _bandwidth_shares(look: StateResults) -> Iterator[BandwidthShare]:
    """Yield the share of bandwidth in each harmed class: in its failures, or in its time if more are late."""
    source = PathSource(look.results)
    if source.reason_to_replay:
        return
    for name in (outline.name for outline in look.sources):
        estimates = look.estimates([name])
        answered, in_time = estimates["answered_share"].value, estimates["availability"].value
        if not in_time < 1.0 - NOTABLE_SHARE:
            continue
        subject, owner = SubjectBreakdown(name, "request"), f" of {name}" if look.sources[1:] else ""
        subject.add(look.variant, source, Part(name, look.variant, TrafficClass(name)), replays=False)
        if not subject.populations:
            continue
        if 1.0 - answered >= answered - in_time:
            share = _bandwidth_share(subject.failures(), look.variant)
            failed = f"{utilization_text(share)} of the failed requests{owner}"
            yield BandwidthShare(share, f"{failed} mainly waited for bandwidth")
        else:
            share = _bandwidth_share(subject.times(Cohort("slowest"), "row"), look.variant)
            spent = f"spent {utilization_text(share)} of their time"
            yield BandwidthShare(share, f"the slowest requests{owner} {spent} waiting for bandwidth")


def _bandwidth_share(rows: Rows, variant: str) -> float:
    values = rows.values[variant][0]
    is_bandwidth = [label.detail.partition(", from ")[0] in BANDWIDTH_DETAILS for label in rows.labels]
    return float(values[is_bandwidth].sum() / values.sum()) if values.sum() > 0.0 else 0.0
