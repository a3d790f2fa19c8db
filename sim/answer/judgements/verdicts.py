"""The wording of verdicts, which the terminal, the page, notebooks and JSON share: one line each, the worst first."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from sim.core.words import listed, quoted
from sim.engine.measures.wording import subject
from sim.experiment.verdicts.comparison import Comparison
from sim.experiment.verdicts.differences import Difference, Outcome
from sim.experiment.verdicts.scorecard.cells import Cell
from sim.experiment.verdicts.scorecard.verdict import OverallVerdict, without_repeats

ORDER: tuple[Outcome, ...] = ("trade-off", "worse", "better", "differs", "undecided", "equal")


@dataclass(frozen=True, slots=True)
class Verdict:
    """One conclusion about how a variant compares with the baseline."""

    meaning: Outcome
    variant: str
    text: str
    """The finding in words: `p99 rises from 220 ms to 743 ms`."""


def verdicts(comparison: Comparison) -> tuple[Verdict, ...]:
    """Return a line for each cell of the scorecard that differs, and for each variant that is a trade-off or equal."""
    judged = comparison.overall if comparison.replications > 1 else {}
    found = [line for variant, overall in judged.items() for line in _variant_verdicts(variant, overall)]
    return tuple(sorted(found, key=lambda verdict: ORDER.index(verdict.meaning)))


def _variant_verdicts(variant: str, overall: OverallVerdict) -> Iterator[Verdict]:
    cells = without_repeats([cell for cell in overall.cells if cell.is_notable and cell.state != "not counted"])
    if overall.word == "trade-off" or not cells:
        yield Verdict(overall.word, variant, overall.text)
    for cell in cells:
        meaning: Outcome = "undecided" if cell.state == "open" else cell.direction
        yield Verdict(meaning, variant, overall.clause(cell) + _more_runs_hint(cell))


def _more_runs_hint(cell: Cell) -> str:
    return f"; {cell.more_runs_text} may decide it" if cell.more_runs else ""


def not_compared(comparison: Comparison) -> tuple[str, ...]:
    """Return sentences that name the metrics on which the variants could not be compared, one sentence for each
    reason."""
    if comparison.replications == 1:
        return ()
    several = len({entry.source for entry in comparison.differences}) > 1
    reasons: dict[str, list[Difference]] = {}
    for entry in comparison.differences:
        if entry.primary and entry.verdict == "undecided" and not entry.difference.has_interval:
            reasons.setdefault(entry.other.reason or entry.base.reason or entry.difference.reason, []).append(entry)
    return tuple(
        f"Not compared: {_metric_names(entries, several)} "
        f"in {listed(dict.fromkeys(entry.variant for entry in entries))}, since {reason}"
        for reason, entries in reasons.items()
    )


def _metric_names(entries: Sequence[Difference], several: bool) -> str:
    """Return `p99 and availability`, or `p99 for “users” and “robots”`."""
    sources: dict[str, dict[str, None]] = {}
    for entry in entries:
        sources.setdefault(subject(entry.label), {})[entry.source] = None
    together: dict[tuple[str, ...], list[str]] = {}
    for metric, names in sources.items():
        together.setdefault(tuple(names), []).append(metric)
    return ", and ".join(
        f"{listed(metrics)}{f' for {listed(map(quoted, names))}' if several else ''}"
        for names, metrics in together.items()
    )
