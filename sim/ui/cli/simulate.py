"""What `dsim run` and `dsim compare` have in common: from options to results, with progress."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import Executor
from contextlib import contextmanager
from datetime import datetime
from itertools import count
from pathlib import Path
from typing import TYPE_CHECKING

import typer

from sim.core.errors import DsimError
from sim.core.startup import tune_collector
from sim.ui.cli.errors import Stage, Status
from sim.ui.cli.interrupt import Interrupts
from sim.ui.cli.options import Running

if TYPE_CHECKING:
    from rich.console import Console

    from sim.experiment import Progress, Results
    from sim.scenario import Scenario


@contextmanager
def watched(stage: Stage, given: Running) -> Iterator[tuple[Callable[[Progress], None], Executor | None]]:
    """What a run reports its progress to, and the executor of a cluster, if one is named. Ctrl-C is heard meanwhile."""
    from sim.experiment.cluster import executor_of
    from sim.ui.cli.progress import ProgressBar

    tune_collector()
    signs = count()

    def progress(reached: Progress) -> None:
        if next(signs):  # the first comes before anything is compiled
            stage.runs()
        interrupts.check()
        bar(reached)

    with (
        Interrupts() as interrupts,
        executor_of(given.cluster) as executor,
        ProgressBar(enabled=not given.quiet) as bar,
    ):
        yield progress, executor


def simulate(
    scenario: Scenario, variants: Sequence[str] | None, stage: Stage, given: Running, out: Path | None = None
) -> Results:
    """Run it, as `run_scenario` does. Recorded requests are kept even when no folder was named."""
    from sim.experiment import run_scenario

    scenario.check_unknowns(variants)
    folder = out or (_own_folder(scenario) if scenario.records else None)
    with watched(stage, given) as (progress, executor):
        return run_scenario(
            scenario, variants=variants, executor=executor, progress=progress, directory=folder, **given.plan
        )


def load_kept(folder: Path, given: Running, more: Mapping[str, object]) -> Results:
    """Results that were kept. They refuse what only a run understands: most of what is `given`, and `more` options."""
    from sim.experiment import load_results

    results = load_results(folder)
    reading = {"set": given.changes or None, "plugin": given.plugins or None, "strict": given.strict or None}
    for option, value in {**given.plan, "cluster": given.cluster, **reading, **more}.items():
        if value is not None:
            raise DsimError(f"{folder}: holds results, which are not run again; leave out --{option}")
    return results


def tell_stored(stored: int, runs: int) -> None:
    """On stderr: what stands on stdout is the same whether it was computed now or before."""
    if stored:
        which = f"All {runs}" if stored == runs else f"{stored} of {runs}"
        print(f"{which} runs had been computed before and came from the store.", file=sys.stderr)


def _own_folder(scenario: Scenario) -> Path:
    """Named by the microsecond: runs that start together do not meet."""
    return Path("runs") / f"{scenario.name}-{datetime.now():%Y%m%d-%H%M%S-%f}"


def print_places(results: Results, console: Console, pictures: Sequence[Path] = ()) -> None:
    """Where results and pictures were written."""
    places = [] if results.directory is None else [f"Results are in {results.directory}."]
    if places or pictures:
        console.print()
    for sentence in (*places, *([f"Pictures: {', '.join(map(str, pictures))}."] if pictures else [])):
        console.print(sentence, highlight=False, markup=False, soft_wrap=True)


def print_more(console: Console, options: Sequence[str]) -> None:
    """The last line: which options show more."""
    if options:
        console.print(f"\n{'; '.join(options)}", style="dim", highlight=False, markup=False, soft_wrap=True)


def end(results: Results, *, quiet: bool) -> None:
    """Leave with the status that the results deserve."""
    if not quiet:
        tell_stored(results.stored, len(results.runs))
    from sim.experiment.judging import judge_all

    if results.violations() or any(claim.status == "fails" for claim in judge_all(results)):
        raise typer.Exit(Status.VIOLATED)
    if results.unstable():
        raise typer.Exit(Status.STOPPED)
