"""Judge each row of a scorecard by its test: better, worse, the same, or open."""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Literal, get_args

from sim.core.equality import equal_nan
from sim.core.numbers import Kind, format_estimate, format_number, format_quantity
from sim.core.statistics import Estimate
from sim.core.words import quoted
from sim.engine.measures.measure import Better
from sim.engine.measures.names import ERRORS, SUCCESSES, subtracted_from
from sim.engine.measures.wording import change_clause
from sim.engine.observed.subjects import Flow, TrafficClass
from sim.experiment.long_run.budget import LONG_RUN
from sim.experiment.verdicts.scorecard.evidence import (
    FLOORS,
    Direction,
    Evidence,
    direction_of,
    harm_of,
    has_large_difference,
    runs_to_decide,
    weigh,
)
from sim.experiment.verdicts.scorecard.readings import Topic
from sim.experiment.verdicts.scorecard.rows import LOST_WORK, Row

State = Literal["better", "worse", "same", "open", "not counted"]


SURVIVORS, FAULT = "more items fail in the faster variant", "a side effect of the fault"
OTHER_WORK = "the variants do different work"
FEW_FAULTS = "the runs see too few faults"
NEUTRAL = "neither direction is better"
MOST_DIGITS = 6


@equal_nan
@dataclass(frozen=True, slots=True)
class Cell:
    """How one measure of one flow differs from the baseline. `flow` is empty for a measure of the whole system."""

    flow: str
    metric: str
    label: str
    unit: Kind
    topic: Topic
    before: float
    after: float
    state: State
    direction: Direction
    """Where the figures point, also if the cell is open."""
    is_large: bool
    more_runs: int | None = None
    """For an open cell, the further runs that would probably decide it; None if that cannot be estimated."""
    remark: str = ""
    """Why the cell is not counted."""
    currency: str = ""
    flow_after: str = ""
    """The name of the flow in the other variant, which differs if the work has moved."""
    span: tuple[float, float] | None = None
    is_asked: bool = False
    key: TrafficClass | Flow | None = None
    better: Better = "less"
    evidence: Evidence = field(default_factory=Evidence, repr=False)
    """The difference with its interval, from which the state follows."""

    @property
    def shown(self) -> Cell:
        """The cell as outputs show it. They have `errors` in place of its complement, `answered_share`."""
        if SUCCESSES not in self.label:
            return self
        found = self.evidence
        evidence = replace(
            found,
            base=subtracted_from(1.0, found.base),
            other=subtracted_from(1.0, found.other),
            difference=subtracted_from(0.0, found.difference),
            unpaired=subtracted_from(0.0, found.unpaired),
        )
        metric, label = self.metric.replace(SUCCESSES, ERRORS), self.label.replace(SUCCESSES, ERRORS)
        before, after = 1.0 - self.before, 1.0 - self.after
        return replace(self, metric=metric, label=label, before=before, after=after, better="less", evidence=evidence)

    @property
    def is_notable(self) -> bool:
        """Whether the cell shows a difference: a decided one, or a large one."""
        return self.state in ("better", "worse") or (self.is_large and self.state != "same")

    @property
    def bound(self) -> float:
        """The largest absolute difference within the interval; nan without an interval."""
        return max(abs(self.evidence.difference.low), abs(self.evidence.difference.high))

    @property
    def bound_text(self) -> str:
        """The bound with its unit, such as `0.8 points`."""
        text = _format(self.bound, self.unit, 2).replace("%", "points")
        return f"{text} {self.currency}".strip()

    @property
    def value_texts(self) -> tuple[str, str]:
        """Both values, with as many digits as it takes to tell them apart."""
        fewest_digits = 2 if self.metric.endswith(ERRORS) else 3  # as in the tables
        for digits in range(fewest_digits, MOST_DIGITS + 1):
            before, after = (_format(value, self.unit, digits) for value in (self.before, self.after))
            if before != after or not self.is_notable:
                break
        if self.metric.startswith(LONG_RUN):
            before, after = _bound_text(self.evidence.base) or before, _bound_text(self.evidence.other) or after
        return f"{before} {self.currency}".strip(), f"{after} {self.currency}".strip()

    @property
    def state_text(self) -> str:
        """The state as a table shows it: `slightly worse`, or `open: about 12 more runs`."""
        if self.state == "open":
            return f"open: {self.more_runs_text}" if self.more_runs else "open"
        if self.state == "not counted":
            return f"not counted: {self.remark}"
        return self.state if self.is_large or self.state == "same" else f"slightly {self.state}"

    @property
    def more_runs_text(self) -> str:
        if not self.more_runs:
            return ""
        return "one more run" if self.more_runs == 1 else f"about {int(float(f'{self.more_runs:.2g}')):,} more runs"

    def clause(self, *, names_flow: bool) -> str:
        """Return `p99 for “users” rises from 220 ms to 743 ms`; for an open cell, `… may rise …`."""
        if (shown := self.shown) is not self:
            return shown.clause(names_flow=names_flow)
        whose = f" for {quoted(self.flow)}" if self.flow and names_flow else ""
        noun = self.label + whose
        if self.state == "open" and not self.is_large:
            if not math.isfinite(self.bound):
                return f"too few runs have a value of {noun}"
            return f"{noun} may differ by up to {self.bound_text}"
        before, after = self.value_texts
        if self.state == "open":
            return f"{noun} may {'rise' if self.after > self.before else 'fall'} from {before} to {after}"
        return change_clause(noun, before, after, rises=self.after > self.before)


