"""What some libraries need to run unmodified in a process. No third-party one is imported here.

A store's folder registers its own client library.
"""

import asyncio
from collections.abc import Callable
from concurrent.futures import Future
from logging.handlers import QueueListener
from typing import TYPE_CHECKING

from sim.engine.processes.connections import USE_OWN_CLIENTS
from sim.engine.processes.event_loop import ProcessLoop
from sim.engine.processes.host import Life
from sim.engine.processes.sources import LIBRARIES, Library, Refusal

if TYPE_CHECKING:
    import httpx


async def _send_request(
    loop: ProcessLoop, original: object, transport: httpx.AsyncHTTPTransport, request: httpx.Request
) -> httpx.Response:
    from sim.engine.processes.http.transport import handle_request  # it needs httpx

    return await handle_request(Life.of(loop), transport, request)


async def _run_inline(
    loop: ProcessLoop, original: object, function: Callable[..., object], /, *args: object, **options: object
) -> object:
    """Starlette and FastAPI run plain functions in threads. Here code takes no time, so it can block nothing."""
    await asyncio.sleep(0)
    return function(*args)


def _submit_inline(
    loop: ProcessLoop,
    original: object,
    pool: object,
    function: Callable[..., object],
    /,
    *args: object,
    **kwargs: object,
) -> Future[object]:
    """Django uses a thread pool for each request. A process's own code is told to do without one."""
    if not loop.turn_context:
        loop.refuse("started a thread", "use asyncio.create_task")
    future = Future[object]()
    try:
        future.set_result(function(*args, **kwargs))
    except Exception as error:
        future.set_exception(error)
    return future


def _log_inline(loop: ProcessLoop, original: object, listener: QueueListener) -> None:
    """Handle each log record when it is queued, instead of in a thread."""
    listener.queue.put_nowait = listener.handle  # type: ignore[method-assign]
    listener.stop = lambda: None  # type: ignore[method-assign]


BLOCKING_CLIENT = "used a blocking client, which needs a real socket"
LIBRARIES["httpx"] = Library(
    [
        ("httpx:AsyncHTTPTransport", "handle_async_request", _send_request),
        ("httpx:HTTPTransport", "handle_request", Refusal(BLOCKING_CLIENT, "use httpx.AsyncClient")),
        ("httpx._transports.default", "create_ssl_context", lambda *args, **kwargs: None),  # it reads all certificates
    ],
    failures=("TimeoutException", "NetworkError", "RemoteProtocolError", "HTTPStatusError"),
)
LIBRARIES["starlette.requests"] = Library([], failures=("ClientDisconnect",))
LIBRARIES["anyio"] = Library([("anyio.to_thread", "run_sync", _run_inline)])
LIBRARIES["concurrent.futures"] = Library([("concurrent.futures:ThreadPoolExecutor", "submit", _submit_inline)])
LIBRARIES["logging.handlers"] = Library([("logging.handlers:QueueListener", "start", _log_inline)])

# These connect in compiled code, where the refusal of sockets cannot see it.
_SQL_DRIVER = Refusal("used an SQL driver, which dsim does not simulate", USE_OWN_CLIENTS)
LIBRARIES["psycopg"] = Library(
    # `psycopg.connect` is bound at the import, so only the function that it calls first can be replaced.
    [(f"psycopg:{kind}Connection", "connect _get_connection_params", _SQL_DRIVER) for kind in ("", "Async")]
)
LIBRARIES["aiosqlite"] = Library([("aiosqlite:Connection", "__init__", _SQL_DRIVER)])
LIBRARIES["psycopg2"] = Library([("psycopg2", "_connect", _SQL_DRIVER)])
LIBRARIES["MySQLdb"] = Library([("MySQLdb.connections:Connection", "__init__", _SQL_DRIVER)])
