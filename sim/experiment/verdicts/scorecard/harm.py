"""The harm in one variant's flows and data, as the clauses of the line `Outcome`."""

from collections.abc import Iterator
from dataclasses import replace

from sim.core.numbers import format_quantity
from sim.core.words import agree_with_one, listed, truncate_names
from sim.engine.observed.flow_backlogs import job_flows, notable_backlogs
from sim.experiment.metrics.replications import Replications
from sim.experiment.verdicts.concerns import NOTABLE_SHARE, Concern, concerns

MOST_OTHER_FLOWS = 2
MOST_NAMED = 4
BACKLOG, FAILED_JOBS = "backlog", "failed_jobs"


def harm_clauses(results: Replications, variant: str) -> dict[str, str]:
    """Return a clause for each notable harm by its metric, the most serious first. Counts are per run."""
    found = {one.metric: _concern_clause(results, variant, _worded(results, variant, one)) for one in concerns()}
    if not found["dropped_messages"]:  # it counts the failed jobs of brokers
        found[FAILED_JOBS] = _worst_flow_clause(_failed_job_clauses(results, variant))
    found[BACKLOG] = _worst_flow_clause(_backlog_clauses(results, variant))
    return {metric: clause for metric, clause in found.items() if clause}


def _worded(results: Replications, variant: str, concern: Concern) -> Concern:
    """Return the concern with a headline that speaks of late requests only if there were any."""
    cohorts = (scope.cohort for run in results.of(variant) for scope in run.scopes if scope.kind == "source")
    if concern.metric != "availability" or any(cohort.good < cohort.outcomes.get("ok", 0) for cohort in cohorts):
        return concern
    return replace(concern, headline="{} of the requests fail")


def _concern_clause(results: Replications, variant: str, concern: Concern) -> str:
    """Return the clause about one concern, or "". A share is harm if it is notable in any traffic class."""
    total = concern.amount(results._measured(variant).seen)
    sources = [source.name for source in results.models[variant].sources]
    if concern.is_per_class and len(sources) > 1 and total > 0.0:
        own = {name: concern.amount(results._measured(variant, name).seen) for name in sources}
        harmed = sorted((name for name in own if own[name] > concern.notable), key=lambda name: -own[name])
        classes = truncate_names([f"{name} {concern.text(own[name])}" for name in harmed], MOST_NAMED)
        return f"{concern.headline.format(concern.text(total))} ({', '.join(classes)})" if harmed else ""
    if not total > concern.notable:
        return ""
    text = agree_with_one(concern.headline.format(number := concern.text(total)))
    is_mean = concern.unit == "count" and "." in number and "per run" not in text
    return f"{text} per run" if is_mean else text


def _failed_job_clauses(results: Replications, variant: str) -> Iterator[tuple[float, str, str]]:
    for name, flow in job_flows(results.of(variant)).items():
        share = (flow.unsuccessful_count - flow.cohort.unfinished) / max(flow.cohort.offered, 1)
        if share > NOTABLE_SHARE:
            yield share, str(name), f"{format_quantity(share, 'share', 2)} of the items of {name} fail"


def _backlog_clauses(results: Replications, variant: str) -> Iterator[tuple[float, str, str]]:
    # A claim about `backlog` reports the mean over the runs, which is lower.
    which = " in the worst run" if len(results.of(variant)) > 1 else ""
    for name, wait_s in notable_backlogs(results.of(variant), results.models[variant]).items():
        yield wait_s, str(name), f"the backlog of {name} reaches {format_quantity(wait_s, 'time', 2)}{which}"


def _worst_flow_clause(clauses: Iterator[tuple[float, str, str]]) -> str:
    """Return the clause with the largest amount, and the other flows that have this harm."""
    ranked = sorted(clauses, key=lambda entry: -entry[0])
    other_flows = truncate_names([name for _, name, _ in ranked[1:]], MOST_OTHER_FLOWS)
    others = f" (also {listed(other_flows)})" if other_flows else ""
    return ranked[0][2] + others if ranked else ""
