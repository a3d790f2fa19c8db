"""Find the work that two variants share, and the work that only one of them has.

If a variant adds an import whose mails take minutes, the p99 of all mails rises although no mail got slower. So jobs
are compared only for the traffic classes that cause them in both variants, and the rest is listed as added or removed.
"""

import math
from collections import Counter
from collections.abc import Callable, Hashable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Literal, NamedTuple

from sim.engine.measures import MEASURES
from sim.engine.measures.availability import SuccessShare
from sim.engine.measures.flow_input import FlowInput, RunPart
from sim.engine.measures.latency import LatencyQuantile, MeanLatency
from sim.engine.measures.measure import MARGIN
from sim.engine.observed.run import Scope, combine_scopes
from sim.engine.observed.subjects import Flow
from sim.experiment.verdicts.scorecard.readings import (
    FlowReadings,
    Reading,
    VariantReadings,
    flow_readings,
    samples_reading,
)

FlowPair = tuple[FlowReadings, FlowReadings]


class UnsharedWork(NamedTuple):
    """Requests or jobs that only one of two variants has."""

    change: Literal["added", "removed"]
    flow: str
    label: str
    """What is counted: `requests`, `jobs`, or `jobs of big_customer` if the flow's other jobs are shared."""
    per_run: float


@dataclass(frozen=True)
class SharedWork:
    """The flows of a baseline and a variant, matched with each other."""

    before: VariantReadings
    after: VariantReadings

    @cached_property
    def pairs(self) -> list[FlowPair]:
        """The flows that both variants have. Latency and success are those of the shared jobs."""
        return [_without_unshared_jobs(pair) for pair in _flow_pairs(self.before.flows, self.after.flows)]

    @cached_property
    def classes_with_other_endpoints(self) -> set[str]:
        """The traffic classes that call the same endpoints in both variants, and further ones in one of them.

        A class that replaces one endpoint with another does the same work in another way, so it is not among these.
        """
        old, new = ({flow.origin for flow in self._unpaired(side) if flow.kind == "endpoint"} for side in (0, 1))
        return old ^ new

    @cached_property
    def classes_with_other_jobs(self) -> set[str]:
        """The traffic classes that cause further kinds of jobs in one variant.

        If a shared flow of the class is faster in that variant, its work may have moved into those jobs. The time until
        all work is done is then the only fair comparison, so such a class is not among these.
        """
        old, new = (self._causes_of_unshared_jobs(side) for side in (0, 1))
        return {source for source in old ^ new if not self._has_faster_flow(source, 1 if source in new else 0)}

    def _causes_of_unshared_jobs(self, side: int) -> set[str]:
        causes = {source for flow in self._unpaired(side) for source in flow.by_source or ()}
        for pair in self.pairs:
            causes |= _unshared_sources(pair).intersection(pair[side].by_source or ())
        return causes

    def _has_faster_flow(self, source: str, side: int) -> bool:
        return any(
            pair[side].mean.value < (1.0 - MARGIN) * pair[1 - side].mean.value
            for pair in self.pairs
            if source == pair[side].origin or source in (pair[side].by_source or ())
        )

    def unshared(self) -> Iterator[UnsharedWork]:
        """Yield the work that the variant adds, and then the work that it removes."""
        shared_classes = {old.name for old, _ in self.pairs if old.kind == "class"}
        for side in (1, 0):
            change: Literal["added", "removed"] = "added" if side else "removed"
            for flow in self._unpaired(side):
                if flow.kind in ("class", "job") or (flow.kind == "endpoint" and flow.origin in shared_classes):
                    label = "jobs" if flow.kind == "job" else "requests"
                    yield UnsharedWork(change, flow.name, label, flow.items / len(flow.mean.by_run))
            for pair in self.pairs:
                for source, scopes in (pair[side].by_source or {}).items():
                    if source in _unshared_sources(pair):
                        label = f"jobs of {source or 'no traffic class'}"
                        per_run = sum(scope.cohort.offered for scope in scopes) / len(scopes)
                        yield UnsharedWork(change, pair[side].name, label, per_run)

    def _unpaired(self, side: int) -> list[FlowReadings]:
        """Return the flows of the baseline (side 0) or the variant (side 1) that have no counterpart."""
        variants = self.before, self.after
        matched = {pair[side].key for pair in self.pairs}
        # Both variants offer such requests. One has drawn none, by chance.
        matched |= {flow.key for flow in variants[1 - side].flows if flow.kind == "endpoint"}
        return [flow for flow in variants[side].flows if flow.items and flow.key not in matched]

    def restricted(self, before: Reading, after: Reading) -> tuple[Reading, Reading]:
        """Return the two figures of a consumer or a flow of jobs for the shared jobs alone; others are unchanged."""
        measure = MEASURES.get(before.metric)
        is_of_consumers = measure is not None and measure._of_consumers
        if not is_of_consumers and not (isinstance(before.key, Flow) and before.topic == "latency"):
            return before, after

        def is_included(flow: FlowReadings) -> bool:
            if not is_of_consumers:
                return flow.key == before.key
            return before.flow in flow.consumers if before.flow else bool(flow.consumers)

        included = [flow for flow in (*self.before.flows, *self.after.flows) if flow.items and is_included(flow)]
        pairs = [pair for pair in self.pairs if all(map(is_included, pair))]
        is_all_shared = len(included) == 2 * len(pairs) and not any(map(_unshared_sources, pairs))
        if is_all_shared or not all(flow.by_source for flow in included):
            return before, after
        return _read_again(before, _shared_input(pairs, 0)), _read_again(after, _shared_input(pairs, 1))


