"""Choose one request of a selection, and replay it with its jobs in each variant."""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from sim.core.errors import DsimError
from sim.engine.observed.path_totals import CriticalPath, PathFocus
from sim.engine.observed.subjects import Flow, TrafficClass
from sim.engine.observed.traces import Tracing
from sim.experiment.selection.breakdown.cohorts import PERCENTILE, Cohort, read_cohort
from sim.experiment.selection.breakdown.population import RunSample
from sim.experiment.selection.breakdown.sources import Part, PathSource, replay
from sim.experiment.selection.breakdown.traced_request import AttemptSpan, RequestTraces
from sim.kernel.state.codes import OK
from sim.model.forms import unknown

MOST_VARIANTS = 6


class RequestId(NamedTuple):
    """Variants with the same traffic give a request the same number, start time and random draws."""

    source: str
    number: int
    replication: int


class RequestInVariant(NamedTuple):
    paths: list[CriticalPath]
    """The request first, and then its jobs; empty if the variant has not measured this request."""
    attempts: Sequence[AttemptSpan]
    """An attempt that was still in flight is cut off at the end of the run."""
    queued_s: Sequence[float]
    """For each attempt, how long its job was queued before it was sent."""


def choose_request(source: PathSource, wanted: str | int, variant: str | None) -> RequestId:
    """Find a request in the first selected run that has one. Raises: DsimError."""
    variants = source.results.variants
    if len(variants) > MOST_VARIANTS:
        raise DsimError(f"waterfall: got {len(variants)} variants; select at most {MOST_VARIANTS}")
    if variant is not None and variant not in variants:
        raise DsimError(f"waterfall: {unknown('variant', str(variant), variants)}")
    parts = [part for part in source.parts if variant in (None, part.variant)]
    if isinstance(wanted, int | np.integer) and not isinstance(wanted, bool) and 0 <= int(wanted) < 1 << 62:
        return RequestId(_traffic_class(parts), int(wanted), source.results.runs[0].replication)
    if not (isinstance(wanted, str) and (wanted in ("slowest", "failed") or PERCENTILE.fullmatch(wanted))):
        allowed = "slowest, failed, a percentile such as p50, or the number of a request"
        raise DsimError(f"waterfall: got {wanted!r:.40}; must be {allowed}")
    cohort = read_cohort("waterfall", wanted)
    for replication in dict.fromkeys(run.replication for run in source.results.runs):
        samples = (
            source.sample(part, run, replays=True)
            for part in parts
            for run in source.runs(part.variant)
            if run.replication == replication
        )
        if examples := [example for sample in samples if (example := _example(sample, cohort))]:
            _, traffic_class, number = max(examples)
            return RequestId(traffic_class, number, replication)
    kind = "failed request" if cohort.name == "failed" else "request"
    raise DsimError(f"waterfall: this selection has no {kind} of any traffic class")


def _traffic_class(parts: list[Part]) -> str:
    names = {name for part in parts for name in part.users.sources}
    names |= {part.subject.name for part in parts if isinstance(part.subject, TrafficClass)}
    names |= {part.subject.name.origin for part in parts if isinstance(part.subject, Flow) and not part.subject.is_job}
    if len(names) != 1:
        raise DsimError('waterfall: each traffic class numbers its own requests; select one with source="NAME"')
    return names.pop()


def _example(sample: RunSample, cohort: Cohort) -> tuple[float, str, int] | None:
    """Return the latency, the traffic class and the number of a request. For a percentile, it is the slowest of that
    latency class; of the failed ones, it is from the largest group."""
    totals = sample.totals
    groups = [group for group in np.flatnonzero(sample.is_own_group) if totals.slowest[group][1]]
    if cohort.name == "failed":
        groups = sorted((group for group in groups if totals.ending[group] != OK), key=lambda one: totals.items[one])
    elif cohort.quantile and groups:
        groups.sort(key=lambda group: (totals.ending[group] != OK, totals.slowest[group]))
        counts = totals.items[groups].cumsum()
        groups = groups[: counts.searchsorted(cohort.quantile * counts[-1]) + 1]
    else:
        groups.sort(key=lambda group: totals.slowest[group])
    return totals.slowest[groups[-1]] if groups else None


def replay_request(source: PathSource, request: RequestId) -> dict[str, RequestInVariant]:
    """Raises: DsimError if no variant has measured the request."""
    found = {}
    for run in (run for run in source.results.runs if run.replication == request.replication):
        again = replay(source.results, run, Tracing(_focus=PathFocus(only_index=request.number)), "waterfall")
        assert again._path_totals is not None and again.traced is not None
        paths = [path for path in again._path_totals.paths if path.key.source == request.source]
        paths.sort(key=lambda path: (path.key.kind != "request", path.ended_s))
        traced = next(RequestTraces(again.traced).of_source(request.source), None)
        attempts, queued_s = (traced.attempts, traced.queued_s) if traced else ((), ())
        attempts = [span._replace(back_s=min(span.back_s, again.traced.end_s)) for span in attempts]
        found[run.variant] = RequestInVariant(paths, attempts, queued_s)
    if not any(one.paths for one in found.values()):
        raise DsimError(
            f"waterfall: request {request.number} of {request.source} was not sent between the warm-up and the end"
        )
    return {variant: found[variant] for variant in source.results.variants if variant in found}
