"""`dsim check`: does what scenarios expect hold? For continuous integration."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from sim.core.errors import DsimError
from sim.ui.cli import options
from sim.ui.cli.errors import Status, exit_status
from sim.ui.cli.options import read_budget
from sim.ui.cli.output import printable
from sim.ui.cli.simulate import simulate

if TYPE_CHECKING:
    from sim.experiment import Results
    from sim.experiment.checking import Checked
    from sim.scenario import Scenario


@options.running(without="replications")
def check(
    paths: Annotated[
        list[Path],
        typer.Argument(
            help="Scenario files, names that dsim list shows, or folders with scenarios that have an expect:.",
            metavar="PATH…",
        ),
    ],
    replications: options.MostReplications = None,
    budget: options.BudgetTime = None,
    *,
    given: options.Running,
    junit: Annotated[
        Path | None, typer.Option(help="Write the result as JUnit XML too.", metavar="FILE", show_default=False)
    ] = None,
) -> None:
    """Check whether what scenarios expect is true.

    Each line of expect: holds (✓), fails (✗), or is undecided (?). Runs are added
    until every line is decided, or the budget ends. The exit status is 0 if all
    hold, 1 if one fails, and 4 if one is undecided.
    """
    with exit_status() as stage:
        from sim.answer.claims import checked_lines
        from sim.experiment.checking import check_scenario
        from sim.experiment.folder import check_file
        from sim.scenario.collection import load_expecting

        if junit is not None and not junit.parent.is_dir():
            raise DsimError(f"--junit {junit}: there is no folder {junit.parent}; create it first")
        if junit is not None:
            check_file(junit)
        allowed = read_budget(replications, budget)
        scenarios = load_expecting(paths, given.changes or (), given.plugins or ())
        if given.strict:
            options.refuse_notes(scenarios.values())

        def run(scenario: Scenario, variants: Sequence[str], number: int) -> Results:
            return simulate(scenario, variants, stage, replace(given, replications=number))

        checked: dict[str, Checked] = {}
        for path, scenario in scenarios.items():
            checked[path] = check_scenario(scenario, run, allowed)
            if not given.quiet:
                heading = [f"{path}:"] if len(scenarios) > 1 else []
                print(*map(printable, [*heading, *map(str, checked_lines(checked[path]))]), sep="\n", flush=True)
        if junit is not None:
            _write(junit, checked)
        statuses = {line.status for of in checked.values() for line in checked_lines(of)}
        if statuses != {"holds"}:
            raise typer.Exit(Status.VIOLATED if "fails" in statuses else Status.UNDECIDED)


def _write(file: Path, checked: dict[str, Checked]) -> None:
    from sim.answer.claims import junit_xml

    file.write_text(junit_xml(checked), encoding="utf-8")
