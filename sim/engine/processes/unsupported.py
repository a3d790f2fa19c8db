"""End the run when a process asks a store for something that dsim cannot simulate, whatever the process catches.

Applications often treat any exception of a store as an outage, and go on. The run would then pass without having tested
what the real store does. What the real store refuses too is a `CallError` instead, which the process may handle.
"""

import asyncio
import sys
from annotationlib import Format, get_annotations
from collections.abc import Callable
from contextvars import ContextVar
from functools import wraps
from inspect import iscoroutinefunction, isfunction
from itertools import takewhile
from traceback import walk_stack
from typing import TYPE_CHECKING, Any, NoReturn

from sim.core.errors import DsimError
from sim.core.words import listed
from sim.engine.processes.event_loop import Forbidden, ProcessLoop, traceback_of

HAS_FALLBACK = ContextVar("has_fallback", default=False)
"""True while dsim itself tries whether the arguments of a plain call fit a command."""
_LAST_LOOKUP = "last failed lookup of a command"


class UnsupportedCommandError(DsimError, AttributeError):
    pass


def end_run(error: DsimError) -> NoReturn:
    """End the run with an error, and stop the code of the running process. Outside a process, just raise the error."""
    loop = asyncio._get_running_loop()
    if type(loop) is not ProcessLoop or HAS_FALLBACK.get():
        raise error
    frames = (frame for frame, _ in walk_stack(sys._getframe()))
    own_frames = takewhile(lambda frame: frame.f_code is not ProcessLoop.run_turn.__code__, frames)
    loop.fail(error.with_traceback(traceback_of(own_frames)))
    raise Forbidden(str(error))


def refuse_attribute(name: str, text: str) -> NoReturn:
    """Fail a lookup in `__getattr__`, and end the run with `text` unless the lookup was only a probe.

    Probes are `hasattr`, `getattr` with a default, and names with an underscore, such as `copy` and `pickle` look up.
    """
    error, loop = UnsupportedCommandError(text), asyncio._get_running_loop()
    if type(loop) is ProcessLoop and not name.startswith("_"):
        if previous := loop.library_state.get(_LAST_LOOKUP):  # a retry loop may never let the check below run
            _end_run_unless_probe(loop, previous)
        loop.library_state[_LAST_LOOKUP] = error
        loop.call_soon(_end_run_unless_probe, loop, error)
    raise error


def _end_run_unless_probe(loop: ProcessLoop, error: UnsupportedCommandError) -> None:
    """A probe discards the error before it reaches the probing code, so its traceback has only the lookup's frames."""
    outermost = error.__traceback__
    if outermost and outermost.tb_frame.f_code.co_name not in ("__getattr__", "__getattribute__"):
        loop.fail(error)
        raise Forbidden(str(error))


class StrictCommands:
    """Base class of the objects whose public methods are commands of a store.

    An unknown command ends the run. So does a `TypeError` or `DsimError` in a command, which means that its arguments
    are not supported.
    """

    def __init_subclass__(cls) -> None:
        super().__init_subclass__()
        for name, member in list(vars(cls).items()):
            if isfunction(member) and not name.startswith("_"):
                setattr(cls, name, strict_command(member, name))

    if not TYPE_CHECKING:  # type checkers would accept every misspelled name

        def __getattr__(self, name):
            kind = type(self)
            if any(name in get_annotations(base, format=Format.STRING) for base in kind.__mro__):
                raise AttributeError(f"this {kind.__name__} has no {name} yet")
            known = listed([one for one in dir(self) if not one.startswith("_")], "or")
            refuse_attribute(name, f"the {kind.__name__} command {name} is not supported; must be {known}")


def strict_command(method: Callable[..., Any], name: str) -> Callable[..., Any]:
    """Return a version of a method that ends the run if it does not support its arguments."""

    def refuse(owner: object, error: TypeError | DsimError) -> NoReturn:
        if isinstance(error, DsimError):
            end_run(error)
        end_run(DsimError(f"the {type(owner).__name__} command {name} is not supported with these arguments: {error}"))

    def call(self: object, /, *args: object, **kwargs: object) -> object:
        try:
            return method(self, *args, **kwargs)
        except (TypeError, DsimError) as error:
            refuse(self, error)

    async def call_and_wait(self: object, /, *args: object, **kwargs: object) -> object:
        try:
            return await method(self, *args, **kwargs)
        except (TypeError, DsimError) as error:
            refuse(self, error)

    return wraps(method)(call_and_wait if iscoroutinefunction(method) else call)
