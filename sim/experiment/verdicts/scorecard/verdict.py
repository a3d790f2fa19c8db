"""The verdict on a variant, as a function of its cells. Comparisons, sweeps, searches, fixes and the page use it."""

import math
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from typing import Literal, NamedTuple

from sim.core.numbers import format_quantity
from sim.core.statistics.means import CONFIDENCE
from sim.core.words import quoted
from sim.engine.measures.measure import MARGIN
from sim.engine.measures.names import ERRORS, SUCCESSES
from sim.engine.observed.subjects import Flow, TrafficClass
from sim.experiment.long_run.budget import LONG_RUN
from sim.experiment.metrics.replications import Replications
from sim.experiment.verdicts.scorecard.cells import FEW_FAULTS, NEUTRAL, Cell, gain_from_faults, judge_rows
from sim.experiment.verdicts.scorecard.evidence import FLOORS, Direction
from sim.experiment.verdicts.scorecard.readings import VariantReadings, read_variant
from sim.experiment.verdicts.scorecard.rows import detail_rows, scorecard_rows
from sim.experiment.verdicts.scorecard.shared_work import SharedWork, UnsharedWork

Side = tuple[Replications, str]
"""One side of a comparison: the results of an experiment, and the name of one of their variants."""
Meaning = Literal["better", "worse", "differs", "equal", "undecided"]
Word = Literal["better", "worse", "trade-off", "equal", "undecided"]


def verdict_word(cells: Sequence[Cell]) -> Word:
    """Return the verdict. It is `undecided` if the large open cells would change it, or if nothing could be compared.
    Any open cell prevents `equal`."""
    decided = [cell for cell in cells if cell.state in ("better", "worse")]
    open_cells = [cell for cell in cells if cell.state == "open"]
    if not decided:
        is_compared = any(cell.topic != "runs" and cell.state == "same" for cell in cells)
        return "equal" if is_compared and not open_cells else "undecided"
    word = _word(decided)
    return word if word == _word(decided + [cell for cell in open_cells if cell.is_large]) else "undecided"


def _word(differing: Sequence[Cell]) -> Word:
    directions = {cell.direction for cell in _deciding(differing)}
    return "trade-off" if len(directions) == 2 else directions.pop()


def _deciding(differing: Sequence[Cell]) -> Sequence[Cell]:
    """Return the large differences; slight ones decide only if there is no other."""
    return [cell for cell in differing if cell.is_large] or differing


class Change(NamedTuple):
    """One thing that got better or worse."""

    meaning: Meaning
    metric: str
    text: str
    is_minor: bool = False
    """Whether it decides the verdict only if nothing else differs."""


