"""Replace a container's start script by the server or the workers that it starts."""

import re
import shlex
from collections.abc import Sequence
from dataclasses import replace
from functools import cache
from itertools import pairwise

from sim.importers.command_lines import CommandLine, Variable, infer_server
from sim.importers.manifests.builds.container_files import ContainerFiles
from sim.importers.manifests.roles.containers import Container
from sim.importers.manifests.roles.source_code import read_small_file
from sim.importers.manifests.roles.workers import infer_background, infer_consumer, runs_server
from sim.importers.manifests.shell.interpreter import SHELL, Script, ShellInterpreter
from sim.importers.manifests.shell.state import StartedProgram, UnsupportedScriptError
from sim.importers.manifests.syntax.documents import file_label
from sim.importers.manifests.syntax.unknown_numbers import (
    ARGUMENTS_VARIABLE,
    COUNT_VARIABLE,
    UNKNOWN,
    UNSET,
    keep_unset_options,
    with_counts,
)
from sim.importers.products import PRODUCTS, product_pattern

_SERVICE = re.compile(
    "|".join(
        [
            *(product_pattern("commands", kind).pattern for kind in ("servers", "schedulers", "dashboards")),
            *(worker["command"] for worker in PRODUCTS["workers"]),
            r"\bpm2(-runtime| start)\b",
        ]
    )
)
_LAUNCHER = re.compile("|".join([*PRODUCTS["languages"]["commands"].values(), *PRODUCTS["commands"]["launchers"]]))
_SUPERVISOR = re.compile(r"\b(supervisord|(honcho|foreman) start)\b")
_NOT_A_START = re.compile(r" (install|--version|--check-config|--print-config|--stop)\b|fpm\S* -t|^\S*python\S* -c ")


def follow_start_script(container: Container, files: ContainerFiles) -> None:
    """Give a container the command that its scripts run.

    If the scripts name a server or worker but their outcome is open, that becomes the container's `unknown_start`.
    """
    scripts = list[Script]()

    @cache
    def load(path: str, needs_shebang: bool) -> Script | None:
        script = _read_script(path, container, files)
        if not script or (needs_shebang and not _is_shell_script(path, script.text)):
            return None
        scripts.append(script)
        return script

    given = {name: UNKNOWN if value is None else value for name, (value, _) in container.variables.items()}
    command = Script(_with_quotes(container.command), container.where)
    try:
        shell = ShellInterpreter(load, _is_service)
        paths = shell.started_programs(command, given, lacks_variables=container.lacks_variables)
    except UnsupportedScriptError:
        paths = []
    if scripts and (line := _common_command([_command_of(programs, container, given) for programs in paths])):
        container.variables, container.start_folder = line.variables, _services(paths[0])[0].folder
        container.unknown_start = line.where if _has_unknown_options(line.command) else ""
        if not container.command.endswith(line.command):  # An entry point's own arguments may name other services.
            container.command, container.where = line.command, line.where
    else:
        container.unknown_start = _open_script(container, [*scripts, command], paths)


def _with_quotes(command: str) -> str:
    """Restore the quotes around the text of `sh -c`, and remove the `;` that `one_line_command` put after `&&`."""
    command = re.sub(r"(&&|\|\||-c|[\"']) ; ", r"\1 ", command)
    return re.sub(r"(\b(?:ba|da|a)?sh -\w*c\w* )([^\"'].*)", lambda found: found[1] + shlex.quote(found[2]), command)


def _has_unknown_options(command: str) -> bool:
    return any(word == UNKNOWN and not re.fullmatch(r"-[\w-]+", before) for before, word in pairwise(command.split()))


def _open_script(container: Container, scripts: list[Script], paths: list[tuple[StartedProgram, ...]]) -> str:
    """Return the location of a script that may decide the concurrency of a container whose command stays, or ""."""
    if _SERVICE.search(container.command):
        evidence, scripts = COUNT_VARIABLE, scripts[:-1]
    elif any(paths) and not any(map(_services, paths)):  # They start some other program.
        evidence = _SUPERVISOR
    else:
        evidence = re.compile(f"{_SERVICE.pattern}|{_SUPERVISOR.pattern}")
    return next((script.where for script in scripts if evidence.search(re.sub("#.*", "", script.text))), "")


