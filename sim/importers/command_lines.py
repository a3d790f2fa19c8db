"""Infer a server's language, worker processes and threads from its command line, variables and image.

Manifests and the resource attributes of traces share this parser. Commands and variables may hold secrets, so only
numbers and the names of known options leave it.

Sources: gunicorn 26.1 (`gunicorn/config.py`), uvicorn 0.58 (`uvicorn/config.py`), Puma 6 (`lib/puma/configuration.rb`),
pm2 at commit 0a5522e8 (`lib/binaries/Runtime4Docker.js`), uWSGI at commit 6cbb2177 (`core/uwsgi.c`, `core/init.c`),
Hypercorn 0.18 (`hypercorn/config.py`), Spring Boot's configuration metadata (`server.tomcat.threads.max`).
`PHP_FPM_MAX_CHILDREN` is a convention of container images, not of PHP.
"""

import re
import shlex
from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from itertools import pairwise
from typing import NamedTuple

from sim.importers.gunicorn_file import parse_gunicorn_file
from sim.importers.known import Basis, Fact, ServerRuntime
from sim.importers.products import PRODUCTS

_BARE_IMAGE = re.compile(rf"(^|/)({PRODUCTS['languages']['bare_images']})([:@]|$)")
_PROGRAMS, _IMAGES, _VARIABLES = (PRODUCTS["languages"][key] for key in ("commands", "images", "variables"))
_QUOTED = r"""(?<=[ =])(?:"[^"]*"|'[^']*')"""
_SERVER_STEP = re.compile(rf"(?<![^\s/\"'])(?:gunicorn|uwsgi|puma|uvicorn|hypercorn)(?:\s(?:{_QUOTED}|[^&;|])*|$)")
_WORKER_CLASS = re.compile(r"(?<!\S)(?:-k|--worker-class)[ =]*\S+")
GUNICORN_FILE = "gunicorn.conf.py"
_ASYNC_PYTHON = re.compile(
    r"(?:-k|--worker-class)[ =]*\S*(?:gevent|eventlet|uvicorn|tornado|aiohttp|asgi|sanic|meinheld)"
    r"|--(?:gevent|asyncio)\b|(?:-P|--pool)[ =]*(?:gevent|eventlet)|-m aiohttp|\bfastapi (?:run|dev)\b"
    r"|(?<![\w.-])(?:uvicorn|hypercorn|daphne)(?![\w.:-])|\buvicorn/__main__",
    re.IGNORECASE,
)
_CONFIG_FILE = re.compile(r"(?<!\S)(-c|--config)[ =]\S*(\.py|\.conf|\.cfg|python:)")
_PACKAGE_SCRIPT = re.compile(r"(?:^|[ /])(npm|yarn|pnpm) +(run +)?(start|serve)\b")
_PUMA_THREADS = ("RAILS_MAX_THREADS", "PUMA_MAX_THREADS")
_THREAD_VARIABLES = {
    "ruby": _PUMA_THREADS,
    "java": ("SERVER_TOMCAT_THREADS_MAX", "SERVER_TOMCAT_MAX_THREADS", *_PUMA_THREADS),
}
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
    base_image: str = ""
    """The image that a Dockerfile builds on."""
    settings_files: dict[str, tuple[str, str]] = field(default_factory=dict)
    """The text and location of the server's own configuration files, by their usual names: `gunicorn.conf.py`."""
    limits: dict[str, Fact] = field(default_factory=dict, kw_only=True)
    """The limits on workers and connections in its configuration, by `sets` of the table in `products.toml`."""
    builder_images: tuple[str, ...] = field(default=(), kw_only=True)
    """The base images of the stages from which a Dockerfile copies files; empty if it runs none of them."""

    @property
    def image_short_name(self) -> str:
        """Return the image's short name: `nginx` for `library/nginx:1.27-alpine`, `mssql` for `mssql/server`."""
        return short_image_name(self.image)

    def runs_program(self, programs: str) -> bool:
        """Return whether a word of the command, without its folder, matches the regular expression."""
        command = re.sub(r"(?<!\S)--(?:name|role|type|mode|user)[ =]\S+", "", self.command)  # As in `--role node`.
        return bool(re.search(rf"(?:^|[\s/\"'])(?:{programs})(?=$|[\s\"';])", command))

    def integer_variable(self, *names: str) -> Fact | None:
        """Return the first of these variables that is a positive integer."""
        for name in names:
            value, where = self.variables.get(name, (None, ""))
            if value and re.fullmatch(r"0*[1-9][0-9]{0,5}", value.strip()):
                return Fact(int(value), f"{where} {name}")
        return None

    def integer_option(self, *names: str) -> Fact | None:
        """Return the last of these options that is a positive integer; of a range such as `5:16`, its upper end."""
        more = self.variables.get("GUNICORN_CMD_ARGS", Variable("", ""))
        if self.runs_program("uvicorn|hypercorn|uwsgi|celery|dramatiq") and not self.runs_program("gunicorn"):
            more = Variable("", "")
        for text, where in ((self.command, self.where), (more.value or "", more.where)):
            if found := re.findall(
                rf"(?<!\S)({'|'.join(names)})[ =]*[\"']?(?:[\w${{}}?]+:)?([1-9][0-9]{{0,5}})\b", text
            ):
                return Fact(int(found[-1][1]), f"{where} {found[-1][0]}")
        return None


