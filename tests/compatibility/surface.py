"""All public names of dsim, a line each: what programs, scripts and scenario files may rely on.

`surface.txt` has those of the release 0.8.0, which include those of earlier releases. Run this file with a
release on the PYTHONPATH to write them anew:

    cd RELEASED && PYTHONPATH=. python …/tests/compatibility/surface.py > …/tests/compatibility/surface.txt

`python -m tests.compatibility.surface` prints those of today. A line `X needs Y` says what a caller has to give; all
others say what is there.
"""

from __future__ import annotations

import inspect
import json
import os
import tempfile
from collections.abc import Iterator, Mapping
from importlib import import_module
from pathlib import Path
from typing import Any

import pandas as pd
from typer.main import get_command
from typer.testing import CliRunner

import sim

SCENARIO = """\
scenario: shop
title: A shop
run: {duration: 4s, warmup: 1s, window: 1s, replications: 2, record: all}
nodes: {app: {count: 3, zones: [a, b], cores: 2}}
services:
  web: {nodes: app, instances: 2, steps: [{cpu: 1ms}, {call: stock}]}
  stock: {nodes: app, instances: 2, concurrency: {threads: {workers: 8, queue: 50}}, io: 5ms, fail: 1%}
traffic: {users: {to: web, arrivals: poisson(50/s), timeout: 100ms, slo: {latency: 30ms, availability: 99%}}}
registry: etcd
failures: {stock dies: {crash: stock-1, mtbf: exponential(2s), mttr: exponential(500ms)}}
variants: {two: {}, one: {services: {stock: {instances: 1}}}}
expect: [availability >= 50%]
"""
COMMANDS = (
    "run shop.yaml --json",
    "compare shop.yaml --json",
    "explain shop.yaml --json",
    "states shop.yaml --json --years 0.001",
    "sweep shop.yaml --json --replications 2 --over run.load=[50%,100%]",
    "list --json",
    "list steps --json",
    "list registries --json",
)
"""Those that print JSON. `explain --resolved` shows dsim's own model, which is no promise."""

PLUGGED = ("balancing", "distributions", "filters", "limits", "registries", "scaling", "steps")
BASES = ("Filter", "HookedStep", "Limit", "Policy", "Registry", "Scaler")
"""What docs/guide/extending.md tells plugins to import, and to inherit from."""


def surface() -> set[str]:
    """Of the dsim that is imported."""
    before = Path.cwd()
    os.environ.setdefault("DSIM_STORE", "off")
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        try:
            Path("shop.yaml").write_text(SCENARIO)
            return {*_python(), *_plugins(), *_commands(), *_documents(), *_language()}
        finally:
            os.chdir(before)


# Python -------------------------------------------------------------------------------------------------------------


def _python() -> Iterator[str]:
    for name in sim.__all__:
        yield f"sim.{name}"
        value = getattr(sim, name)
        if inspect.isfunction(value):
            yield from _signature(f"sim.{name}", value)
    scenario = sim.load("shop.yaml")
    results = sim.run(scenario)
    found = {
        "scenario": scenario,
        "results": results,
        "results.plot": results.plot,
        "results.runs[]": results.runs[0],
        "comparison": results.compare(),
        "explanation": sim.explain(scenario),
        "structure": sim.structure(scenario, "two"),
        "states": sim.failure_states(scenario, variant="two", years=0.001),
        "trace": sim.trace(scenario, variant="two", one_in=10),
        "sweep": sim.sweep(scenario, over={"run.load": ["50%", "100%"]}, replications=2),
    }
    for name, thing in found.items():
        yield from _members(name, thing)


def _members(name: str, thing: Any) -> Iterator[str]:
    """Attributes and methods of an object, and the columns of the tables that it has."""
    for member in sorted(object.__dir__(thing)):  # also the members that tab completion hides
        if member.startswith("_"):
            continue
        yield f"{name}.{member}"
        value = getattr(thing, member)
        if inspect.ismethod(value):
            yield from _signature(f"{name}.{member}", value)
            if "DataFrame" in str(inspect.signature(value).return_annotation):
                yield from _columns(f"{name}.{member}()", value())
        elif isinstance(value, pd.DataFrame):
            yield from _columns(f"{name}.{member}", value)


def _columns(name: str, table: pd.DataFrame) -> Iterator[str]:
    for column in (*table.columns, *filter(None, table.index.names)):
        yield f"{name} has the column {column}"


