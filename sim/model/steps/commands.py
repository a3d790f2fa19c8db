"""The step at which a store hands the command of a process to its data (`sim.engine.processes.commands`).

It does nothing for other calls, and stores have it only in scenarios with a process.
"""

from dataclasses import dataclass

from sim.kernel.replication.replicas import replica_row_for_task
from sim.kernel.rpc.hooked import Hook, compiled_hook_addresses, register_hook_plugin
from sim.kernel.state.codes import IN_IO, NONE, SIGNAL_STORE
from sim.kernel.state.rows import signal_control_plane
from sim.model.reporting import waits
from sim.model.steps import hooked
from sim.model.steps.program import KINDS, StepProgramBuilder
from sim.model.steps.step import Step

SERVE, APPENDED, CONFIRMED = range(3)
"""SERVE waits for the reply. The others only tell Python, right before and after a write to the replicated log."""


class CommandHook(hooked.HookedStep):
    """The compiled part, which returns whether the task waits. Operand `b` is the phase."""

    name = "store_command"
    hooks = {"enter": Hook(int, ("S", "row"))}
    found = {"S": "S", "row": "row"}

    def enter(S, row):
        task = S.task[row]
        phase = S.step[task.pc].b
        if task.carries != NONE:
            position = S.replica[replica_row_for_task(S, row)].last.index + 1 if phase == APPENDED else 0
            signal_control_plane(S, SIGNAL_STORE, row, task.generation, phase, position)
            if phase == SERVE:
                task.state = IN_IO
                return 1
        task.pc += 1
        return 0


register_hook_plugin(CommandHook, hooked.STEPS)  # type: ignore[misc]


@dataclass(frozen=True, slots=True)
class ServeCommand(Step):
    phase: int = SERVE

    shares_draw = True

    def lower(self, program: StepProgramBuilder, path: str, level: int) -> None:
        program.emit(hooked.CONTROL_CODE, b=self.phase, hook=compiled_hook_addresses(CommandHook)["enter"])

    def _waits_for(self) -> waits.Wait:
        return waits.Wait(waits.STORE, "command")


KINDS[ServeCommand] = ServeCommand
