"""Find the stale reads of a PostgreSQL database. A row's version is the position of its write in the WAL.

A read is stale if the WAL that its server has replayed lacks the last acknowledged write of the request's key. The
checks are compiled steps that take no simulated time. `sim.kernel.rpc.versions` remembers the writes.
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING

from sim.core.compiled.jit import kernel
from sim.core.distributions import Constant, Distribution
from sim.core.stored_names import MODEL_KINDS
from sim.engine.recording.stale_reads import StaleReadLog
from sim.engine.sampling.eligibility import is_sampled
from sim.kernel.metrics.flows import count_read
from sim.kernel.replication.epochs import contains_entry
from sim.kernel.replication.replicas import replica_row_for_task
from sim.kernel.rpc import versions
from sim.kernel.rpc.hooked import Hook, compiled_hook_addresses, register_hook_plugin
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import annex
from sim.kernel.state.version_tables import MISSED_OWN_WRITE, READS, STALE
from sim.model.reporting import waits
from sim.model.steps import hooked
from sim.model.steps.draws import sample_step_distribution
from sim.model.steps.program import END_CODE, JUMP_CODE, KINDS, StepProgramBuilder
from sim.model.steps.step import Step

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster

BEGIN_WRITE, ACKNOWLEDGE_WRITE, CHECK_READ = range(3)


@kernel()
def misses_write(S, write, replica, lag_s):
    """Return whether a server cannot yet show an acknowledged write."""
    if replica.leading:
        return not contains_entry(S, replica.last, write.log_epoch, write.log_index)
    if lag_s > 0.0 and write.acknowledged_ns > (S.now - lag_s) * 1e9:
        return True
    return not contains_entry(S, replica.commit, write.log_epoch, write.log_index)


@kernel()
def check_read(S, row, store, replica):
    """Count the read of the task in `row`, and give its response a version."""
    task = S.task[row]
    first = versions.first_counter(S, store, task.source)
    S.read_counts[first + READS] += 1
    last, is_outdated, misses_own = versions.last_write(S, store, row), False, False
    if last != 0:
        own, lag_s = versions.last_own_write(S, store, row), sample_step_distribution(S, row)
        misses_own = own != 0 and misses_write(S, S.own_write[own], replica, lag_s)
        is_outdated = misses_write(S, annex(S).key_write[last], replica, lag_s)
        S.read_counts[first + STALE] += misses_own or is_outdated
        S.read_counts[first + MISSED_OWN_WRITE] += misses_own
    count_read(S, row, misses_own or is_outdated)
    versions.add_store_read(S, row, store, last if is_outdated else 0)


class VersionHook(hooked.HookedStep):
    """The compiled part of `TrackVersion`. Operands: `b` the action; `d` 1 + the store's number, or 0 for no check."""

    name = "postgres_versions"
    hooks = {"enter": Hook(float, ("S", "row"))}
    found = {"S": "S", "row": "row"}

    def enter(S, row):
        task = S.task[row]
        step = S.step[task.pc]
        if step.d == 0 or task.source == NONE:
            return 0.0
        replica = S.replica[replica_row_for_task(S, row)]
        if step.b == BEGIN_WRITE:
            task.found = replica.last.index + 1  # the server's task has no other use for this field
        elif step.b == CHECK_READ:
            check_read(S, row, step.d - 1, replica)
        elif task.call != NONE:  # otherwise the client has given up, and gets no acknowledgement
            versions.acknowledge_write(S, row, step.d - 1, replica.last.epoch, task.found)
        return 0.0


register_hook_plugin(VersionHook, hooked.STEPS)  # type: ignore[misc]


@dataclass(frozen=True, slots=True)
class TrackVersion(Step):
    """A step that notes the version of a write, or checks a read. At a replica, a read also misses the writes of the
    last `lag` seconds."""

    action: int
    lag: Distribution | None = None

    def lower(self, program: StepProgramBuilder, path: str, level: int) -> None:
        lag, hook = program.names.distribution(self.lag or Constant(0.0)), compiled_hook_addresses(VersionHook)["enter"]
        program.emit(hooked.CODE, path, b=self.action, distribution=lag, hook=hook)

    def _waits_for(self) -> waits.Wait:
        return waits.Wait(waits.COMMIT)


@dataclass(frozen=True, slots=True)
class BeginWrite(TrackVersion):
    """The `TrackVersion` in front of a write. It leaves the random draws of the following steps as they are."""

    shares_draw = True


MODEL_KINDS |= {TrackVersion: "track_version", BeginWrite: "begin_write"}


KINDS |= {TrackVersion: TrackVersion, BeginWrite: BeginWrite}


def count_stale_reads(cluster: Cluster, store: str) -> None:
    """Switch on a database's `TrackVersion` steps, if it has such steps.

    Runs that sample their steady periods count nothing, because the periods with faults would be overrepresented.
    """
    tables = cluster.env.tables
    servers = tables.services[store]
    if not any(isinstance(step, TrackVersion) for step in servers.steps):
        return
    if is_sampled(tables.model) and not tables.behaviours:
        StaleReadLog(cluster, store, is_checked=False)
        return
    log, steps = StaleReadLog(cluster, store), tables.state["step"]
    for number, edge in enumerate(tables.edges):
        row = int(tables.state["edge"]["entry"][number])
        while edge.service == store and steps["kind"][row] != END_CODE:
            if steps["kind"][row] == hooked.CODE:
                steps["d"][row] = 1 + log.number
            row = int(steps["a"][row]) if steps["kind"][row] == JUMP_CODE else row + 1  # a call with `server_cpu` jumps
