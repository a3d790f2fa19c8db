"""Read the figures of one variant that a scorecard can compare: its flows, harm to data, and cost.

The figures are small and do not refer to the runs, so a sweep can keep them for all its points.
"""

import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Literal, NamedTuple

from sim.core.compiled.histogram import quantile
from sim.core.names import BacklogName, FlowName, RegionalUsers
from sim.core.numbers import Kind, format_configured_duration
from sim.core.statistics import Averages, Estimate, Latencies, Samples, Shares
from sim.core.statistics.quantiles import RESOLUTION
from sim.engine.measures import CLAIMED, MEASURES, Measure, MeasureInput, measures_of
from sim.engine.measures.estimator import rough_estimate_of, samples_of
from sim.engine.measures.flow_input import FlowInput
from sim.engine.measures.names import SUCCESSES, is_claim_name
from sim.engine.measures.wording import subject
from sim.engine.observed.flow_periods import job_scopes_by_source
from sim.engine.observed.flow_scopes import flows_of_run
from sim.engine.observed.outline import Outline
from sim.engine.observed.processes import RAISED
from sim.engine.observed.run import Run, Scope, combine_scopes
from sim.engine.observed.subjects import Flow, TrafficClass
from sim.experiment.long_run.budget import DISCONNECTED, SHARES, LongRun, Subject
from sim.experiment.metrics.replications import Replications
from sim.experiment.verdicts.concerns import DIAGNOSTICS, is_of_data

Topic = Literal["runs", "data", "success", "latency", "other", "cost"]
"""What a figure is about, the most serious first."""
FlowKind = Literal["class", "endpoint", "job", "all work"]
"""A traffic class, its requests to one endpoint, a kind of background work, or a class with all work that it causes."""
Span = tuple[float, float]
JobsBySource = Mapping[str, Sequence[Scope]]
"""The jobs of one flow in each run, by the traffic class that caused them; "" stands for none."""
PERCENTILES = (50, 90, 95, 99)
RARE_FAULTS_FACTOR = 1.25
"""A latency is compared in the long run if it is surely this many times as high there as in the runs."""
UNKNOWN = Estimate(math.nan)
STOPPED_RUNS = "runs"
"""The metric of the runs that stop early."""
JOB_COUNT = "jobs"
"""The metric of the number of a flow's jobs. It is shown, but neither direction is better."""
EQUIVALENT_METRICS = {"errors": "answered_share", "done": "done_share"}
"""For claims that have no row under their own name, the metric of the row that says the same."""
SUMS = ("effect_violations",)
"""Measures that only add up others, each of which has its own row."""


@dataclass(frozen=True, slots=True)
class Reading:
    """One measure of one flow, or of the whole system if `flow` is empty."""

    flow: str
    metric: str
    label: str
    unit: Kind
    topic: Topic
    value: float
    """The figure of all runs together; nan if it was not measured."""
    by_run: tuple[float, ...]
    is_more_better: bool = False
    bad_items: int | None = None
    """For a share, the number of failed or harmed items in all runs."""
    is_of_survivors: bool = False
    """Whether this latency leaves out failed items, instead of ranking them as infinitely slow."""
    is_relevant: bool = True
    """False if the figure gets a row only where it is relevant in the other variant."""
    currency: str = ""
    span: Span | None = None
    key: TrafficClass | Flow | None = None
    """The traffic class or flow that `flow` names; None for any other subject."""
    items: int = 0
    """For a share, the number of all items in all runs."""
    resolution: float = 0.0
    """The largest relative error from the bins of a histogram."""
    least_margin: float = 0.0
    """The measure's own lower limit for the margin, in its unit."""
    is_neutral: bool = False
    """Whether neither direction is better, as for utilization."""
    estimate: Estimate = UNKNOWN
    """The value with its interval, as `select` gives it."""
    weights: Sequence[float] = ()
    """The size of each run in a pooled share or mean; empty if all runs count the same."""
    unseen: float = 0.0
    """For a share of successes, the part that outages may fail which the runs have missed."""
    long_run: Estimate | None = None
    """The same share, or a claimed latency that rare faults change, over months of faults."""
    is_long_run: bool = False
    """Whether `estimate` is such a value. It is then compared by its interval, and not run by run."""
    has_objective: bool = False
    """Whether `long_run` is the availability of a traffic class that has an objective for it."""


