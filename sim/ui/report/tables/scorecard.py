"""The verdicts of a comparison, and the table of the cells that differ."""

from collections.abc import Iterator, Sequence

from sim.answer.overview.headline import ranked_verdicts
from sim.core.grid import TextTable
from sim.core.numbers import MISSING, format_number, format_quantity
from sim.experiment.verdicts.comparison import Comparison
from sim.experiment.verdicts.scorecard.cells import Cell
from sim.experiment.verdicts.scorecard.readings import JOB_COUNT
from sim.experiment.verdicts.scorecard.shared_work import UnsharedWork
from sim.experiment.verdicts.scorecard.verdict import OverallVerdict, without_repeats

MOST_ROWS, FEWEST_ROWS = 10, 3
"""The rows of the table without `--full`, and those that each variant gets however many variants there are."""
MOST_UNSHARED = 3
"""The rows of added or removed work that each variant gets without `--full`."""
WHOLE_SYSTEM = "whole system"
SUCCESS_METRICS = ("answered_share", "availability")


def scorecard_grid(comparison: Comparison) -> list[TextTable]:
    """Return the table of the cells that differ, if there are any. Its caption counts those that do not fit."""
    verdicts = ranked_verdicts(comparison)
    is_single = len(verdicts) == 1
    rows, hidden = list[list[str]](), list[str]()
    for variant, verdict in verdicts:
        differing = _differing_cells(verdict)
        shown = _most_important(verdict, differing, len(verdicts))
        unshared = verdict.unshared[:MOST_UNSHARED]
        hidden += [cell.state for cell in differing if cell not in shown]
        hidden += [work.change for work in verdict.unshared[len(unshared) :]]
        own = [
            [cell.flow or WHOLE_SYSTEM, cell.label, *cell.value_texts, cell.state_text]
            for cell in (one.shown for one in shown)
        ]
        for position, row in enumerate([*own, *map(_unshared_row, unshared)]):
            rows.append(row if is_single else ["" if position else variant, *row])
    if not rows:
        return []
    names = ["flow", "measure"] if is_single else ["variant", "flow", "measure"]
    headers = [*names, comparison.baseline, verdicts[0][0] if is_single else "variant", ""]
    return [TextTable("", headers, rows, len(names), _hidden_text(hidden))]


def _differing_cells(verdict: OverallVerdict) -> list[Cell]:
    cells = [cell for cell in verdict.cells if cell.is_notable and not _repeats_unshared(verdict, cell)]
    # Without late requests, the success rate is the availability. The one that the verdict names stays.
    shares = sorted(
        (one for one in cells if one.metric in SUCCESS_METRICS), key=lambda one: one in verdict.leading_cells
    )
    kept = {(one.flow, one.span, one.value_texts): one for one in shares}.values()
    return [cell for cell in without_repeats(cells) if cell.metric not in SUCCESS_METRICS or cell in kept]


def _repeats_unshared(verdict: OverallVerdict, cell: Cell) -> bool:
    return cell.metric == JOB_COUNT and any(work.flow in (cell.flow, cell.flow_after) for work in verdict.unshared)


def interval_grids(comparison: Comparison) -> Iterator[TextTable]:
    """Yield for each variant the intervals of its cells that are not the same."""
    for variant, verdict in ranked_verdicts(comparison):
        cells = [cell.shown for cell in verdict.cells if cell.state != "same"]
        if rows := [[cell.flow or WHOLE_SYSTEM, cell.label, _interval_text(cell), cell.state] for cell in cells]:
            title = f"{variant} − {comparison.baseline}"
            yield TextTable(title, ["flow", "measure", "interval of the difference", ""], rows, names=2)


def _interval_text(cell: Cell) -> str:
    interval = cell.evidence.difference
    if not interval.has_interval:
        return MISSING
    ends = dict.fromkeys(format_quantity(end, cell.unit) for end in (interval.low, interval.high))
    text = " to ".join(ends)
    return f"{text.replace(' %', '')} points" if cell.unit == "share" else text


def _unshared_row(work: UnsharedWork) -> list[str]:
    count = format_number(work.per_run, 3)
    values = ["0", count] if work.change == "added" else [count, "0"]
    return [work.flow, f"{work.label} per run", *values, work.change]


def _most_important(verdict: OverallVerdict, cells: Sequence[Cell], variants: int) -> list[Cell]:
    """Return the cells that the verdict names, a changed amount of work, and the large ones, in their own order."""
    leading, most = verdict.leading_cells, max(MOST_ROWS // variants, FEWEST_ROWS)
    chosen = sorted(cells, key=lambda cell: (cell not in leading, cell.metric != JOB_COUNT, not cell.is_large))[:most]
    return [cell for cell in cells if cell in chosen]


def _hidden_text(states: Sequence[str]) -> str:
    """Return `--full shows more cells: 3 worse, 1 open`."""
    counts = ", ".join(f"{states.count(state)} {state}" for state in dict.fromkeys(states))
    return f"--full shows more cells: {counts}" if states else ""
