"""Narrow the ranges of a scenario's uncertain parameters to the values that are consistent with the load tests.

Commands evaluate two corners: all unknowns pessimistic, and all optimistic. Values that trade off against each other
would overstate the range if each kept its own plausible ends. So the range of the capacity is decided first, and the
ends are then placed such that the two corners have those capacities.
"""

import math
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

from sim.importers.calibration.candidates import CandidateParameters
from sim.importers.calibration.evaluation import CalibrationEvaluator, Point
from sim.importers.calibration.parameters import CalibrationParameter

DRIFT = 0.08
"""Relative uncertainty of a measured capacity, because the speed of a machine drifts."""
QUEUEING_ERROR = 2.5
"""Uncertainty factor of utilization / (1 - utilization) when inferred from latency, which also depends on variability
and cores."""
COMPATIBILITY_MARGIN = 4.0
"""Margin by which the sum of squared residuals of some parameter values may exceed that of the best fit, for them to
count as compatible with the load tests."""
UNTESTED_FACTOR = 4.0
"""Factor by which a CPU time in the scenario may overstate the real one, if no load-test stage came near saturation."""
MAX_WIDENED = 30


class ParameterExtremes(NamedTuple):
    """The pessimistic and optimistic parameter values after calibration."""

    pessimistic: Point
    optimistic: Point


def narrow_unknown_ranges(
    evaluator: CalibrationEvaluator, best: Point, spare: Sequence[CalibrationParameter]
) -> ParameterExtremes:
    """Return the pessimistic and the optimistic parameter values that are consistent with the load tests. The `spare`
    parameters are also varied if the declared uncertain ones cannot span the range of the capacity."""
    declared = [parameter for parameter in best if parameter.unknown and not parameter.is_open_ended]
    low_per_s, high_per_s = _capacity_range(evaluator, best)
    extra = [parameter for parameter in spare if parameter not in declared]
    best = {**{parameter: parameter.start for parameter in extra}, **best}

    if declared and not any(parameter.is_open_ended and best[parameter] != parameter.start for parameter in best):
        # The declared unknowns explain the stages, so the range does not grow beyond theirs, but for the drift.
        drift = DRIFT if evaluator.evidence.is_near_saturation else 0.0
        lowest, highest = (
            evaluator.capacity_per_s(_move_to_range_end(best, declared, direction)) for direction in (-1, 1)
        )
        lowest_per_s = min((1.0 - drift) * evaluator.capacity_per_s(best), lowest)
        high_per_s = min(high_per_s, max((1.0 + drift) * evaluator.capacity_per_s(best), highest))
        if lowest >= 0.97 * evaluator.capacity_per_s(best) < evaluator.capacity_per_s({}) * 0.9:
            lowest_per_s = min(lowest_per_s, low_per_s)  # the fit ran into that end, so the truth may lie beyond it
    else:
        lowest_per_s = 0.0

    def corner(target_per_s: float, direction: int) -> Point:
        target_per_s = max(target_per_s, lowest_per_s)
        point = _move_toward_corner(evaluator, best, declared, target_per_s, direction)
        if direction * (math.log(target_per_s) - math.log(evaluator.capacity_per_s(point))) > 0.03:
            point = _move_toward_corner(evaluator, point, extra, target_per_s, direction, widens=False)
        return point

    if evaluator.evidence.is_near_saturation:
        return ParameterExtremes(corner(low_per_s, -1), corner(high_per_s, 1))
    optimistic = _move_to_range_end(best, declared, 1)
    if not evaluator.analytic_estimate(optimistic):
        optimistic = _move_toward_corner(evaluator, best, declared, math.inf, 1)
    if not lowest_per_s and evaluator.capacity_per_s(best) > 1.15 * evaluator.evidence.carried_per_s:
        high_per_s = max(high_per_s, UNTESTED_FACTOR * evaluator.capacity_per_s(best))
    if evaluator.capacity_per_s(optimistic) < high_per_s < math.inf:
        optimistic = _move_toward_corner(evaluator, optimistic, extra, high_per_s, 1, widens=False)
    return ParameterExtremes(
        _most_pessimistic_compatible_point(evaluator, best, low_per_s, lambda target: corner(target, -1)), optimistic
    )


