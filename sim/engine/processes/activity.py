"""The request or the background work to which a task of a process belongs."""

from typing import Any

from sim.engine.effects.code_calls import CallNumbers
from sim.engine.processes.fields import Origin
from sim.engine.processes.messages import CallError, Message
from sim.engine.processes.network import Routes
from sim.kernel.state import codes


class Activity:
    """A request that is being served, or background work. The tasks that it creates belong to it too."""

    __slots__ = (
        "call_numbers",
        "generation",
        "is_forwarded",
        "item",
        "key",
        "message",
        "operations",
        "origin",
        "record",
        "request",
        "routes",
        "row",
        "sender",
        "task",
        "work",
    )
    task: Any
    record: Any
    """The trace record of the request; only set while messages are traced."""

    def __init__(
        self,
        routes: Routes,
        row: int = codes.NONE,
        generation: int = 0,
        sender: str | None = None,
        key: int | None = None,
    ) -> None:
        self.routes, self.row, self.generation, self.sender = routes, row, generation, sender
        """`row` and `generation` identify the kernel's task; the row is -1 once that has ended."""
        self.key, self.operations = key, 0
        self.work: list[int] = []
        self.message: Message | None = None
        self.is_forwarded = False
        """Whether built-in steps have passed the message on from another endpoint."""
        self.request: tuple[int, int, int] | None = None
        """The kernel's `given_request`, with which later work still counts towards the request's effects."""
        self.origin: Origin | None = None
        """The request whose fields it has, in a scenario with fields."""
        self.item = 0
        """The item of that request for which it works (`sim.kernel.effects.items`)."""
        self.call_numbers: CallNumbers | None = None

    def number_call(self, edge: int, message: Message, *, has_arguments: bool) -> int:
        """Return the item number of a call that starts now, and arrange to note its outcome."""
        numbers = self.call_numbers = self.call_numbers or CallNumbers()
        number = numbers.begin(edge, message.arguments if has_arguments else None)
        if then := message.then:

            def note_outcome(result: object, error: CallError | None) -> None:
                numbers.end(edge, number, has_failed=error is not None)
                then(result, error)

            message.then = note_outcome
        return number
