"""The code of a lab: a `sim.Process` called `Node`, which the lab's scenario names as `process: node`."""

import ast
import linecache
import sys
import traceback
from collections.abc import Iterator
from contextlib import contextmanager
from types import ModuleType

from sim.core.confinement import refuse_if_confined
from sim.core.errors import PluginError
from sim.core.user_code import install, is_restoring
from sim.model.steps.process import PROCESSES

CLASS, PROCESS, MODULE = "Node", "node", "lab_solution"


@contextmanager
def placeholder_process() -> Iterator[None]:
    """Let a lab's scenario be validated and drawn without running any of its code."""
    from sim.systems.python.process import Process

    previous = PROCESSES.pop(PROCESS, None)

    class Placeholder(Process):
        _builtin_name = PROCESS

        async def read(self) -> None:
            """Stand for each endpoint that a built-in workload calls."""

        write = cas = add = broadcast = generate = servers = buy = read

    try:
        yield
    finally:
        del PROCESSES[PROCESS]
        if previous:
            PROCESSES[PROCESS] = previous


def execute_solution(code: str, file: str) -> None:
    """Run a solution's module in this process, and make its class the lab's process. Raises: DsimError."""
    from sim.search.step_limit import COUNTER, StepCounter, with_step_counts
    from sim.systems.python.process import Process

    refuse_if_confined(f"the code of {file}")
    module = sys.modules[MODULE] = ModuleType(MODULE)
    vars(module)[COUNTER] = StepCounter().count
    linecache.cache[file] = len(code), None, code.splitlines(True), file
    unnamed = is_restoring.set(True)  # the class gets its name below, whatever earlier versions have defined
    try:
        exec(compile(with_step_counts(ast.parse(code, file)), file, "exec", dont_inherit=True), vars(module))
    except SyntaxError as error:
        raise PluginError(f"{file}:{error.lineno or 1}: not valid Python: {error.msg}") from None
    except (Exception, SystemExit) as error:
        lines = [1, *(frame.lineno for frame in traceback.extract_tb(error.__traceback__) if frame.filename == file)]
        raise PluginError(f"{file}:{lines[-1]}: {type(error).__name__}: {error}") from None
    finally:
        is_restoring.reset(unnamed)
    node = vars(module).get(CLASS)
    if not (isinstance(node, type) and issubclass(node, Process)):
        raise PluginError(f"{file}: must define class {CLASS}(sim.Process)")
    install(PROCESS, node)
