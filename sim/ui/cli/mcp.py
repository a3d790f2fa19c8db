"""`dsim mcp`: serve the Model Context Protocol on standard input and output."""

from pathlib import Path
from typing import Annotated

import typer

from sim.core.startup import enable_garbage_collector
from sim.ui.cli.errors import exit_status
from sim.ui.mcp import serve


def mcp(
    folder: Annotated[
        Path, typer.Argument(help="The only folder that is read; by default the current one.", metavar="FOLDER")
    ] = Path(),
) -> None:
    """Offer dsim's tools to an MCP client, on standard input and output."""
    with exit_status("nothing was served"):
        enable_garbage_collector()
        serve(folder)
