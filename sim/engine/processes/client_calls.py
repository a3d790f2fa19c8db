"""Let an event log show the calls of a store's client as the user's code made them, with the results that it got.

A reply is often not the result: a client unpacks it, or raises an error for it. In an ordinary run all of this is
skipped.
"""

import asyncio
from collections.abc import Callable, Coroutine, Hashable, Mapping, Sequence
from functools import wraps
from inspect import iscoroutinefunction
from typing import Any

from sim.engine.processes.command_log import CommandLog
from sim.engine.processes.event_loop import ProcessLoop


class LeaseHandle:
    """Base class of leases and sessions. The log links all calls that create, take or belong to one."""

    id: str


def _running_log() -> CommandLog | None:
    loop = asyncio._get_running_loop()
    return loop.scheduler.command_log if isinstance(loop, ProcessLoop) else None


def logged_call[Result](
    name: str, args: Sequence[object], kwargs: Mapping[str, object], call: Coroutine[Any, Any, Result]
) -> Coroutine[Any, Any, Result]:
    """Return a coroutine that runs `call`, whose command is logged as `name(*args, **kwargs)`. Its reply is logged as
    what `call` returns or raises. Of nested calls, the outermost counts."""
    log = _running_log()
    return log.follow_call(None, name, args, kwargs, call) if log else call


def logs_calls[Class: type](cls: Class) -> Class:
    """Make each public coroutine method of a class a `logged_call`."""
    for name, method in list(vars(cls).items()):
        if not name.startswith("_") and iscoroutinefunction(method):
            setattr(cls, name, _logged_method(name, method))
    return cls


def _logged_method(name: str, method: Callable[..., Coroutine[Any, Any, object]]) -> Callable[..., object]:
    @wraps(method)
    async def logged(self: object, /, *args: object, **kwargs: object) -> object:
        call, log = method(self, *args, **kwargs), _running_log()
        return await (log.follow_call(self, name, args, kwargs, call) if log else call)

    return logged


def log_keys(store: str, *keys: Hashable) -> None:
    """Name keys of the running `logged_call`. Unlike `Delivery.touch`, this also covers a request that is lost."""
    if log := _running_log():
        log.add_call_keys(store, keys)


def log_at_client(store: str, text: str, *keys: Hashable) -> None:
    """Log something that a client does without a command, such as starting a watch."""
    if log := _running_log():
        log.note_at_client(store, text, keys)


def log_yield[Result](store: str, source: str, value: Result, *keys: Hashable) -> Result:
    """Log that the user's code now gets a value from a watch or a subscription, and return the value."""
    if log := _running_log():
        log.note_at_client(store, f"{source} yields {value!r}", keys)
    return value
