"""Find the code in the simulator that may repeat on a timer."""

import ast
import re
from collections.abc import Iterator
from pathlib import Path

SOURCE = Path(__file__).parents[2] / "sim"
PACKAGES = ("kernel", "model", "engine", "systems")
PERIODIC = re.compile(r"_?every|poll|exchange|repeat|\w*Periodic\w*|\w*[tT]icker")
ONE_SHOT = re.compile(r"(repeat_)?after|call_later|_?call_at|at_clock|schedule_call|timeout|sleep")
PERIOD = re.compile(
    r"(?i)every|interval|period|sweep|beat|_check\b|BALANCE_S|\.flush\b|replica_lag|writer_delay|poll_s"
)
"""Names of periods, by which timers in compiled code are recognized."""
SLOT = re.compile(r"((S\.)?now|\((S\.)?now \+ [^()]*\)) [/%]|\((S\.)?now - [^()]*\) (%|//)")
"""A division of the time into slots."""


def name_of(node: ast.AST) -> str:
    return getattr(node, "attr", None) or getattr(node, "id", "")


def calls(node: ast.AST, pattern: re.Pattern[str]) -> list[ast.Call]:
    found = [one for one in ast.walk(node) if isinstance(one, ast.Call) and pattern.fullmatch(name_of(one.func))]
    return [one for one in found if not ast.unparse(one.func).startswith(("np.", "system."))]


def reaches(start: ast.AST, goal: str, mentions: dict[str, set[str]]) -> bool:
    """Return whether an expression leads to the function `goal` through the functions of its module."""
    pending, visited = {name_of(node) for node in ast.walk(start)}, set()
    while pending:
        visited.add(name := pending.pop())
        pending |= mentions.get(name, set()) - visited
    return goal in visited


def timer_sites(source: str) -> Iterator[ast.AST]:
    """Yield each periodic timer, one-shot timer that leads back to itself, loop that
    sleeps, sum of a time and a period, and division of the time."""
    functions = [
        node for node in ast.walk(ast.parse(source)) if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef)
    ]
    mentions: dict[str, set[str]] = {}
    for function in functions:
        mentions.setdefault(function.name, set()).update(map(name_of, ast.walk(function)))
    for function in functions:
        sites: list[ast.AST] = [*calls(function, PERIODIC)]
        sites += [
            call
            for call in calls(function, ONE_SHOT)
            if any(reaches(a, function.name, mentions) for a in call.args[1:])
        ]
        for node in ast.walk(function):
            if isinstance(node, ast.While):
                sites += calls(node, ONE_SHOT)[:1]
            elif function.returns is None and isinstance(node, ast.BinOp | ast.AugAssign):  # compiled code has no types
                added = node.right if isinstance(node, ast.BinOp) else node.value
                sites += [node] if isinstance(node.op, ast.Add) and PERIOD.search(ast.unparse(added)) else []
                is_slot = isinstance(node.op, ast.Div | ast.FloorDiv | ast.Mod) and SLOT.match(ast.unparse(node))
                sites += [node] if is_slot else []
        yield from sites


def site_counts() -> dict[str, int]:
    """Return the number of timer sites in each module that has any."""
    paths = sorted(path for package in PACKAGES for path in (SOURCE / package).rglob("*.py"))
    counts = {path: len(set(timer_sites(path.read_text(encoding="utf-8")))) for path in paths}
    return {path.relative_to(SOURCE).with_suffix("").as_posix(): count for path, count in counts.items() if count}
