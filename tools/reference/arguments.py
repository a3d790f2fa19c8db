"""Generate the reference of `sim.System` and `sim.build`, whose arguments are the keys of scenario files.

A signature names every argument. Its meaning is given only if the tables of keys do not have it.
"""

import inspect
import re
import textwrap
from annotationlib import Format
from pathlib import Path
from typing import Any

import sim
from tools.reference import keys
from tools.reference.markdown import code, from_docstring, page

LANGUAGE = Path(__file__).resolve().parents[2] / "docs/reference/scenario"
INTRODUCTION = """\
# Python API: building a system

The arguments are the keys of scenario files. This page explains only those that are not in the tables of
[all keys](../scenario/keys.md), [steps](../scenario/steps.md) and [faults](../scenario/failures.md). Your editor, or
`help(sim.System.service)`, shows the meaning, the type and an example of each.
"""
ARGUMENT = re.compile(r"^    \w+: (.*?)(?:; in YAML e\.g\. .*)?$\n?", re.MULTILINE)
STEP_ROW = re.compile(r"\n\n`.*")
"""A paragraph of a step's docstring that quotes the table of steps."""
WIDTH = 100


def builder_page() -> str:
    tables = "".join(keys.rewritten((LANGUAGE / name).read_text("utf-8")) for name in ("keys.md", "failures.md"))
    methods = {f"System.{name}": getattr(sim.System, name) for name in dir(sim.System) if not name.startswith("_")}
    blocks = [INTRODUCTION, "## `sim.System`", from_docstring(sim.System.__doc__)]
    for title, method in {"System": sim.System.__init__, **methods}.items():
        blocks += _described(title, method, tables)
    blocks += ["## `sim.build`", from_docstring(sim.build.__doc__)]
    for name in sim.build.__all__:
        blocks += _described(name, getattr(sim.build, name), tables)
    return page(blocks)


def _described(title: str, function: Any, tables: str) -> list[str]:
    parameters = [
        each
        for each in inspect.signature(function, annotation_format=Format.STRING).parameters.values()
        if each.name != "self"
    ]
    names = [each.name for each in parameters if each.kind is not each.KEYWORD_ONLY]
    keywords = [each.name for each in parameters if each.kind is each.KEYWORD_ONLY]
    summary, heading, arguments = (inspect.getdoc(function) or "").partition("Args:\n")
    if summary.startswith("Return the step"):
        summary = STEP_ROW.sub("", summary)
    arguments = ARGUMENT.sub(lambda line: "" if _is_in_tables(line[1], tables) else line[0], arguments)
    blocks = [f"### `{title}({', '.join([*names, '…'] if keywords else names)})`"]
    unexplained = [name for name in keywords if f"    {name}: " not in arguments]
    if unexplained:
        signature = f"{title}({', '.join([*names, '*', *keywords])})"
        blocks.append(code(textwrap.fill(signature, WIDTH, subsequent_indent="    "), "python"))
    return [*blocks, from_docstring(summary + heading + arguments if arguments.strip() else summary)]


def _is_in_tables(meaning: str, tables: str) -> bool:
    """Return whether a cell of a table, or a part of it between semicolons, has this meaning."""
    return re.search(rf"(?:\||;|`:) {re.escape(meaning)}(?: \||[;:.,)]| \()", tables) is not None
