"""A list of operations as text: `0.5s c1@kv-1 write(0, 7); 0.6s c2 read(0)`."""

import re
from ast import literal_eval
from collections.abc import Iterable
from typing import Any, NamedTuple

from sim.core.errors import DsimError

FINAL_SESSION, PROBE_SESSION = -1, -2
"""The sessions of final reads, and of the probes for liveness."""
_LINE = re.compile(r"(\d+(?:\.\d+)?(?:e-\d+)?)s\s+c([1-9]\d*)(?:@(\S+))?\s+(\w+)\((.*)\)(?:\s+r(\d{1,9}))?")


class ScriptedOperation(NamedTuple):
    time_s: float
    session: int
    instance: str | None
    endpoint: str
    args: tuple[Any, ...]
    stream: int | None = None
    """Selects the request's random numbers; by default its position does."""

    def __str__(self) -> str:
        arguments = ", ".join(map(repr, self.args)).replace(";", r"\x3b")
        place, stream = f"@{self.instance}" if self.instance else "", "" if self.stream is None else f" r{self.stream}"
        return f"{self.time_s!r}s c{self.session + 1}{place} {self.endpoint}({arguments}){stream}"


def write_script(operations: Iterable[ScriptedOperation]) -> str:
    return "; ".join(map(str, operations)) or ";"


def read_script(text: str) -> list[ScriptedOperation]:
    """Raises: DsimError."""
    return [_read_operation(line.strip()) for line in re.split("[;\n]", text) if line.strip()]


def _read_operation(line: str) -> ScriptedOperation:
    allowed = "must be a time, a session and a call with literal arguments, such as 0.5s c1@kv-1 write(0, 7)"
    error = DsimError(f"script: got {line!r:.80}; {allowed}")
    if not (match := _LINE.fullmatch(line)):
        raise error
    time, session, instance, endpoint, arguments, stream = match.groups()
    try:
        args = tuple(literal_eval(f"[{arguments}]"))
    except ValueError, SyntaxError, TypeError, MemoryError, RecursionError:
        raise error from None
    return ScriptedOperation(float(time), int(session) - 1, instance, endpoint, args, int(stream) if stream else None)
