"""What `--full` adds: how available everything was and why not, what caches did, what clients knew, when what broke,
and what to know of the numbers."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from sim.answer.bimodal import bimodal_sentences
from sim.core.grid import Grid
from sim.core.numbers import measured
from sim.core.statistics import Estimate, Shares
from sim.engine.observed.run import Scope
from sim.experiment import Results
from sim.ui.report.availability import availability_grids
from sim.ui.report.discovery import knowledge_grids, violation_sentences
from sim.ui.report.faults import fault_sentences
from sim.ui.report.wasted_work import unheard_sentences


def evidence(results: Results) -> Iterator[Grid | str]:
    """Tables, and sentences."""
    grids, sentences = availability_grids(results)
    known, of_knowledge = knowledge_grids(results)
    yield from grids
    yield from caches_grid(results)
    yield from known
    yield from (*sentences, *of_knowledge, *remarks(results))


def remarks(results: Results) -> list[str]:
    """Fates, faults, wasted work, limits, broken rules, and what was measured."""
    return [
        *(f"{sentence}." for sentence in bimodal_sentences(results).values()),
        *fault_sentences(results),
        *unheard_sentences(results),
        *stop_sentences(results),
        *violation_sentences(results),
        measured_sentence(results),
    ]


def stop_sentences(results: Results) -> list[str]:
    sentences = []
    for variant, sentence in results.unstable().items():
        runs = results.of(variant)
        stopped = sum(run.stopped is not None for run in runs)
        of = f" of {variant}" if len(results.variants) > 1 else ""
        sentences.append(
            f"Unstable{of}: {sentence.rstrip('.')}. "
            f"This ended {stopped} of {len(runs)} runs; the numbers reach up to there."
        )
    return sentences


def measured_sentence(results: Results) -> str:
    """From when to when requests were counted."""
    if results.warmup is not None:
        return f"{results.warmup.sentence[:1].upper()}{results.warmup.sentence[1:]}."
    spans: dict[tuple[float, float], list[str]] = {}
    for variant, model in results.models.items():
        spans.setdefault((model.run.warmup_s, model.run.duration_s), []).append(variant)
    parts = [
        f"from {start_s:.6g} to {end_s:.6g} s" + (f" in {', '.join(of)}" if len(spans) > 1 else "")
        for (start_s, end_s), of in spans.items()
    ]
    before = "; before that is warm-up" if any(start_s for start_s, _ in spans) else ""
    return f"Measured: requests that arrive {', '.join(parts)}{before}."


class Cached(NamedTuple):
    """Shares of the calls along an edge."""

    variant: str
    calls: str
    hits: Estimate
    joined: Estimate
    missed: Estimate


def caches_grid(results: Results) -> Iterator[Grid]:
    """Nothing where there is no cache."""
    found = [_cached(variant, name, scopes) for (variant, name), scopes in _edges(results).items()]
    columns = {
        "variant": (lambda of: of.variant) if len(results.variants) > 1 else None,
        "calls": lambda of: of.calls,
        "hits": lambda of: measured(of.hits, "share"),
        "shared a miss": lambda of: measured(of.joined, "share"),
        "missed": lambda of: measured(of.missed, "share"),
    }
    if found:
        yield Grid.of(
            "Caches: calls that they answered, that waited for the answer to the same call, and that found nothing",
            found,
            columns,
            names=1 + (len(results.variants) > 1),
        )


def _edges(results: Results) -> dict[tuple[str, str], list[Scope]]:
    """What each replication measured of the calls that pass a cache."""
    found: dict[tuple[str, str], list[Scope]] = {}
    for run in results.runs:
        for scope in run.scopes:
            if scope.kind in ("request", "call") and scope.cached:
                found.setdefault((run.variant, scope.name), []).append(scope)
    return found


def _cached(variant: str, name: str, scopes: list[Scope]) -> Cached:
    calls = [scope.cohort.offered for scope in scopes]
    hits, joined = ([scope.cached[of] for scope in scopes] for of in ("hits", "joined"))
    missed = [every - hit - other for every, hit, other in zip(calls, hits, joined, strict=True)]
    return Cached(variant, name, *(Shares(part, calls).estimate() for part in (hits, joined, missed)))
