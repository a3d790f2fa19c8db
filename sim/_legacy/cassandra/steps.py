"""The step by which a server coordinates a read or a write. It runs in Python."""

from __future__ import annotations

from collections.abc import Generator
from dataclasses import dataclass
from typing import Any

from sim.model.steps import behaviour
from sim.model.steps.program import KINDS, StepProgramBuilder
from sim.systems.stores.cassandra.steps import _Coordinate


@dataclass(frozen=True, slots=True)
class Coordinate(_Coordinate):
    """The step that hands a request to a `CassandraDeployment`."""

    def handle(self, request: Any) -> Generator[Any, Any]:
        yield from request.cluster.component(self.store).coordinate(request, self.operation)

    def lower(self, program: StepProgramBuilder, path: str, level: int) -> None:
        program.emit(behaviour.CODE, path, a=program.names.behaviour(self, []))


KINDS[Coordinate] = Coordinate
