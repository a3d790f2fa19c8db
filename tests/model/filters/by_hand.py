"""Call the hooks of filters directly, for worked examples that can be checked line by line."""

from types import SimpleNamespace
from typing import Any

import numpy as np

from sim.kernel.state.codes import ERROR, OK
from sim.model.filters import SEND, Filter
from tests.model.hooks import parameter_names


def record(fields: dict[str, str]) -> SimpleNamespace:
    """A record at zero."""
    counts = {name: int(word[:-2] or 0) for name, word in fields.items()}
    return SimpleNamespace(**{name: [0] * count if count else 0 for name, count in counts.items()})


class ByHand:
    """One client's filter with its defaults, or other values, and some servers."""

    def __init__(self, kind: type[Filter], count: int = 1, **values: Any) -> None:
        self.kind, self.client = kind, record(kind.client_state)
        vars(self.client).update({name: rule.default for name, rule in kind.parameters.items()} | values)
        if "sweep" in kind.parameters and "next" not in values:  # the examples count from a sweep at time 0
            self.client.next = self.client.sweep
        self.servers = [record(kind.server_state) for _ in range(count)]
        self.listed, self.version, self.client_number = list(range(count)), 1, 0

    def ask(self, hook: str, **given: Any) -> Any:
        function = getattr(self.kind, hook)
        known = {"seed": np.uint64(7), "peers": self.listed} | vars(self) | given
        with np.errstate(over="ignore"):
            return function(*(known[name] for name in parameter_names(function)))

    def lets_pass(self, now: float) -> bool:
        """Does it let a call leave? The call leaves then."""
        if self.ask("admit", now=now) != SEND:
            return False
        self.ask("on_send", now=now, endpoint=0)
        return True

    def left(self, now: float, view: list[int] | None = None) -> list[int]:
        """The servers among which the balancer may choose."""
        known = self.listed if view is None else view
        room = [*known, *[0] * len(self.servers)]
        return room[: self.ask("candidates", now=now, view=room[: len(known)], room=room)]

    def answers(
        self, count: int, outcome: int = OK, now: float = 0.0, server: int = 0, started: float | None = None
    ) -> None:
        for _ in range(count):
            sent = now if started is None else started
            self.ask("on_response", now=now, started=sent, endpoint=server, outcome=outcome)

    def fails(self, count: int, now: float = 0.0, server: int = 0) -> None:
        self.answers(count, ERROR, now, server)
