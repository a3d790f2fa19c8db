"""`sim.AsgiProcess`: host an unmodified ASGI application, such as one of FastAPI or Starlette."""

import asyncio
import importlib
import inspect
from collections.abc import Awaitable, Callable, Collection, Mapping
from http import HTTPStatus
from operator import attrgetter
from pathlib import Path
from types import FunctionType
from typing import TYPE_CHECKING, Any, ClassVar
from weakref import WeakKeyDictionary

from sim.core.errors import DsimError
from sim.core.user_code import Extension
from sim.core.user_files import package_of
from sim.engine.processes.event_loop import ACTIVITY, is_call_failure
from sim.engine.processes.http.connection import HttpConnection
from sim.engine.processes.http.content import BrokenResponse, HttpRequest, HttpResponse
from sim.engine.processes.messages import CallError
from sim.systems.python.asgi_exchange import Event, Exchange
from sim.systems.python.hosting.application import HostedApplication
from sim.systems.python.hosting.environment import PROCESS_LOCK
from sim.systems.python.hosting.instance import InstanceState
from sim.systems.python.process import Process

if TYPE_CHECKING:
    import httpx

Application = Callable[[Event, Callable[[], Awaitable[Event]], Callable[[Event], Awaitable[None]]], Awaitable[None]]
RESTART_DELAY_S = 1.0
"""The assumed time after which a supervisor starts a server again whose startup has failed."""
_PREPARED = WeakKeyDictionary[type, HostedApplication]()
"""The application of each class, as it was before the latest run or search."""


def _is_factory(target: object) -> bool:
    """Return whether something is a function that needs no arguments. An application takes three."""
    if not callable(target):
        return False
    parameters = inspect.signature(target).parameters.values()
    return all(one.default is not one.empty or one.kind is one.VAR_KEYWORD for one in parameters)