class FlowReadings(NamedTuple):
    """The figures of one flow. `items` counts those of all runs."""

    key: TrafficClass | Flow
    kind: FlowKind
    items: int
    succeeded: Reading
    percentiles: Mapping[int, Reading]
    mean: Reading
    further: Sequence[Reading]
    by_source: JobsBySource | None = None
    """None for requests, and if the runs do not have this split."""
    consumers: tuple[str, ...] = ()
    """The services whose `delivery_*` measures include these jobs."""

    @property
    def name(self) -> str:
        return str(self.key)

    @property
    def origin(self) -> str:
        """The traffic class or the queue from which the items come."""
        return self.key.name.origin if isinstance(self.key, Flow) else self.key.name


class Question(NamedTuple):
    """A measure that `judge_by` or `expect` names. `source` is a traffic class, a consumer, a flow, or empty."""

    metric: str
    source: str = ""
    span: Span | None = None
    label: str = ""


@dataclass(frozen=True, slots=True)
class VariantReadings:
    """All figures of one variant. `others` has those of the whole system, and those that the scenario asks about."""

    flows: Sequence[FlowReadings]
    others: Sequence[Reading]
    questions: Sequence[Question]
    has_stopped: bool
    design: Mapping[str, object]
    """The digests of the parts of the model; empty if the results do not have them."""
    details: Sequence[Reading] = ()
    """Further figures that a comparison reports, but that do not affect its verdict."""

    def all_readings(self) -> Iterator[Reading]:
        for flow in self.flows:
            yield from (flow.succeeded, *flow.further, *flow.percentiles.values(), flow.mean)
        yield from self.others


def read_variant(results: Replications, variant: str) -> VariantReadings:
    """Return the figures of one variant. A selected part of the runs has only those of its flows.

    This simulates nothing: it has the availability over months only if that has been estimated before.
    """
    runs = results.of(variant)
    others, questions = [_stop_reading(runs)], []
    if not results._part:
        questions = _questions(results, variant)
        others += [*_run_readings(runs), *_measure_readings(results, variant)]
        others += _asked_readings(results, variant, questions)
    flows = [*_class_flows(results, variant), *_handler_flows(runs, results.models[variant])]
    if long_run := results._long_run(variant, may_simulate=False):
        flows = [_flow_with_long_run(flow, long_run) for flow in flows]
        others = [_with_long_run(reading, long_run) if reading.flow else reading for reading in others]
    return VariantReadings(
        flows,
        others,
        questions,
        any(run.stopped for run in runs),
        results.origin.models.get(variant, {}).get("digests", {}),
    )


def _flow_with_long_run(flow: FlowReadings, long_run: LongRun) -> FlowReadings:
    further = [_with_long_run(reading, long_run) for reading in flow.further]
    percentiles = {level: _with_long_run(reading, long_run) for level, reading in flow.percentiles.items()}
    succeeded, mean = _with_long_run(flow.succeeded, long_run), _with_long_run(flow.mean, long_run)
    return flow._replace(succeeded=succeeded, percentiles=percentiles, mean=mean, further=further)


def _with_long_run(reading: Reading, long_run: LongRun) -> Reading:
    if reading.span is not None:
        return reading
    if reading.metric not in SHARES:
        # The runs measure a latency more precisely, unless the rare faults change it. An infinite one is the failures'.
        claimed = long_run.estimate_of(reading.metric, reading.flow) if reading.topic == "latency" else None
        is_changed = claimed is not None and RARE_FAULTS_FACTOR * reading.value < claimed.low <= claimed.high < math.inf
        return replace(reading, long_run=claimed) if is_changed else reading
    budget = long_run.budget_of(Subject("source", reading.flow)) if reading.metric == "availability" else None
    has_objective = budget is not None and budget.objective is not None
    return replace(reading, long_run=long_run.estimate_of(reading.metric, reading.flow), has_objective=has_objective)


# Flows


def _class_flows(results: Replications, variant: str) -> Iterator[FlowReadings]:
    for source in results.models[variant].sources:
        key, seen = TrafficClass(source.name), results._measured(variant, source.name).seen
        requests, all_work = flow_readings(key, "class", seen), flow_readings(key, "all work", seen.all_work)
        if seen.long_lived:
            disconnected = replace(measure_reading(MEASURES[DISCONNECTED], seen, source.name), key=key)
            requests, all_work = _without_attempts(requests, disconnected), _without_attempts(all_work)
        elif source.is_closed:  # open traffic sets its own rate
            rate = measure_reading(MEASURES["throughput_per_s"], seen, source.name)
            requests = requests._replace(further=[*requests.further, rate])
        yield from (requests, all_work)