def _signature(name: str, function: Any) -> Iterator[str]:
    for place, parameter in enumerate(inspect.signature(function).parameters.values()):
        if parameter.kind in (parameter.POSITIONAL_ONLY, parameter.POSITIONAL_OR_KEYWORD):
            yield f"{name} takes {parameter.name} at place {place + 1}"
        if parameter.kind in (parameter.KEYWORD_ONLY, parameter.POSITIONAL_OR_KEYWORD):
            yield f"{name} takes {parameter.name}="
        if parameter.default is parameter.empty and parameter.kind not in (
            parameter.VAR_POSITIONAL,
            parameter.VAR_KEYWORD,
        ):
            yield f"{name} needs {parameter.name}"


def _plugins() -> Iterator[str]:
    """What plugins import, and what their classes inherit."""
    for name in PLUGGED:
        module = import_module(f"sim.{name}")
        for member in module.__all__:
            yield f"sim.{name}.{member}"
            value = getattr(module, member)
            if member in BASES:
                yield from (f"sim.{name}.{member}.{below}" for below in dir(value) if not below.startswith("_"))


# The command line ---------------------------------------------------------------------------------------------------


def _commands() -> Iterator[str]:
    from sim.cli import app
    from sim.cli.errors import Status

    for status in Status:
        yield f"exit status {status.value} is {status.name}"
    commands: Mapping[str, Any] = get_command(app).commands  # type: ignore[attr-defined]
    for name, command in commands.items():
        yield f"dsim {name}"
        for place, parameter in enumerate(command.params):
            if parameter.param_type_name == "argument":
                several = "several arguments" if parameter.nargs < 0 else "an argument"
                yield f"dsim {name} takes {several} from place {place + 1} on"
                if parameter.required:
                    yield f"dsim {name} needs an argument at place {place + 1}"
                continue
            for option in (*parameter.opts, *parameter.secondary_opts):
                yield f"dsim {name} {option}{'' if parameter.is_flag else ' VALUE'}"
                if parameter.required:
                    yield f"dsim {name} needs {option}"


def _documents() -> Iterator[str]:
    from sim.cli import app

    for line in COMMANDS:
        result = CliRunner().invoke(app, line.split())
        assert result.exit_code in (0, 1), f"{line}: {result.output}"
        for key in _keys(json.loads(result.stdout)):
            yield f"dsim {line.partition(' --over')[0].replace('shop.yaml', 'FILE')}: {key}"


def _keys(value: Any, above: str = "") -> Iterator[str]:
    if isinstance(value, dict):
        for key, below in value.items():
            yield f"{above}.{key}".lstrip(".")
            yield from _keys(below, f"{above}.{key}")
    elif isinstance(value, list):
        for item in value:
            yield from _keys(item, f"{above}[]")


# The language -------------------------------------------------------------------------------------------------------


def _language() -> Iterator[str]:
    from sim.scenario import schema

    whole = schema()
    return _walk(whole, "", whole["$defs"], set())


def _walk(part: Any, above: str, parts: Mapping[str, Any], seen: set[tuple[str, str]]) -> Iterator[str]:
    """Keys and words of the language, each with the key above it: the registered kinds and their parameters, too."""
    if isinstance(part, list):
        for item in part:
            yield from _walk(item, above, parts, seen)
    if not isinstance(part, dict):
        return
    if "$ref" in part:
        name = part["$ref"].rpartition("/")[2]
        if (name, above) not in seen:
            seen.add((name, above))
            yield from _walk(parts[name], above, parts, seen)
    for key, below in part.get("properties", {}).items():
        if below is not False:
            yield f"scenario: {above}: {{{key}: …}}" if above else f"scenario: {key}"
            yield from _walk(below, key, parts, seen)
    for word in (*part.get("enum", ()), *([part["const"]] if "const" in part else ())):
        yield f"scenario: {above}: {word}"
    names = above if above.endswith(" NAME") else f"{above} NAME".strip()
    yield from _walk(part.get("additionalProperties"), names, parts, seen)
    yield from _walk([*part.get("patternProperties", {}).values()], names, parts, seen)
    for way in ("anyOf", "oneOf", "allOf", "then", "else", "items", "prefixItems"):
        yield from _walk(part.get(way), above, parts, seen)


if __name__ == "__main__":
    print(*sorted(surface()), sep="\n")
