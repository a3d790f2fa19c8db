"""CPU preemption: time slices and container CPU limits.

A limit follows Linux's CFS bandwidth control (Documentation/scheduler/sched-bwc.rst, 6.6; Turner, Rao & Rao, Linux
Symposium 2010). A container runs at full speed on any number of cores until it has used its quota for the period, and
is then throttled until the next period. Unused quota is lost.

Not modelled: `cpu.max.burst`, the distribution of quota to cores in slices of 5 ms, and accounting at timer ticks.
"""

from sim.core.compiled.jit import i8, kernel
from sim.kernel.resources.pauses import update_core_cap
from sim.kernel.resources.processors import finish_burst, start_burst
from sim.kernel.state.codes import NONE
from sim.kernel.state.tables import STATE


@kernel(i8, STATE, i8)
def handle_scheduler_event(S, row):
    """Handle a CPU event of an instance with a quota or time slice. Return the task whose burst ended, or -1."""
    scheduler = S.scheduler[row]
    if scheduler.is_due:
        scheduler.throttled = 1 if S.now < scheduler.free_at else 0
        scheduler.throttled_area += max(scheduler.free_at - S.now, 0.0)
        update_core_cap(S, row)
        return NONE
    done = finish_burst(S, row)
    if S.rest[done] > 0.0:
        start_burst(S, done, S.rest[done])
        return NONE
    return done
