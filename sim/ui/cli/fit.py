"""`dsim fit`: a scenario from the traces, manifests and metrics of a real system."""

from sim.ui.cli.lazy import EVERY_MODULE

__lazy_modules__ = EVERY_MODULE

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Annotated

import typer
from rich.console import Console
from rich.progress import BarColumn, Progress, TaskProgressColumn, TextColumn

from sim.core.errors import DsimError
from sim.core.overrides import from_option
from sim.experiment.storage.folder import check_file_writable
from sim.importers.calibration.files import calibrate_file, calibrate_without_scenario
from sim.importers.fitting.fit import fit_traces
from sim.importers.fitting.inputs.calibration_input import CalibrationInput, read_calibration_input
from sim.importers.fitting.inputs.corrections import saved_file
from sim.importers.formats import all_inputs
from sim.scenario.variants.patch import read_overrides
from sim.ui.cli import options
from sim.ui.cli.errors import exit_status
from sim.ui.cli.interrupt import InterruptGuard
from sim.ui.cli.output import print_json, print_rich
from sim.ui.cli.progress import announce_compilation
from sim.ui.report.commands.calibration import calibration_document, print_calibration
from sim.ui.report.commands.fit import fit_document, print_fit


def fit(
    traces: Annotated[
        list[str],
        typer.Argument(
            help=f"Files or folders, in any mix: {all_inputs()}. "
            "Or a scenario and load tests, to calibrate it. - is standard input, http://HOST:9090 a Prometheus server.",
            show_default=False,
            metavar="FILES…",
        ),
    ],
    out: Annotated[Path, typer.Option(help="The scenario to write.", metavar="FILE")] = Path("fitted.yaml"),
    sampled: Annotated[
        str | None, typer.Option(help="The sampling rate of the traces, e.g. 10%.", metavar="SHARE")
    ] = None,
    rate: Annotated[
        str | None,
        typer.Option("--rate", help="The real request rate, e.g. 400/s; instead of --sampled.", metavar="RATE"),
    ] = None,
    same: Annotated[
        list[str] | None,
        typer.Option(help="Merge one service into another, e.g. cart-v2=cart. May be repeated.", metavar="NAME=NAME"),
    ] = None,
    since: Annotated[
        str | None, typer.Option(help="How far back to query Prometheus, e.g. 1d. Default: 1h.", metavar="TIME")
    ] = None,
    entry: Annotated[
        list[str] | None,
        typer.Option(help="Users enter at this service, and at no other unless repeated.", metavar="NAME"),
    ] = None,
    call: Annotated[
        list[str] | None, typer.Option(help="Add a call, e.g. web=stock. May be repeated.", metavar="NAME=NAME")
    ] = None,
    no_call: Annotated[
        list[str] | None, typer.Option(help="Remove a guessed call. May be repeated.", metavar="NAME=NAME")
    ] = None,
    worker: Annotated[
        list[str] | None,
        typer.Option(help="This service consumes a queue, e.g. mailer or mailer=mq. May be repeated.", metavar="NAME"),
    ] = None,
    ignore: Annotated[
        list[str] | None, typer.Option(help="Leave this service out. May be repeated.", metavar="NAME")
    ] = None,
    force: Annotated[bool, typer.Option("--force", help="Overwrite the scenario if it exists.")] = False,
    full: Annotated[bool, typer.Option("--full", help="Print all services and all assumptions.")] = False,
    as_json: options.AsJson = False,
    quiet: options.Quiet = False,
    log_format: options.LogFormat = None,
    changes: Annotated[
        list[str] | None,
        typer.Option(
            "--set", help="Correct any scenario key, e.g. services.web.cores=2. May be repeated.", metavar="KEY=VALUE"
        ),
    ] = None,
) -> None:
    """Write a scenario from the traces, manifests, metrics and load tests of your system, or calibrate your own."""
    with exit_status("nothing was written"):
        check_file_writable(out)
        if out.is_file() and out.stat().st_size and not force:
            raise DsimError(f"{out}: already exists, perhaps with your changes; give --force, or another --out")
        given = read_calibration_input(traces)
        if given and given.scenario and changes:
            raise DsimError(f"--set: corrects a fitted scenario; to calibrate {given.scenario}, change that file")
        if given:
            unused = {
                "--sampled": sampled,
                "--rate": rate,
                "--same": same,
                "--since": since,
                "--log-format": log_format,
            }
            unused |= {"--entry": entry, "--call": call, "--no-call": no_call, "--worker": worker, "--ignore": ignore}
            if option := next((name for name, value in unused.items() if value), None):
                raise DsimError(f"{option}: is for traces and metrics, and only load tests were given; leave it out")
        if given and (given.scenario or not (changes or saved_file(out).is_file())):
            _run_calibration(given, out, full=full, as_json=as_json, quiet=quiet)
            return
        with _progress_bar(quiet) as progress:
            found = fit_traces(
                traces,
                name=out.stem,
                sampled=sampled,
                rate=rate,
                same=_parse_aliases(same or ()),
                since=since,
                log_format=log_format,
                progress=progress,
                corrections={
                    "entries": entry,
                    "calls": _parse_targets("--call", call or ()),
                    "no_calls": _parse_targets("--no-call", no_call or ()),
                    "workers": _parse_targets("--worker", worker or (), is_optional=True),
                    "ignore": ignore,
                    "set": _parse_changes(changes or ()),
                },
                refit=out,
            )
        if not force and (existing := next((path for path in map(out.with_name, found.files) if path.exists()), None)):
            raise DsimError(f"{existing}: already exists; give --force, or another --out")
        found.save(out)
        if as_json:
            print_json(fit_document(found, str(out)))
        elif not quiet:
            print_rich(lambda console: print_fit(found, _as_argument(out), console, full))


