"""What interrupts a burst: the end of its time slice, and the CPU limit of its container.

A limit is Linux's bandwidth control (Documentation/scheduler/sched-bwc.rst, 6.6; Turner, Rao & Rao, Linux Symposium
2010): a container runs at full speed, on as many cores as it wants, until it has used its quota of the period. Then it
is throttled: it gets nothing until the next period. What it has not used is lost.

Not modelled: `cpu.max.burst`; that cores take their quota in portions of 5 ms, and that use is counted at ticks.
"""

from __future__ import annotations

from sim.core.compiled.jit import i8, kernel
from sim.kernel.resources.pauses import change_cap
from sim.kernel.resources.processors import finish_burst, start_burst
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import STATE


@kernel(i8, STATE, i8)
def take_turns(S, row):
    """What is due at an instance that is `scheduled`. Returns the task whose burst has ended; -1: none has."""
    turns = S.turns[row]
    if turns.is_due:
        turns.throttled = 1 if S.now < turns.free_at else 0
        turns.throttled_area += max(turns.free_at - S.now, 0.0)
        change_cap(S, row)
        return NONE
    done = finish_burst(S, row)
    if S.rest[done] > 0.0:
        start_burst(S, done, S.rest[done])
        return NONE
    return done
