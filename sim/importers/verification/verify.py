"""Hold a scenario's forecast against later measurements, and name the values that would explain a miss."""

import os
from collections.abc import Iterable, Iterator
from pathlib import Path

from sim.core.errors import DsimError
from sim.core.units import parse_share
from sim.importers.calibration.calibrate import best_solution, representative_stages
from sim.importers.calibration.candidates import CandidateParameters
from sim.importers.calibration.evaluation import CalibrationEvaluator
from sim.importers.calibration.evidence import LoadTestEvidence, measured_statistics
from sim.importers.fitting.cpu.cpu_range import format_percentage
from sim.importers.fitting.fit import parse_option
from sim.importers.loadtests.rate_limits import admitted_load
from sim.importers.loadtests.stage import Stage
from sim.importers.verification.forecast import LATENCIES, Forecaster
from sim.importers.verification.measurements import Measurements, read_measurements
from sim.importers.verification.result import Verification, VerifiedFigure
from sim.scenario import Scenario, scenario_of
from sim.scenario.loader import ScenarioLike

MINOR_CPU_SHARE = 0.1
"""Share of all measured CPU time below which that of a service is not compared."""


def verify(
    scenario: ScenarioLike,
    *files: str | Path | Iterable[str | Path],
    variant: str | None = None,
    sampled: str | float | None = None,
    log_format: str | None = None,
) -> Verification:
    """Compare a scenario's forecast with a later recording or load test. Each load is simulated without faults.

    Args:
        scenario: a loaded scenario, the path of its file, or a name of the gallery.
        files: load tests, traces, access logs or metrics, as for `sim.fit`.
        variant: the variant that was measured; by default the baseline.
        sampled: the trace sampling rate, such as `10%`, if the traces do not record it.
        log_format: the `log_format` of nginx or the `log-format` of HAProxy, for access logs with a custom layout.
    Raises: DsimError for a file that cannot be read, or if the files have no figure to compare.
    """
    loaded = scenario_of(scenario)
    forecaster = Forecaster(loaded, loaded.resolve(variant or loaded.baseline).variant)
    locations = [item for entry in files for item in ([entry] if isinstance(entry, str | os.PathLike) else entry)]
    measured = read_measurements(
        locations, forecaster.models[0], parse_option("sampled", sampled, parse_share, 1.0), log_format
    )
    stages, notes = representative_stages(measured.stages), list(dict.fromkeys(measured.notes))
    if len(stages) < len(measured.stages):
        notes.append(f"Of {len(measured.stages)} stages, {len(stages)} typical ones across the loads were compared.")
    if len(forecaster.models) == 1:
        notes.append("The scenario has no unknowns, so the ranges allow only for chance and small errors of the model.")
    figures = [figure for stage in stages for figure in _stage_figures(forecaster, stage)]
    cpu = dict(_cpu_figures(forecaster, measured))
    if not figures and not cpu:
        raise DsimError(f"{stages[0].source}: has no throughput, latency or errors to compare with")
    services = forecaster.scenario.forms[forecaster.scenario.baseline].services
    refit = {
        f"services.{name}.cpu_scale": format_percentage(services[name].cpu_scale * figure.measured / figure.forecast)
        for name, figure in cpu.items()
        if not figure.held and figure.forecast and name in services
    }
    if not refit and not all(figure.held for figure in figures):
        refit = _calibrated_values(forecaster.scenario, list(map(admitted_load, stages)))
    return Verification((*figures, *cpu.values()), refit, tuple(notes))


def _stage_figures(forecaster: Forecaster, stage: Stage) -> Iterator[VerifiedFigure]:
    forecast, statistics = forecaster.stage(stage), measured_statistics(stage)
    if stage.throughput_per_s is not None:
        yield VerifiedFigure(
            stage.source, stage.load, "throughput", "rate", stage.throughput_per_s, *forecast["throughput"]
        )
    for name, statistic in LATENCIES.items():
        if latency_s := statistics.latency_s(statistic):
            yield VerifiedFigure(stage.source, stage.load, name, "time", latency_s, *forecast[name])
    if stage.error_share is not None:
        yield VerifiedFigure(stage.source, stage.load, "errors", "share", stage.error_share, *forecast["errors"])


def _cpu_figures(forecaster: Forecaster, measured: Measurements) -> Iterator[tuple[str, VerifiedFigure]]:
    forecast = forecaster.cpu_s(measured.per_s) if measured.cpu_s else {}
    for name, cpu_s in measured.cpu_s.items():
        if name in forecast and cpu_s >= MINOR_CPU_SHARE * sum(measured.cpu_s.values()):
            load = Stage(source="", rate_per_s=measured.per_s).load
            yield name, VerifiedFigure("CPU counters", load, f"CPU time of {name}", "time", cpu_s, *forecast[name])


def _calibrated_values(scenario: Scenario, stages: list[Stage]) -> dict[str, str]:
    """Return the values that calibration against these stages would change, the largest change first."""
    evaluator = CalibrationEvaluator(scenario, LoadTestEvidence(stages), lambda doing, share: None)
    point = best_solution(evaluator, CandidateParameters(scenario, evaluator)).point
    ranked = sorted(point, key=lambda parameter: -abs(parameter.deviations[point[parameter]]))
    return {parameter.key: value for parameter in ranked if (value := parameter.values[point[parameter]])}