def _run_calibration(given: CalibrationInput, out: Path, *, full: bool, as_json: bool, quiet: bool) -> None:
    with _progress_bar(quiet) as progress:
        if given.scenario:
            calibration = calibrate_file(given.scenario, given.stages, progress=progress)
        else:
            calibration = calibrate_without_scenario(out.stem, given.stages, progress)
    calibration = replace(calibration, notes=(*calibration.notes, *given.notes))
    calibration.save(out)
    if as_json:
        print_json(calibration_document(calibration, str(out)))
    elif not quiet:
        print_rich(lambda console: print_calibration(calibration, _as_argument(out), console, full))


def _as_argument(file: Path) -> str:
    """Return a file's name for a suggested command, where a leading `-` would be taken for an option."""
    return f"./{file}" if str(file).startswith("-") else str(file)


def _parse_aliases(texts: Sequence[str]) -> dict[str, str]:
    pairs = [tuple(part.strip() for part in text.partition("=")) for text in texts]
    for text, (one, _, other) in zip(texts, pairs, strict=True):
        if not one or not other:
            raise DsimError(f"--same: got {text}; must be two names; write e.g. --same cart-v2=cart")
    return {one: other for one, _, other in pairs}


def _parse_changes(texts: Sequence[str]) -> dict[str, str]:
    read_overrides(texts)  # raises the same errors as the other commands
    # The key of a mapping keeps the + or : of its operator, so that the saved correction has the same effect.
    return {key.strip(): value.strip() for key, _, value in (from_option(text).partition("=") for text in texts)}


def _parse_targets(flag: str, texts: Sequence[str], *, is_optional: bool = False) -> dict[str, list[str]]:
    """Parse `web=stock` or `web=stock,db` into the targets of each service. Raises: DsimError."""
    targets: dict[str, list[str]] = {}
    for text in texts:
        name, _, others = text.partition("=")
        named = [other.strip() for other in others.split(",")]
        if not name.strip() or not (is_optional or all(named)):
            raise DsimError(f"{flag}: got {text}; must be two names; write e.g. {flag} web=stock")
        targets.setdefault(name.strip(), []).extend(named)
    return targets


@contextmanager
def _progress_bar(quiet: bool) -> Iterator[Callable[[str, float], None]]:
    """Yield a callback that shows a progress bar if stderr is a terminal."""
    console, columns = Console(stderr=True), (TextColumn("{task.description:20}"), BarColumn(), TaskProgressColumn())
    bar = Progress(*columns, console=console, transient=True, disable=quiet or not console.is_terminal)
    announce_compilation(not quiet)
    with InterruptGuard() as interrupts, bar:
        task = bar.add_task("reading", total=1.0)

        def report_progress(doing: str, share: float) -> None:
            interrupts.check()
            bar.update(task, description=doing, completed=share)

        yield report_progress