def short_image_name(image: str) -> str:
    """Return an image's name without its registry, folder and tag."""
    return re.sub(r":[^/]*$", "", image.partition("@")[0]).removesuffix("/server").rpartition("/")[2].lower()


def join_arguments(words: Iterable[str]) -> str:
    """Join a list of arguments. The value of a long option is quoted if a shell would split the command at it."""
    return " ".join(
        shlex.quote(word)
        if re.search("[;&|]", word) and re.match(r"--\w[\w-]*(=|$)", word if word[:2] == "--" else before)
        else word
        for before, word in pairwise(["", *words])
    )


def one_line_command(text: str) -> str:
    """Join the lines of a command. In a shell script, a line break ends a step, and comments are dropped."""
    lines = [line.strip() for line in text.replace("\\\n", " ").splitlines()]
    if re.search(r"sh +-\w*c\b", text):
        lines = [line if line.startswith("-") else f"; {line}" for line in lines if line and not line.startswith("#")]
    return " ".join(" ".join(lines).removeprefix("; ").split())


def expand_shell_variables(line: CommandLine) -> None:
    """Replace `${WORKERS:-4}` in the command, as the container's shell will. A hidden value overrides a number."""

    def expanded(found: re.Match[str]) -> str:
        value, default = line.variables.get(found[1] or found[2], Variable("", "")).value, found[3] or found[0]
        return found[0] if value is None and default.isdigit() else (value or default)[:500]

    line.command = re.sub(r"\$(\w+)|\$\{(\w+)(?::?[-=]([^{}]{0,200}))?\}", expanded, line.command)


def infer_server(line: CommandLine) -> ServerRuntime:
    """Infer the language, processes and threads of a server. Defaults count as guesses, because a configuration file
    may override them."""
    language, line = _infer_language(line), _server_step(line)
    if language == "nodejs":
        instances = line.integer_option("-i", "--instances") if line.runs_program("pm2|pm2-runtime") else None
        return ServerRuntime(language, instances, None, is_event_loop=True)
    processes, threads = configured_workers(line)
    arguments = f"{line.command} {line.variables.get('GUNICORN_CMD_ARGS', Variable('', '')).value}"
    in_file = _gunicorn_settings(line)
    if "worker_class" in in_file and not re.search(r"(?<!\S)(-k|--worker-class)", arguments):
        arguments += f" -k {in_file['worker_class'].value}"
    # The last one counts, and the command overrides GUNICORN_CMD_ARGS.
    if classes := _WORKER_CLASS.findall(line.command) or _WORKER_CLASS.findall(arguments):
        arguments = f"{_WORKER_CLASS.sub('', arguments)} {classes[-1]}"
    is_event_loop = language == "python" and bool(_ASYNC_PYTHON.search(arguments))
    if line.runs_program("gunicorn") and (GUNICORN_FILE in line.settings_files or not _CONFIG_FILE.search(arguments)):
        if "workers" not in in_file:
            processes = processes or Fact(1, f"{line.where} gunicorn has one worker by default", Basis.GUESSED)
        if "threads" not in in_file:
            threads = threads or Fact(1, f"{line.where} gunicorn has one thread by default", Basis.GUESSED)
    elif line.runs_program("uvicorn"):
        processes = processes or Fact(1, f"{line.where} uvicorn has one worker by default", Basis.GUESSED)
    elif line.runs_program("hypercorn") and not re.search(r"(?<!\S)(-c|--config)\b", line.command):
        processes = processes or Fact(1, f"{line.where} Hypercorn has one worker by default", Basis.GUESSED)
    elif line.runs_program("uwsgi") and not _may_load_uwsgi_file(line.command):
        processes = processes or Fact(1, f"{line.where} uWSGI has one process by default", Basis.GUESSED)
        threads = threads or Fact(1, f"{line.where} uWSGI has one thread by default", Basis.GUESSED)
    elif _runs_puma(line) and (processes or language == "ruby"):
        processes = processes or (
            None
            if "puma.rb" in line.command or has_puma_worker_per_cpu(line)
            else Fact(1, f"{line.where} Puma has one process by default", Basis.GUESSED)
        )
        default = 5 if language == "ruby" else 16
        threads = threads or Fact(default, f"{line.where} Puma has {default} threads by default", Basis.GUESSED)
    elif language == "php" and processes:
        threads = Fact(1, f"{processes.why}: a PHP process serves one request at a time")
    return ServerRuntime(language, processes, None if is_event_loop else threads, is_event_loop)


