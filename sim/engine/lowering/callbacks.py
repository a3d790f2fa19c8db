"""Let the compiled kernel call hooks that are plain Python."""

import ctypes
import sys
from collections.abc import Callable
from functools import cache
from typing import Any

from sim.core.compiled.addresses import address_in_python
from sim.core.compiled.declarations import INTERPRETED
from sim.core.compiled.jit import C_TYPES
from sim.core.user_files import user_error
from sim.engine.clock import Environment
from sim.kernel.state.hooks import HOOK
from sim.model.balancing.policy import POLICIES
from sim.model.limits.limit import LIMITS


def bind_python_hooks(env: Environment) -> None:
    """Write the addresses of this run's Python balancers and limits into the kernel's tables."""
    state = env.tables.state
    for row, name in enumerate(env.tables.policies):
        for hook, address in _addresses(env, POLICIES[name], "balancer").items():
            state["policy"][row][hook] = address
    for row, service in enumerate(env.tables.model.services):
        for number, kind in enumerate(LIMITS[limit.name] for limit in service.limits):
            for hook, address in _addresses(env, kind, "limit").items():
                state["limit"]["hook"][state["service"]["limits"][row] + number, list(kind.hooks).index(hook)] = address


def _addresses(env: Environment, kind: Any, noun: str) -> dict[str, int]:
    functions = kind._callbacks(env) if hasattr(kind, "_callbacks") else {}
    return {hook: _address(env, function, f"{noun} {kind.__name__}") for hook, function in functions.items()}


def _address(env: Environment, function: Callable[..., int], subject: str) -> int:
    """Return a C function that calls `function`. An exception cannot pass the kernel, so it ends the run afterwards."""
    columns = env.tables.columns

    def fail(error: BaseException) -> None:
        env.hook_error = user_error(subject, error, env.now) if isinstance(error, Exception) else error
        env.tables.recalled[()] = 1

    def callback(state: int, row: int, seed: int, place: int, seconds: float, code: int) -> int:
        try:
            if env.hook_error is None:
                env._now = columns.now[0]
                return function(row, seed, place, seconds, code)
        except BaseException as error:
            fail(error)
        return 0

    if INTERPRETED:
        return address_in_python(callback)
    _catch_interrupts()
    env._callbacks.append(compiled := ctypes.CFUNCTYPE(*map(C_TYPES.__getitem__, HOOK))(callback))
    return ctypes.cast(compiled, ctypes.c_void_p).value or 0


@cache
def _catch_interrupts() -> None:
    """Keep a Ctrl-C that Python raises on entering a callback, before its `try`. ctypes would discard it."""
    others = sys.unraisablehook

    def catch(event: Any) -> None:
        frame = event.exc_traceback and event.exc_traceback.tb_frame
        if frame and frame.f_globals is globals():
            frame.f_locals["fail"](event.exc_value)
        else:
            others(event)

    sys.unraisablehook = catch
