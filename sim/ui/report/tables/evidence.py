"""What `--full` adds below its tables: queues, jobs, availability, caches, service discovery, and other notes."""

from collections.abc import Iterator
from dataclasses import replace
from statistics import fmean
from typing import NamedTuple

from sim.answer.findings.bimodal import bimodal_sentences
from sim.answer.findings.queues import summarize_queues
from sim.core.grid import TextTable
from sim.core.numbers import format_estimate, format_quantity
from sim.core.statistics import Estimate, Shares
from sim.engine.observed.run import Scope
from sim.experiment import Results
from sim.experiment.metrics.flows import summarize_flows
from sim.ui.report.tables.availability import availability_grids
from sim.ui.report.tables.discovery import discovery_grids, violation_sentences
from sim.ui.report.tables.flows import jobs_grid
from sim.ui.report.tables.queues import queues_grid
from sim.ui.report.tables.resources import resources_grids
from sim.ui.report.tables.wasted_work import wasted_work_sentences
from sim.ui.report.terminal.faults import fault_sentences


def full_details(results: Results) -> Iterator[TextTable | str]:
    """Yield the tables and sentences of `--full`."""
    grids, sentences = availability_grids(results)
    known, footnotes = discovery_grids(results)
    yield from _background_grids(results)
    yield from grids
    yield from resources_grids(results)
    yield from caches_grid(results)
    yield from _connections_grid(results)
    yield from known
    yield from (*sentences, *footnotes, *measurement_remarks(results))


def _background_grids(results: Results) -> Iterator[TextTable]:
    """Yield the tables of each variant's queues and jobs."""
    for variant in results.variants if results._has_background_work else ():
        jobs = [flow for flow in summarize_flows(results.of(variant), results.models[variant]) if flow.kind == "job"]
        for grid in (*queues_grid(summarize_queues(results, variant)), *jobs_grid(jobs)):
            yield replace(grid, title=f"In {variant}") if len(results.variants) > 1 else grid


def measurement_remarks(results: Results) -> list[str]:
    """Return sentences on bimodal outcomes, faults, wasted work, stopped runs, violations and the measured interval."""
    return [
        *(f"{sentence}." for sentence in bimodal_sentences(results).values()),
        *fault_sentences(results),
        *wasted_work_sentences(results),
        *stop_sentences(results),
        *violation_sentences(results),
        measured_sentence(results),
    ]


def stop_sentences(results: Results) -> list[str]:
    sentences = []
    for variant, sentence in results.unstable().items():
        runs = results.of(variant)
        stopped = sum(run.stopped is not None for run in runs)
        suffix = f" of {variant}" if len(results.variants) > 1 else ""
        sentences.append(
            f"Unstable{suffix}: {sentence.rstrip('.')}. "
            f"This ended {stopped} of {len(runs)} runs; the numbers cover the time until then."
        )
    return sentences


def measured_sentence(results: Results) -> str:
    """Return the sentence that says which interval was measured."""
    if results.warmup is not None:
        return f"{results.warmup.sentence[:1].upper()}{results.warmup.sentence[1:]}."
    spans: dict[tuple[float, float], list[str]] = {}
    for variant, model in results.models.items():
        spans.setdefault((model.run.warmup_s, model.run.duration_s), []).append(variant)
    parts = [
        f"from {start_s:.6g} to {end_s:.6g} s" + (f" in {', '.join(variants)}" if len(spans) > 1 else "")
        for (start_s, end_s), variants in spans.items()
    ]
    before = "; before that is warm-up" if any(start_s for start_s, _ in spans) else ""
    return f"Measured: requests that arrive {', '.join(parts)}{before}."


class CacheShares(NamedTuple):
    """For the calls from one caller to one endpoint: the shares that hit the cache, that waited for another call's
    pending miss, and that missed."""

    variant: str
    calls: str
    hits: Estimate
    joined: Estimate
    missed: Estimate


def caches_grid(results: Results) -> Iterator[TextTable]:
    """Yield the table of cache hit ratios, if there is a cache."""
    found = [_cache_shares(variant, name, scopes) for (variant, name), scopes in _cached_call_scopes(results).items()]
    columns = {
        "variant": (lambda shares: shares.variant) if len(results.variants) > 1 else None,
        "calls": lambda shares: shares.calls,
        "hits": lambda shares: format_estimate(shares.hits, "share"),
        "shared a miss": lambda shares: format_estimate(shares.joined, "share"),
        "missed": lambda shares: format_estimate(shares.missed, "share"),
    }
    if found:
        yield TextTable.of(
            "Caches: calls that hit, that waited for an identical call in flight, and that missed",
            found,
            columns,
            names=1 + (len(results.variants) > 1),
        )


def _cached_call_scopes(results: Results) -> dict[tuple[str, str], list[Scope]]:
    """Return each replication's measurements of the calls that pass through a cache, by variant and call edge."""
    found: dict[tuple[str, str], list[Scope]] = {}
    for run in results.runs:
        for scope in run.scopes:
            if scope.kind in ("request", "call") and scope.cached:
                found.setdefault((run.variant, scope.name), []).append(scope)
    return found


def _cache_shares(variant: str, name: str, scopes: list[Scope]) -> CacheShares:
    calls = [scope.cohort.offered for scope in scopes]
    hits, joined = ([scope.cached[counter] for scope in scopes] for counter in ("hits", "joined"))
    missed = [every - hit - other for every, hit, other in zip(calls, hits, joined, strict=True)]
    return CacheShares(variant, name, *(Shares(part, calls).estimate() for part in (hits, joined, missed)))


def _connections_grid(results: Results) -> Iterator[TextTable]:
    """Yield the table of new connections, if any calls use TCP."""
    found: dict[tuple[str, str], list[tuple[float, float]]] = {}
    for run in (run for run in results.runs if run.end_s > 0.0):
        for scope in run.scopes:
            if scope.kind in ("request", "call") and (opened := scope.connections.get("opened")):
                figures = opened / run.end_s, opened / max(scope.attempts["started"], 1)
                found.setdefault((run.variant, scope.name), []).append(figures)
    columns = {
        "variant": (lambda key: key[0]) if len(results.variants) > 1 else None,
        "calls": lambda key: key[1],
        "opened": lambda key: format_quantity(fmean(rate for rate, _ in found[key]), "rate", 3),
        "per attempt": lambda key: format_quantity(fmean(share for _, share in found[key]), "share", 2),
    }
    if found:
        yield TextTable.of(
            "New connections, over the whole run", list(found), columns, names=1 + (len(results.variants) > 1)
        )
