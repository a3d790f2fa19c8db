"""The data of calls between processes, and how such calls fail."""

import pickle
from collections.abc import Callable, Mapping, Sequence
from copy import deepcopy
from io import BytesIO
from types import FunctionType
from typing import Any

from sim.core.errors import DsimError
from sim.engine.control.control_messages import MessageRecord
from sim.engine.processes.fields import Origin
from sim.engine.processes.interception import Envelope

NUMBER_BYTES = 8
NOT_DELIVERED = frozenset({"refused", "shed", "unavailable", "too_deep"})


class CallError(Exception):
    """A call that has failed. In an endpoint, `raise CallError("not the leader", is_definite=True)` fails the request.

    One that timed out is also a `TimeoutError`.
    """

    _original: BaseException | None = None
    """The exception that ended an endpoint, if that was no `CallError`."""
    _is_passed_on = False
    """Whether a call has failed. A store's client also raises errors after a call that has succeeded."""

    def __init__(self, detail: Any = None, *, is_definite: bool = False, outcome: str = "error") -> None:
        super().__init__(outcome if detail is None else detail)
        self.detail = detail
        """The value that the endpoint gave, or None."""
        self.is_definite = is_definite
        """Whether the call is known to have had no effect. After a timeout or a reset it may have happened."""
        self.outcome = outcome
        """`error`, `timeout`, `refused`, `reset`, `shed` …"""
        self._is_received = False


class _CallTimeoutError(CallError, TimeoutError):
    pass


def freeze(value: Any) -> Any:
    """Return a snapshot of a value, from which `thaw` makes copies."""
    try:
        return pickle.dumps(value, 5)
    except Exception:  # for example an object of a local class
        try:
            return [deepcopy(value)]
        except Exception as error:
            raise DsimError(f"cannot copy {value!r:.80} ({error}); send and store only data") from None


def thaw(snapshot: Any) -> Any:
    return pickle.loads(snapshot) if type(snapshot) is bytes else deepcopy(snapshot[0])


class _NamingPickler(pickle.Pickler):
    def reducer_override(self, value: Any) -> Any:
        is_code = isinstance(value, type | FunctionType) and value is not str
        return (str, (value.__name__,)) if is_code else NotImplemented


def serialized(value: Any) -> bytes | None:
    """Return bytes that change when a value does, also for objects of local classes, or None if there are none."""
    try:
        return pickle.dumps(value, 5)
    except Exception:
        try:
            _NamingPickler(buffer := BytesIO(), 5).dump(value)
        except Exception:
            return None
        return buffer.getvalue()


def size_of(value: Any) -> float:
    """Return the bytes of a value on a link, or 0 if they are unknown. Repeated objects count each time, as in JSON."""
    pickler = _NamingPickler(buffer := BytesIO(), 5)
    pickler.fast = True
    try:
        pickler.dump(value)
    except Exception:  # for example a cycle
        return len(serialized(value) or b"")
    return buffer.tell()


def stored_bytes(value: object) -> int:
    """Return the size that a store compares with its limits: text counts in UTF-8, and objects as they are pickled."""
    if isinstance(value, str):
        return len(value) if value.isascii() else len(value.encode(errors="replace"))
    if isinstance(value, (bytes, bytearray)):
        return len(value)
    if isinstance(value, (int, float)):
        return NUMBER_BYTES
    return 0 if value is None else int(size_of(value))


def value_and_key(args: Sequence[Any], kwargs: Mapping[str, Any]) -> tuple[Any, Any] | None:
    """Return the content of a call to a queue, or None unless its arguments fit `(value, key=None)`."""
    given = {**dict(zip(("value", "key"), args, strict=False)), **kwargs}
    fits = len(given) == len(args) + len(kwargs) and given.keys() - {"key"} == {"value"}
    return (given["value"], given.get("key")) if fits else None


class Message:
    """A call or a one-way message. With retries, several attempts may deliver it."""

    __slots__ = (
        "arguments",
        "command",
        "connection",
        "envelope",
        "is_dropped",
        "is_duplicated",
        "is_published",
        "is_withdrawn",
        "operation",
        "origin",
        "record",
        "responses",
        "sender",
        "served",
        "size_bytes",
        "then",
    )

    def __init__(self, sender: str, arguments: Any, then: Then | None) -> None:
        self.sender, self.arguments, self.then, self.is_duplicated = sender, arguments, then, False
        self.responses: list[tuple[Any, bool, bool, MessageRecord | None]] = []
        """For each time that it was served: the frozen result or error detail, whether that is a result, whether the
        error is definite, and the trace record."""
        self.served, self.size_bytes, self.is_published = 0, 0.0, False
        self.record: MessageRecord | None = None
        self.envelope: Envelope | None = None
        """For a command or a published record of a process: how the fault `intercept` names it."""
        self.is_dropped = False
        self.connection: object = None
        """The `HttpConnection` of a request of httpx."""
        self.is_withdrawn = False
        """Whether its sender has been told that it could not connect, so that no process may serve it any more."""
        self.command: Any = None
        """What it asks of a store's data (`sim.engine.processes.commands`)."""
        self.operation: Any = None
        """The operation of a workload that it carries."""
        self.origin: Origin | None = None
        """The request whose fields it carries."""

    def trace_interception(self, fate: str, reply: int = 0) -> None:
        """Note the fate of a reply, or else of the request, if messages are traced."""
        if record := self.responses[abs(reply) - 1][3] if reply else self.record:
            record.interception = fate

    def end(self, outcome: str, reply: int, attempts: int, now_s: float) -> None:
        """Tell the sender how the call has ended. For `reply`, see `sim.kernel.state.payloads`."""
        then, self.then = self.then, None
        if then is None:
            return
        value, is_definite = None, outcome in NOT_DELIVERED
        if outcome in ("ok", "error") and reply:
            frozen, is_ok, is_definite, record = self.responses[abs(reply) - 1]
            value = thaw(frozen) if is_ok == (outcome == "ok") else None
            is_definite = is_definite and reply > 0 and self.served == 1
            if record:
                record.arrived_s = now_s
        if self.is_dropped and outcome == "error" and not reply:
            outcome = "reset"
        if self.record:
            self.record.outcome, self.record.ended_s = outcome, now_s
        if outcome == "ok":
            then(value, None)
            return
        kind = _CallTimeoutError if outcome == "timeout" else CallError
        error = kind(value, is_definite=is_definite and attempts <= 1 and not self.is_duplicated, outcome=outcome)
        error._is_received = error._is_passed_on = True
        then(None, error)


Then = Callable[[Any, CallError | None], object]
"""Receives the result of a call, or its error."""