def _without_attempts(flow: FlowReadings, *further: Reading) -> FlowReadings:
    """Return the figures that judge long-lived clients. Their percentiles would count the failed attempts to connect,
    and their success rate only repeats the disconnected share."""
    return flow._replace(succeeded=replace(flow.succeeded, is_relevant=False), percentiles={}, further=further)


def _handler_flows(runs: Sequence[Run], outline: Outline) -> Iterator[FlowReadings]:
    by_run = [flows_of_run(run) for run in runs]
    splits = [job_scopes_by_source(run) for run in runs]
    queues = {str(BacklogName.parse(scope.name).queue) for scope in runs[0].scopes if scope.kind == "queue"}
    for name in (name for name in by_run[0] if all(name in flows for flows in by_run)):
        seen = FlowInput.of_whole_runs(runs, [flows[name] for flows in by_run], outline.outages)
        if seen.scopes[0].kind != "flow":
            yield flow_readings(Flow(name, is_job=False), "endpoint", seen)
            continue
        yield flow_readings(Flow(name, is_job=True), "job", seen)._replace(
            by_source=_jobs_by_source([split.get(name, {}) for split in splits]) or None,
            consumers=tuple(handler.service for handler in name.handlers) if name.origin in queues else (),
        )


def _jobs_by_source(by_run: Sequence[Mapping[str, Scope]]) -> JobsBySource:
    """Return one flow's jobs in each run, for the traffic classes that cause any."""
    sources = dict.fromkeys(name for scopes in by_run for name, scope in scopes.items() if scope.cohort.offered)
    no_jobs = combine_scopes([])
    return {name: [scopes.get(name, no_jobs) for scopes in by_run] for name in sources}


def flow_readings(key: TrafficClass | Flow, kind: FlowKind, seen: MeasureInput) -> FlowReadings:
    """Return the figures of one flow."""

    def read(measure: str, metric: str, label: str) -> Reading:
        return replace(measure_reading(MEASURES[measure], seen, str(key)), metric=metric, label=label, key=key)

    family, suffix = ("done", " until all work is done") if kind == "all work" else ("latency", "")
    success = ("done_share", "share of work done") if kind == "all work" else (SUCCESSES, SUCCESSES)
    # Brief runs keep only some histograms.
    levels = PERCENTILES if all(len(one.latency.bins) or not one.latency.count for one in seen.scopes) else ()
    further = [read("availability", "availability", "availability")] if kind in ("class", "endpoint") else []
    further += [replace(reading, key=key) for reading in _work_readings(str(key), kind, seen.scopes)]
    return FlowReadings(
        key,
        kind,
        sum(one.intended_request_count for one in seen.scopes),
        read("answered_share", *success),
        {p: read(f"latency_p{p}_s", f"{family}_p{p}_s", f"p{p}{suffix}") for p in levels},
        read(
            "latency_mean_s",
            f"{family}_mean_s",
            f"mean time{suffix}" if kind in ("job", "all work") else "mean latency",
        ),
        further,
    )


def _work_readings(name: str, kind: FlowKind, scopes: Sequence[Scope]) -> Iterator[Reading]:
    """Yield a flow's shares of stale reads and of repeated work, and its number of jobs."""
    offered = [one.intended_request_count for one in scopes]

    def counted(entry: str) -> list[int]:
        return [round(one.work.get(entry, 0.0)) for one in scopes]

    if kind in ("endpoint", "job"):
        stale = Shares(counted("stale_reads"), counted("reads") if any(counted("reads")) else offered)
        yield _harm_share(name, "stale_read_share", "stale reads", "data", stale)
    if kind == "job":
        yield _count(name, JOB_COUNT, "jobs per run", "other", offered)
        # An item can be repeated or killed several times, and in a later period than that of its request.
        repeated, killed = (list(map(min, counted(entry), offered, strict=True)) for entry in ("duplicates", "killed"))
        yield _harm_share(name, "doubled", "items processed twice", "other", Shares(repeated, offered))
        yield _harm_share(name, "killed_job_share", "killed jobs", "other", Shares(killed, offered))


def _count(flow: str, metric: str, label: str, topic: Topic, counts: Sequence[float]) -> Reading:
    by_run = tuple(map(float, counts))
    estimate = Averages(by_run).estimate()
    return Reading(flow, metric, label, "count", topic, estimate.value, by_run, estimate=estimate)


def _harm_share(flow: str, metric: str, label: str, topic: Topic, harmed: Shares) -> Reading:
    estimate = harmed.estimate()
    plain = Reading(flow, metric, label, "share", topic, estimate.value, (), estimate=estimate)
    return _with_counts(plain, harmed.good, harmed.trials)


