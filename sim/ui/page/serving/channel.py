"""Answer the page's requests when they arrive as numbered messages. `data/channel.ts` sends them."""

import asyncio
import traceback
from collections.abc import AsyncIterator, Callable

from sim.core.errors import DsimError
from sim.ui.page.serving.dispatch import INVALID, PageRequest, Reply, dispatch, to_json
from sim.ui.page.serving.session import BUG, Line, PageSession

NEW_CONTROLS = 0
"""The number of the message that announces more controls. Requests count from 1."""


class PageChannel:
    """`send` gets the number of a request with each of its replies, and then with an empty text."""

    bug_message = BUG.replace("The terminal", "Jupyter's log console")

    def __init__(self, send: Callable[[int, str], object], session: PageSession | None = None) -> None:
        self._send, self._session = send, session
        self._tasks: dict[int, asyncio.Task[None]] = {}

    def receive(self, number: int, route: str, body: str) -> None:
        """Start to answer a request. The route `cancel` stops the request with this number."""
        if route != "cancel":
            self._tasks[number] = asyncio.ensure_future(self._send_replies(number, route, body))
            self._tasks[number].add_done_callback(lambda task: self._finish(number))
        elif number in self._tasks:
            self._tasks[number].cancel()

    def _finish(self, number: int) -> None:
        del self._tasks[number]
        self._send(number, "")

    async def _send_replies(self, number: int, route: str, body: str) -> None:
        probed = self._session.probed if self._session else 0
        try:
            async for line in self.replies(route, body):
                self._send(number, to_json({"error": self.bug_message} if line.get("error") == BUG else line))
        except DsimError as error:
            self._send(number, to_json({"error": str(error)}))
        except Exception:
            traceback.print_exc()
            self._send(number, to_json({"error": self.bug_message}))
        if self._session and self._session.probed != probed:
            self._send(NEW_CONTROLS, "")

    async def replies(self, route: str, body: str) -> AsyncIterator[Line]:
        """Yield the replies to a request. Raises: DsimError."""
        reply = await self._answer(route, body)
        if isinstance(reply, dict):
            yield reply
        else:
            async for line in reply:
                yield line

    async def _answer(self, route: str, body: str) -> Reply:
        assert self._session is not None
        return self._session.open() if route == "open" else await dispatch(self._session, route, self._parse(body))

    @staticmethod
    def _parse(body: str) -> PageRequest:
        try:
            return PageRequest.parse(body.encode())
        except ValueError:
            raise DsimError(INVALID) from None
