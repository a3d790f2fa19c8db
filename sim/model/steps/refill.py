"""The hit ratio of a cache with given `hits`, after one of its servers has started empty.

With keys, a read hits if its key was read since then, until that share reaches `hits`: an LRU cache evicts nothing
before it is full. Only misses that succeed advance this. Without keys, the hit ratio rises linearly with time.

`sim.engine.lifecycle.cache_contents` keeps two kinds of records in the kernel's arena:

- A cache has `SERVERS`, the offset of a table with each instance's contents; `COUNTER`, the place of its reads in
  contents; `DURATION_NS` of a linear refill, or 0; `PARTS`, among which the keys are divided; and the `CURVE`.
- Contents have `EMPTY_AT_NS`, and then the reads of each cache since that time. The offset 0 stands for warm contents.
"""

import math
from dataclasses import dataclass
from typing import NamedTuple

import numpy as np

from sim.core.compiled.draws import uniform
from sim.core.compiled.jit import f8, i8, kernel
from sim.core.traffic.keys import Keys, mixed_ranges
from sim.kernel.rpc.hooked import Hook, compiled_hook_addresses, register_hook_plugin
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import STATE
from sim.model.steps import hooked
from sim.model.steps.draws import step_random_key
from sim.model.steps.program import StepProgramBuilder

SERVERS, COUNTER, DURATION_NS, PARTS, CURVE = range(5)
EMPTY_AT_NS = 0
POINTS_PER_DOUBLING, CURVE_POINTS = 8, 320
"""Point i of a curve is the share of reads whose key is among 2^(i / POINTS_PER_DOUBLING) - 1 earlier reads."""
ONE = 2**20
"""The integer that stands for one read, and for a share of 100 %."""
DEFAULT_REFILL_S = 60.0
"""The assumed time of a refill if the requests have no keys."""


class CacheName(NamedTuple):
    """The entries that refill together."""

    service: str
    table: str
    refill_s: float | None
    """The value of `refills_in`: 0 if the entries survive, and None if it is not given."""

    @property
    def is_volatile(self) -> bool:
        return self.refill_s != 0.0


@kernel(i8, STATE, i8)
def _view_row(S, row):
    """Return the caller's list of the servers that a step reads from: one, or the primaries of a cluster."""
    task = S.task[row]
    return S.channel[S.instance[task.instance].channels + S.edge[S.step[task.pc].c].channel].listing


@kernel(i8, STATE, i8)
def _server_count(S, row):
    return 1 if S.step[S.task[row].pc].c == NONE else S.listing[_view_row(S, row)].count


@dataclass(frozen=True)
class Refill:
    """How one cache refills."""

    cache: CacheName
    keys: tuple[tuple[Keys, float], ...]
    """The distributions of the keys that it is asked for, each with its weight."""
    parts: int
    """The number of shards or instances among which the callers divide the keys."""

    @property
    def duration_s(self) -> float | None:
        """The time of a linear refill, or None if it follows from the keys."""
        return self.cache.refill_s or (None if self.keys else DEFAULT_REFILL_S)

    @property
    def is_assumed(self) -> bool:
        """Whether its duration is the default, because neither the file nor any keys decide it."""
        return not self.keys and self.cache.refill_s is None

    def curve(self) -> np.ndarray:
        """Return the share of reads whose key has been read before, after a growing number of reads."""
        probability, _, count = mixed_ranges(self.keys).T
        reads = np.exp2(np.arange(CURVE_POINTS) / POINTS_PER_DOUBLING) - 1.0
        return np.asarray((1.0 - np.power(1.0 - probability / count, reads[:, None])) @ probability)


@kernel(i8, STATE, i8, i8)
def _contents_of_server(S, row, index):
    """Return the offset of the contents of a step's server 0, 1 …."""
    step, instance = S.step[S.task[row].pc], S.task[row].instance
    if step.c != NONE:
        first = S.service[S.edge[step.c].service].first_instance
        instance = first + S.member[S.listing[_view_row(S, row)].start + index]
    return S.arena[S.arena[step.b + SERVERS] + instance]


@kernel(f8, STATE, i8, i8, f8)
def _refilled_share(S, cache, contents, hits):
    """Return the hit ratio of contents that began empty, as a share of `hits`."""
    if S.arena[cache + DURATION_NS]:
        return min((S.now * 1e9 - S.arena[contents + EMPTY_AT_NS]) / S.arena[cache + DURATION_NS], 1.0)
    reads = S.arena[contents + S.arena[cache + COUNTER]] / ONE
    position = min(math.log(1.0 + reads) / math.log(2.0) * POINTS_PER_DOUBLING, CURVE_POINTS - 2.0)
    before, after = S.arena[cache + CURVE + int(position)], S.arena[cache + CURVE + int(position) + 1]
    return min((before + (after - before) * (position - int(position))) / ONE / hits, 1.0)


class RefillHook(hooked.HookedStep):
    """Turns a hit into a miss if the entry has not come back yet, or counts the entry that a miss has stored.

    Operands: `a` the first instruction of a miss, or -1 to count an entry; `b` the offset of the cache's record; `c`
    the edge of the read, or -1 if the instance itself is the cache; `x` the given hit ratio.
    """

    name = "cache_refill"
    hooks = {"enter": Hook(int, ("S", "row"))}
    found = {"S": "S", "row": "row"}

    def enter(S, row):
        task, step = S.task[row], S.step[S.task[row].pc]
        servers, missing = _server_count(S, row), 0.0
        for index in range(servers):
            contents = _contents_of_server(S, row, index)
            if contents:
                missing += (1.0 - _refilled_share(S, step.b, contents, step.x)) / servers
        if missing > 0.0 and step.a == NONE:
            reads_per_miss = 1.0 / (1.0 - step.x * (1.0 - missing))
            for index in range(servers):
                contents = _contents_of_server(S, row, index)
                if contents:
                    S.arena[contents + S.arena[step.b + COUNTER]] += int(reads_per_miss * S.arena[step.b + PARTS] * ONE)
        is_miss = missing > 0.0 and step.a != NONE and uniform(step_random_key(S, row), 0) < missing
        task.pc = step.a if is_miss else task.pc + 1
        return 0


register_hook_plugin(RefillHook, hooked.STEPS)  # type: ignore[misc]


def refill_hook_address() -> int:
    return int(compiled_hook_addresses(RefillHook)["enter"])


def emit_refill_check(program: StepProgramBuilder, path: str, hits: float, read_edge: int = NONE) -> None:
    """Emit an instruction that skips the next one, the jump of a hit, for the entries that are still missing."""
    miss = len(program.rows) + 2
    program.emit(hooked.CONTROL_CODE, f"{path}/refill", a=miss, c=read_edge, x=hits, hook=refill_hook_address())


def emit_entry_count(program: StepProgramBuilder, hits: float, read_edge: int = NONE) -> None:
    """Emit the last instruction of a miss."""
    program.emit(hooked.CONTROL_CODE, a=NONE, c=read_edge, x=hits, hook=refill_hook_address())
