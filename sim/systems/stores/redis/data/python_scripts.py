"""Scripts that are Python functions. They run atomically at the server as Lua does, but need no Lua."""

from collections.abc import Callable, Iterable
from functools import partial
from typing import Any, Literal

from redis.commands.core import CoreCommands

from sim.systems.stores.redis.data.calls import MethodCall, argument_bytes, method_call
from sim.systems.stores.redis.data.commands import PYTHON_SCRIPT, Operation, ServerSide, refuse
from sim.systems.stores.redis.data.errors import ResponseError, with_call_errors
from sim.systems.stores.redis.data.replies import ErrorReply, PythonReply, Reply, text_of


@with_call_errors
class ScriptCommands(CoreCommands):
    """The commands that a script gets. They need no `await`."""

    _is_async_client: Literal[False] = False
    _event_dispatcher: Any = None
    """redis-py's base class declares these two."""

    def __init__(self, server: ServerSide) -> None:
        self._server = server

    def execute_command(self, *args: object, **options: object) -> Any:
        call = method_call(args, options)
        if call.operation.kind.is_stateful:
            refuse(f"{call.operation.name} in a script", "send it by itself")
        if isinstance(result := call.result(self._server.call(call.operation), decodes=True), ResponseError):
            raise result
        return result


Script = Callable[[ScriptCommands, list[str], list[str]], object]
"""A function of the commands, the keys and the arguments."""


def script_call(script: Script, keys: Iterable[object], args: Iterable[object]) -> MethodCall:
    names, values = list(map(argument_bytes, keys)), list(map(argument_bytes, args))
    function = partial(_run, script, names, values)
    operation = Operation(getattr(script, "__name__", "script"), PYTHON_SCRIPT, names + values, names, function)
    return MethodCall(operation, None, {})


def _run(script: Script, keys: list[bytes], args: list[bytes], server: ServerSide) -> Reply:
    try:
        return PythonReply(script(ScriptCommands(server), list(map(text_of, keys)), list(map(text_of, args))))
    except ResponseError as error:
        return ErrorReply(str(error))
