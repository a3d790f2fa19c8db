"""Describe the process that wrote a span, from its resource attributes.

Sources: OpenTelemetry's semantic conventions 1.38 for resources (process, container, host, k8s, telemetry.sdk);
jaeger-client-go 2.30 (`JaegerClientVersion`, as in `Go-2.30.0`).
"""

import re
from collections.abc import Mapping
from dataclasses import replace
from typing import Any, NamedTuple

from sim.importers.command_lines import CommandLine, infer_server
from sim.importers.known import ServerRuntime

CONTAINER = ("k8s.pod.uid", "k8s.pod.name", "container.id")
HOST = ("k8s.node.name", "host.id", "host.name", "hostname")
COMMAND = ("process.command_line", "process.command_args")
SCOPE = ("otel.scope.name", "otel.library.name")
"""Tags in which Jaeger and Zipkin keep the name of the instrumentation scope."""
ASYNC_SCOPES = frozenset(
    f"opentelemetry.instrumentation.{name}" for name in ("asgi", "fastapi", "starlette", "aiohttp_server", "tornado")
)
"""Instrumentation scopes of Python servers that run an event loop."""
_LANGUAGES = {
    "java": r"jruby|truffleruby|java|.*jdk",
    "python": r"c?python|pypy",
    "ruby": r"ruby",
    "nodejs": r"node",
    "php": r"php|fpm-fcgi",
    "go": r"go\b|gc\b",
    "dotnet": r"dotnet|\.net|csharp",
}


class TracedProcess(NamedTuple):
    """One operating-system process. Texts are empty, and `pid` is 0, where the traces do not say."""

    language: str = ""
    """As `telemetry.sdk.language` names it, except that Ruby on the JVM counts as `java`."""
    container: str = ""
    """The pod, or else the container."""
    host: str = ""
    """The node or machine. Inside a container, `host.name` is usually the container's own name."""
    pid: int = 0
    server: ServerRuntime = ServerRuntime()
    """The runtime according to its command line, with the language and the event loop of this process."""
    is_event_loop: bool = False

    def with_event_loop(self) -> TracedProcess:
        """Return the same process, known to run an event loop."""
        return self._replace(is_event_loop=True, server=replace(self.server, is_event_loop=True))


def process_of(resource: Mapping[str, Any]) -> TracedProcess:
    """Return the process that these resource attributes describe. The command is not kept: it may hold secrets."""
    key = next((key for key in COMMAND if resource.get(key)), "")
    server = infer_server(CommandLine("", _command_line(resource[key]), key)) if key else ServerRuntime()
    language = _sdk_language(resource) or server.language
    is_event_loop = server.is_event_loop or language == "nodejs"
    pid = str(resource.get("process.pid") or "")
    return TracedProcess(
        language,
        _first_attribute(resource, CONTAINER),
        _first_attribute(resource, HOST),
        int(pid) if re.fullmatch("[0-9]{1,10}", pid) else 0,
        replace(server, language=language, is_event_loop=is_event_loop),
        is_event_loop,
    )


def _first_attribute(resource: Mapping[str, Any], keys: tuple[str, ...]) -> str:
    return next((str(resource[key]) for key in keys if resource.get(key)), "")


def _command_line(value: Any) -> str:
    """Return a command as one text. Jaeger and Zipkin write a list of arguments as a JSON text."""
    text = " ".join(map(str, value)) if isinstance(value, list) else str(value)
    return " ".join(re.sub(r"[\[\]\",]", " ", text[:20_000]).split())


def _sdk_language(resource: Mapping[str, Any]) -> str:
    declared = str(resource.get("telemetry.sdk.language") or "").lower()
    runtime = str(resource.get("process.runtime.name") or "").lower()
    client = str(resource.get("jaeger.version") or "").lower()
    for text in (runtime if declared in ("", "ruby") else "", declared, client):
        if found := next((language for language, names in _LANGUAGES.items() if re.match(names, text)), ""):
            return found
    return declared