@dataclass(frozen=True, slots=True)
class OverallVerdict:
    """How a variant compares with another in everything that matters. Gains and losses have the most serious first."""

    word: Word
    gains: tuple[Change, ...] = ()
    losses: tuple[Change, ...] = ()
    cells: tuple[Cell, ...] = field(default=(), repr=False)
    """The scorecard from which the verdict follows."""
    details: tuple[Cell, ...] = field(default=(), repr=False)
    """Further cells of a comparison, such as the other percentiles. They do not affect the verdict."""
    unshared: tuple[UnsharedWork, ...] = field(default=(), repr=False)
    """The work that the variant adds or removes."""

    @classmethod
    def from_cells(cls, cells: Sequence[Cell]) -> OverallVerdict:
        deciding = _deciding([cell for cell in cells if cell.state in ("better", "worse")])
        names_flow = _has_several_flows(cells)
        changes = [
            Change(cell.direction, cell.metric, cell.clause(names_flow=names_flow), not cell.is_large)
            for cell in without_repeats(deciding)
        ]
        gains, losses = (tuple(one for one in changes if one.meaning == word) for word in ("better", "worse"))
        return cls(verdict_word(cells), gains, losses, tuple(cells))

    @property
    def deciding_cells(self) -> Sequence[Cell]:
        """The decided cells on which the verdict rests."""
        return _deciding([cell for cell in self.cells if cell.state in ("better", "worse")])

    @property
    def needs_more_runs(self) -> bool:
        is_open = (cell.state == "open" and not cell.metric.startswith(LONG_RUN) for cell in self.cells)
        return self.word == "undecided" and any(is_open)

    @property
    def possible_losses(self) -> list[Cell]:
        """The large losses, open ones included: for each measure, that of the flow in which it is largest."""
        worse = [cell for cell in self.cells if cell.direction == "worse" and cell.state in ("worse", "open")]
        largest: dict[str, Cell] = {}
        for cell in without_repeats([cell for cell in worse if cell.is_large]):
            largest.setdefault(cell.metric, cell)
        return list(largest.values())

    @property
    def leading_cells(self) -> list[Cell]:
        """The cells that `text` names: the main gain and loss. A side without a decided cell has an open one."""
        open_cells = [cell for cell in self.cells if cell.state == "open" and cell.is_large]
        candidates = [*self.deciding_cells, *(open_cells if self.word == "undecided" else ())]
        sides: tuple[Direction, ...] = ("better", "worse")
        leading = (next((cell for cell in candidates if cell.direction == side), None) for side in sides)
        named = map(self._class_cell, filter(None, leading))
        cells = sorted(named, key=lambda cell: (cell.state == "open", not cell.is_asked))
        return cells[::-1] if [cell.topic for cell in cells] == ["latency", "success"] else cells

    def _class_cell(self, cell: Cell) -> Cell:
        """Replace an endpoint's long-run cell by that of its traffic class, if that differs in the same direction.

        The objective belongs to the class, so even a slight difference there may decide whether it is met.
        """
        if not isinstance(cell.key, Flow) or cell.key.is_job:
            return cell
        if cell.is_asked or cell.state == "open" or not cell.metric.startswith(LONG_RUN):
            return cell
        wanted = TrafficClass(cell.key.name.origin), cell.metric, cell.direction
        return next((one for one in self.cells if (one.key, one.metric, one.state) == wanted), cell)

    @property
    def least_certain_cell(self) -> Cell | None:
        """If only wide intervals prevent `equal`, the cell whose interval spans the most margins."""
        if self.leading_cells:
            return None
        open_cells = [cell for cell in self.cells if cell.state == "open"]
        bounded = [cell for cell in open_cells if math.isfinite(cell.bound) and cell.evidence.margin > 0.0]
        return max(bounded, key=lambda cell: cell.bound / cell.evidence.margin, default=next(iter(open_cells), None))

    @property
    def text(self) -> str:
        """The main gain and the main loss: `stale reads fall from 45 % to 0 %, but p99 rises from 9 ms to 84 ms`.

        If requests fail in either variant, it says so before it speaks of latency.
        """
        return "; ".join(filter(None, [self._failure_clause, self._main_text]))

    @property
    def failure_cell(self) -> Cell | None:
        """The cell that `text` names first if it would otherwise speak of latency, but not of failed requests."""
        named = self.leading_cells or list(filter(None, [self.least_certain_cell]))
        if not any(cell.topic == "latency" for cell in named) or any(map(_is_about_failures, named)):
            return None
        failing = [cell for cell in _failure_cells(self.cells) if max(_failed_shares(cell)) > FLOORS["share"].none]
        return max(
            failing, key=lambda cell: (cell.state in ("better", "worse"), max(_failed_shares(cell))), default=None
        )

    @property
    def _failure_clause(self) -> str:
        if (worst := self.failure_cell) is None:
            return ""
        if worst.state in ("better", "worse"):
            return self.clause(worst)
        before, after = (format_quantity(share, "share", 2) for share in _failed_shares(worst))
        whose = f" for {quoted(worst.flow)}" if _has_several_flows(self.cells) else ""
        if before == after:
            return f"{ERRORS}{whose} are {after} in both variants"
        return f"{ERRORS}{whose} are {after}, and {before} in the baseline"

    @property
    def _main_text(self) -> str:
        sides = [self.clause(cell) for cell in self.leading_cells]
        if sides := sides or [changes[0].text for changes in (self.gains, self.losses) if changes]:
            return ", but ".join(sides)
        if any(cell.topic == "runs" and cell.before and cell.after for cell in self.cells):
            return "runs of both variants stop early, so they cannot be compared"
        neutral = [one for one in self.cells if one.remark == NEUTRAL and one.evidence.verdict == "differs"]
        seen = f"{self.clause(neutral[0])}, which is neither better nor worse" if neutral else ""
        if uncertain := self.least_certain_cell:
            interval = uncertain.evidence.difference
            excludes_zero = interval.low > 0.0 or interval.high < 0.0
            seen = seen or ("no large difference seen" if excludes_zero else "no difference seen")
            return f"{seen}; {self.clause(uncertain)}"
        if seen:
            return seen
        if self.word != "equal":
            return "no significant difference so far"
        return "no relevant difference in the shared work" if self.unshared else "no relevant difference"

    def clause(self, cell: Cell) -> str:
        """Return one cell in words. It names its flow if the scorecard has several."""
        return cell.clause(names_flow=_has_several_flows(self.cells))


def _is_about_failures(cell: Cell) -> bool:
    return cell.topic == "success" and cell.unit == "share"


def _failure_cells(cells: Sequence[Cell]) -> list[Cell]:
    """Return each flow's success rate. A flow without late requests has only its availability, which is the same."""
    whole = [cell for cell in cells if cell.span is None and cell.remark != FEW_FAULTS]
    by_flow = {cell.flow: cell for metric in ("availability", SUCCESSES) for cell in whole if cell.metric == metric}
    return list(by_flow.values())


def _failed_shares(successes: Cell) -> tuple[float, float]:
    return 1.0 - successes.before, 1.0 - successes.after


def _has_several_flows(cells: Sequence[Cell]) -> bool:
    return len({cell.flow for cell in cells} - {""}) > 1


def without_repeats(cells: Sequence[Cell]) -> list[Cell]:
    """Leave out each mean whose flow has a percentile that says the same. Cells that the scenario asks about stay."""

    def finding(cell: Cell) -> tuple[str, str, str, bool]:
        return cell.flow, cell.metric.partition("_")[0], cell.direction, cell.state == "open"

    percentiles = {finding(cell) for cell in cells if cell.topic == "latency" and not cell.metric.endswith("mean_s")}
    return [one for one in cells if one.is_asked or not (one.metric.endswith("mean_s") and finding(one) in percentiles)]


def judge(
    before: VariantReadings,
    after: VariantReadings,
    margin: float = MARGIN,
    confidence: float | None = CONFIDENCE,
    *,
    with_details: bool = False,
) -> OverallVerdict:
    """Return the verdict on the figures of two variants that have the same replications; see `weigh`."""
    work = SharedWork(before, after)
    rows = scorecard_rows(work)
    further_rows = detail_rows(work, rows) if with_details else []
    cells, details = judge_rows(rows, further_rows, margin, confidence, gain_from_faults(before.design, after.design))
    unshared = () if before.has_stopped or after.has_stopped else tuple(work.unshared())
    return replace(OverallVerdict.from_cells(cells), details=details, unshared=unshared)


def first_look(base: Side, other: Side) -> OverallVerdict:
    """Return the verdict on paired runs that are too few for a significance test."""
    return judge(read_variant(*base), read_variant(*other), confidence=None)
