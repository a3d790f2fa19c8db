"""The input of measures for any flow in any periods: its merged items in each run, and nothing else of those runs."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import NoReturn, cast

from sim.core.errors import DsimError
from sim.engine.measures.measure import MeasureInput
from sim.engine.observed.clients import ClientTime
from sim.engine.observed.random_outages import RandomOutages
from sim.engine.observed.run import Run, Scope

SELECTED = "the selected items"


@dataclass(frozen=True)
class RunPart:
    """Stands in for a run. A measure that reads more of it is refused, since it would describe the whole run."""

    items: Scope
    measured_s: float
    highest_weight: int = 1
    items_with_all_work: Scope | None = None

    def __getattr__(self, name: str) -> NoReturn:
        if name.startswith("__"):
            raise AttributeError(name)
        raise DsimError(f"it reads run.{name}, which exists only for a traffic class over a whole run")


class _WholeRunCounters(dict[str, int]):
    def _refuse(self, *arguments: object) -> NoReturn:
        raise DsimError("it reads the counters of attempts, caches or connections, which exist only for a whole run")

    __getitem__ = __contains__ = __iter__ = get = items = values = _refuse


def without_counters(merged: Scope) -> Scope:
    """Return a scope that was merged from periods, so that a measure cannot mistake its missing counters for 0."""
    missing = _WholeRunCounters()
    return replace(merged, attempts=missing, cached=missing, causes=missing, connections=missing)


@dataclass(frozen=True)
class FlowInput(MeasureInput):
    @classmethod
    def of(cls, parts: Sequence[RunPart], outages: Sequence[RandomOutages] = ()) -> FlowInput:
        return cls(cast(Sequence[Run], parts), [SELECTED], outages=outages)

    @classmethod
    def of_whole_runs(
        cls, runs: Sequence[Run], scopes: Sequence[Scope], outages: Sequence[RandomOutages] = ()
    ) -> FlowInput:
        pairs = zip(runs, scopes, strict=True)
        return cls.of([RunPart(scope, run.measured_s, run.highest_weight) for run, scope in pairs], outages)

    @property
    def flow(self) -> str:
        return SELECTED

    def scope(self, run: Run) -> Scope:
        return cast(RunPart, run).items

    @cached_property
    def all_work(self) -> MeasureInput:
        parts = cast(Sequence[RunPart], self.runs)
        return self.of([replace(one, items=one.items_with_all_work or one.items) for one in parts], self.outages)

    @cached_property
    def long_lived(self) -> Sequence[str]:
        return self.names if any(ClientTime.of_scope(scope).total_s for scope in self.scopes) else ()

    def client_seconds(self, run: Run) -> ClientTime:
        return ClientTime.of_scope(self.scope(run))


@dataclass(frozen=True)
class SpansInput(MeasureInput):
    """Whole runs with the times that were selected in each, for the measures that have `_reads_spans`."""

    spans: Mapping[int, Sequence[tuple[float, float]]] = field(default_factory=dict)
    """By replication."""

    def _spans(self, run: Run) -> Sequence[tuple[float, float]]:
        return self.spans.get(run.replication, ())
