"""The verdicts on the points of a sweep, by their scorecards, and the harm that its table does not show."""

from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence

from sim.experiment.sweeps.sweep import SweepPoint
from sim.experiment.verdicts.scorecard.verdict import OverallVerdict, Word, judge
from sim.scenario.analysis.words import join_first_few

Label = Callable[[SweepPoint], str]
INTRODUCTIONS: dict[Word, str] = {
    "worse": "Worse",
    "trade-off": "A trade-off",
    "better": "Better",
    "undecided": "Undecided",
}
"""The verdicts against the best point that get a sentence with an example."""


def best_point_sentences(points: Sequence[SweepPoint], label: Label, settings: Label) -> Iterator[str]:
    """Yield the point that no other beats, and how the others compare with it.

    Args:
        label: names a point by its values.
        settings: names a point by its keys and values.
    """
    points = [point for point in points if point.readings and not point.stopped]
    if len(points) < 2:
        return
    best = _unbeaten_point(points)
    by_word = defaultdict[Word, list[tuple[SweepPoint, OverallVerdict]]](list)
    for point in (point for point in points if point is not best):
        verdict = _verdict(best, point)
        by_word[verdict.word].append((point, verdict))
    if by_word.keys() <= {"equal", "undecided"}:
        yield "No point is significantly better than another."
    else:
        is_best = by_word.keys().isdisjoint({"trade-off", "better"})
        yield (
            f"Best: {settings(best)}."
            if is_best
            else f"No point is best in everything. Compared with {settings(best)}:"
        )
        if equal := [label(point) for point, _ in by_word["equal"]]:
            yield f"  As good: {join_first_few(equal)}."
        if unclear := [(point, verdict) for point, verdict in by_word["undecided"] if verdict.least_certain_cell]:
            at = f"at {label(unclear[0][0])}, " if len(unclear) > 1 else ""
            where = join_first_few([label(point) for point, _ in unclear])
            yield f"  Possibly as good: {where} ({at}{unclear[0][1].text})."
    for word, introduction in INTRODUCTIONS.items():
        if found := [entry for entry in by_word[word] if entry[1].leading_cells]:
            example, verdict = max(found, key=lambda entry: _largest_ratio(entry[1]))
            at = f"at {label(example)}, " if len(found) > 1 else ""
            against = f" against {label(best)}" if word == "undecided" else ""
            where = join_first_few([label(point) for point, _ in found])
            yield f"  {introduction}{against}: {where} ({at}{verdict.text})."
    if others := [point for point, _ in by_word["trade-off"]]:
        leader = _unbeaten_point(others)
        if beaten := [label(point) for point in others if _verdict(leader, point).word == "worse"]:
            yield f"  Worse than {label(leader)}: {join_first_few(beaten)}."


def _verdict(base: SweepPoint, other: SweepPoint) -> OverallVerdict:
    assert base.readings and other.readings
    return judge(base.readings, other.readings)


def _unbeaten_point(points: Sequence[SweepPoint]) -> SweepPoint:
    """Return the first point that no later one beats. A point that is probably better replaces it too."""
    best = points[0]
    for point in points[1:]:
        verdict = _verdict(best, point)
        if {cell.direction for cell in verdict.leading_cells} == {"better"}:
            best = point
    return best


def _largest_ratio(verdict: OverallVerdict) -> float:
    """Return the size of a verdict's main difference, relative to the sum of both values."""
    cell = verdict.leading_cells[-1]
    return abs(cell.after - cell.before) / (abs(cell.after) + abs(cell.before))


def harm_sentences(points: Sequence[SweepPoint], label: Label) -> Iterator[str]:
    """Yield the points with a backlog or harm to data, and the harm at the first and the last of them."""
    if harmed := [point for point in points if point.harm]:
        ends = [harmed[0], harmed[-1]] if len(harmed) > 1 and harmed[0].harm != harmed[-1].harm else harmed[:1]
        details = ". ".join(f"At {label(point)}, {'; '.join(point.harm)}" for point in ends)
        where = "every point" if len(harmed) == len(points) else join_first_few([label(point) for point in harmed])
        yield f"Harm at {where}. {details}." if len(harmed) > 1 else f"{details}."
