"""Find the most plausible values: a rough start by operational analysis, then Gauss-Newton steps on simulations.

The cost is the sum of the squared residuals and the squared deviations from the file's values, so of all values that
explain the stages, those closest to the file win.
"""

import math
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial

import numpy as np

from sim.importers.calibration.evaluation import CalibrationEvaluator, Point
from sim.importers.calibration.parameters import CalibrationParameter

MAX_SCREENED, MAX_VARIED = 40, 10
MIN_INFLUENCE = 0.02
"""A parameter that moves latency and capacity by less than this share is not varied."""
FAR_FROM_SATURATION = 3.0
LONGEST_STEP = 1.5
"""The largest change of a parameter in one step, in standard deviations of its prior."""
MAX_STEPS, MAX_DESCENTS = 6, 4
GOOD_ENOUGH = 2.0
"""Calibration cost below which the search does not try another starting point."""
NEGLIGIBLE_GAIN = 0.3
"""The calibration search ends when a step lowers the cost by less than this amount."""
MIN_GAIN_PER_CHANGE = 0.7
"""Minimum reduction of the calibration cost for which a scenario value is changed."""

Residuals = Callable[[Point], np.ndarray | None]


@dataclass(frozen=True)
class CalibrationSolution:
    """The best parameter values found, with the Jacobian of the residuals with respect to the `varied` parameters."""

    point: Point
    cost: float
    varied: Sequence[CalibrationParameter]
    jacobian: np.ndarray


def search_best_parameters(
    evaluator: CalibrationEvaluator, parameters: Sequence[CalibrationParameter], reserve: float
) -> CalibrationSolution:
    """Return the best values of the parameters. The search stops when the share `reserve` of the budget is left."""
    point: Point = {parameter: parameter.start for parameter in parameters}
    affordable = (evaluator.budget_left - reserve) / evaluator.budget_share_per_evaluation
    screened = parameters[:MAX_SCREENED]
    start = _move_toward_target_capacity(evaluator, point, screened)
    if evaluator.capacity_per_s(start) > FAR_FROM_SATURATION * evaluator.load_per_s:
        # So far from any limit, nothing has an influence. The limits that are nearest show at the pessimistic end.
        corner = {**start, **{parameter: 0 for parameter in screened if not parameter.is_open_ended}}
        start = corner if evaluator.capacity_per_s(corner) > evaluator.load_per_s else start
    varied = _influential_parameters(evaluator, start, screened)[: int(np.clip(affordable / 4, 3, MAX_VARIED))]

    def has_budget() -> bool:
        return evaluator.budget_left > reserve

    starts = sorted(
        _starting_points(evaluator, point, varied), key=lambda trial: calibration_cost(evaluator.residuals, trial)
    )
    best = _minimize_cost(evaluator.residuals, starts[0], varied, has_budget)
    tried = {_integer_positions(starts[0])}
    # Integers make local minima, so each combination of them gets its own descent. The most pessimistic start comes
    # first, because only there do limits that the file's values never reach have a derivative.
    for start in (min(starts, key=lambda trial: sum(trial[p] / p.last_position for p in varied)), *starts):
        if (
            _integer_positions(start) not in tried
            and len(tried) < MAX_DESCENTS
            and best.cost > GOOD_ENOUGH
            and has_budget()
        ):
            tried.add(_integer_positions(start))
            best = min(
                best, _minimize_cost(evaluator.residuals, start, varied, has_budget), key=lambda found: found.cost
            )
    return _without_needless_changes(evaluator, best)


def _integer_positions(point: Point) -> tuple[int, ...]:
    return tuple(position for parameter, position in point.items() if parameter.stride == 1)


def _starting_points(
    evaluator: CalibrationEvaluator, point: Point, varied: Sequence[CalibrationParameter]
) -> list[Point]:
    """Return the parameter values from which calibration starts: the file's own, and others for which analysis predicts
    about the measured capacity and unloaded latency."""
    residuals = partial(_analytic_residuals, evaluator)
    continuous = [parameter for parameter in varied if parameter.stride > 1]
    starts = [
        point,
        _minimize_cost(residuals, _move_toward_target_capacity(evaluator, point, varied), varied, lambda: True).point,
    ]
    declared = [parameter for parameter in varied if not parameter.is_open_ended]
    integers = [parameter for parameter in varied if parameter.stride == 1]
    moves = [(declared, -0.7), (declared, -2.0), *(([p], shift) for p in integers[:3] for shift in (-2.0, 1.0))]
    for moving, deviation in moves:
        moved = {**point, **{parameter: parameter.nearest_position(deviation) for parameter in moving}}
        if moved != point:
            moved = dict(_move_toward_target_capacity(evaluator, moved, continuous))
            is_measured = evaluator.evidence.is_near_saturation
            starts.append(_minimize_cost(residuals, moved, continuous, lambda: True).point if is_measured else moved)
    return starts


