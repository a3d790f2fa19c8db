"""Helpers shared by the commands that simulate: run a scenario from the options, with progress and exit status."""

from sim.ui.cli.lazy import EVERY_MODULE

__lazy_modules__ = EVERY_MODULE

import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import Executor
from contextlib import ExitStack, contextmanager
from datetime import datetime
from itertools import count
from pathlib import Path

import typer
from rich.console import Console

from sim.core.errors import DsimError
from sim.core.startup import enable_garbage_collector
from sim.experiment import Progress, Results, load_results, run_scenario
from sim.experiment.running.cluster import dask_executor
from sim.experiment.selection.budgets import has_long_run
from sim.experiment.storage.folder import atomic_output_folder
from sim.experiment.store import save_results
from sim.experiment.verdicts.judging import judge_all_claims
from sim.scenario import Scenario
from sim.scenario.analysis.overload import overload_sentences
from sim.scenario.diagnostics import scenario_notes
from sim.scenario.notes import summarize_notes
from sim.ui.cli.errors import CommandStage, ExitStatus
from sim.ui.cli.interrupt import InterruptGuard
from sim.ui.cli.options import RunOptions
from sim.ui.cli.output import escape_control_characters, print_answer
from sim.ui.cli.progress import ProgressBar, search_arguments


@contextmanager
def progress_and_executor(
    stage: CommandStage, given: RunOptions
) -> Iterator[tuple[Callable[[Progress], None], Executor | None]]:
    """Yield a progress callback, which also checks for Ctrl-C, and the cluster's executor or None."""
    signs = count()

    def progress(reached: Progress) -> None:
        if sign := next(signs):  # the first comes before anything is compiled
            stage.mark_simulation_started()
        if sign == 1:  # the engine has been imported
            enable_garbage_collector()
        interrupts.check()
        bar(reached)

    with (
        InterruptGuard() as interrupts,
        dask_executor(given.cluster) as executor,
        ProgressBar(enabled=not given.quiet) as bar,
    ):
        yield progress, executor


def print_doubts(scenario: Scenario, variants: Sequence[str] | None, given: RunOptions, *, is_for_tools: bool) -> None:
    """Print what is doubtful about a scenario before it is simulated, so that nobody waits for a result of the wrong
    system. The notes open the output, or go to stderr if stdout is for tools."""
    if given.quiet:
        return
    assert scenario.file is not None
    lines = summarize_notes(scenario_notes(scenario, variants or ()), scenario.file.name)
    if lines and is_for_tools:
        print(escape_control_characters("\n".join(lines)), file=sys.stderr, flush=True)
    elif lines:
        print_answer([*lines, ""])
    warn_of_overload(scenario, variants, given)


def warn_of_overload(scenario: Scenario, variants: Sequence[str] | None, given: RunOptions) -> None:
    """Say on stderr which resources are overloaded without faults, by calculation, so that nobody waits for that."""
    if given.quiet:
        return
    for sentence in overload_sentences(scenario, variants or scenario.variants):
        print(escape_control_characters(sentence), file=sys.stderr, flush=True)


def simulate(
    scenario: Scenario, variants: Sequence[str] | None, stage: CommandStage, given: RunOptions, out: Path | None = None
) -> Results:
    """Run a scenario like `run_scenario`. Recorded requests are saved even if no folder was given."""
    scenario.check_unknowns(variants)
    folder = out or (_default_folder(scenario) if scenario.records else None)
    with progress_and_executor(stage, given) as (progress, executor):
        return run_scenario(
            scenario, variants=variants, executor=executor, progress=progress, directory=folder, **given.run_arguments
        )


def with_long_runs(results: Results, stage: CommandStage, given: RunOptions) -> Results:
    """Return the results once the long runs that they need have been estimated, with a status line."""
    known = results._long_runs.known
    if any(has_long_run(results, variant) and variant not in known for variant in results.variants):
        with search_arguments(given, stage) as search:
            results._estimate_long_runs(search["progress"], search["executor"] or given.workers)
    return results


@contextmanager
def _simulated(
    scenario: Scenario,
    variants: Sequence[str] | None,
    stage: CommandStage,
    given: RunOptions,
    out: Path | None,
    *,
    needs_long_runs: bool = True,
) -> Iterator[tuple[Results, Callable[[], None]]]:
    """Yield the results, and a function that saves them once, so that a command can print its verdict first.

    They are saved at the latest when the block ends, even by an error such as a closed pipe. A folder always has
    the long runs.
    """
    if out is None or scenario.records:  # runs write their recorded requests to the folder themselves
        results = simulate(scenario, variants, stage, given, out)
        yield with_long_runs(results, stage, given) if needs_long_runs else results, lambda: None
        return

    @contextmanager
    def saved_on_exit() -> Iterator[Results]:
        with atomic_output_folder(out) as folder:
            yield (results := with_long_runs(simulate(scenario, variants, stage, given), stage, given))
            save_results(results, folder)
        results.directory = out

    with ExitStack() as saving:
        try:
            yield saving.enter_context(saved_on_exit()), saving.close
        except Exception:
            saving.close()
            raise


def load_saved_results(folder: Path, given: RunOptions, more: Mapping[str, object]) -> Results:
    """Load a results folder. Raises: DsimError if `given` or `more` has an option that applies only to simulating."""
    results = load_results(folder)
    assert results._saved is not None
    results._saved.is_offered = False
    reading = {"set": given.changes or None, "plugin": given.plugins or None, "strict": given.strict or None}
    for option, value in {**given.run_arguments, "cluster": given.cluster, **reading, **more}.items():
        if value is not None:
            raise DsimError(f"{folder}: holds results, which are not run again; leave out --{option}")
    return results


def report_cached_runs(stored: int, runs: int) -> None:
    """Print how many runs were taken from the result cache. The message goes to stderr, so that stdout is the same with
    and without the cache."""
    if stored:
        which = f"All {runs}" if stored == runs else f"{stored} of {runs}"
        print(f"{which} runs had been computed before and came from the cache of results.", file=sys.stderr)


def _default_folder(scenario: Scenario) -> Path:
    """Return a new folder name with a timestamp in microseconds, so that concurrent runs do not collide."""
    return Path("runs") / f"{scenario.name}-{datetime.now():%Y%m%d-%H%M%S-%f}"


def print_output_paths(results: Results, console: Console, pictures: Sequence[Path] = ()) -> None:
    """Print where the results and plots were written."""
    places = [] if results.directory is None else [f"Results are in {results.directory}."]
    if places or pictures:
        console.print()
    for sentence in (*places, *([f"Plots: {', '.join(map(str, pictures))}."] if pictures else [])):
        console.print(sentence, highlight=False, markup=False, soft_wrap=True)


def print_hints(console: Console, options: Sequence[str]) -> None:
    """Print the final line, with hints about further options."""
    if options:
        console.print(f"\n{'; '.join(options)}", style="dim", highlight=False, markup=False, soft_wrap=True)


def exit_for_results(results: Results, *, quiet: bool) -> None:
    """Exit with a non-zero status if a claim failed, an invariant was violated or a run stopped at a limit."""
    if not quiet:
        report_cached_runs(results.stored, len(results.runs))
    if results.violations() or any(claim.status == "fails" for claim in judge_all_claims(results)):
        raise typer.Exit(ExitStatus.VIOLATED)
    if results.unstable():
        raise typer.Exit(ExitStatus.STOPPED)
