"""Generate open and closed load. Each request opens its own connection, as independent users do."""

import asyncio
import time
from collections.abc import Mapping
from contextlib import closing
from typing import NamedTuple

import numpy as np

from tests.validation.real.testbeds.servers import LOOPBACK

TIMEOUT_S = 30.0
IDS = 200


class Result(NamedTuple):
    """One request. Times count from the start of the phase; `start_s` is when the request was due."""

    start_s: float
    end_s: float
    succeeded: bool


class Generator:
    """Sends the requests of one phase."""

    def __init__(self, port: int, routes: Mapping[str, float], seed: int, timeout_s: float = TIMEOUT_S) -> None:
        self.timeout_s = timeout_s
        self.port, self.routes, self.rng = port, routes, np.random.default_rng(seed)
        self.results: list[Result] = []
        self.origin_s = time.monotonic()

    def now_s(self) -> float:
        return time.monotonic() - self.origin_s

    async def open(self, rate_per_s: float, length_s: float) -> None:
        """Send Poisson arrivals, however slowly the system answers."""
        async with asyncio.TaskGroup() as requests:
            for due_s in np.sort(self.rng.uniform(0.0, length_s, round(rate_per_s * length_s))).tolist():
                await asyncio.sleep(due_s - self.now_s())
                requests.create_task(self._request(due_s))
            await asyncio.sleep(length_s - self.now_s())

    async def closed(self, users: float, length_s: float) -> None:
        """Keep a fixed number of requests in flight, without think time."""

        async def user() -> None:
            while self.now_s() < length_s:
                await self._request(self.now_s())

        await asyncio.gather(*(user() for _ in range(int(users))))

    async def _request(self, due_s: float) -> None:
        path = self.rng.choice(list(self.routes), p=list(self.routes.values())).format(self.rng.integers(IDS))
        try:
            async with asyncio.timeout(self.timeout_s):
                reader, writer = await asyncio.open_connection(LOOPBACK, self.port)
                with closing(writer):
                    writer.write(f"GET {path} HTTP/1.1\r\nHost: testbed\r\nConnection: close\r\n\r\n".encode())
                    succeeded = (await reader.read()).startswith(b"HTTP/1.1 200")
        except OSError:
            succeeded = False
        self.results.append(Result(due_s, self.now_s(), succeeded))