def calibration_cost(residuals: Residuals, point: Point) -> float:
    """Return the cost that calibration minimizes for these parameter values: the squared residuals plus the squared
    deviations from the file's values. It is infinite for invalid values."""
    values = residuals(point)
    prior = sum(float(parameter.deviations[position]) ** 2 for parameter, position in point.items())
    return math.inf if values is None else float(values @ values) + prior


def _target_capacity(evaluator: CalibrationEvaluator) -> tuple[float, float]:
    """Return rough lower and upper bounds on the system's capacity, from the load-test stages."""
    evidence = evaluator.evidence
    if evidence.capacity_per_s:
        return evidence.capacity_per_s, evidence.capacity_per_s
    carried_per_s = evidence.carried_per_s or 0.5 * evaluator.load_per_s
    if evidence.is_near_saturation:
        return 1.1 * carried_per_s, 1.5 * carried_per_s
    return (1.0 if evidence.may_be_saturated else 1.3) * carried_per_s, math.inf


def _move_toward_target_capacity(
    evaluator: CalibrationEvaluator, point: Point, parameters: Sequence[CalibrationParameter]
) -> Point:
    """Move all parameters together until the capacity is about right.

    Derivatives cannot do that: they are zero for a limit that is not the bottleneck yet.
    """
    low, high = _target_capacity(evaluator)
    capacity = evaluator.capacity_per_s(point)
    if 0.85 * low <= capacity <= 1.15 * high:
        return point
    direction, target = (1.0, low) if capacity < low else (-1.0, high)

    def moved(distance: float) -> Point:
        return {**point, **{parameter: parameter.nearest_position(direction * distance) for parameter in parameters}}

    near, far = 0.0, 7.0
    for _ in range(8):
        middle = (near + far) / 2.0
        is_short = direction * (evaluator.capacity_per_s(moved(middle)) - target) < 0.0
        near, far = (middle, far) if is_short else (near, middle)
    valid = [trial for trial in (point, moved(near), moved(far)) if evaluator.analytic_estimate(trial)]
    return min(valid, key=lambda trial: abs(math.log(min(evaluator.capacity_per_s(trial) / target, 1e6))))


def _influential_parameters(
    evaluator: CalibrationEvaluator, point: Point, parameters: Sequence[CalibrationParameter]
) -> list[CalibrationParameter]:
    """Return the parameters that move the latency or the capacity under the tested loads, the strongest first."""
    influence = {}
    for parameter in parameters:
        own = float(parameter.deviations[point[parameter]])
        ends = {
            point[parameter],
            parameter.start,
            parameter.nearest_position(own - 1.5),
            parameter.nearest_position(own + 1.5),
        }
        found = [bounds for end in ends if (bounds := evaluator.analytic_estimate({**point, parameter: end}))]
        capacities = [min(bounds.capacity_per_s, 1.5 * evaluator.load_per_s) for bounds in found]
        latencies = [bounds.loaded_latency_s for bounds in found]
        influence[parameter] = float(np.ptp(np.log(capacities)) + np.ptp(np.log(latencies)))
    ranked = sorted(parameters, key=lambda parameter: -influence[parameter])
    return [parameter for parameter in ranked if influence[parameter] >= MIN_INFLUENCE]


def _analytic_residuals(evaluator: CalibrationEvaluator, point: Point) -> np.ndarray | None:
    bounds = evaluator.analytic_estimate(point)
    if bounds is None:
        return None
    low, high = _target_capacity(evaluator)
    capacity = min(bounds.capacity_per_s, 1e3 * low)
    residuals = [math.log(capacity / float(np.clip(capacity, low, high))) / 0.05]
    if latency_s := evaluator.evidence.lowest_latency_s:
        # The lowest latency includes some queueing, and any amount of it if the only stages were busy ones.
        residuals.append(math.log(bounds.idle_latency_s / latency_s) / 0.3)
    return np.array(residuals)


def _minimize_cost(
    residuals: Residuals, point: Point, varied: Sequence[CalibrationParameter], may_continue: Callable[[], bool]
) -> CalibrationSolution:
    cost, jacobian = calibration_cost(residuals, point), np.zeros((0, len(varied)))
    for step in range(MAX_STEPS if varied else 0):
        values = residuals(point)
        if values is None or (step and not may_continue()):
            break
        jacobian = np.column_stack([_finite_difference(residuals, point, values, parameter) for parameter in varied])
        best, best_cost = point, cost
        for trial in _trial_points(point, varied, values, jacobian):
            if (trial_cost := calibration_cost(residuals, trial)) < best_cost:
                best, best_cost = trial, trial_cost
                if cost - best_cost > max(NEGLIGIBLE_GAIN, 0.1 * cost):
                    break
        gain, point, cost = cost - best_cost, best, best_cost
        if gain < NEGLIGIBLE_GAIN:
            break
    return CalibrationSolution(point, cost, varied, jacobian)


