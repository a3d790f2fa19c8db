"""The hit ratio of a `cached` block while its cache refills: it rises linearly from 0 after a server has restarted.

`sim.systems.stores._refills` keeps the times of the restarts in the kernel's arena.
"""

from __future__ import annotations

from sim.core.compiled.draws import uniform
from sim.kernel.rpc.hooked import Hook, compiled_hook_addresses, register_hook_plugin
from sim.model.steps import hooked
from sim.model.steps.draws import step_random_key
from sim.model.steps.program import StepProgramBuilder


class RefillHook(hooked.HookedStep):
    """Turns a hit into a miss if the entry has not come back yet.

    Operands: `a` the first instruction of a miss; `b` the offset of each instance's last restart in nanoseconds, or 0
    if it had none; `c` the edge of the read; `x` the seconds of a refill. The caller's view lists the servers that it
    reads from: one, or the primaries of a cluster, which get equal shares of the reads.
    """

    name = "cache_refill"
    hooks = {"enter": Hook(int, ("S", "row"))}
    found = {"S": "S", "row": "row"}

    def enter(S, row):
        task, step = S.task[row], S.step[S.task[row].pc]
        edge = S.edge[step.c]
        view = S.listing[S.channel[S.instance[task.instance].channels + edge.channel].listing]
        missing = 0.0
        for index in range(view.start, view.start + view.count):
            restart_ns = S.arena[step.b + S.service[edge.service].first_instance + S.member[index]]
            if restart_ns > 0:
                missing += max(1.0 - (S.now - restart_ns * 1e-9) / step.x, 0.0) / view.count
        task.pc = step.a if uniform(step_random_key(S, row), 0) < missing else task.pc + 1
        return 0


register_hook_plugin(RefillHook, hooked.STEPS)  # type: ignore[misc]


def refill_hook_address() -> int:
    return int(compiled_hook_addresses(RefillHook)["enter"])


def emit_refill_check(program: StepProgramBuilder, path: str, read_edge: int, refill_s: float) -> None:
    """Emit an instruction that skips the next one, the jump of a hit, for the entries that are still missing."""
    miss = len(program.rows) + 2
    program.emit(hooked._CONTROL_CODE, path, a=miss, c=read_edge, x=refill_s, hook=refill_hook_address())
