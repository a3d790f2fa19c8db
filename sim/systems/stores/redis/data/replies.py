"""The replies of a Redis server, as they travel to either client."""

from collections.abc import Callable
from operator import methodcaller
from typing import NamedTuple

from sim.systems.stores.redis.data.adapter.names import SimpleError, SimpleString
from sim.systems.stores.redis.data.numbers import score_text


class ErrorReply(NamedTuple):
    """An error with its code, such as `WRONGTYPE …`. The call itself has succeeded, so it is not retried."""

    text: str


class PushReply(NamedTuple):
    """A message for a subscriber in the protocol RESP3. In RESP2 it is a plain list."""

    items: list[Reply]


class PythonReply(NamedTuple):
    """The result of a Python script, which the client gets unchanged."""

    value: object


type Reply = bytes | str | int | float | list[Reply] | dict[Reply, Reply] | ErrorReply | PushReply | PythonReply | None
"""A `str` is a status, such as `OK`. Floats and dicts occur only in RESP3."""


text_of: Callable[[bytes], str] = methodcaller("decode", "utf-8", "surrogateescape")
"""Decodes UTF-8. Other bytes become surrogates, so that `bytes_of` restores them."""
bytes_of: Callable[[str], bytes] = methodcaller("encode", "utf-8", "surrogateescape")


def in_resp2(result: object) -> object:
    """Return a result of fakeredis without the types that only RESP3 has."""
    match result:
        case float():
            return score_text(result)
        case dict():
            return [in_resp2(item) for pair in result.items() for item in pair]
        case list() | tuple():
            return [item if type(item) is bytes else in_resp2(item) for item in result]
    return result


def reply_of(result: object) -> Reply:
    """Convert a result of fakeredis."""
    if result is None or isinstance(result, (bytes, int, float)):
        return result
    match result:
        case SimpleString():
            return text_of(result.value)
        case SimpleError():
            return ErrorReply(result.value)
        case list() | tuple():
            return [reply_of(item) for item in result]
        case dict():
            return {reply_of(key): reply_of(value) for key, value in result.items()}
    return str(result).encode()


def readable(reply: Reply) -> object:
    """Return a reply for the event log, with text in place of bytes."""
    match reply:
        case bytes():
            return text_of(reply)
        case list(items) | PushReply(items):
            return [readable(item) for item in items]
        case dict():
            return {readable(key): readable(value) for key, value in reply.items()}
        case ErrorReply(value) | PythonReply(value):
            return value
    return reply
