"""Read what a Dockerfile tells about its container: the base image, the command, variables, ports and copied files.

Only FROM, ARG, ENV, CMD, ENTRYPOINT, EXPOSE, WORKDIR, COPY and ADD are interpreted. Nothing is built or run.
Source: the Dockerfile reference of BuildKit at commit 73ed6825.
"""

import json
import os
import posixpath
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path, PurePosixPath

from sim.importers.command_lines import Variable, join_arguments
from sim.importers.manifests.syntax.variables import interpolate

_MAX_TRACED_COPIES = 50
_ASSIGNMENT = re.compile(r"""([\w.-]+)=("(?:[^"\\]|\\.)*"|'[^']*'|(?:\\ |\S)*)""")


@dataclass
class BuildStage:
    """The image that one stage of a Dockerfile builds. `where` locates its `CMD` or `ENTRYPOINT`."""

    base_image: str = ""
    entrypoint: str = ""
    command: str = ""
    where: str = ""
    has_ports: bool = False
    variables: dict[str, Variable] = field(default_factory=dict)
    copies: list[tuple[str, str]] = field(default_factory=list)
    """The files that are copied from the build context, as (source, target)."""
    ignores_command: bool = False
    """Whether `ENTRYPOINT` has the shell form, which ignores `CMD` and the container's command."""
    arguments: dict[str, str] = field(default_factory=dict)
    """The values of `ARG` and `ENV`, which the stages that build on this one inherit."""
    working_folder: str = ""
    builder_images: tuple[str, ...] = ()
    """The base images of the stages from which files are copied."""
    built_paths: tuple[str, ...] = ()
    """The sources and targets of those copies."""
    has_shell_command: bool = False
    """Whether `CMD` has the shell form."""

    def runs_built_file(self, command: str) -> bool:
        """Return whether a command starts a file from another stage, rather than an installed server."""
        program = next(iter(command.rpartition(" -- ")[2].split()), "")
        if program.endswith(".sh"):
            return False
        return program.startswith("./") or any(
            posixpath.basename(path) == posixpath.basename(program) != "" for path in self.built_paths
        )


def parse_dockerfile(text: str, file: str, target: str, arguments: Mapping[str, str]) -> BuildStage:
    """Return the stage named `target`, or the last one. `arguments` are the values of `ARG`."""
    stages, stage, values = dict[str, BuildStage](), BuildStage(), dict[str, str]()
    global_values, has_own_command = values, False
    for number, instruction, rest in _instructions(text):
        where, words = f"{file}:{number}", [word for word in rest.split() if not word.startswith("--")]
        if instruction == "FROM" and words:
            base = interpolate(words[0], global_values, [])
            parent = stages.get(base.lower(), BuildStage(base))
            stage = replace(parent, variables=dict(parent.variables), copies=list(parent.copies))
            stages[words[-1].lower() if len(words) == 3 else where] = stage
            values = stage.arguments = dict(parent.arguments)
            has_own_command = False
        elif instruction == "ARG" and words:
            for name, _, default in (word.partition("=") for word in words):
                if name not in stage.variables:  # ENV overrides ARG
                    given = arguments.get(name) or interpolate(default.strip("\"'"), values, [])
                    values[name] = given or values.get(name) or global_values.get(name, "")
        elif instruction == "ENV" and words:
            earlier = dict(values)
            for name, value in _ASSIGNMENT.findall(rest) if "=" in words[0] else [(words[0], " ".join(words[1:]))]:
                values[name] = (
                    value.strip("'")
                    if value.startswith("'")
                    else interpolate(value.strip('"').replace("\\$", "$$").replace("\\ ", " "), earlier, [])
                )
                stage.variables[name] = Variable(values[name], where)
        elif instruction == "CMD":
            stage.command, stage.where, has_own_command = _command_text(rest), where, True
            stage.has_shell_command = stage.command == rest
        elif instruction == "ENTRYPOINT":
            stage.entrypoint, stage.where = _command_text(rest), stage.where or where
            stage.command, stage.ignores_command = stage.command if has_own_command else "", stage.entrypoint == rest
        elif instruction == "WORKDIR":
            stage.working_folder = posixpath.join(stage.working_folder, interpolate(rest, values, []))
        elif instruction == "EXPOSE":
            stage.has_ports = True
        elif instruction in ("COPY", "ADD") and (
            paths := interpolate(_command_text(" ".join(words)), values, []).split()
        ):
            _add_copies(stage, paths, rest, stages)
    return stages.get(target.lower(), stage)


def _add_copies(stage: BuildStage, paths: list[str], arguments: str, stages: dict[str, BuildStage]) -> None:
    """Record a `COPY` or `ADD`. Files from another stage are traced back to the build context."""
    *sources, target = paths
    if origin := re.search(r"--from=(\S+)", arguments):
        numbered = {str(index): one for index, one in enumerate(stages.values())}
        if not (builder := (stages | numbered).get(origin[1].strip("\"'").lower())):
            return
        stage.builder_images += (builder.base_image,)
        stage.built_paths += tuple(paths)
        sources = [path for source in sources for path in _context_paths(builder, source)][-_MAX_TRACED_COPIES:]
    target = posixpath.join(stage.working_folder, re.sub(r"^\.(/|$)", "", target)) or target
    stage.copies += [(source, target) for source in sources]


def _context_paths(stage: BuildStage, path: str) -> Iterator[str]:
    """Yield where a path of a stage may be in the build context. A source may be a file or a folder."""
    wanted = PurePosixPath("/", path)
    for source, target in stage.copies[-_MAX_TRACED_COPIES:]:
        if wanted.is_relative_to(folder := PurePosixPath("/", target)):
            inner = wanted.relative_to(folder)
            yield source if str(inner) == posixpath.basename(source) else str(source / inner)


def _instructions(text: str) -> Iterator[tuple[int, str, str]]:
    """Yield the line number, the name and the arguments of each instruction, with continued lines joined."""
    pieces, first, delimiters = list[str](), 0, list[str]()
    escape = "`" if re.search(r"(?im)^# *escape *= *`", text[:200]) else "\\"
    for number, written in enumerate(text.lstrip("\ufeff").splitlines(), 1):
        line = written.strip()
        if delimiters:  # within a here-document
            delimiters = delimiters[1:] if line == delimiters[0] else delimiters
            continue
        if not line or line.startswith("#"):
            continue
        first = first if pieces else number
        pieces.append(written.rstrip().removesuffix(escape))
        if not line.endswith(escape):
            name, *rest = "".join(pieces).split(None, 1) or [""]
            pieces = []
            if name.upper() in ("RUN", "COPY", "ADD"):
                delimiters = re.findall(r"""(?<!\S)<<-?["']?([A-Za-z_][\w.-]*)""", "".join(rest))
            yield first, name.upper(), "".join(rest)


def _command_text(text: str) -> str:
    """Return a command in exec form (a JSON list) or in shell form as one line."""
    try:
        words = json.loads(text) if text.startswith("[") else None
    except ValueError, RecursionError:
        words = None
    return join_arguments(map(str, words)) if isinstance(words, list) else text


def default_dockerfile(folder: Path) -> Path:
    """Return the Dockerfile of a folder under any of its usual names. It need not exist."""
    files = [folder / name for name in ("Dockerfile", "dockerfile", "Containerfile")]
    files += [folder / f"Dockerfile.{stage}" for stage in ("prod", "production", "stage", "staging")]
    return next(filter(os.path.isfile, files), files[0])
