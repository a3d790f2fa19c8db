"""`dsim new`: write a starter scenario."""

from sim.ui.cli.lazy import EVERY_MODULE

__lazy_modules__ = EVERY_MODULE

import re
from collections.abc import Callable
from pathlib import Path
from typing import Annotated

import typer

from sim.core.errors import DsimError
from sim.core.paths import is_device_name
from sim.core.shell import quote_argument
from sim.experiment.storage.folder import write_atomically
from sim.importers.fitting.inputs.sources import is_scenario
from sim.model.forms.fields import read_identifier
from sim.scenario.gallery import applications_of, locate_scenario_file, plugins_of
from sim.scenario.variants.includes import read_document
from sim.scenario.yaml.files import read_scenario
from sim.ui.cli.errors import exit_status
from sim.ui.cli.fit import fit

SUFFIX = ".yaml"
MODELINE = re.compile(r"(# yaml-language-server: \$schema=)\S+")
TEMPLATES = {path.stem: path for path in (Path(__file__).parent / "templates").glob(f"*{SUFFIX}")}


def new(
    name: Annotated[
        str, typer.Argument(help="The scenario's name; NAME.yaml is written.", show_default=False, metavar="NAME")
    ],
    source: Annotated[
        str,
        typer.Option(
            "--from",
            help="What to copy: minimal (20 lines), full (most of the language), a name that dsim list shows, "
            "or a file. Manifests and traces are read as by dsim fit.",
            metavar="NAME",
        ),
    ] = "minimal",
) -> None:
    """Write a ready-to-run scenario for you to edit. Nothing is overwritten."""
    with exit_status("nothing was written"):
        *others, file = create_scenario(name, source, lambda file: fit([source], file))
        if source not in TEMPLATES and _is_fit_input(Path(source)):
            return
        command = " --plugin ".join(map(quote_argument, [file, *(path for path in others if path.suffix == ".py")]))
        print(f"{file} is written. Open it in an editor, then:")
        print(f"  dsim run {command}        simulate it")
        print(f"  dsim play {command}       explore it in the browser; the page reloads when the file changes")
        print(f"  dsim explain {command}    find its bottleneck without simulating")
        print("For completion and checks in the editor, once in each folder: dsim schema --out schema.json")


def create_scenario(name: str, source: str, write_fitted: Callable[[Path], None]) -> list[Path]:
    """Write a new scenario, and return its files, the scenario last. Raises: DsimError."""
    file = Path(name).with_suffix(SUFFIX) if name.endswith(SUFFIX) else Path(name + SUFFIX)
    scenario = scenario_name(file)
    if source not in TEMPLATES and _is_fit_input(Path(source)):
        if file.exists():
            raise DsimError(f"{file}: already exists; nothing is overwritten, choose another name")
        write_fitted(file)
        return [file]
    copies = _files_to_copy(TEMPLATES.get(source) or locate_scenario_file(source), file, scenario)
    _write_scenario_files(file, copies)
    return [*(path for path in copies if path != file), file]


def _is_fit_input(path: Path) -> bool:
    """Return whether the path exists and is not a scenario, so that `dsim fit` should read it."""
    return path.exists() and not is_scenario(path)


def scenario_name(file: Path) -> str:
    """Return the scenario's name from its file name. Raises: DsimError if it is not a valid identifier."""
    if is_device_name(file):
        raise DsimError(f"{file}: Windows reserves this name for a device; choose another name")
    try:
        return read_identifier(file.stem)
    except ValueError as error:
        raise DsimError(f"dsim new {file.stem}: {error}") from None


def _files_to_copy(original: Path, file: Path, scenario: str) -> dict[Path, bytes]:
    """Return the contents to write by path: the files that the scenario needs, and then the scenario itself."""
    texts = read_document(read_scenario(original), str(original), original.parent).files
    (_, own), *included = ((name, MODELINE.sub(r"\1schema.json", text, 1)) for name, text in texts.items())
    own = re.sub(r"^scenario:.*$", f"scenario: {scenario}", own, count=1, flags=re.MULTILINE)
    code = *plugins_of(original), *applications_of(original)
    plugins = {file.with_name(path.name): path.read_bytes() for path in code}
    return {**{file.parent / name: text.encode() for name, text in included}, **plugins, file: own.encode()}


def _write_scenario_files(file: Path, copies: dict[Path, bytes]) -> None:
    """Write the files. Raises: DsimError, before writing any, if the scenario or a different file already exists."""
    if not file.parent.is_dir():
        raise DsimError(f"{file}: there is no folder {file.parent}; create it first")
    there = [path for path in copies if path.exists()]
    taken = [path for path in there if path == file or path.read_bytes() != copies[path]]
    if taken:
        raise DsimError(f"{taken[0]}: already exists; nothing is overwritten, choose another name")
    for path in copies:
        if path not in there:
            write_atomically(path, copies[path])
