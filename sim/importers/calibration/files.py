"""Calibrate from files: a scenario and the results of load tests, or the results alone."""

import math
import os
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from pathlib import Path

from sim.core.errors import DsimError
from sim.core.units import format_rate
from sim.importers.calibration.calibrate import calibrate
from sim.importers.calibration.result import Calibration, ChangedValue
from sim.importers.calibration.single_service import NOTE, single_service_scenario
from sim.importers.loadtests.rate_limits import admitted_load
from sim.importers.loadtests.reading import NEEDED, read_load_tests
from sim.importers.loadtests.stage import Stage
from sim.scenario import scenario_of
from sim.scenario.editing.editing import edited_scenario
from sim.scenario.loader import ScenarioLike

Progress = Callable[[str, float], None]


def calibrate_file(
    scenario: ScenarioLike,
    *load_tests: str | Path | Stage | Iterable[str | Path | Stage],
    progress: Progress = lambda doing, share: None,
) -> Calibration:
    """Fit the uncertain values of a scenario to load tests. `save` of the result writes the calibrated file.

    Args:
        scenario: a loaded scenario, the path of its file, or a name of the gallery.
        load_tests: files of k6, Locust, JMeter, wrk or vegeta, plain CSV files, or `Stage` objects.
        progress: called with the name of the current phase and the completed share of the work.
    Raises: DsimError for a file that cannot be read.
    """
    loaded = scenario_of(scenario)
    if loaded.file is None or loaded.overrides:
        raise DsimError(
            f"{loaded.name}: was changed after it was loaded; calibration edits the file, so make changes there"
        )
    given = [
        item for entry in load_tests for item in ([entry] if isinstance(entry, str | os.PathLike | Stage) else entry)
    ]
    stages = read_load_tests(item for item in given if not isinstance(item, Stage))
    stages += [item for item in given if isinstance(item, Stage)]
    if not stages:
        raise DsimError(f"{loaded.file.name}: is a scenario already, and no load test was given; a load test {NEEDED}")
    return calibrate(loaded.text, loaded.file.name, stages, folder=loaded.file.folder, progress=progress)


def calibrate_without_scenario(
    name: str, stages: Sequence[Stage], progress: Progress = lambda doing, share: None
) -> Calibration:
    """Return a one-service scenario that reproduces a load test's results, for use when no other data about the system
    is given."""
    result = calibrate(single_service_scenario(name, stages), f"{name}.yaml", stages, progress=progress)
    if any(admitted_load(stage) is not stage for stage in stages):
        per_s = max(stage.throughput_per_s or 0.0 for stage in stages)
        key, limit = (
            "services.system.limit",
            f"{{token_bucket: {{rate: {format_rate(per_s, 3)}, burst: {math.ceil(per_s)}}}}}",
        )
        origin = {"basis": "inferred", "source": "status 429 in the load test; the burst is assumed"}
        scenario = edited_scenario(result.scenario, "baseline", {key: limit}, [(("origins", key), origin)])[0]
        changed = (*result.changed, ChangedValue(key, None, limit))
        note = "The saturation load is that of the service behind its rate limit."
        result = replace(
            result, text=scenario.text, scenario=scenario, changed=changed, warnings=(*result.warnings, note)
        )
    return replace(result, warnings=(NOTE, *result.warnings))
