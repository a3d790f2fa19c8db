"""A member's end of a client's keep-alive stream.

Source: etcd 3.4.16 and 3.5, `v3rpc/lease.go` (`leaseKeepAlive`): one goroutine reads a keep-alive, waits for its result
and only then reads the next; the first error ends the stream. Departure: the keep-alives that a client sends at the
same moment, for different leases, are served together.
"""

from collections import deque
from collections.abc import Callable
from functools import partial

Reply = Callable[[object], None]


class KeepAliveStream:
    """Serves keep-alives in order. `renew(lease, then)` passes the response to `then`; `is_error` tells an error."""

    def __init__(self, number: int, renew: Callable[[str, Reply], None], is_error: Callable[[object], bool]) -> None:
        self.number = number
        self._renew, self._is_error = renew, is_error
        self._waiting: deque[tuple[str, float, Reply]] = deque()
        self._serving: list[Reply] = []
        self._serving_sent_s = 0.0
        self._error: object = None
        self._is_dispatching = False

    def receive(self, lease: str, sent_s: float, reply: Reply) -> None:
        if self._error is not None:
            reply(self._error)
            return
        self._waiting.append((lease, sent_s, reply))
        self._dispatch()

    def end(self, error: object) -> None:
        """End the stream, and answer all its keep-alives with an error."""
        self._error = error
        replies = [*self._serving, *(reply for _, _, reply in self._waiting)]
        self._serving.clear()
        self._waiting.clear()
        for reply in replies:
            reply(error)

    def _dispatch(self) -> None:
        if self._is_dispatching:
            return
        self._is_dispatching = True
        while self._waiting and (not self._serving or self._waiting[0][1] == self._serving_sent_s):
            lease, self._serving_sent_s, reply = self._waiting.popleft()
            self._serving.append(reply)
            self._renew(lease, partial(self._on_response, reply))
        self._is_dispatching = False

    def _on_response(self, reply: Reply, response: object) -> None:
        if self._error is not None:
            return
        if self._is_error(response):
            self.end(response)
            return
        self._serving.remove(reply)
        reply(response)
        self._dispatch()
