"""The errors of `self.redis()`. Each is a `sim.CallError`, and also redis-py's exception for the same situation."""

from collections.abc import Callable
from functools import cache, wraps
from inspect import isfunction

from redis import exceptions
from redis._parsers import BaseParser

from sim.engine.processes.messages import CallError
from sim.systems.data.client import refusal
from sim.systems.stores.redis.data.commands import SUPPORTED


class ResponseError(CallError, exceptions.ResponseError):
    """Redis has rejected a command, for example because the key holds another type."""


class DataError(ResponseError, exceptions.DataError):
    """redis-py has rejected an argument. In dsim 0.5 the server did that, so it is a `ResponseError` too."""


class WatchError(CallError, exceptions.WatchError):
    """A transaction was not run, because a watched key has changed."""


class LockError(CallError, exceptions.LockError):
    """A Redis lock could not be acquired, or is not held."""


class LockNotOwnedError(LockError, exceptions.LockNotOwnedError):
    """A Redis lock has expired, or belongs to another client."""


class RedisConnectionError(CallError, exceptions.ConnectionError):
    pass


class RedisTimeoutError(CallError, exceptions.TimeoutError, TimeoutError):
    pass


def response_error(text: str) -> CallError:
    """Return the exception for an error reply. Its code selects a subclass, such as redis-py's `NoScriptError`."""
    real = BaseParser.parse_error(text)
    real_class: type = type(real)
    return refusal(_response_error_class(real_class), str(real))


@cache
def _response_error_class(real: type) -> type[ResponseError]:
    if issubclass(ResponseError, real):
        return ResponseError
    return type(ResponseError.__name__, (ResponseError, real), {"__module__": __name__})


def connection_error(failure: CallError) -> CallError:
    """Return a failed call as an error that code for redis-py catches too."""
    kind = RedisTimeoutError if failure.outcome == "timeout" else RedisConnectionError
    error = kind(failure.detail, outcome=failure.outcome)
    vars(error).update(vars(failure))
    return error


def with_call_errors[Client](client: type[Client]) -> type[Client]:
    """Decorate a subclass of redis-py's commands, so that their checks of arguments raise this module's `DataError`."""
    for name in (command.replace(" ", "_") for command in SUPPORTED):
        if isfunction(method := getattr(client, name, None)):
            setattr(client, name, _converting_data_errors(method))
    return client


def _converting_data_errors(method: Callable[..., object]) -> Callable[..., object]:
    @wraps(method)
    def call(*args: object, **kwargs: object) -> object:
        try:
            return method(*args, **kwargs)
        except exceptions.DataError as error:
            raise refusal(DataError, str(error)) from None

    return call
