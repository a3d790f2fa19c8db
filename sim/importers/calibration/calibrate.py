"""Calibrate a scenario against the stages of load tests."""

import math
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from pathlib import Path

import numpy as np

from sim.core.errors import DsimError
from sim.core.numbers import format_quantity
from sim.importers.calibration.candidates import CandidateParameters, merge_parameter_groups
from sim.importers.calibration.evaluation import CalibrationEvaluator, Point
from sim.importers.calibration.evidence import (
    MEAN,
    LoadTestEvidence,
    StageObservation,
    StageStatistics,
    measured_statistics,
    typical_latency_s,
)
from sim.importers.calibration.narrowing import measured_cpu_conflicts, narrow_with_measured_cpu
from sim.importers.calibration.parameters import CalibrationParameter, nearest_scale_position
from sim.importers.calibration.result import Calibration, ChangedValue, StageResult
from sim.importers.calibration.search import CalibrationSolution, search_best_parameters, undetermined_key_groups
from sim.importers.calibration.writing import write_calibration
from sim.importers.loadtests.rate_limits import admitted_load
from sim.importers.loadtests.stage import Stage
from sim.scenario import load_text
from sim.scenario.analysis.ranges import saturation_range

MAX_STAGES = 16
MAX_REPORTED_MISSES = 3
MIN_COST_IMPROVEMENT = 2.0
"""Minimum reduction of the calibration cost for which the search is extended to more parameters."""


def calibrate(
    text: str,
    name: str,
    stages: Sequence[Stage],
    *,
    folder: Path | None = None,
    progress: Callable[[str, float], None] = lambda doing, share: None,
) -> Calibration:
    """Fit a scenario's baseline variant to the stages (load levels) of load tests. The result is deterministic.

    The scenario's unknowns are varied first. If it has none, or they cannot explain the stages, so are `cpu_scale`
    and `io_scale` of the services that matter, and as a last resort `cpu_share` of the bottleneck.

    Args:
        text: the scenario file.
        name: its file name, for messages.
        folder: the folder to which the files that it names are relative.
        progress: called with the name of the current phase and the completed share of the work.
    Raises: DsimError for an invalid scenario, or if no stage has a successful request.
    """
    if not stages:
        raise DsimError(f"{name}: there is no stage of a load test to calibrate it against")
    require_success(stages)
    stages = list(map(admitted_load, stages))
    scenario = load_text(text, name, folder=folder, tries_play=False)
    saturation_before = saturation_range(scenario)
    evidence = LoadTestEvidence(representative_stages(stages))
    evaluator = CalibrationEvaluator(scenario, evidence, progress)
    candidates = CandidateParameters(scenario, evaluator)
    solution = best_solution(evaluator, candidates)
    best = _widen_scales_at_range_ends(candidates, solution.point) if evidence.is_near_saturation else solution.point
    ends = narrow_with_measured_cpu(candidates, best, _capacity_scales(evaluator, candidates, best))
    calibrated, warnings = write_calibration(scenario, best, ends, evaluator.load_per_s, evidence.is_near_saturation)
    results = _stage_results(evaluator, best)
    return Calibration(
        text=calibrated.text,
        scenario=calibrated,
        changed=tuple(
            ChangedValue(parameter.key, parameter.written, None if value == "null" else value)
            for parameter, position in best.items()
            if (value := parameter.values[position]) is not None
        ),
        undetermined=undetermined_key_groups(solution),
        stages=results,
        saturation=saturation_range(calibrated),
        saturation_before=saturation_before,
        is_near_saturation=evidence.is_near_saturation,
        warnings=(
            *_calibration_warnings(evaluator, best, results),
            *measured_cpu_conflicts(candidates, best),
            *warnings,
        ),
        notes=_calibration_notes(evidence, stages),
    )


def require_success(stages: Sequence[Stage]) -> None:
    if stages and all(stage.error_share == 1.0 for stage in stages):
        raise DsimError(
            f"{stages[0].source}: every request failed, so latency and capacity are unknown; check the URL and the "
            "status codes, or add a test at a lower load"
        )


def _stage_results(evaluator: CalibrationEvaluator, best: Point) -> tuple[StageResult, ...]:
    """Return each stage as measured, and as simulated before and after the calibration."""
    return tuple(
        StageResult(
            entry.stage,
            measured_statistics(entry.stage),
            before,
            after,
            _describe_mismatch(evaluator, entry, after, 1.0),
        )
        for entry, before, after in zip(
            evaluator.evidence.observations,
            evaluator.simulate_stages({}) or (),
            evaluator.simulate_stages(best) or (),
            strict=True,
        )
    )


