"""`dsim schema`: the JSON Schema of scenario files, for editors."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Annotated, Any

import typer

from sim.ui.cli import options
from sim.ui.cli.errors import exit_status
from sim.ui.cli.output import print_json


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
        from sim.core.plugins import load_plugin
        from sim.experiment._storage.folder import write_atomically
        from sim.scenario import schema as scenario_schema

        for path in plugins or []:
            load_plugin(path)
        document = scenario_schema()
        if out is None:
            print_json(document)
        else:
            write_atomically(out, _schema_text(document).encode())


def _schema_text(schema: dict[str, Any]) -> str:
    """Return the schema with one definition per line, which halves its size and keeps diffs small."""
    lines = [
        f"{json.dumps(name)}: {json.dumps(definition, ensure_ascii=False)}"
        for name, definition in schema["$defs"].items()
    ]
    head = json.dumps({**schema, "$defs": {}}, ensure_ascii=False).removesuffix("}}")
    return "\n".join([head, ",\n".join(lines), "}}\n"])
