"""`dsim upgrade` and `dsim format`: scenario files in today's words, and in the usual spelling."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import Annotated

import typer

from sim.ui.cli import options
from sim.ui.cli.errors import ExitStatus, exit_status
from sim.ui.cli.output import printable


def upgrade(
    files: Annotated[list[Path], typer.Argument(help="Scenario files, or parts that others include.", metavar="FILE…")],
    check: Annotated[bool, typer.Option("--check", help="Write nothing; exit with 1 if a file has old names.")] = False,
) -> None:
    """Write today's names into scenario files of older versions.

    Old names work as ever. Comments and layout stay as they are, and a file
    that is up to date is not touched.
    """
    with exit_status("nothing was written"):
        from sim.core.encodings import encode_like
        from sim.scenario.renames import upgraded

        def rewrite(text: str, file: Path) -> tuple[bytes, list[str]]:
            new, told = upgraded(text, str(file))
            return encode_like(file.read_bytes(), new), told

        _rewrite(files, rewrite, check, "old names, which still work. dsim upgrade writes today's.")


def format_(
    files: Annotated[list[Path], typer.Argument(help="Scenario files.", metavar="FILE…")],
    check: Annotated[bool, typer.Option("--check", help="Write nothing; exit with 1 if a file would change.")] = False,
    plugins: options.Plugins = None,
) -> None:
    """Write numbers and names in their usual spelling: 90s for 1m30s.

    Comments and layout stay as they are, and so does what the file means.
    """
    with exit_status("nothing was written"):
        from sim.core.plugins import load_plugin
        from sim.scenario.formatting import formatted
        from sim.scenario.gallery import plugins_of

        def rewrite(text: str, file: Path) -> tuple[bytes, list[str]]:
            for plugin in (*plugins_of(file), *(plugins or ())):
                load_plugin(plugin)
            new, told = formatted(text, file)
            return new.encode(), told

        _rewrite(files, rewrite, check, "other spellings, which work too. dsim format writes the usual ones.")


def _rewrite(files: list[Path], rewrite: Callable[[str, Path], tuple[bytes, list[str]]], check: bool, has: str) -> None:
    """`rewrite` gives the new content of a file, and a sentence for each change."""
    from sim.experiment.folder import check_file, write_atomically
    from sim.scenario.files import read_scenario

    found = {file: rewrite(read_scenario(file), file) for file in dict.fromkeys(files)}
    old = {file: content for file, (content, told) in found.items() if told}
    for file in () if check else old:
        check_file(file)
    for file in () if check else old:
        write_atomically(file, old[file])
    for _, told in found.values():
        for sentence in told:
            print(printable(sentence))
    count = f"{len(found)} file{'s' if len(found) > 1 else ''}"
    print(f"{len(old)} of {count}: {has if check else 'changed.'}" if old else f"{count}: up to date.")
    if old and check:
        raise typer.Exit(ExitStatus.VIOLATED)
