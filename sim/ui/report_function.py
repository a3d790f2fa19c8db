"""`sim.report`: the function of `dsim report`, whose attributes present results as JSON, terminal text and HTML."""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from sim.core.errors import DsimError
from sim.experiment import Results
from sim.experiment.running.execution import check_workers, run_experiments
from sim.experiment.verdicts.comparison import Comparison
from sim.scenario import scenario_of
from sim.scenario.loader import ScenarioLike
from sim.scenario.variants.ranges import read_ranges
from sim.ui.cli.options import RunOptions
from sim.ui.cli.report import write_report
from sim.ui.report import comparison_document, comparison_html, document, print_comparison, print_summary, results_html
from sim.ui.report.commands.capacity import capacity_document
from sim.ui.report.commands.fit import fit_document


def report(
    file: ScenarioLike | Results,
    out: str | Path | None = None,
    *,
    over: Sequence[str] | Mapping[str, Any] = (),
    ask: bool = False,
    why: bool = False,
    replications: int | None = None,
    seed: int | None = None,
    workers: int | None = None,
) -> Path:
    """Write the page of a scenario, of results or of their folder as one HTML file, and return its path.

    `over` adds sliders, with ranges as for `sim.sweep`; `ask` shows the question first; `why` adds the causes and fixes
    that reruns find. The attributes of this function, such as `sim.report.document`, give other formats.
    """
    source = Path(file) if isinstance(file, str | Path) else file if isinstance(file, Results) else scenario_of(file)
    if isinstance(source, Results) and (over or replications is not None or seed is not None):
        raise DsimError("over, replications and seed need new runs; pass the scenario instead of its results")
    if isinstance(over, Mapping):
        over = [f"{span.key}=[{', '.join(span.values)}]" for span in read_ranges(over)] if over else []

    def run_all(groups: Any, finish: Any) -> None:
        run_experiments(groups, finish, check_workers(workers, None))

    options = RunOptions(replications, seed, workers, quiet=True)
    return write_report(
        source, [over] if isinstance(over, str) else over, ask, Path(out) if out else None, options, run_all, why=why
    )


vars(report).update(
    Comparison=Comparison,
    Results=Results,
    capacity_document=capacity_document,
    comparison_document=comparison_document,
    comparison_html=comparison_html,
    document=document,
    fit_document=fit_document,
    print_comparison=print_comparison,
    print_summary=print_summary,
    results_html=results_html,
)