def _unshared_sources(pair: FlowPair) -> set[str]:
    """Return the traffic classes that cause a flow's jobs in only one variant. If no class causes them in both, the
    same jobs have got another cause, and the flow is compared as a whole."""
    old, new = (set(flow.by_source or ()) for flow in pair)
    return old ^ new if old & new else set()


def _shared_scopes(pairs: Sequence[FlowPair], side: int) -> list[Scope]:
    """Return the shared jobs of some flows together, for each run of the baseline (side 0) or the variant (side 1)."""
    parts: list[Sequence[Scope]] = []
    for pair in pairs:
        unshared = _unshared_sources(pair)
        parts += [scopes for source, scopes in (pair[side].by_source or {}).items() if source not in unshared]
    return [combine_scopes(of_run) for of_run in zip(*parts, strict=True)]


def _shared_input(pairs: Sequence[FlowPair], side: int) -> FlowInput:
    """No rate is read from it, so the length of its runs does not matter."""
    return FlowInput.of([RunPart(scope, measured_s=math.nan) for scope in _shared_scopes(pairs, side)])


def _without_unshared_jobs(pair: FlowPair) -> FlowPair:
    def shared_part(side: int) -> FlowReadings:
        whole = pair[side]
        part = flow_readings(whole.key, whole.kind, _shared_input([pair], side))
        return whole._replace(items=part.items, succeeded=part.succeeded, percentiles=part.percentiles, mean=part.mean)

    return (shared_part(0), shared_part(1)) if _unshared_sources(pair) else pair


def _read_again(reading: Reading, seen: FlowInput) -> Reading:
    """Return a percentile, a mean or a success rate for other measurements. Without any, it is unknown."""
    if not seen.runs:
        return replace(reading, value=math.nan)
    measure = MEASURES[reading.metric]
    if not isinstance(measure, LatencyQuantile | SuccessShare | MeanLatency):
        return reading
    new = samples_reading(measure, measure.samples(seen), reading.flow)
    return replace(new, label=reading.label, is_relevant=reading.is_relevant, key=reading.key, span=reading.span)


# Matching flows


def _flow_pairs(before: Sequence[FlowReadings], after: Sequence[FlowReadings]) -> list[FlowPair]:
    """Return the flows that both variants have, also if they have moved to another queue or service."""
    pairs: list[FlowPair] = []
    old, new = ([flow for flow in flows if flow.items] for flows in (before, after))
    for identity in IDENTITIES:
        old_by_key, new_by_key = _by_unique_key(old, identity), _by_unique_key(new, identity)
        pairs += [(flow, new_by_key[key]) for key, flow in old_by_key.items() if key in new_by_key]
        paired = {id(flow) for pair in pairs for flow in pair}
        old, new = ([flow for flow in flows if id(flow) not in paired] for flows in (old, new))
    return pairs


def _by_unique_key(
    flows: Sequence[FlowReadings], identity: Callable[[FlowReadings], Hashable]
) -> dict[Hashable, FlowReadings]:
    keys = [identity(flow) and (flow.kind, identity(flow)) for flow in flows]
    counts = Counter(keys)
    return {key: flow for key, flow in zip(keys, flows, strict=True) if key and counts[key] == 1}


def _same_handlers(flow: FlowReadings) -> Hashable:
    return isinstance(flow.key, Flow) and flow.key.is_job and flow.key.name.handlers


def _same_origin_and_endpoint(flow: FlowReadings) -> Hashable:
    return isinstance(flow.key, Flow) and (flow.origin, flow.key.name.handlers[0].name)


def _same_kind_of_job(flow: FlowReadings) -> Hashable:
    """Return the name of a job's endpoint, unless it is the default one, which unrelated services share."""
    if not (isinstance(flow.key, Flow) and flow.key.is_job):
        return None
    name = flow.key.name.handlers[0].name
    return None if name == "main" else name


IDENTITIES: tuple[Callable[[FlowReadings], Hashable], ...] = (
    lambda flow: flow.key,
    _same_handlers,
    _same_origin_and_endpoint,
    _same_kind_of_job,
)
"""What makes two flows the same, the strictest first. Each function returns a key, or a false value for none."""