def _with_counts(share: Reading, hits: Sequence[int], trials: Sequence[int]) -> Reading:
    return replace(
        share,
        by_run=tuple(part / whole if whole else math.nan for part, whole in zip(hits, trials, strict=True)),
        bad_items=sum(trials) - sum(hits) if share.is_more_better else sum(hits),
        is_relevant=share.is_more_better or sum(hits) > 0,  # harm that neither variant has needs no row
        items=sum(trials),
        weights=tuple(trials),
    )


# The whole system


def _stop_reading(runs: Sequence[Run]) -> Reading:
    has_raised = any(run.stopped and run.logged(RAISED) for run in runs)
    label = "runs that raise an exception" if has_raised else "runs that stop at a limit"
    stops = Shares([run.stopped is not None for run in runs], [1] * len(runs))
    return _harm_share("", STOPPED_RUNS, label, "runs", stops)


def _run_readings(runs: Sequence[Run]) -> Iterator[Reading]:
    """Yield the violated invariants, the jobs that were given up, and the order of messages."""
    violations = [len(run.violations) for run in runs]
    yield replace(_count("", "invariants", "invariant violations", "data", violations), is_relevant=any(violations))
    # The measure `dropped_messages` also counts the drain, whose length depends on all other work.
    given_up = [sum(_given_up(scope) for scope in run.scopes if scope.kind == "flow") for run in runs]
    if any(scope.work for scope in runs[0].scopes):
        yield replace(_count("", "dropped_messages", "jobs given up", "data", given_up), is_relevant=any(given_up))
    for name in (scope.name for scope in runs[0].scopes if scope.kind == "queue"):
        counts = [run.scope("queue", name).attempts for run in runs]
        reordered, delivered = ([_before_drain(one, key) for one in counts] for key in ("out_of_order", "deliveries"))
        shares = Shares(reordered, delivered)
        yield _harm_share(name, "out_of_order", "messages out of order", "other", shares)


def _before_drain(counts: Mapping[str, int], key: str) -> int:
    """Return a queue's counter at the end of the measured interval, or else at the end of the run."""
    return counts.get(f"{key}_before_drain", counts.get(key, 0))


def _given_up(flow: Scope) -> int:
    return flow.unsuccessful_count - flow.cohort.unfinished


def _measure_readings(results: Replications, variant: str) -> Iterator[Reading]:
    """Yield the optional measures, such as lost writes and cost. Shares are read for each traffic class, so that
    other traffic cannot dilute them."""
    whole = results._measured(variant).seen
    for measure in measures_of("extra"):
        if measure.only_if_claimed or measure.better == "neither" or measure.name in (*DIAGNOSTICS, *SUMS):
            continue
        is_relevant = measure.matters(whole, claimed=False)
        is_relevant |= measure.shown_if_variants_differ and measure.of_run(whole.runs[0], whole) > 0.0
        total = replace(measure_reading(measure, whole, ""), is_relevant=is_relevant)
        for name in whole.names if measure.unit == "share" and not measure.shared else [""]:
            if name and (total.value > 0.0 or is_relevant):
                own = measure_reading(measure, results._measured(variant, name).seen, name)
                yield replace(own, is_relevant=is_relevant)
            else:  # no class can have what all together lack, and reading each takes quadratic time
                yield replace(total, flow=name)


def measure_reading(measure: Measure, seen: MeasureInput, flow: str) -> Reading:
    """Return the figure of any registered measure."""
    samples = samples_of(measure, seen)
    if not (isinstance(samples, Shares | Latencies) or (isinstance(samples, Averages) and samples.weights)):
        samples = Averages(_values_by_run(measure, seen))
    currency = seen.billing.currency if measure.name == "monthly_cost" else ""
    return replace(samples_reading(measure, samples, flow), currency=currency)


def samples_reading(measure: Measure, samples: Samples, flow: str) -> Reading:
    """Return the figure of a measure, registered or not, from its `Averages`, `Latencies` or `Shares`."""
    ideal = 1.0 if measure.unit == "share" and (measure.better == "more" or measure.is_rest) else 0.0
    reading = _plain_reading(measure, samples, flow)
    unseen = samples.unseen if isinstance(samples, Shares | Averages) else 0.0
    return replace(reading, least_margin=measure.margin(ideal), is_neutral=measure.better == "neither", unseen=unseen)


