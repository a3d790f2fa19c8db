"""Collect the kernel's trace records for a sample of requests."""

import mmap

import numpy as np

from sim.core.compiled.addresses import address_in_python, release_addresses
from sim.core.compiled.draws import MASK
from sim.core.compiled.wasm import IN_BROWSER
from sim.core.memory import reserve_zeroed
from sim.engine.observed.traces import Traced, Tracing
from sim.engine.tables.lowered import KernelTables
from sim.kernel.paths.entry import TRACER, handle_event
from sim.kernel.paths.tables import PATHS
from sim.kernel.state import traces


def _allocate_record(kind: np.dtype[np.void]) -> np.record:
    """Return an empty record in small memory pages. NumPy would ask for pages of 2 MB, and zeroing those of the
    record's arrays takes as long as simulating 10,000 requests."""
    memory: mmap.mmap | memoryview
    if IN_BROWSER:
        from sim.kernel.state.wasm_tables import allocate

        memory = allocate(kind, dense={"moment"})
    else:
        memory = reserve_zeroed(kind.itemsize)
    record: np.record = np.frombuffer(memory, kind, 1)[0]
    return record


class Tracer:
    """Configures which requests the kernel traces, and collects their records."""

    def __init__(self, tables: KernelTables, tracing: Tracing) -> None:
        self.tables, self.tracing = tables, tracing
        self._records: list[np.ndarray] = []
        """The records as bytes, which NumPy copies ten times faster than structured rows."""
        self._halved_s: list[float] = []
        self._trace, self.paths = _allocate_record(traces.TRACE), _allocate_record(PATHS)
        self._trace["paths"] = address_in_python(self.paths)
        self._trace["from_s"], self._trace["to_s"] = tracing.from_s, tracing.to_s
        self._trace["most"] = MASK // tracing.one_in
        tables.state["tracing"] = address_in_python(self._trace)
        tables.state["tracer"] = TRACER.address(handle_event)

    def include_detached_tasks(self) -> None:
        """Also trace recoveries, compensations and relays. Each has a root span whose caller is empty."""
        self._trace["with_detached"] = 1

    def mark_of(self, task: int) -> int:
        """Return the trace id of the attempt that a task works for, or 0 if that is not traced."""
        is_traced = self.tables.columns.task_path[task] and self.tables.state["tracer"]
        return int(self._trace["task"][task]) if is_traced else 0

    def flush_buffer(self) -> None:
        if self.tracing.thins and self._trace["length"] >= traces.DRAIN_THRESHOLD:
            self._trace["most"] //= np.uint64(2)
            self._halved_s.append(float(self.tables.state["now"]))
        self._records.append(self._trace["moment"][: int(self._trace["length"])].view(np.uint8).copy())
        self._trace["length"] = 0

    def finish(self, end_s: float, faults: list[tuple[str, float, float]]) -> Traced:
        self.flush_buffer()
        release_addresses(self._trace, self.paths)
        tables = self.tables
        # Free the buffer now. Until the next garbage collection, the buffers of many runs would add up to one mapping
        # so large that Linux refuses to fork the process.
        tables.state["tracing"] = tables.state["tracer"] = 0
        del self._trace, self.paths
        return Traced(
            self.tracing,
            end_s,
            np.concatenate(self._records).view(traces.TRACE_EVENT),
            list(tables.instance_row),
            [tables.model.sources[number].name for _, number in tables.client_groups],
            [str(edge.callee_endpoint) for edge in tables.edges],
            np.array([edge.slo_s for edge in tables.edges]),
            faults,
            self._halved_s,
        )