class AsgiProcess(Process, Extension):
    """A process that serves an ASGI application, as one worker of Uvicorn does. It needs the extra `asgi`.

    Other processes reach it with httpx, at `http://SERVICE`. For traffic and workloads, add endpoints that call
    `request`.
    """

    app: ClassVar[str] = ""
    """The application or its factory, as `module:attribute`. Each instance imports it anew, and again after a crash."""
    app_dir: ClassVar[str | Path] = "."
    """The folder with that module, relative to the file that defines the class, or to the working directory."""
    environment: ClassVar[Mapping[str, str]] = {}
    """Environment variables that the application sees."""
    shared_modules: ClassVar[Collection[str]] = ()
    """Top-level modules that are imported once for all instances, such as a large library without any state."""

    def create_app(self) -> Application:
        """Return the application. Override this instead of setting `app` if its factory needs arguments."""
        module, _, attribute = self.app.partition(":")
        target = attrgetter(attribute)(importlib.import_module(module))
        application: Application = target() if _is_factory(target) else target
        return application

    def request(self, method: str, url: str, **options: Any) -> "Awaitable[httpx.Response]":
        """Send a request to this instance's application. `options` are those of `httpx.Request`, such as `json`.

        Raises: CallError if the status is 500 or higher, or if the response breaks off.
        """
        return self._request(method, url, options)

    async def _request(self, method: str, url: str, options: Mapping[str, Any]) -> httpx.Response:
        import httpx

        request = httpx.Request(method, httpx.URL(f"http://{self.name}").join(url), **options)
        response = (await self.http(await HttpRequest.read(request))).for_httpx(request)
        await response.aread()
        return response

    async def http(self, request: HttpRequest) -> HttpResponse:
        """The endpoint that httpx calls. It returns with the response; background tasks go on."""
        message = ACTIVITY.get(self._life.background).message
        connection: HttpConnection | None = message.connection if message else None
        if not await asyncio.shield(self._startup):
            raise CallError("the application has failed to start", is_definite=True)
        if self._is_shutting_down:
            raise CallError("the application is shutting down", is_definite=True)
        exchange = Exchange(self._life, request, connection)
        scope = exchange.scope(self.sender or "client") | {"state": dict(self._state)}
        handler = self._life.loop.create_task(self._serve(scope, exchange))
        self._handlers.add(handler)
        handler.add_done_callback(self._handlers.discard)
        try:
            response = await exchange.response()
        except asyncio.CancelledError:
            exchange.disconnect()
            raise
        is_broken = isinstance(response, BrokenResponse)
        if is_broken or response.status >= HTTPStatus.INTERNAL_SERVER_ERROR:
            error = CallError(response)
            reason = "an incomplete response" if is_broken else f"HTTP {response.status:d}"
            error._original = exchange.error or CallError(reason)
            raise error
        return response

    async def _serve(self, scope: Event, exchange: Exchange) -> None:
        try:
            await self._application(scope, exchange.receive, exchange.send)
        except Exception as error:
            exchange.error = error
            if not is_call_failure(error):
                self._life.loop.fail(error)
        finally:
            exchange.on_application_end()

    # Startup and shutdown

    @classmethod
    def _folder(cls) -> Path:
        owner = next(base for base in cls.__mro__ if {"app", "app_dir"} & vars(base).keys())
        file = Path(getattr(owner, "_site", cls._site)[0].co_filename)
        folder = file.parent if file.is_file() else Path.cwd()
        return (folder / cls.app_dir).resolve()

    @classmethod
    def _prepare_hosted_code(cls) -> list[FunctionType]:
        try:
            importlib.import_module("httpx")
        except ImportError:
            raise DsimError(f"{cls.__name__} needs httpx; install dsim with the extra `asgi`") from None
        has_factory = cls.create_app is not AsgiProcess.create_app
        if not isinstance(cls.app, str) or not (has_factory or all(cls.app.partition(":"))):
            allowed = 'a text such as "shop.main:app", unless the class defines create_app'
            raise DsimError(f"{cls.__name__}.app: got {cls.app!r:.40}; must be {allowed}")
        shared = cls.shared_modules
        if not (isinstance(shared, list | tuple | set | frozenset) and all(isinstance(name, str) for name in shared)):
            raise DsimError(f'{cls.__name__}.shared_modules: got {shared!r:.40}; must be a list such as ["babel"]')
        with PROCESS_LOCK:
            _PREPARED[cls] = HostedApplication(cls, cls._folder(), cls.app.partition(":")[0], cls.environment, shared)
        return _PREPARED[cls].bodies

    @classmethod
    def _hosted_packages(cls) -> set[str]:
        cls._prepare_hosted_code()
        return {"httpx", *map(package_of, _PREPARED[cls].imports.foreign)}

    def _isolate(self) -> InstanceState:
        """Give this life its own modules and environment, from now on."""
        if type(self) not in _PREPARED:
            self._prepare_hosted_code()
        leaked = {name: value for one in list(_PREPARED.values()) for name, value in one.leaked_variables().items()}
        state = InstanceState(_PREPARED[type(self)], {**leaked, **self.environment}, self._life.network.reports)
        self._life.loop.enter_at_each_turn(state.installed)
        return state

    def _start_hosted_code(self) -> None:
        self._startup: asyncio.Future[bool] = self._life.loop.create_future()
        self._handlers: set[asyncio.Task[None]] = set()
        """The calls of the application that have not returned. Background tasks run inside them."""
        self._is_shutting_down, self._lifespan_ended = False, asyncio.Event()
        self._life.network.cluster.stops.set_shutdown(self.name, self._begin_shutdown)
        self._state: dict[str, object] = {}
        self._lifespan_events = asyncio.Queue[Event]()
        self._instance_state = self._isolate()
        self._life.spawn(self._start_until_running)

    async def _start_until_running(self) -> None:
        with self._instance_state.creating_application():
            self._application = self.create_app()
        while not await self._run_lifespan():
            self._startup.set_result(False)
            await asyncio.sleep(RESTART_DELAY_S)
            self._startup = self._life.loop.create_future()
        if not self._startup.done():
            self._startup.set_result(True)
        self._lifespan_ended.set()

    async def _run_lifespan(self) -> bool:
        """Run the application's lifespan to its end. Return False if a failed call has prevented its startup."""
        events, failures = self._lifespan_events, list[str]()

        async def send(event: Event) -> None:
            if event["type"] == "lifespan.startup.complete":
                self._startup.set_result(True)
            elif event["type"] == "lifespan.shutdown.complete":
                self._lifespan_ended.set()
            elif event["type"].endswith(".failed"):
                failures.append(event.get("message", ""))

        events.put_nowait({"type": "lifespan.startup"})
        scope = {"type": "lifespan", "asgi": {"version": "3.0"}, "state": self._state}
        try:
            await self._application(scope, events.get, send)
        except Exception as error:
            if is_call_failure(error):
                return self._startup.done()
            if events.empty():  # otherwise the application knows no lifespan
                raise
        if failures:
            raise DsimError(f"the lifespan of the application has failed: {failures[0]}")
        return True

    def _begin_shutdown(self) -> Callable[[], bool]:
        """Start the shutdown after the last request, and return a function that says whether it is over."""
        self._is_shutting_down = True
        shutdown: asyncio.Task[None] = self._life.spawn(self._shut_down)
        self._life.network.commands.soon(self._life.network.scheduler.run)
        return shutdown.done

    async def _shut_down(self) -> None:
        """Wait for background tasks, and then end the lifespan, as `Server.shutdown` of Uvicorn 0.58 does."""
        if not await asyncio.shield(self._startup):
            return
        if self._handlers:
            await asyncio.wait(self._handlers)
        self._lifespan_events.put_nowait({"type": "lifespan.shutdown"})
        await self._lifespan_ended.wait()
