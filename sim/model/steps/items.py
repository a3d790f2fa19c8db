"""Costs for each item of a batch, and the number of items that reach each handler."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import chain
from typing import Any, ClassVar

from sim.core.distributions import Constant
from sim.kernel.messaging import jobs
from sim.model import ChannelWorkerPool, Endpoint, Service
from sim.model.reporting import waits
from sim.model.steps import hooked
from sim.model.steps.cpu import Cpu
from sim.model.steps.io import Io
from sim.model.steps.program import KINDS, StepProgramBuilder
from sim.model.steps.step import DemandCollector, EndpointName, LatencyModel, Step, calls_in


def emit_job_instruction(program: StepProgramBuilder, instruction: int, each_s: float = 0.0, optional: int = 0) -> int:
    hook = jobs.JOBS.address(jobs.handle_job_operation)
    return program.emit(hooked.CONTROL_CODE, a=instruction, hook=hook, x=each_s, optional=optional)


@dataclass(frozen=True, slots=True)
class PerItem(Step):
    """A CPU burst or a wait that takes `each_s` for each item of the batch for which the handler works."""

    each_s: float
    is_cpu: bool

    shares_draw: ClassVar[bool] = True

    def _for_items(self, items: int) -> Step:
        return (Cpu if self.is_cpu else Io)(Constant(self.each_s * items))

    def add_demand(self, to: DemandCollector, reached: float) -> None:
        self._for_items(to.items).add_demand(to, reached)

    def uncontended_time(self, at: LatencyModel) -> Any:
        return self._for_items(at.items).uncontended_time(at)

    def lower(self, program: StepProgramBuilder, path: str, level: int) -> None:
        emit_job_instruction(program, jobs.CPU_FOR_ITEMS if self.is_cpu else jobs.WAIT_FOR_ITEMS, self.each_s)

    def _waits_for(self) -> waits.Wait:
        return waits.Wait(waits.IO)


KINDS[PerItem] = PerItem


def batched_handlers(services: Iterable[Service]) -> Iterator[tuple[EndpointName, int]]:
    """Yield each endpoint and each pool of channel workers that runs batches, with their size."""
    for service in services:
        for one in (one for one in service.consumes if one.how.batch):
            yield from (((service.name, endpoint), one.how.batch_size) for endpoint in one.endpoints)
        yield from (((service.name, pool.name), pool.batch.size) for pool in service.workers if pool.batch)


def items_by_handler(services: Sequence[Service]) -> dict[EndpointName, int]:
    """Return the size of the largest full batch that reaches each handler by calls. A message is one item again."""
    pending = list(batched_handlers(services))
    if not pending:
        return {}
    handlers = {
        (service.name, part.name): part.steps
        for service in services
        if service.broker is None
        for part in chain[Endpoint | ChannelWorkerPool](service.endpoints, service.workers)
    }
    found: dict[EndpointName, int] = {}
    while pending:
        name, items = pending.pop()
        if name in handlers and found.get(name, 0) < items:
            found[name] = items
            pending += ((call.callee, items) for call in calls_in(handlers[name]))
    return found
