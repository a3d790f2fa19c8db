"""The errors of Redis commands, with the names that redis-py gives them."""

from __future__ import annotations

import sys
from functools import cache
from typing import NamedTuple

from sim.engine._processes.messages import CallError
from sim.systems._data.client import refusal


class ResponseError(CallError):
    """Redis has rejected a command, for example because the key holds another type."""


class WatchError(CallError):
    """A transaction was not run, because a watched key has changed."""


class LockError(CallError):
    """A Redis lock could not be acquired, or is not held."""


class LockNotOwnedError(LockError):
    """A Redis lock has expired, or belongs to another client."""


class ErrorReply(NamedTuple):
    """A `ResponseError` on its way to the client. The call itself has succeeded, so it is not retried."""

    text: str


def redis_error(kind: type, text: str) -> CallError:
    """Return an error that redis-py's class of the same name catches too, if the program has imported that."""
    real = getattr(sys.modules.get("redis.exceptions"), kind.__name__, None)
    return refusal(_with_base(kind, real) if real else kind, text)


@cache
def _with_base(kind: type[CallError], real: type) -> type[CallError]:
    return type(kind.__name__, (kind, real), {"__module__": kind.__module__})
