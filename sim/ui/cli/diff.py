"""`dsim diff`: show how one scenario differs from another, as text or as patches for its Kubernetes manifests."""

from sim.ui.cli.lazy import EVERY_MODULE

__lazy_modules__ = EVERY_MODULE

from collections.abc import Sequence
from pathlib import Path
from typing import Annotated

import typer

from sim.core.errors import DsimError
from sim.experiment.storage.folder import atomic_output_folder
from sim.importers.fitting.inputs.sources import read_kubernetes_objects
from sim.importers.manifests.kubernetes.patches import Patch, origins_of
from sim.scenario.editing.changes import ComparedVariant, diff_documents
from sim.ui.cli import options
from sim.ui.cli.errors import exit_status
from sim.ui.cli.output import escape_control_characters, print_json


def diff(
    file: options.ScenarioFile,
    other: Annotated[Path | None, typer.Argument(help="The changed scenario.", show_default=False)] = None,
    variant: Annotated[
        str | None, typer.Option(help="The changed variant, instead of the baseline.", metavar="NAME")
    ] = None,
    as_: Annotated[
        str | None,
        typer.Option("--as", help="Output format: kubernetes prints patches for the manifests.", metavar="KIND"),
    ] = None,
    manifests: Annotated[
        list[Path] | None,
        typer.Option("--from", help="The manifests to patch, if they have moved. May be repeated.", metavar="FILES"),
    ] = None,
    out: Annotated[
        Path | None, typer.Option(help="Write a file for each patch, and a kustomization.yaml.", metavar="FOLDER")
    ] = None,
    plugins: options.Plugins = None,
    as_json: options.AsJson = False,
) -> None:
    """Show what a scenario or a variant changes, also as patches for Kubernetes."""
    with exit_status("nothing was written"):
        _check_options(other is not None or variant is not None, as_, bool(manifests or out), as_json)
        first = options.load_command_scenario(file, None, plugins, strict=False)
        second = options.load_command_scenario(other, None, plugins, strict=False) if other else first
        old = ComparedVariant(first, first.baseline, variant is None)
        new = ComparedVariant(second, variant or second.baseline, variant is None)
        found = list(diff_documents(old.tree, new.tree))
        if as_:
            _output_patches(old, new, manifests or (), file.parent, out)
        elif as_json:
            print_json({"changes": [change.to_json_data() for change in found]})
        else:
            print("\n".join(escape_control_characters(str(change)) for change in found) or "Nothing differs.")


def _check_options(has_two: bool, as_: str | None, is_for_patches: bool, as_json: bool) -> None:
    if not has_two:
        raise DsimError("got one scenario; give a second file to compare it with, or --variant NAME")
    if as_ is not None and as_.lower() not in ("kubernetes", "k8s"):
        raise DsimError(f"--as: got {as_}; must be kubernetes")
    if is_for_patches and not as_:
        raise DsimError("--from and --out apply only to patches; add --as kubernetes")
    if as_json and as_:
        raise DsimError("--json cannot be combined with --as, which writes YAML patches; give only one")


def _output_patches(
    old: ComparedVariant, new: ComparedVariant, manifests: Sequence[Path], beside: Path, out: Path | None
) -> None:
    named = dict.fromkeys(name for origin in origins_of(old, new).values() for name in origin.files)
    near = [file for name in named for file in (Path(name), beside / name) if file.is_file()]
    patch = Patch(old, new, read_kubernetes_objects(manifests or near))
    if out is None or not patch.edits:
        print("\n".join(map(escape_control_characters, patch.text().splitlines())))
        return
    if out.exists() and (not out.is_dir() or any(out.iterdir())):
        raise DsimError(f"{out}: already exists; give a new or empty folder")
    try:
        with atomic_output_folder(out) as folder:
            for name, text in patch.files().items():
                (folder / name).write_bytes(text.encode())
    except OSError as error:
        raise DsimError(f"{out}: cannot be written: {error.strerror}; choose another folder") from None
    print("".join(escape_control_characters(line[2:]) + "\n" for line in patch.comments().splitlines()), end="")
    print(
        escape_control_characters(
            f"{out} is written. List it under components: in your kustomization.yaml, or apply its files with kubectl."
        )
    )
