"""`dsim upgrade` and `dsim format`: rewrite scenario files with current names and standard spellings."""

from sim.ui.cli.lazy import EVERY_MODULE

__lazy_modules__ = EVERY_MODULE

from collections.abc import Callable, Iterable, Sequence
from functools import partial
from pathlib import Path
from typing import Annotated

import typer

from sim.core.encodings import encode_like
from sim.core.plugins import load_plugin
from sim.experiment.storage.folder import check_file_writable, write_atomically
from sim.scenario.editing.formatting import canonicalize_spellings
from sim.scenario.gallery import plugins_of
from sim.scenario.variants.renames import upgrade_key_names
from sim.scenario.yaml.files import read_scenario
from sim.ui.cli import options
from sim.ui.cli.errors import ExitStatus, exit_status
from sim.ui.cli.output import escape_control_characters


def upgrade(
    files: Annotated[list[Path], typer.Argument(help="Scenario files, or parts that others include.", metavar="FILE…")],
    check: Annotated[bool, typer.Option("--check", help="Write nothing; exit with 1 if a file has old names.")] = False,
) -> None:
    """Replace outdated names in scenario files with the current ones.

    Old names keep working. Comments and layout are preserved, and a file that
    is up to date is not touched.
    """
    with exit_status("nothing was written"):
        _rewrite_files(
            files, with_current_names, check, "old names, which still work. dsim upgrade writes the current ones."
        )


def format_(
    files: Annotated[list[Path], typer.Argument(help="Scenario files.", metavar="FILE…")],
    check: Annotated[bool, typer.Option("--check", help="Write nothing; exit with 1 if a file would change.")] = False,
    plugins: options.Plugins = None,
) -> None:
    """Rewrite numbers and names in their standard spelling: 90s for 1m30s.

    Comments, layout and the meaning of the file are preserved.
    """
    with exit_status("nothing was written"):
        _rewrite_files(
            files,
            partial(with_standard_spellings, plugins=plugins or ()),
            check,
            "other spellings, which work too. dsim format writes the usual ones.",
        )


def _rewrite_files(
    files: list[Path], rewrite: Callable[[str, Path], tuple[bytes, list[str]]], check: bool, has: str
) -> None:
    """Rewrite or check files. `rewrite` returns a file's new content, and a sentence for each change."""
    found = apply_rewrite(files, rewrite, check)
    old = [file for file, changes in found.items() if changes]
    for changes in found.values():
        for sentence in changes:
            print(escape_control_characters(sentence))
    count = f"{len(found)} file{'s' if len(found) > 1 else ''}"
    print(f"{len(old)} of {count}: {has if check else 'changed.'}" if old else f"{count}: up to date.")
    if old and check:
        raise typer.Exit(ExitStatus.VIOLATED)


def apply_rewrite(
    files: Iterable[Path], rewrite: Callable[[str, Path], tuple[bytes, list[str]]], check: bool
) -> dict[Path, list[str]]:
    """Return the changes of each file, and write them unless `check` is true."""
    found = {file: rewrite(read_scenario(file), file) for file in dict.fromkeys(files)}
    old = {file: content for file, (content, changes) in found.items() if changes}
    for file in () if check else old:
        check_file_writable(file)
    for file in () if check else old:
        write_atomically(file, old[file])
    return {file: changes for file, (_, changes) in found.items()}


def with_current_names(text: str, file: Path) -> tuple[bytes, list[str]]:
    new, changes = upgrade_key_names(text, str(file))
    return encode_like(file.read_bytes(), new), changes


def with_standard_spellings(text: str, file: Path, plugins: Sequence[Path] = ()) -> tuple[bytes, list[str]]:
    for plugin in (*plugins_of(file), *plugins):
        load_plugin(plugin)
    new, changes = canonicalize_spellings(text, file)
    return encode_like(file.read_bytes(), new), changes