def configured_workers(line: CommandLine) -> tuple[Fact | None, Fact | None]:
    """Return the number of worker processes and the threads of each, where an option or a variable sets them."""
    line = _server_step(line)
    if line.runs_program("unicorn(_rails)?|pitchfork"):  # They ignore RAILS_MAX_THREADS.
        processes = line.integer_variable("WEB_CONCURRENCY")
        return processes, processes and Fact(1, f"{line.where} each process serves one request at a time")
    if "puma.rb" in line.settings_files:
        return _puma_workers(line)
    if line.runs_program("passenger|thin|falcon"):  # Their limits are not read, and Puma's variables do not apply.
        return None, None
    threads = line.integer_option("--threads", *_TOMCAT_THREADS) or line.integer_variable(
        *_THREAD_VARIABLES.get(_infer_language(line), ())
    )
    processes = line.integer_variable("PHP_FPM_MAX_CHILDREN") or line.limits.get("processes")
    if "threads" in line.limits and _infer_language(line) == "php":  # Apache forks a process for each worker
        processes = processes or line.limits["threads"]
    else:
        threads = threads or line.limits.get("threads")
    has_workers = re.search(r"\b(gunicorn|uwsgi|puma|uvicorn|hypercorn|fastapi|rails)\b", line.command)
    if has_workers or line.variables.keys() & {"GUNICORN_CMD_ARGS", "RAILS_MAX_THREADS"}:
        threads = (line.integer_option("-t") if "puma" in line.command else None) or threads
        short_option = "-p" if "uwsgi" in line.command else "-w"
        processes = line.integer_option("--workers", "--processes", short_option) or _workers_variable(line)
        if line.runs_program("uvicorn") and not line.runs_program("gunicorn") and "--reload" in line.command.split():
            processes = Fact(1, f"{line.where} uvicorn has one worker with --reload")
        if line.runs_program("uwsgi"):
            threads = threads or line.integer_variable("UWSGI_THREADS") or line.limits.get("uwsgi_threads")
    if in_file := _gunicorn_settings(line):  # The file overrides WEB_CONCURRENCY, and options override the file.
        counts = CommandLine("", "", "", in_file)
        processes = (
            line.integer_option("--workers", "-w") or counts.integer_variable("workers")
            if "workers" in in_file
            else processes
        )
        return processes, line.integer_option("--threads") or counts.integer_variable("threads")
    if re.search(r"\b(celery|sidekiq)\b", line.command):
        concurrency = line.integer_option("--concurrency", "-c")
        is_prefork = "celery" in line.command and not re.search(r"(-P|--pool)[ =]*(?!prefork)\w", line.command)
        return (concurrency, None) if is_prefork else (None, concurrency)
    if line.runs_program("gunicorn|uvicorn|hypercorn|uwsgi") and not _CONFIG_FILE.search(line.command):
        return processes, threads  # Only start scripts and configuration files read the variables below.
    threads = threads or line.integer_variable("GUNICORN_THREADS", "MAX_THREADS", "WORKER_THREADS", "THREADS")
    return processes or line.integer_variable("GUNICORN_WORKERS"), threads


def _server_step(line: CommandLine) -> CommandLine:
    """Keep only the step of a command that starts a server: the `-w` of `nc -w 5 db && gunicorn` is not gunicorn's."""
    steps = _SERVER_STEP.findall(re.sub(r"\binstall [^&;|]*", "", line.command))
    return replace(line, command=steps[0]) if len(steps) == 1 else line


def _may_load_uwsgi_file(command: str) -> bool:
    others = re.sub(r"--(http|socket|http-socket|module|chdir)[ =]\S+", "", command)
    return bool(re.search(r"\b(ini|xml|ya?ml|json|emperor)\b|\$", others))


def _runs_puma(line: CommandLine) -> bool:
    return line.runs_program("puma|rails s|rails server")


def _puma_workers(line: CommandLine) -> tuple[Fact | None, Fact | None]:
    """Return Puma's processes and threads. Options override its file, and the file overrides its own variables."""
    return (
        line.integer_option("--workers", "-w")
        or _puma_setting(line, "workers")
        or line.integer_variable("WEB_CONCURRENCY"),
        line.integer_option("--threads", "-t")
        or _puma_setting(line, "threads")
        or line.integer_variable("PUMA_MAX_THREADS", "MAX_THREADS"),
    )