def _format(value: float, unit: Kind, digits: int) -> str:
    return format_number(value, digits) if unit == "count" else format_quantity(value, unit, digits)


def _bound_text(share: Estimate) -> str:
    """Return `over 99.95 %` for a share of which only a bound is known, and otherwise an empty text."""
    if share.value not in (0.0, 1.0) or not share.half_width > 0.0:
        return ""
    return format_estimate(share, "share").replace(">", "over").replace("<", "under")


def judge_rows(
    rows: Sequence[Row], details: Sequence[Row], margin: float, confidence: float | None, fault_gain: Direction | None
) -> tuple[tuple[Cell, ...], tuple[Cell, ...]]:
    """Return the cells of a scorecard's rows, and those of the details, which do not affect the verdict.

    Cells that the scenario asks about come first, and then the most serious. `weigh` explains the arguments.
    """
    ordered = [*sorted(rows, key=_rank), *details]
    cells = []
    for row, evidence in zip(ordered, weigh(ordered, len(rows), margin, confidence), strict=True):
        remark, is_large = _reason_not_to_count(row, fault_gain), has_large_difference(row, margin)
        state = _state(row, evidence, is_large, remark)
        more_runs = runs_to_decide(row, evidence, confidence, len(rows)) if state == "open" and confidence else None
        cells.append(_cell(row, evidence, state, is_large, more_runs, remark))
    return tuple(cells[: len(rows)]), tuple(cells[len(rows) :])


def _state(row: Row, evidence: Evidence, is_large: bool, remark: str) -> State:
    if remark == FEW_FAULTS:
        return "not counted"
    if evidence.verdict == "equal":
        return "same"
    if evidence.verdict == "differs":
        return "not counted" if remark else direction_of(row)
    # The other remarks dismiss only the observed direction, and a small difference may still turn out the other way.
    is_dismissed = remark in (OTHER_WORK, NEUTRAL) or (remark and is_large)
    return "not counted" if is_dismissed else "open"


def _cell(row: Row, evidence: Evidence, state: State, is_large: bool, more_runs: int | None, remark: str) -> Cell:
    old, new = row.before, row.after
    return Cell(
        old.flow,
        old.metric,
        new.label if old.topic == "runs" and new.value else old.label,  # the variant whose runs stop knows why
        old.unit,
        old.topic,
        float(old.value),
        float(new.value),
        state,
        direction_of(row),
        is_large,
        more_runs,
        remark if state == "not counted" else "",
        old.currency,
        new.flow,
        old.span,
        is_asked=row.question is not None,
        key=old.key,
        better="neither" if old.is_neutral else "more" if old.is_more_better else "less",
        evidence=evidence,
    )


def _rank(row: Row) -> tuple[float, int, bool, bool, int, float]:
    """Return a row's place: by question, by topic, summaries of other rows last, by subject, and then by size."""
    reading = row.before
    low, high = sorted(abs(harm_of(one, one.value)) + FLOORS[one.unit].large for one in (row.before, row.after))
    question = math.inf if row.question is None else row.question
    is_stale_reads = (reading.topic, reading.unit) == ("data", "share")  # a share of the requests, like the failures
    seriousness = get_args(Topic).index("success" if is_stale_reads else reading.topic)
    is_summary = reading.metric.startswith("done_") or reading.metric == "answered_share" or is_stale_reads
    return question, seriousness, reading.is_of_survivors, is_summary, _subject_rank(row), low / high


def _subject_rank(row: Row) -> int:
    """Order the long-run rows: traffic classes with an objective, the other classes, and then everything else."""
    reading = row.before
    is_of_requests = isinstance(reading.key, TrafficClass) and not reading.metric.startswith(f"{LONG_RUN}done")
    if not (reading.is_long_run and is_of_requests):
        return 2
    return 0 if reading.has_objective or row.after.has_objective else 1


# Gains that are none


def _reason_not_to_count(row: Row, fault_gain: Direction | None) -> str:
    """Return why a difference says nothing about the designs, or ""."""
    if row.has_long_run:
        return FEW_FAULTS
    if row.is_other_work:
        return OTHER_WORK
    if row.before.is_neutral:
        return NEUTRAL
    direction = direction_of(row)
    lost_by_faster = -row.success_change if direction == "better" else row.success_change
    tolerated = FLOORS["share"].none if row.before.is_of_survivors else LOST_WORK
    if row.before.topic == "latency" and lost_by_faster > tolerated:
        return SURVIVORS
    return FAULT if direction == fault_gain and row.before.topic != "runs" else ""


def gain_from_faults(before: Mapping[str, object], after: Mapping[str, object]) -> Direction | None:
    """If one variant is the other with more faults, return the direction that favours it. Nobody can trade for such a
    gain, as when readers get faster because the writers are down."""
    if {key for key in before if before[key] != after.get(key)} - {"data"} != {"faults"}:
        return None
    old, new = before["faults"], after["faults"]
    assert isinstance(old, Sequence) and isinstance(new, Sequence)
    if all(fault in new for fault in old):
        return "better"
    return "worse" if all(fault in old for fault in new) else None
