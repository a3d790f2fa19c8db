"""`dsim site`: write a static site that simulates in the browser."""

from sim.ui.cli.lazy import EVERY_MODULE

__lazy_modules__ = EVERY_MODULE

from pathlib import Path
from typing import Annotated

import typer

from sim.core.shell import join_command
from sim.core.startup import enable_garbage_collector
from sim.ui.cli.errors import exit_status
from sim.ui.cli.output import escape_control_characters
from sim.ui.cli.progress import status_line
from sim.ui.site.build import write_site


def site(
    folder: Annotated[Path, typer.Argument(help="The folder to write.", metavar="DIR", show_default=False)],
    files: Annotated[
        list[str] | None,
        typer.Argument(
            help="A course's folder, scenarios, challenges and lessons; by default all bundled ones.",
            metavar="[FILES…]",
            show_default=False,
        ),
    ] = None,
) -> None:
    """Write a static site that simulates in the browser.

    Any file host can serve it. Building it needs Node.js with npm.
    """
    with exit_status():
        enable_garbage_collector()
        with status_line(False, lambda: None) as show_status:
            write_site(folder, *files or (), progress=show_status)
        serve = join_command(["python", "-m", "http.server", "--bind", "127.0.0.1", "--directory", str(folder)])
        print(escape_control_characters(f"Wrote {folder}. Upload it to any file host, or try it with: {serve}"))
