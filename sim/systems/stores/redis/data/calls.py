"""Convert between redis-py's methods and the server: their arguments to an operation, and its reply to their result."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import redis.asyncio
from redis.client import EMPTY_RESPONSE, NEVER_DECODE

from sim.core.errors import DsimError
from sim.engine.processes.unsupported import end_run
from sim.systems.data.client import encode
from sim.systems.stores.redis.data.commands import SUPPORTED, Operation, command_kind, parse_operation
from sim.systems.stores.redis.data.errors import response_error
from sim.systems.stores.redis.data.redis_py import SortedMembers
from sim.systems.stores.redis.data.replies import ErrorReply, PythonReply, Reply, bytes_of, text_of

CALLBACKS = dict(redis.asyncio.Redis(protocol=2).response_callbacks)
"""How redis-py converts the reply of each command."""


@dataclass(slots=True)
class MethodCall:
    operation: Operation
    callback: Callable[..., object] | None
    options: Mapping[str, object]

    def result(self, reply: Reply, decodes: bool) -> Any:
        """Return what the method returns, or the exception that it raises."""
        options = self.options
        if type(reply) is PythonReply:
            return reply.value
        if type(reply) is ErrorReply:
            return options[EMPTY_RESPONSE] if EMPTY_RESPONSE in options else response_error(reply.text)
        value = _decoded(reply, decodes and NEVER_DECODE not in options)
        if self.callback is None:
            return value
        value = self.callback(value, **{name: one for name, one in options.items() if name not in _OWN_OPTIONS})
        return SortedMembers(value) if type(value) is set else value


_OWN_OPTIONS = frozenset({"keys", "label", EMPTY_RESPONSE, NEVER_DECODE})
_ONE_WORD = {name.upper(): name for name in SUPPORTED if " " not in name and name != "del"}
"""The commands that need no parsing, as redis-py spells them."""


def method_call(args: Sequence[Any], options: Mapping[str, Any]) -> MethodCall:
    """Return the call for the arguments of `execute_command`. The option `label` names it in the event log."""
    command, words = args[0], [bytes_of(one) if type(one) is str else argument_bytes(one) for one in args[1:]]
    if name := _ONE_WORD.get(command):
        kind = command_kind(name)
        operation = Operation(options.get("label", name), kind, words, kind.keys(words))
    else:
        command = encode(command).upper()
        operation = parse_operation([*command.encode().split(), *words])
    return MethodCall(operation, CALLBACKS.get(command), options)


def argument_bytes(value: object) -> bytes:
    if type(value) is int:
        return b"%d" % value
    if isinstance(value, bytes):
        return value
    if isinstance(value, bytearray | memoryview):
        return bytes(value)
    try:
        return bytes_of(encode(value))
    except DsimError as error:
        end_run(error)


def _decoded(reply: Reply, decodes: bool) -> object:
    if type(reply) is bytes:
        return text_of(reply) if decodes else reply
    if type(reply) is str:
        return reply if decodes else bytes_of(reply)
    if type(reply) is list:
        return [_decoded(item, decodes) for item in reply]
    return response_error(reply.text) if type(reply) is ErrorReply else reply