def _read_script(path: str, container: Container, files: ContainerFiles) -> Script | None:
    """Return a file from a ConfigMap or from the project."""
    for text, where in container.files:
        if container.file_targets.get(where) == path:
            return Script(text, where)
    file = files.find(path)
    content = read_small_file(file) if file else None
    return Script(content, file_label(file)) if file and content is not None else None


def _is_shell_script(path: str, text: str) -> bool:
    words = text.partition("\n")[0].removeprefix("#!").split()
    return any(map(SHELL.fullmatch, words[:2])) if text.startswith("#!") else path.endswith(".sh")


def _is_service(words: Sequence[str]) -> bool:
    """Return whether a command starts a server or worker, unlike `mkdir /run/uwsgi` or `pip install celery`."""
    program = words[0].rpartition("/")[2]
    command = " ".join([program, *words[1:]])
    is_named = _SERVICE.search(command) if _LAUNCHER.fullmatch(program) else _SERVICE.match(command)
    return bool(is_named) and not _NOT_A_START.search(command)


def _services(programs: Sequence[StartedProgram]) -> list[StartedProgram]:
    """Return the servers and workers. The only program of a script may be an unknown wrapper around one."""
    is_wrapped = len(programs) == 1 and _SERVICE.search(" ".join(programs[0].words))
    return [program for program in programs if is_wrapped or _is_service(program.words)]


def _command_of(programs: Sequence[StartedProgram], container: Container, given: dict[str, str]) -> CommandLine | None:
    """Return the command for one path, if that starts either one server or only workers and schedulers."""
    services = _services(programs)
    if not services:
        return None
    first = services[0]
    commands = (" ".join(re.sub(r"[;&|\"']", " ", " ".join(one.words)).split()) for one in services)
    kept = {name: variable for name, variable in container.variables.items() if not sets_count(name)}
    counts = {
        name: container.variables[name]
        if value == given.get(name)
        else Variable(UNKNOWN if value == UNSET else keep_unset_options(value), first.where)
        for name, value in first.environment.items()
        if sets_count(name)
    }
    line = CommandLine("", keep_unset_options(" & ".join(commands)), first.where, kept | counts)
    if not runs_server(line):
        return line if len(services) == len(programs) else None
    if first.has_hidden_values or _has_unknown_options(line.command):  # The server's default may not apply.
        line.variables.setdefault("WEB_CONCURRENCY", Variable(None, first.where))
    return line if len(services) == 1 else None


def sets_count(variable: str) -> bool:
    return bool(COUNT_VARIABLE.search(variable)) or variable == ARGUMENTS_VARIABLE


def _common_command(alternatives: list[CommandLine | None]) -> CommandLine | None:
    """Return one command for all paths: the numbers in which they differ are unknown, and nothing else may matter."""
    lines = [line for line in alternatives if line]
    if not lines or len(lines) < len(alternatives):
        return None
    names = dict.fromkeys(name for line in lines for name in line.variables if COUNT_VARIABLE.search(name))
    unknown = {
        name: Variable(None, lines[0].where)
        for name in names
        if len({line.variables.get(name, Variable("", "")).value for line in lines}) > 1
    }
    lines = [replace(line, variables=line.variables | unknown) for line in lines]
    pieces = [re.split(rf"([0-9]+|{re.escape(UNKNOWN)})", line.command) for line in lines]
    if all(one[::2] == pieces[0][::2] for one in pieces):
        command = "".join(texts[0] if len(set(texts)) == 1 else UNKNOWN for texts in zip(*pieces, strict=True))
        lines = [replace(line, command=command) for line in lines]
    return lines[0] if all(_effect(line) == _effect(lines[0]) for line in lines) else None


def _effect(line: CommandLine) -> tuple[object, ...]:
    """Return what a command means for the model. Unknown counts get a value that no default has."""
    line = with_counts(replace(line, where=""), 9973)
    files = re.findall(r"\S+\.(?:py|ini|rb|yml|conf|cfg)\b", line.command)
    return infer_server(line), infer_consumer("", line), infer_background("", line), files
