"""The result of a calibration."""

from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from sim.core.errors import DsimError, ScenarioErrors
from sim.experiment.display import _PrintsAnswer
from sim.experiment.storage.folder import write_atomically
from sim.importers.calibration.evidence import StageStatistics
from sim.importers.loadtests.stage import Stage
from sim.scenario import Scenario, load_text
from sim.scenario.analysis.ranges import SaturationRange
from sim.scenario.editing.editing import text_for_other_folder

if TYPE_CHECKING:
    import pandas as pd


@dataclass(frozen=True)
class ChangedValue:
    """A scenario key that calibration changed, with its old and new values. None means that the key is not set."""

    key: str
    old: str | None
    new: str | None


@dataclass(frozen=True)
class StageResult:
    """A load-test stage as it was measured, and as the scenario simulates it before and after calibration."""

    stage: Stage
    measured: StageStatistics
    before: StageStatistics
    after: StageStatistics
    miss: str = ""
    """How the calibrated scenario still differs from the stage by more than its noise; empty if it does not."""


@dataclass(frozen=True, repr=False)
class Calibration(_PrintsAnswer):
    """A scenario fitted to load tests. `text` is its file, and `scenario` is what `sim.run` and the others take."""

    text: str
    scenario: Scenario
    changed: tuple[ChangedValue, ...]
    undetermined: tuple[tuple[str, ...], ...]
    """Groups of scenario keys whose effects the load tests could not distinguish. A key that is alone in its group has
    too little effect to be determined."""
    stages: tuple[StageResult, ...]
    saturation: SaturationRange
    saturation_before: SaturationRange
    is_near_saturation: bool
    """Whether a load-test stage came near saturation. If none did, the capacity is extrapolated."""
    warnings: tuple[str, ...] = ()
    notes: tuple[str, ...] = ()
    """Assumptions and omissions reported by the load-test readers."""

    def save(self, file: str | Path) -> None:
        """Write the scenario, such that the files which it names are found from there. Raises: DsimError."""
        path = Path(file)
        text = text_for_other_folder(self.scenario, path.parent)
        try:
            if text != self.text:
                load_text(text, str(path), folder=path.parent, tries_play=False)
        except ScenarioErrors as errors:
            advice = "write it into the folder of the original"
            raise DsimError(
                f"{path}: would not find the files that it names; {advice} ({errors.messages[0]})"
            ) from None
        write_atomically(path, text.encode())

    def summary(self) -> "pd.DataFrame":
        """Return one row per load-test stage, with its figures as measured, and as simulated before and after
        calibration."""
        import pandas as pd

        rows = []
        for result in self.stages:
            row: dict[str, object] = {"source": result.stage.source, "load": result.stage.load}
            for side in ("measured", "before", "after"):
                figures: StageStatistics = getattr(result, side)
                row[f"{side}_throughput_per_s"] = figures.throughput_per_s
                row[f"{side}_mean_s"] = figures.mean_s
                row[f"{side}_p50_s"] = figures.quantiles_s.get(0.5)
                row[f"{side}_p99_s"] = figures.quantiles_s.get(0.99)
                row[f"{side}_error_share"] = figures.error_share
            rows.append(row)
        return pd.DataFrame(rows)