def narrow_with_measured_cpu(
    candidates: CandidateParameters, best: Point, spare: Sequence[CalibrationParameter]
) -> ParameterExtremes:
    """Narrow the ranges, but keep the pessimistic end of each measured CPU time unless the test came near saturation.

    A low load does not show what a request costs at a high one.
    """
    evaluator = candidates.evaluator
    if evaluator.evidence.is_near_saturation:
        return narrow_unknown_ranges(evaluator, best, spare)
    ends = narrow_unknown_ranges(evaluator, best, [scale for scale in spare if not candidates.is_measured(scale)])
    measured = list(filter(candidates.is_measured, best))
    lowest = _move_to_range_end(ends.pessimistic, measured, -1)
    if measured and evaluator.capacity_per_s(lowest) > evaluator.evidence.carried_per_s:
        return ends._replace(pessimistic=lowest)
    return ends


def measured_cpu_conflicts(candidates: CandidateParameters, best: Point) -> Iterator[str]:
    """Warn of each measured CPU time that had to leave its declared range to explain the throughput."""
    for parameter, position in best.items():
        if candidates.is_measured(parameter) and parameter.is_open_ended and abs(parameter.deviations[position]) > 0.35:
            yield (
                f"The load test conflicts with the measured CPU time: {parameter.key} had to become "
                f"{parameter.candidate_text(position)}. The scenario follows the test. If a pool or a lock limited it, "
                "forecasts for other cores are wrong; CPU usage during the test would tell."
            )


def _move_to_range_end(point: Point, parameters: Sequence[CalibrationParameter], direction: int) -> Point:
    return {**point, **{parameter: 0 if direction < 0 else parameter.last_position for parameter in parameters}}


def _capacity_range(evaluator: CalibrationEvaluator, best: Point) -> tuple[float, float]:
    evidence, capacity = evaluator.evidence, evaluator.capacity_per_s(best)
    if math.isinf(capacity):
        return 3.0 * evaluator.load_per_s, math.inf
    low, high = capacity * (1.0 - DRIFT), capacity * (1.0 + DRIFT)
    if evidence.capacity_per_s:
        measured = [entry.served_per_s for entry in evidence.observations if entry.is_saturated and entry.served_per_s]
        return min([low, *measured]), max(high, evidence.carried_per_s)
    carried = min(evidence.carried_per_s or evaluator.load_per_s, capacity)
    headroom = capacity - carried
    return min(low, carried + headroom / QUEUEING_ERROR), max(high, carried + headroom * QUEUEING_ERROR)


def _most_pessimistic_compatible_point(
    evaluator: CalibrationEvaluator, best: Point, low_per_s: float, corner: Callable[[float], Point]
) -> Point:
    """Return the most pessimistic parameter values with which latency rises no faster than in the load test.

    The level of the latency counts little here, because it does not distinguish CPU time from waiting.
    """

    def misfit(point: Point) -> float:
        figures = evaluator.simulate_stages(point)
        if figures is None:
            return math.inf
        residuals = evaluator.evidence.residuals(figures, evaluator.background_errors, level_error=0.2)
        return float(residuals @ residuals)

    if evaluator.evidence.may_be_saturated:
        return corner(min(low_per_s, (1.0 - DRIFT) * evaluator.evidence.carried_per_s))
    floor_per_s = 1.1 * evaluator.evidence.carried_per_s
    for factor in (1.0, 1.2, 1.6, 2.5):
        if 0.0 < factor * floor_per_s < low_per_s:
            point = corner(factor * floor_per_s)
            if misfit(point) < misfit(best) + COMPATIBILITY_MARGIN:
                return point
    return corner(low_per_s)


def _move_toward_corner(
    evaluator: CalibrationEvaluator,
    best: Point,
    parameters: Sequence[CalibrationParameter],
    target_per_s: float,
    direction: int,
    *,
    widens: bool = True,
) -> Point:
    """Move parameters toward their pessimistic (-1) or optimistic end while the capacity stays within the target.

    All move together first. With `widens`, each then goes on alone, so those away from the bottleneck keep their ends.
    """

    def is_within(point: Point) -> bool:
        capacity = evaluator.capacity_per_s(point)
        return capacity >= target_per_s if direction < 0 else capacity <= target_per_s

    def furthest(start: Point, moving: Sequence[CalibrationParameter], bisections: int) -> Point:
        def moved(share: float) -> Point:
            ends = _move_to_range_end({}, moving, direction)
            return {**start, **{p: start[p] + int(share * (end - start[p])) for p, end in ends.items()}}

        near, far = (1.0, 1.0) if is_within(moved(1.0)) else (0.0, 1.0)
        for _ in range(bisections if near < far else 0):
            middle = (near + far) / 2.0
            near, far = (middle, far) if is_within(moved(middle)) else (near, middle)
        return moved(near)

    point = furthest(best, parameters, 10)
    for parameter in parameters[:MAX_WIDENED] if widens else ():
        point = furthest(point, [parameter], 4)
    return point
