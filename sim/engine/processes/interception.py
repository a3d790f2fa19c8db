"""Hold, drop or repeat single messages of processes, for the fault `intercept`.

A request to a process is caught where it arrives, and its reply where it leaves, so the caller's timeouts and retries
apply. A command to a store and its reply are both caught at the caller.
"""

from collections.abc import Callable
from dataclasses import dataclass
from typing import NamedTuple

Action = Callable[[], object]


class Envelope(NamedTuple):
    sender: str
    receiver: str
    endpoint: str
    is_reply: bool = False

    def reply(self) -> Envelope:
        return Envelope(self.receiver, self.sender, self.endpoint, True)


@dataclass(eq=False, slots=True)
class Interception:
    """The fate of one message: `hold`, `drop` or `repeat`. It first lets `skip` matching messages pass."""

    envelope: Envelope
    fate: str
    skip: int = 0
    on_end: Action | None = None

    def catch(self, deliver: Action, fail: Action) -> None:
        """Keep a message until the end, and then deliver it or, if it is dropped, fail its call."""
        self.on_end = fail if self.fate == "drop" else deliver


class Interceptor:
    def __init__(self, run_processes: Action) -> None:
        self._waiting: list[Interception] = []
        self._run_processes = run_processes

    def begin(self, interception: Interception) -> None:
        self._waiting.append(interception)

    def end(self, interception: Interception) -> None:
        if interception in self._waiting:
            self._waiting.remove(interception)
        elif interception.on_end:
            interception.on_end()
            self._run_processes()

    def match(self, envelope: Envelope) -> Interception | None:
        """Return the interception that applies to a message which passes now, if any."""
        found = None
        for one in self._waiting:
            if one.envelope == envelope:
                one.skip -= 1
                found = found or (one if one.skip < 0 else None)
        if found:
            self._waiting.remove(found)
        return found
