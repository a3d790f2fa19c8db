"""Infer a server's language, worker processes and threads from its command line, variables and image.

Manifests and the resource attributes of traces share this parser. Commands and variables may hold secrets, so only
numbers and the names of known options leave it.

Sources: gunicorn 27 (`gunicorn/config.py`), uvicorn 0.58 (`uvicorn/config.py`), Puma 6 (`lib/puma/configuration.rb`),
pm2 at commit 0a5522e8 (`lib/binaries/Runtime4Docker.js`), uWSGI's table of options, Spring Boot's configuration
metadata (`server.tomcat.threads.max`). `PHP_FPM_MAX_CHILDREN` is a convention of container images, not of PHP.
"""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from typing import NamedTuple

from sim.importers.known import Basis, Fact, ServerRuntime

_PROGRAMS = {
    "python": r"python[0-9.]*|pypy3?|gunicorn|uvicorn|uwsgi|hypercorn|daphne|celery|flask|fastapi|manage\.py",
    "java": r"java|jruby|catalina\.sh",
    "ruby": r"ruby[0-9.]*|puma|unicorn|rails|rackup|sidekiq|bundle",
    "nodejs": r"node|nodejs|pm2|pm2-runtime|nodemon|ts-node",
    "php": r"php[0-9.]*|php-fpm[0-9.]*",
    "dotnet": r"dotnet",
}
_IMAGES = {
    "python": r"python|pypy|.*(gunicorn|uvicorn|uwsgi).*",
    "java": r"openjdk|eclipse-temurin|amazoncorretto|tomcat|jetty|jruby",
    "ruby": r"ruby",
    "nodejs": r"node|pm2",
    "php": r"php|php-fpm|wordpress",
    "dotnet": r"aspnet",
    "go": r"golang",
}
_VARIABLES = {
    "GUNICORN_CMD_ARGS": "python",
    "DJANGO_SETTINGS_MODULE": "python",
    "RAILS_MAX_THREADS": "ruby",
    "PUMA_MAX_THREADS": "ruby",
    "PHP_FPM_MAX_CHILDREN": "php",
    "SERVER_TOMCAT_THREADS_MAX": "java",
    "SERVER_TOMCAT_MAX_THREADS": "java",
    "GOMAXPROCS": "go",
}
_ASYNC_PYTHON = re.compile(r"gevent|eventlet|uvicorn|tornado|aiohttp|hypercorn|daphne|\bfastapi run\b", re.IGNORECASE)
_CONFIG_FILE = re.compile(r"(?<!\S)(-c|--config)[ =]\S*(\.py|python:)")
_PACKAGE_SCRIPT = re.compile(r"(?:^|[ /])(npm|yarn|pnpm) +(run +)?(start|serve)\b")
_TOMCAT_THREADS = tuple(
    rf"{prefix}server\.tomcat\.{key}" for prefix in ("--", "-D") for key in (r"threads\.max", "max-threads")
)


class Variable(NamedTuple):
    """An environment variable and its location in the input. `value` may be a secret, and is None if the file does not
    give it."""

    value: str | None
    where: str


@dataclass
class CommandLine:
    """The command that starts a server. `command` is the entry point with its arguments; `where` is its location in the
    input."""

    image: str
    command: str
    where: str
    variables: dict[str, Variable] = field(default_factory=dict)

    @property
    def product(self) -> str:
        """Return the image's short name: `nginx` for `library/nginx:1.27-alpine`, `mssql` for `mssql/server`."""
        return re.sub(r":[^/]*$", "", self.image.partition("@")[0]).removesuffix("/server").rpartition("/")[2].lower()

    def runs(self, programs: str) -> bool:
        """Return whether a word of the command, without its folder, matches the regular expression."""
        command = re.sub(r"(?<!\S)--(?:name|role|type|mode|user)[ =]\S+", "", self.command)  # As in `--role node`.
        return bool(re.search(rf"(?:^|[\s/\"'])(?:{programs})(?=$|[\s\"';])", command))

    def number(self, *names: str) -> Fact | None:
        """Return the first of these variables that is a positive integer."""
        for name in names:
            value, where = self.variables.get(name, (None, ""))
            if value and re.fullmatch(r"0*[1-9][0-9]{0,5}", value.strip()):
                return Fact(int(value), f"{where} {name}")
        return None

    def option(self, *names: str) -> Fact | None:
        """Return the last of these options that is a positive integer; of a range such as `5:16`, its upper end."""
        more = self.variables.get("GUNICORN_CMD_ARGS", Variable("", ""))
        for text, where in ((self.command, self.where), (more.value or "", more.where)):
            if found := re.findall(rf"(?<!\S)({'|'.join(names)})[ =]*[\"']?(?:[0-9]+:)?([1-9][0-9]{{0,5}})\b", text):
                return Fact(int(found[-1][1]), f"{where} {found[-1][0]}")
        return None