def _finite_difference(
    residuals: Residuals, point: Point, values: np.ndarray, parameter: CalibrationParameter
) -> np.ndarray:
    """Return the derivative of the residuals with respect to one parameter, by a finite difference. The step goes
    toward the optimistic end for a continuous parameter, and otherwise toward the pessimistic one."""
    position = point[parameter]
    stride = parameter.stride if parameter.stride > 1 else -max(position // 4, 1)
    for other in (position + stride, position - stride):
        if 0 <= other <= parameter.last_position and (moved := residuals({**point, parameter: other})) is not None:
            distance = parameter.deviations[other] - parameter.deviations[position]
            return np.asarray((moved - values) / distance) if distance else np.zeros(len(values))
    return np.zeros(len(values))


def _trial_points(
    point: Point, varied: Sequence[CalibrationParameter], values: np.ndarray, jacobian: np.ndarray
) -> list[Point]:
    """Return the parameter values to try next: the Gauss-Newton step, the same with integer parameters held fixed, and
    shorter steps."""
    steps = [(LONGEST_STEP, False), (LONGEST_STEP, True), (0.4, True), (0.1, True)]
    return [
        _gauss_newton_step(point, varied, values, jacobian, radius, holds_integers) for radius, holds_integers in steps
    ]


def _gauss_newton_step(
    point: Point,
    varied: Sequence[CalibrationParameter],
    values: np.ndarray,
    jacobian: np.ndarray,
    radius: float,
    holds_integers: bool,
) -> Point:
    """Solve the linearized problem within a box, round the integers, and solve again for the continuous values."""
    from scipy.optimize import lsq_linear

    now = np.array([parameter.deviations[point[parameter]] for parameter in varied])
    low = np.maximum(np.array([parameter.deviations[0] for parameter in varied]) - now, -radius)
    high = np.minimum(np.array([parameter.deviations[-1] for parameter in varied]) - now, radius)
    matrix, target = np.vstack([jacobian, np.eye(len(varied))]), -np.concatenate([values, now])
    is_continuous = np.array([parameter.stride > 1 for parameter in varied])
    change = np.zeros(len(varied))
    for is_free in [is_continuous] if holds_integers else [np.ones(len(varied), np.bool_), is_continuous]:
        if is_free.any():
            rest = target - matrix[:, ~is_free] @ change[~is_free]
            change[is_free] = lsq_linear(matrix[:, is_free], rest, (low[is_free] - 1e-9, high[is_free] + 1e-9)).x
        positions = [parameter.nearest_position(goal) for parameter, goal in zip(varied, now + change, strict=True)]
        change = np.array([parameter.deviations[n] for parameter, n in zip(varied, positions, strict=True)]) - now
    return {**point, **dict(zip(varied, positions, strict=True))}


def _without_needless_changes(evaluator: CalibrationEvaluator, solution: CalibrationSolution) -> CalibrationSolution:
    """Restore each parameter to the file's value if the load tests are reproduced about as well with it, the smallest
    change first."""
    point, cost = solution.point, solution.cost
    changed = [parameter for parameter in solution.varied if point[parameter] != parameter.start]
    for parameter in sorted(changed, key=lambda parameter: abs(float(parameter.deviations[point[parameter]]))):
        trial = {**point, parameter: parameter.start}
        trial_cost = calibration_cost(evaluator.residuals, trial)
        if trial_cost < min(cost + MIN_GAIN_PER_CHANGE, solution.cost + 2.0 * MIN_GAIN_PER_CHANGE):
            point, cost = trial, trial_cost
    return CalibrationSolution(point, cost, solution.varied, solution.jacobian)


def undetermined_key_groups(solution: CalibrationSolution) -> tuple[tuple[str, ...], ...]:
    """Return the scenario keys that load tests leave undetermined: alone if they hardly matter, or in groups that trade
    off.

    This follows from the covariance of the linearized posterior, in which the prior has variance 1.
    """
    varied = list(solution.varied)
    information = solution.jacobian.T @ solution.jacobian + np.eye(len(varied))
    covariance = np.linalg.inv(information)
    deviation = np.sqrt(np.diag(covariance))
    alone = 1.0 / np.sqrt(np.diag(information))  # if all other values were known
    trades_off = (np.abs(covariance / np.outer(deviation, deviation)) > 0.5) & (deviation > 1.5 * alone)
    trades_off &= trades_off.T & (np.maximum.outer(deviation, deviation) > 0.25)
    groups: list[set[int]] = []
    for index in range(len(varied)):
        members = {index, *np.flatnonzero(trades_off[index]).tolist()}
        groups = [group for group in groups if not group & members] + [
            members.union(*(g for g in groups if g & members))
        ]
    found = [
        tuple(varied[index].key for index in sorted(group))
        for group in sorted(groups, key=lambda group: (-len(group), min(group)))
        if len(group) > 1 or deviation[min(group)] > 0.6
    ]
    ignored = [(parameter.key,) for parameter in solution.point if parameter not in varied and parameter.unknown]
    return (*found, *ignored)