def _plain_reading(measure: Measure, samples: Samples, flow: str) -> Reading:
    estimate, topic = rough_estimate_of(measure, samples), topic_of(measure)
    description = flow, measure.name, subject(measure.label), measure.unit, topic
    reading = Reading(*description, estimate.value, (), measure.better == "more", estimate=estimate)
    if isinstance(samples, Shares):
        misses = [trials - good for good, trials in zip(samples.good, samples.trials, strict=True)]
        return _with_counts(reading, misses if measure.is_rest else samples.good, samples.trials)
    if isinstance(samples, Latencies):
        runs = zip(samples.histograms, samples.failures, strict=True)
        by_run = tuple(quantile(counts, samples.q, failed) for counts, failed in runs)
        resolution, is_of_survivors = max(RESOLUTION, samples.resolution), measure.name.endswith("_ok_s")
        return replace(reading, topic="latency", by_run=by_run, resolution=resolution, is_of_survivors=is_of_survivors)
    assert isinstance(samples, Averages)
    by_run = tuple(1.0 - value if measure.is_rest else value for value in samples.values)
    # A check may be undecided in some runs, and still prove harm in the others. Any other total needs all runs.
    if topic != "data" and not samples.weights and any(map(math.isnan, by_run)):
        reading = replace(reading, value=math.nan)
    return replace(reading, by_run=by_run, weights=tuple(samples.weights), is_of_survivors=topic == "latency")


def _values_by_run(measure: Measure, seen: MeasureInput) -> tuple[float, ...]:
    if type(measure).of_run is not Measure.of_run:
        return tuple(measure.of_run(run, measure.looks_at(seen)) for run in seen.runs)
    singles = (measure.looks_at(replace(seen, runs=[run])) for run in seen.runs)
    return tuple(measure.samples(single).estimate().value for single in singles)


def topic_of(measure: Measure) -> Topic:
    if measure.is_cost:
        return "cost"
    if measure.table in ("traffic", "done") or measure.name == DISCONNECTED:
        return "latency" if measure.unit == "time" else "success"
    return "data" if is_of_data(measure.name) else "other"


# The scenario's questions


def _questions(results: Replications, variant: str) -> list[Question]:
    """Return the measure of `judge_by`, and then those of the claims. A claim about any variant counts."""
    plan, judged = results.models[variant].run, results.judged
    found = [Question(judged.measure.name, label=plan.judged_as or "")] if judged else []
    for claim in (claim for expectation in results.origin.expectations for claim in expectation.claims):
        if is_claim_name(claim.metric) and (span := plan.span(claim.after_s, claim.before_s)) in (None, *plan.spans):
            is_whole_run = span == (plan.warmup_s, plan.duration_s)
            found.append(Question(CLAIMED[claim.metric].name, claim.source or "", None if is_whole_run else span))
    named = (one._replace(metric=EQUIVALENT_METRICS.get(one.metric, one.metric)) for one in found)
    return list(dict.fromkeys(named))


def _asked_readings(results: Replications, variant: str, questions: Sequence[Question]) -> Iterator[Reading]:
    """Yield the figure for each question. One about all traffic gets a figure for each class or consumer."""
    classes = [source.name for source in results.models[variant].sources]
    consumers = [scope.name for scope in results.of(variant)[0].scopes if scope.kind == "delivery"]
    for metric, source, span, _ in questions:
        measure = MEASURES[metric]
        if measure.better == "neither" or metric in SUMS:
            continue
        keys: dict[str, Flow | TrafficClass] = {}
        if FlowName.is_reference(source):
            flows = flows_of_run(results.of(variant)[0]).items()
            keys = {str(name): Flow(name, scope.kind == "flow") for name, scope in flows if name.is_meant_by(source)}
            if not keys and (owner := RegionalUsers.parse(source).source) in classes:  # the users of one region
                keys = {source: TrafficClass(owner)}
            subjects = list(keys)
        elif source:
            subjects = [source] if source in (consumers if measure._of_consumers else classes) else []
        elif measure._of_consumers:
            subjects = consumers
        else:
            is_per_class = not measure.shared and (measure.table != "extra" or measure.unit == "share")
            subjects = classes if is_per_class else [""]
        for name in subjects:
            reference = source if FlowName.is_reference(source) else name
            seen = results._measured(variant, *filter(None, [reference]), span=span).seen
            reading = replace(measure_reading(measure, seen, name), key=keys.get(name))
            yield replace(reading, label=reading.label + _span_text(span, seen.runs[0]), span=span, is_relevant=True)


def _span_text(span: Span | None, run: Run) -> str:
    if span is None:
        return ""
    start, end = map(format_configured_duration, span)
    return f" after {start}" if span[1] >= run.duration_s else f" between {start} and {end}"
