"""What processes, clients and servers report to an event log. `sim.engine.inspection.store_commands` implements it."""

from collections.abc import Callable, Coroutine, Hashable, Iterable, Mapping, Sequence
from typing import Any, Protocol

from sim.engine.control.control_messages import MessageRecord
from sim.engine.processes.messages import CallError, Message

Life = Any
Activity = Any
"""The classes of `host`, which imports this module."""


class CommandLog(Protocol):
    """The part of an event log that follows the data. Stores reach it through `Delivery` and `StoreCommands`."""

    is_detailed: bool

    async def follow_call[Result](
        self,
        owner: object,
        name: str,
        args: Sequence[object],
        kwargs: Mapping[str, object],
        coroutine: Coroutine[Any, Any, Result],
    ) -> Result: ...

    def add_call_keys(self, store: str, keys: Iterable[Hashable]) -> None: ...

    def note_at_client(self, store: str, text: str, keys: Iterable[Hashable]) -> None: ...

    def on_sent(self, message: Message) -> None: ...

    def on_request(self, life: Life, activity: Activity) -> None: ...

    def on_handled(self, activity: Activity, error: CallError | None) -> None: ...

    def on_served(self, message: Message, host: str) -> None: ...

    def on_reply(self, message: Message, reply: MessageRecord) -> None: ...

    def touch(self, message: Message, host: str, keys: Iterable[Hashable]) -> None: ...

    def show_result(self, message: Message, value: object) -> None: ...

    def push(self, host: str, client: str, text: str, keys: Iterable[Hashable]) -> Callable[[], None]: ...

    def note(self, host: str, text: str, keys: Iterable[Hashable]) -> None: ...
