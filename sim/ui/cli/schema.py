"""`dsim schema`: the JSON Schema of scenario files, for editors."""

from sim.ui.cli.lazy import EVERY_MODULE

__lazy_modules__ = EVERY_MODULE

import json
from pathlib import Path
from typing import Annotated

import typer

from sim.core.plugins import load_plugin
from sim.experiment.storage.folder import write_atomically
from sim.scenario import schema as scenario_schema
from sim.ui.cli import options
from sim.ui.cli.errors import exit_status
from sim.ui.cli.output import print_json

_LONGEST_ENTRY = 120  # characters


def schema(
    out: Annotated[
        Path | None, typer.Option(help="Write the schema to this file instead of printing it.", metavar="FILE")
    ] = None,
    plugins: options.Plugins = None,
) -> None:
    """Print the JSON Schema of scenario files, so that editors can complete and check them.

    Editors find it by the first line of a scenario:
    # yaml-language-server: $schema=schema.json
    """
    with exit_status("nothing was written"):
        for path in plugins or []:
            load_plugin(path)
        document = scenario_schema()
        if out is None:
            print_json(document)
        else:
            write_atomically(out, f"{_json_text(document)}\n".encode())


def _json_text(value: object, indent: str = "") -> str:
    """Return JSON with one entry on each line, so that diffs are small. A short mapping or list counts as one entry."""
    text = json.dumps(value, ensure_ascii=False)
    if len(text) <= _LONGEST_ENTRY or not isinstance(value, dict | list):
        return text
    inner = indent + " "
    if isinstance(value, dict):
        entries = [f"{json.dumps(key, ensure_ascii=False)}: {_json_text(item, inner)}" for key, item in value.items()]
    else:
        entries = [_json_text(item, inner) for item in value]
    opening, closing = text[0], text[-1]
    return opening + ",".join(f"\n{inner}{entry}" for entry in entries) + f"\n{indent}{closing}"
