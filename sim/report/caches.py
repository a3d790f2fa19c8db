"""What caches did, as a table: measured, a row for each edge from a caller to what it calls."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from sim.experiment import Results
from sim.grid import Grid
from sim.numbers import measured
from sim.observed.run import Scope
from sim.statistics import Estimate, Shares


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
