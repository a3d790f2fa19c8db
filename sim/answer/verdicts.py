"""The wording of verdicts, which the terminal, the page, notebooks and JSON share: one line each, the worst first."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from sim.core.numbers import MISSING, format_quantity, format_range, format_share_estimate
from sim.core.words import listed, quoted, truncate_names
from sim.engine.measures.wording import subject
from sim.experiment._verdicts.comparison import Comparison
from sim.experiment._verdicts.differences import Difference, Outcome, find_trade_off
from sim.experiment._verdicts.overall import change_factor, rank_by_size, values_text

ORDER: tuple[Outcome, ...] = ("trade-off", "worse", "better", "differs", "undecided", "equal")
MOST_NAMED = 3


@dataclass(frozen=True, slots=True)
class Verdict:
    """One conclusion about how a variant compares with the baseline."""

    meaning: Outcome
    variant: str
    text: str
    """The finding in words: `p99 rises from 220 ms to 743 ms (by 511–532 ms)`."""


def verdicts(comparison: Comparison) -> tuple[Verdict, ...]:
    """Return the verdicts on the primary metrics.

    All equal metrics of a variant share a line. A difference that only follows from availability has none.
    """
    if comparison.replications == 1:
        return ()
    primary = [entry for entry in comparison.differences if entry.primary]
    several = len({entry.source for entry in primary}) > 1 or bool(comparison.endpoints)
    decided = [*(entry for entry in primary if entry.verdict == "differs"), *comparison.endpoints]
    found = [Verdict(entry.meaning, entry.variant, _difference_text(entry, several)) for entry in rank_by_size(decided)]
    found += [Verdict(*change) for change in comparison.changes]
    for variant in dict.fromkeys(entry.variant for entry in primary):
        sides = find_trade_off(entry for entry in decided if entry.variant == variant)
        if sides and comparison.decided(variant) == "trade-off":
            found.append(Verdict("trade-off", variant, winners_and_losers_text(*sides)))
        elif comparison.decided(variant) == "trade-off":
            found.append(Verdict("trade-off", variant, comparison.overall[variant].text))
        found += _equal_and_undecided_verdicts([entry for entry in primary if entry.variant == variant], several)
    return tuple(sorted(found, key=lambda verdict: ORDER.index(verdict.meaning)))


def overall_verdict_by_variant(comparison: Comparison) -> dict[str, str]:
    """Return the overall verdict on each variant in one word, such as `better` or `trade-off`."""
    judged = comparison.overall if comparison.replications > 1 else {}
    return {comparison.baseline: MISSING} | {variant: verdict.word for variant, verdict in judged.items()}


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


def largest_difference(entries: Sequence[Difference]) -> str:
    """Describe the largest of some statistically significant differences between variants, with its traffic class or
    endpoint."""
    return values_text(rank_by_size(entries)[0], several=True)


def possible_loss_text(comparison: Comparison) -> str:
    """Return the largest undecided difference for the worse in a primary metric, or "" if there is none."""
    primary = [entry for entry in comparison.differences if entry.primary]
    losses = [
        entry
        for entry in primary
        if entry.verdict == "undecided"
        and abs(entry.difference.value) > entry.measure.margin(entry.base.value)
        and entry.measure.meaning(entry.difference.value) == "worse"
    ]
    several = len({entry.source for entry in primary}) > 1
    return f"{values_text(max(losses, key=change_factor), several)}, which may be noise" if losses else ""


def difference_headline(entry: Difference, answered: str, then: str) -> str:
    """Return a difference of all traffic as a headline: `99.3 % answered in time instead of 95.8 %`.

    Args:
        answered: what availability means here, such as `answered in time`.
        then: names the baseline, such as `before`.
    """
    old, new = _format_headline_values(entry)
    text = f"{entry.called} {new}" if entry.called else entry.measure.phrase.format(new, answered=answered)
    return text + (f", as {then}" if headline_shows_no_difference(entry) else f" instead of {old}")


def headline_shows_no_difference(entry: Difference) -> bool:
    """Return whether both variants' values would be printed identically in the headline of a difference."""
    return entry.verdict == "equal" or len(set(_format_headline_values(entry))) == 1


def interval_text(entry: Difference) -> str:
    """Return the confidence interval of a difference as text, such as `difference 3.43 to 3.56 points`, or "" if there
    is none."""
    if not entry.difference.has_interval or entry.difference.low == entry.difference.high:
        return ""
    text = f"difference {_interval_span(entry).replace('–', ' to ')}"
    return f"{text} points" if entry.measure.unit == "share" else text


def _format_headline_values(entry: Difference) -> list[str]:
    unit = entry.measure.unit
    return [
        format_share_estimate(end) if unit == "share" else format_quantity(end.value, unit)
        for end in (entry.base, entry.other)
    ]


def _interval_span(entry: Difference) -> str:
    """Format the confidence interval of a difference, clipped so that the baseline's value plus either end is a
    possible value."""
    base, unit = entry.base.value, entry.measure.unit
    lowest = -base if min(base, entry.other.value) >= 0.0 else -math.inf
    interval = entry.difference.clipped(lowest, 1.0 - base if unit == "share" else math.inf)
    return format_range(
        interval.low + 0.0, interval.high, unit, signed=entry.difference.low < 0.0 < entry.difference.high
    )


def winners_and_losers_text(gains: Sequence[Difference], losses: Sequence[Difference]) -> str:
    """Return `better for small, worse for big`. A group that both gains and loses is named as mixed."""
    winners, losers = (dict.fromkeys(entry.source for entry in entries) for entries in (gains, losses))
    groups = {
        "better": [name for name in winners if name not in losers],
        "worse": [name for name in losers if name not in winners],
        "mixed": [name for name in winners if name in losers],
    }
    return ", ".join(
        f"{word} for {listed(truncate_names(names, MOST_NAMED))}" for word, names in groups.items() if names
    )


def _equal_and_undecided_verdicts(entries: Sequence[Difference], several: bool) -> Iterator[Verdict]:
    """Yield a verdict line for the metrics in which a variant equals the baseline, and for those that need more runs to
    tell."""
    for entry in entries:
        if entry.verdict == "undecided" and entry.difference.has_interval:
            yield Verdict("undecided", entry.variant, f"{_undecided_text(entry, several)}{_more_runs_hint(entry)}")
    if equal := [entry for entry in entries if entry.verdict == "equal"]:
        yield Verdict("equal", equal[0].variant, f"no relevant difference in {_metric_names(equal, several)}")


def _difference_text(entry: Difference, several: bool) -> str:
    """Return `p99 rises from 220 ms to 743 ms (by 511–532 ms)`."""
    text = values_text(entry, several)
    if math.isinf(entry.difference.value):
        return f"{text} (∞ because {entry.difference.reason})"
    points = " points" if entry.measure.unit == "share" else ""
    return f"{text} ({'by ' if entry.verdict == 'differs' else ''}{_interval_span(entry)}{points})"


def _undecided_text(entry: Difference, several: bool) -> str:
    """Describe a difference that the runs could not decide. Equal values stay undecided, because two systems without a
    failure may still differ in rare ones."""
    if entry.base.value == entry.other.value:
        return f"no difference so far in {_metric_names([entry], several)}"
    return f"{_difference_text(entry, several)}, which may be noise"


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


def _more_runs_hint(entry: Difference) -> str:
    """Return a hint on how many more runs are needed to tell whether two variants differ, rounded to two digits."""
    more = entry.more_replications
    if more is None:
        return ""
    return f"; about {int(float(f'{more:.2g}')):,} more runs needed" if more > 1 else "; one more run may decide it"