def infer_server(line: CommandLine) -> ServerRuntime:
    """Infer the language, processes and threads of a server. Defaults count as guesses, because a configuration file
    may override them."""
    language = _infer_language(line)
    if language == "nodejs":
        instances = line.option("-i", "--instances") if line.runs("pm2|pm2-runtime") else None
        return ServerRuntime(language, instances, None, is_event_loop=True)
    processes, threads = configured_workers(line)
    arguments = f"{line.command} {line.variables.get('GUNICORN_CMD_ARGS', Variable('', '')).value}"
    is_event_loop = language == "python" and bool(_ASYNC_PYTHON.search(arguments))
    if line.runs("gunicorn") and not _CONFIG_FILE.search(line.command):
        processes = processes or Fact(1, f"{line.where} gunicorn has one worker by default", Basis.GUESSED)
        threads = threads or Fact(1, f"{line.where} gunicorn has one thread by default", Basis.GUESSED)
    elif line.runs("uvicorn"):
        processes = processes or Fact(1, f"{line.where} uvicorn has one worker by default", Basis.GUESSED)
    elif language == "php" and processes:
        threads = Fact(1, f"{processes.why}: a PHP-FPM child serves one request at a time")
    return ServerRuntime(language, processes, None if is_event_loop else threads, is_event_loop)


def configured_workers(line: CommandLine) -> tuple[Fact | None, Fact | None]:
    """Return the number of worker processes and the threads of each, where an option or a variable sets them."""
    threads = line.option("--threads", *_TOMCAT_THREADS) or line.number(
        "SERVER_TOMCAT_THREADS_MAX", "SERVER_TOMCAT_MAX_THREADS", "RAILS_MAX_THREADS", "PUMA_MAX_THREADS"
    )
    processes = line.number("PHP_FPM_MAX_CHILDREN")
    has_workers = re.search(r"\b(gunicorn|uwsgi|puma|unicorn|uvicorn|hypercorn|fastapi|rails)\b", line.command)
    if has_workers or line.variables.keys() & {"GUNICORN_CMD_ARGS", "RAILS_MAX_THREADS"}:
        threads = (line.option("-t") if "puma" in line.command else None) or threads
        short_option = "-p" if "uwsgi" in line.command else "-w"
        processes = line.option("--workers", "--processes", short_option) or line.number("WEB_CONCURRENCY")
    if re.search(r"\b(celery|sidekiq)\b", line.command):
        concurrency = line.option("--concurrency", "-c")
        is_prefork = "celery" in line.command and not re.search(r"(-P|--pool)[ =]*(?!prefork)\w", line.command)
        return (concurrency, None) if is_prefork else (None, concurrency)
    threads = threads or line.number("GUNICORN_THREADS", "MAX_THREADS", "WORKER_THREADS", "THREADS")
    return processes or line.number("GUNICORN_WORKERS"), threads


def _infer_language(line: CommandLine) -> str:
    """Infer the language from the command, else the image, else a variable. Return "" if none identifies it."""
    by_image = next((language for language, images in _IMAGES.items() if re.fullmatch(images, line.product)), "")
    by_command = next((language for language, programs in _PROGRAMS.items() if line.runs(programs)), "")
    if line.product == "jruby":
        return by_image
    by_script = "nodejs" if _PACKAGE_SCRIPT.search(line.command) else ""
    by_variable = next((language for name, language in _VARIABLES.items() if name in line.variables), "")
    return by_command or by_image or by_script or by_variable
