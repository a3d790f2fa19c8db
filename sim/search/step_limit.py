"""Limit the work of a lab's code by counting, so that it ends at the same point on every machine.

A step is one call of a function of that code, or one iteration of one of its loops.
"""

import ast
import asyncio
import weakref
from collections.abc import Callable

from sim.core.errors import DsimError
from sim.engine.processes.event_loop import ProcessLoop, Scheduler

COUNTER = "__count_step__"
"""The global name under which the code finds `StepCounter.count`."""
FREE_STEPS, STEPS_PER_S = 1_000_000, 500_000
FREE_TURNS, TURNS_PER_S = 50_000, 10_000
"""What a run may use at once, and what each simulated second adds. A turn handles a message or a timer."""
STEPS_PER_CHECK = 1000


def with_step_counts(tree: ast.Module) -> ast.Module:
    """Add a call of the counter to each function and loop, in place. Line numbers stay as they are."""
    for node in list(ast.walk(tree)):
        call = ast.Call(ast.Name(COUNTER, ast.Load()), [], [])
        if isinstance(node, ast.comprehension):
            node.ifs.insert(0, call)
        elif isinstance(node, ast.Lambda):
            node.body = ast.BoolOp(ast.And(), [call, node.body])
        elif isinstance(node, ast.While | ast.For | ast.AsyncFor):
            node.body.insert(0, ast.Expr(call))
        elif isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
            node.body.insert(0 if ast.get_docstring(node) is None else 1, ast.Expr(call))
    return ast.fix_missing_locations(tree)


class StepCounter:
    """Counts the steps of the current run, or of the module's top level before the first run."""

    def __init__(self) -> None:
        self._scheduler: Callable[[], Scheduler | None] = lambda: None
        """A weak reference, so that a finished run can release its memory."""
        self._steps, self._until_check = 0, STEPS_PER_CHECK

    def count(self) -> bool:
        """Return True. Beyond a limit, every further step raises, so that no `except` keeps a loop going."""
        self._until_check -= 1
        if self._until_check <= 0:
            self._check()
            self._until_check = STEPS_PER_CHECK
        return True

    def _check(self) -> None:
        loop = asyncio._get_running_loop()
        if isinstance(loop, ProcessLoop) and loop.scheduler is not self._scheduler():
            self._scheduler, self._steps = weakref.ref(loop.scheduler), 0
        self._steps += STEPS_PER_CHECK
        scheduler = self._scheduler()
        time_s, turns = (scheduler.env.now, scheduler.turns) if scheduler else (0.0, 0)
        if self._steps > (limit := FREE_STEPS + STEPS_PER_S * time_s):
            problem = f"needs more than {limit:,.0f} calls and loop iterations"
        elif turns > (limit := FREE_TURNS + TURNS_PER_S * time_s):
            problem = f"needs more than {limit:,.0f} messages and timers"
        else:
            return
        if isinstance(loop, ProcessLoop):
            loop.refuse(problem, "look for an endless loop")
        raise DsimError(f"{problem}; look for an endless loop")
