"""The reruns of `dsim run` and `dsim compare`, which give the lines `Why` and `Fix` on request."""

from sim.ui.cli.lazy import EVERY_MODULE

__lazy_modules__ = EVERY_MODULE

import sys
from collections.abc import Callable
from contextlib import AbstractContextManager
from dataclasses import dataclass
from functools import cached_property

from rich.console import Console

from sim.answer.causes.cause import RootCause
from sim.answer.diagnosis import needs_reruns
from sim.answer.judgements.outcome import has_harm_in_runs
from sim.engine.fault_free import fault_free_runs
from sim.experiment import Results
from sim.experiment.store import write_manifest
from sim.search.causes.why import find_causes
from sim.ui.cli.errors import CommandStage
from sim.ui.cli.options import RunOptions
from sim.ui.cli.output import _flush, print_rich
from sim.ui.cli.progress import search_arguments
from sim.ui.report import print_summary
from sim.ui.report.commands.summary import print_causes


def rerun_permission(reruns: bool | None) -> AbstractContextManager[None]:
    """Return the context in which `--no-reruns` also forbids the fault-free runs behind some figures."""
    return fault_free_runs(allowed=reruns is not False)


@dataclass
class CauseTests:
    """The reruns that a command still has to make. `reruns` is the value of `--reruns` or `--no-reruns`, or None."""

    results: Results
    reruns: bool | None
    stage: CommandStage
    given: RunOptions
    save: Callable[[], None] = lambda: None
    """Saves the results. It is called before the reruns, which the user may interrupt."""
    why: bool = False
    """Whether `--why` was given."""

    @property
    def is_requested(self) -> bool:
        return self.why or bool(self.reruns)

    @cached_property
    def variants(self) -> list[str]:
        """The variants whose cause is to be tested."""
        if self.reruns is False or not self.is_requested:
            return []
        return [name for name in self.results.variants if needs_reruns(self.results, name, thorough=bool(self.reruns))]

    @property
    def hints(self) -> list[str]:
        """The hint at `--why`, if there is harm whose cause was not asked for."""
        untested = (
            () if self.is_requested else (name for name in self.results.variants if name not in self.results.causes)
        )
        return ["--why tries changes"] if any(has_harm_in_runs(self.results, name) for name in untested) else []

    def run(self) -> dict[str, RootCause]:
        """Make the reruns, and add their outcome to the results and to the folder that this command has saved."""
        if not self.variants:
            return {}
        sys.stdout.flush()
        self.save()
        with search_arguments(self.given, self.stage) as search:
            found = find_causes(self.results, thorough=bool(self.reruns), **search)
        if self.results.directory is not None and self.results.scenario is not None:
            write_manifest(self.results, self.results.directory)
        return {name: cause for name, cause in found.items() if name in self.variants}

    def print_summary(self, console: Console, *, full: bool) -> None:
        """Print the summary of `dsim run`, and make the reruns once the outcome is on the screen."""

        def run() -> dict[str, RootCause]:
            _flush(console)
            return self.run()

        print_summary(
            self.results,
            console,
            full=full,
            pending=self.variants,
            test_causes=run,
            file_notes=False,
        )

    def run_and_print(self, *, full: bool = False) -> None:
        causes = self.run()
        print_rich(lambda console: print_causes(self.results, causes, console, full=full))