def _puma_setting(line: CommandLine, name: str) -> Fact | None:
    """Read the last argument of `workers` or `threads`: a number, a variable with its default, or a name for either."""
    text, where = line.settings_files["puma.rb"]
    text = re.sub(r"#.*| if .*", "", text)
    value = "".join(re.findall(rf"(?m)^[ \t]*{name}[ (]+(?!=)(.*)", text)[-1:]).strip()
    if local := re.search(r"(?:^|[ ,])([a-z_]+)\)?$", value):
        value = "".join(re.findall(rf"(?m)^[ \t]*{local[1]} *=(.*)", text)[-1:])
    numbers = [] if re.search(r"[*/+]", value) else re.findall(r"\b[0-9]{1,5}\b", value)
    default = Fact(max(int(numbers[-1]), 1), f"{where} {name}") if numbers else None
    return line.integer_variable(*re.findall(r"[\"']([A-Z_]+)[\"']", value)[-1:]) or default


def has_puma_worker_per_cpu(line: CommandLine) -> bool:
    """Return whether Puma's file counts the CPUs for its workers. Development skips a production block."""
    text = re.sub("#.*", "", line.settings_files.get("puma.rb", ("", ""))[0])
    is_skipped = "production" in text and line.variables.get("RAILS_ENV", Variable("", "")).value == "development"
    counts_cpus = re.search("processor_count|nprocessors", text) and re.search(r"(?m)^[ \t]*workers\b", text)
    return bool(counts_cpus) and not is_skipped and not _puma_workers(line)[0]


def _workers_variable(line: CommandLine) -> Fact | None:
    """Return the number of processes from a variable that this server reads."""
    if line.runs_program("uwsgi"):
        return line.integer_variable("UWSGI_PROCESSES", "UWSGI_WORKERS") or line.limits.get("uwsgi_processes")
    if line.runs_program("uvicorn"):
        return line.integer_variable("UVICORN_WORKERS", "WEB_CONCURRENCY")
    return None if line.runs_program("hypercorn") else line.integer_variable("WEB_CONCURRENCY")


def has_unread_worker_count(line: CommandLine) -> bool:
    """Return whether gunicorn's file computes the number of workers in a way that cannot be evaluated."""
    return "workers" in _gunicorn_settings(line) and configured_workers(line)[0] is None


def _gunicorn_settings(line: CommandLine) -> dict[str, Variable]:
    """Return the worker settings in gunicorn's configuration file. A value that cannot be evaluated is None."""
    if GUNICORN_FILE not in line.settings_files or not line.runs_program("gunicorn"):
        return {}
    text, where = line.settings_files[GUNICORN_FILE]
    settings = parse_gunicorn_file(text, {name: variable.value for name, variable in line.variables.items()})
    is_whole_file = not re.search(r":[0-9]+$", where)
    return {
        name: Variable(value, f"{where}:{at}" if is_whole_file else where) for name, (value, at) in settings.items()
    }


def _infer_language(line: CommandLine) -> str:
    """Infer the language from the command, else the image, else a variable. Return "" if none identifies it."""
    products = (line.image_short_name, short_image_name(line.base_image))
    by_image = next((name for name, images in _IMAGES.items() for one in products if re.fullmatch(images, one)), "")
    by_command = next((language for language, programs in _PROGRAMS.items() if line.runs_program(programs)), "")
    if "jruby" in products:
        return str(by_image)
    by_script = "nodejs" if _PACKAGE_SCRIPT.search(line.command) else ""
    # A shared env_file may set ES_JAVA_OPTS for another service, so only the image's own prefix is removed.
    prefix = line.image_short_name.upper().replace("-", "_") + "_"
    names = "\n".join([*line.variables, *(name.removeprefix(prefix) for name in line.variables)])
    by_variable = next((language for name, language in _VARIABLES.items() if re.search(f"(?m)^{name}$", names)), "")
    by_limit = "php" if "processes" in line.limits else ""
    return str(by_command or by_image or by_script or by_variable or by_limit or ("go" if _is_go_build(line) else ""))


def _is_go_build(line: CommandLine) -> bool:
    """Return whether a Dockerfile copies a Go build into an image that has no server of its own. Stages on Node.js are
    taken to build static assets."""
    builders = {short_image_name(image) for image in line.builder_images if not _BARE_IMAGE.search(image)}
    return builders - {"node"} == {"golang"} and bool(_BARE_IMAGE.search(line.base_image))