def _calibration_notes(evidence: LoadTestEvidence, stages: Sequence[Stage]) -> tuple[str, ...]:
    notes = [note for stage in stages for note in stage.notes]
    if (evidence.background_errors or 0.0) > 0.05:
        notes.append(
            "Requests failed without signs of queueing, which does not count as saturation. If a limit "
            "rejected them, add a stage at a lower load."
        )
    if len(evidence.observations) < len(stages):
        notes.append(f"Of {len(stages)} stages, {len(evidence.observations)} typical ones across the loads were used.")
    return tuple(dict.fromkeys(notes))


def representative_stages(stages: Sequence[Stage]) -> list[Stage]:
    """Return all load-test stages or, if there are too many, the stage with the median latency in each of several load
    ranges."""
    if len(stages) <= MAX_STAGES:
        return list(stages)
    ordered = sorted(stages, key=lambda stage: (stage.is_open, stage.rate_per_s or stage.users))
    groups = [group.tolist() for group in np.array_split(np.arange(1, len(ordered) - 1), MAX_STAGES - 2)]
    middles = [sorted(group, key=lambda n: typical_latency_s(ordered[n]) or 0.0)[len(group) // 2] for group in groups]
    return [ordered[n] for n in (0, *middles, -1)]


def best_solution(evaluator: CalibrationEvaluator, candidates: CandidateParameters) -> CalibrationSolution:
    """Fit more and more kinds of parameters, until the simulation reproduces the load-test stages.

    Latency alone does not tell CPU time from waiting, so only a test near saturation moves a measured CPU time.
    """

    def movable(parameters: Sequence[CalibrationParameter]) -> list[CalibrationParameter]:
        is_driven = (
            evaluator.evidence.is_near_saturation
            or evaluator.evidence.carried_per_s > 0.9 * evaluator.capacity_per_s({})
        )
        return [parameter for parameter in parameters if is_driven or not candidates.is_measured(parameter)]

    declared = candidates.declared_parameters()
    parameters = movable(declared)
    fixed = {parameter: parameter.start for parameter in declared if parameter not in parameters}
    best = search_best_parameters(evaluator, parameters, reserve=0.45)
    for more, reserve in ((candidates.scale_parameters, 0.2), (candidates.cpu_share_parameters, 0.05)):
        figures = evaluator.simulate_stages(best.point) or ()
        pairs = zip(evaluator.evidence.observations, figures, strict=True)
        if declared + parameters and not any(
            _describe_mismatch(evaluator, entry, simulated, 0.6) for entry, simulated in pairs
        ):
            break
        if added := movable(more(_bottleneck_names(evaluator, best.point))):
            is_first, parameters = not parameters, merge_parameter_groups(parameters, added)
            solution = search_best_parameters(evaluator, parameters, reserve)
            if is_first or solution.cost < best.cost - MIN_COST_IMPROVEMENT:
                best = solution
    return replace(best, point={**best.point, **fixed})


def _bottleneck_names(evaluator: CalibrationEvaluator, point: Point) -> tuple[str, ...]:
    bounds = evaluator.analytic_estimate(point)
    return bounds.bottleneck if bounds else ()


def _widen_scales_at_range_ends(candidates: CandidateParameters, best: Point) -> Point:
    """Widen the range of each declared scale factor that was fitted to one of its limits, so that the fitted value has
    room on both sides."""
    wide = {scale.key: scale for scale in candidates.scale_parameters(_bottleneck_names(candidates.evaluator, best))}
    point = {}
    for parameter, position in best.items():
        is_at_end = position != parameter.start and min(position, parameter.last_position - position) < parameter.stride
        if is_at_end and not parameter.is_open_ended and (scale := wide.get(parameter.key)):
            point[scale] = nearest_scale_position(scale, parameter.candidate_text(position))
        else:
            point[parameter] = position
    return point


def _capacity_scales(
    evaluator: CalibrationEvaluator, candidates: CandidateParameters, best: Point
) -> list[CalibrationParameter]:
    """Return the scale parameters to which the capacity is most sensitive. They can give the capacity a range."""
    in_use = {parameter.key: parameter for parameter in best}
    capacity_per_s, effects = evaluator.capacity_per_s(best), {}
    for scale in (
        candidates.scale_parameters(_bottleneck_names(evaluator, best)) if math.isfinite(capacity_per_s) else ()
    ):
        parameter = in_use.get(scale.key, scale)
        slower = max(best.get(parameter, parameter.start) - parameter.stride, 0)
        effects[parameter] = 1.0 - evaluator.capacity_per_s({**best, parameter: slower}) / capacity_per_s
    return [parameter for parameter, effect in effects.items() if effect > 0.02]


def _describe_mismatch(
    evaluator: CalibrationEvaluator, entry: StageObservation, figures: StageStatistics, tolerance: float
) -> str:
    """Describe how a simulated load-test stage differs from the measured one, or return "" if the difference is within
    `tolerance` times the noise."""
    evidence, measured = evaluator.evidence, measured_statistics(entry.stage)
    ratio = evidence.throughput_ratio(entry, figures, evaluator.background_errors)
    if ratio and abs(math.log(ratio)) > tolerance * (0.7 if entry.is_collapsed else 0.1):
        served = measured.throughput_per_s if measured.throughput_per_s is not None else entry.served_per_s
        return (
            f"throughput is {format_quantity(figures.throughput_per_s or 0.0, 'rate')} instead of "
            f"{format_quantity(served or 0.0, 'rate')}"
        )
    limit = max(0.26, 2.0 * evidence.latency_standard_error(entry))
    for label, statistic, allowed in (("p50", 0.5, limit), ("the mean", MEAN, limit), ("p99", 0.99, limit + 0.45)):
        real_s, simulated_s = measured.latency_s(statistic), figures.latency_s(statistic)
        # Scales do not change the shape of the tail, so only a warning looks at it.
        is_compared = statistic != 0.99 or tolerance >= 1.0
        if is_compared and real_s and simulated_s and abs(math.log(simulated_s / real_s)) > tolerance * allowed:
            return f"{label} is {format_quantity(simulated_s, 'time')} instead of {format_quantity(real_s, 'time')}"
    return ""


def _calibration_warnings(
    evaluator: CalibrationEvaluator, best: Point, results: Sequence[StageResult]
) -> Iterator[str]:
    evidence, misses = evaluator.evidence, [result for result in results if result.miss]
    if evidence.retrograde:
        worst = min(evidence.retrograde, key=lambda entry: entry.served_per_s or 0.0)
        yield (
            f"Throughput fell from {format_quantity(evidence.carried_per_s, 'rate')} to "
            f"{format_quantity(worst.served_per_s or 0.0, 'rate')} with "
            f"{worst.stage.load}. The scenario is calibrated to "
            "the peak; a service's slowdown: models such a decline."
        )
    for result in misses[:MAX_REPORTED_MISSES]:
        yield f"The scenario still misses the stage at {result.stage.load} ({result.stage.source}): {result.miss}."
    if len(misses) > MAX_REPORTED_MISSES:
        yield f"It misses {len(misses)} of {len(results)} stages in all."
    if misses:
        yield (
            "Check that the scenario has the limits of the real system (cores, workers, pools, timeouts), and that "
            "the test used the same mix of endpoints and the same configuration in every stage."
        )
    if evidence.is_near_saturation and math.isinf(evaluator.capacity_per_s(best)):
        yield "The system saturated in the test, but nothing in the scenario limits it; add its cores, workers or pool."
    elif evidence.capacity_per_s and not 0.85 < evaluator.capacity_per_s(best) / evidence.capacity_per_s < 1.15:
        yield (
            f"The test saturated at {format_quantity(evidence.capacity_per_s, 'rate')}, "
            f"but the saturation load calculated for "
            f"the scenario is {format_quantity(evaluator.capacity_per_s(best), 'rate')}; "
            f"dsim capacity finds it by simulation."
        )
    measured = evidence.background_errors
    if measured is not None and abs(measured - evaluator.background_errors) > 0.02:
        real, simulated = (format_quantity(share, "share", 2) for share in (measured, evaluator.background_errors))
        yield (
            f"At low load {real} of the requests failed in the test, and {simulated} in the scenario; "
            f"check the scenario's fail: settings."
        )
    for parameter, position in best.items():
        if parameter.is_open_ended and abs(parameter.deviations[position]) > 2.9:
            yield (
                f"{parameter.key} became {parameter.candidate_text(position)}. Is this the right load test, "
                f"in the right units?"
            )
