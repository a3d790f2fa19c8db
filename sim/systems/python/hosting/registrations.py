"""Keep the standard library from holding on to the copies of libraries, of which a search makes thousands.

Django's signals register finalizers, Loguru an exit handler, and many libraries a log handler.
"""

import logging
import sys
import weakref
from collections.abc import Callable

from sim.core.user_files import is_user_file
from sim.engine.processes.event_loop import ProcessLoop
from sim.engine.processes.sources import LIBRARIES, Library
from sim.systems.python.hosting.instance import CopyLoader

CALLER_DEPTH = 3
"""The frames above the library's: the check, the replacement and its dispatcher."""


def _is_called_by_copy() -> bool:
    caller = sys._getframe(CALLER_DEPTH)
    return isinstance(caller.f_globals.get("__loader__"), CopyLoader) and not is_user_file(caller.f_code.co_filename)


def _at_exit(
    loop: ProcessLoop, original: Callable[..., object], function: object, /, *args: object, **kwargs: object
) -> object:
    return function if _is_called_by_copy() else original(function, *args, **kwargs)


def _at_fork(loop: ProcessLoop, original: Callable[..., None], /, **handlers: object) -> None:
    if not _is_called_by_copy():
        original(**handlers)


def _finalize(
    loop: ProcessLoop,
    original: Callable[..., None],
    finalizer: weakref.finalize[..., object],
    /,
    *args: object,
    **kwargs: object,
) -> None:
    original(finalizer, *args, **kwargs)
    if _is_called_by_copy():
        loop.scheduler.at_end.callback(finalizer.detach)


def _add_handler(
    loop: ProcessLoop, original: Callable[..., None], logger: logging.Logger, hdlr: logging.Handler
) -> None:
    original(logger, hdlr)
    if _is_called_by_copy():
        loop.scheduler.at_end.callback(logger.removeHandler, hdlr)


LIBRARIES["atexit"] = Library([("atexit", "register", _at_exit)])
LIBRARIES["os"] = Library([("os", "register_at_fork", _at_fork)])
LIBRARIES["weakref"] = Library([("weakref:finalize", "__init__", _finalize)])
LIBRARIES["logging"] = Library([("logging:Logger", "addHandler", _add_handler)])
