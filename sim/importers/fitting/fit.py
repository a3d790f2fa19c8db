"""Fit a scenario to the traces, manifests, metrics, logs and load tests of a real system.

All sources take one path: readers → `join_sources` → a description of the services (from traces, else from metrics) →
`SettingsMerger` → `ScenarioWriter` → calibration against load tests → `compare_with_recording`.
"""

import atexit
import os
import shutil
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property
from pathlib import Path
from tempfile import mkdtemp
from typing import TYPE_CHECKING

from sim.core.confinement import allow_own_folder
from sim.core.errors import DsimError
from sim.core.units import UnitError, parse_duration, parse_rate, parse_share
from sim.experiment.display import NotebookDisplay
from sim.experiment.storage.folder import write_atomically
from sim.importers.calibration.calibrate import calibrate, require_success
from sim.importers.calibration.files import calibrate_without_scenario
from sim.importers.calibration.result import Calibration
from sim.importers.fitting.agreement import RecordedVersusSimulated, compare_with_recording
from sim.importers.fitting.assumptions import Assumption, assumptions_after_calibration, open_assumptions
from sim.importers.fitting.backtest import Backtest, backtest_metrics, backtest_traces
from sim.importers.fitting.corrected_values import correct_values
from sim.importers.fitting.description import FitOptions, SystemDescription, describe_metrics, describe_traces
from sim.importers.fitting.from_metrics.entry_points import EntryPoint
from sim.importers.fitting.inputs.corrections import (
    Correction,
    format_corrections,
    parse_corrections,
    reject,
    saved_file,
    with_saved,
)
from sim.importers.fitting.inputs.sources import NEEDED, Sources, read_sources
from sim.importers.fitting.writing.names import to_valid_identifier
from sim.importers.fitting.writing.writer import ServiceSummaryRow
from sim.importers.loadtests.rate_limits import admitted_load
from sim.importers.monitoring.server import ADDRESS
from sim.importers.telemetry.reading import NoSpansError, read_spans
from sim.importers.telemetry.spans import SpanTable
from sim.model.forms.base import unknown
from sim.scenario import Scenario, load_text
from sim.scenario.analysis.ranges import SaturationRange, saturation_range
from sim.scenario.variants.unknowns import key_path

if TYPE_CHECKING:
    import pandas as pd

READING_SHARE = 0.7
"""Approximate share of the total time that reading the input takes, for the progress bar."""


@dataclass(frozen=True, repr=False)
class Fit(NotebookDisplay):
    """A scenario fitted to a real system. `text` is its YAML; `scenario` can be passed to `sim.run` and the other
    functions."""

    text: str
    scenario: Scenario
    recorded: str
    """A description of the input, such as `33,003 spans of 4,863 requests in 4 min`."""
    services: tuple[ServiceSummaryRow, ...]
    agreements: tuple[RecordedVersusSimulated, ...]
    assumptions: tuple[Assumption, ...]
    """The assumptions to confirm, ordered by the load at which they start to matter."""
    warnings: tuple[str, ...]
    notes: tuple[str, ...]
    """Notes on data that was omitted, merged or corrected."""
    files: Mapping[str, bytes] = field(default_factory=dict)
    """Contents of the data files that must be saved beside the scenario, by file name."""
    backtest: Backtest | None = None
    """How well the quiet periods of the recording predict its busiest one, if it has both."""
    calibration: Calibration | None = None
    """The result of calibrating against load tests or traces of several loads, if there were any."""
    entry_points: tuple[EntryPoint, ...] = ()
    """The services at which users enter, each with its evidence. Empty if traces or load tests alone show them."""
    corrections: str = ""
    """The corrections as YAML. `save` writes them to `NAME.corrections.yaml` beside the scenario."""

    @cached_property
    def saturation(self) -> SaturationRange:
        """The range of loads at which the fitted scenario saturates, across the values of its uncertain parameters."""
        return saturation_range(self.scenario)

    def save(self, file: str | Path) -> None:
        """Write the scenario to `file`, and its data files beside it. If one cannot be written, no new file remains."""
        contents = {Path(file).with_name(name): content for name, content in self.files.items()}
        contents |= {saved_file(file): self.corrections.encode()} if self.corrections else {}
        new = [path for path in contents if not path.exists()]
        try:
            for path, content in (*contents.items(), (Path(file), self.text.encode())):
                write_atomically(path, content)
        except DsimError:
            for path in new:
                path.unlink(missing_ok=True)
            raise

    def changed(self, changes: Mapping[str, object] | Iterable[str]) -> Scenario:
        """Return the scenario with overrides applied. Keys are as for `--set`."""
        folder = self.scenario.file.folder if self.scenario.file else None
        return load_text(self.text, f"{self.scenario.name}.yaml", changes, folder=folder)

    def summary(self) -> "pd.DataFrame":
        """Return a table of recorded and simulated statistics, with one row per traffic class."""
        import pandas as pd

        rows = {
            agreement.source: {"rate_per_s": agreement.per_s}
            | {
                f"{side}_{key}": getattr(getattr(agreement, side), key)
                for key in ("p50_s", "p99_s", "errors")
                for side in ("recorded", "simulated")
            }
            for agreement in self.agreements
        }
        return pd.DataFrame.from_dict(rows, orient="index").rename_axis("source")


def fit_traces(
    *traces: str | Path | Iterable[str | Path],
    name: str = "fitted",
    sampled: str | float | None = None,
    rate: str | float | None = None,
    same: Mapping[str, str] | None = None,
    since: str | float | None = None,
    progress: Callable[[str, float], None] = lambda doing, share: None,
    corrections: Mapping[str, object] | None = None,
    log_format: str | None = None,
    refit: str | Path | None = None,
) -> Fit:
    """Fit a scenario to the data of a real system, and validate it against the recording.

    Args:
        traces: files or folders, in any mix of the formats that `dsim fit --help` lists; `-` is standard input,
            `http://host:9090` a Prometheus.
        sampled: the trace sampling rate, such as `10%`, if the traces do not record it.
        rate: alternatively, the real total request rate, such as `400/s`.
        same: services to rename or merge: `{"cart-v2": "cart"}`.
        since: the time range to query from Prometheus, such as `1d`; by default an hour.
        progress: called with the name of the current phase and the completed share of the work.
        corrections: replacements for what is inferred, with the keys `entries`, `calls`, `no_calls`, `workers`,
            `ignore`, `same` and `set`: `{"calls": {"web": ["stock"]}, "set": {"services.web.cores": 2}}`.
        log_format: the `log_format` of nginx or the `log-format` of HAProxy, for access logs with a custom layout.
        refit: the path of an earlier fit's scenario. The corrections that were saved beside it are applied again.
    Raises: DsimError if the input has no usable data.
    """
    share, per_s = parse_option("sampled", sampled, parse_share, 1.0), parse_option("rate", rate, parse_rate, 1e7)
    if share is not None and per_s is not None:
        raise DsimError("--sampled and --rate: both say how many requests there were; give only one of them")
    locations = [
        location
        for argument in traces
        for location in ([argument] if isinstance(argument, str | os.PathLike) else argument)
    ]
    given = [*parse_corrections({"same": same or {}}), *parse_corrections(corrections or {})]
    given = with_saved(given, saved_file(refit)) if refit else given
    sources = read_sources(locations, _parse_since_option(since, locations), _aliases(given), log_format)
    saved = [one for one in given if one.is_saved]
    sources.corrections = [*saved, *sources.corrections, *given[len(saved) :]]
    sources.notes += [f"The corrections of earlier fits were read from {saved_file(refit)}."] if refit and saved else []
    _drop_failed_load_tests(sources)
    stages = list(map(admitted_load, sources.stages))
    graph = [one for one in sources.corrections if one.key not in ("same", "set")]
    options = FitOptions(
        to_valid_identifier(name), share, per_s, _aliases(sources.corrections), graph, bool(stages), stages
    )
    if sources.traces or sources.known:
        fit = _fit_system(sources, options, f"{name}.yaml", progress)
    else:
        alone = calibrate_without_scenario(options.name, sources.stages, progress)
        notes, warnings = (*alone.notes, *sources.notes), list(alone.warnings)
        final = correct_values(alone.scenario, [one for one in sources.corrections if one.key == "set"], warnings)
        fit = Fit(final.text, final, "a load test", (), (), (), tuple(warnings), notes, calibration=alone)
    return replace(fit, corrections=format_corrections(given))


def _aliases(corrections: Iterable[Correction]) -> dict[str, str]:
    return {one.service: one.target for one in corrections if one.key == "same"}


def _fit_system(sources: Sources, options: FitOptions, file_name: str, progress: Callable[[str, float], None]) -> Fit:
    """Write and correct the scenario, calibrate it if there are load tests, and compare it with the recording."""
    description, backtest = _describe_system(sources, options, progress)
    progress("writing the scenario", 0.8)
    folder = _temporary_folder(description.files)
    written, calibration = description.write(file_name, folder), None
    assumptions = list(open_assumptions(description.assumptions, description.writer.settings, written.lines))
    values = [one for one in sources.corrections if one.key == "set"]
    final, keys = correct_values(written.scenario, values, description.known.warnings), [one.service for one in values]
    if stages := description.calibration_stages(sources.stages):
        calibration = calibrate(
            final.text,
            file_name,
            stages,
            folder=folder,
            progress=lambda doing, done: progress(doing, 0.8 + 0.1 * done),
        )
        keys += [change.key for change in calibration.changed]
        final = correct_values(calibration.scenario, values, [])
    if calibration or values:
        assumptions = assumptions_after_calibration(assumptions, keys, written.text, final.text)
    progress("simulating it", 0.9)
    return Fit(
        final.text,
        final,
        description.describe_input,
        tuple(_corrected_row(row, final, values) for row in description.service_rows()),
        tuple(compare_with_recording(description.system, final)),
        tuple(assumptions),
        (*description.warnings, *(calibration.warnings if calibration else ())),
        (*description.notes, *sources.notes, *(calibration.notes if calibration else ())),
        description.files,
        backtest,
        calibration,
        tuple(description.graph.entry_points) if description.graph else (),
    )


def _corrected_row(row: ServiceSummaryRow, scenario: Scenario, values: list[Correction]) -> ServiceSummaryRow:
    changed = {
        path[2] for one in values if (path := key_path(one.service))[:2] == ("services", row.name) and len(path) > 2
    }
    if "instances" in changed and (service := scenario.forms[scenario.baseline].services.get(row.name)):
        row = replace(row, instances=service.instances)
    return replace(row, limit="corrected") if changed & {"cores", "concurrency", "autoscale"} else row


def _drop_failed_load_tests(sources: Sources) -> None:
    """Leave out load tests without a success, or refuse them if they are the only input. Traces supply successes."""
    if sources.traces:
        return
    try:
        require_success(sources.stages)
    except DsimError as error:
        if not sources.known:
            raise
        sources.notes.append(f"Left out: {error}.")
        sources.stages.clear()


def _describe_system(
    sources: Sources, options: FitOptions, progress: Callable[[str, float], None]
) -> tuple[SystemDescription, Backtest | None]:
    named = {name for known in sources.known for name in (*known.parts, *known.busy_cores)} | sources.merged
    spans = _read_spans(sources, progress) if sources.traces else None
    traced = {label.service for label in spans.labels} if spans else set()
    for one in sources.corrections:
        if one.key == "same" and one.service not in named | traced and (spans is None or one.is_saved):
            reject(one, unknown("service", one.service, named | traced), sources.notes)
            options = replace(options, same={old: new for old, new in options.same.items() if old != one.service})
    if spans is None:
        description = describe_metrics(sources.known, options)
        return description, backtest_metrics(description.known)
    progress("following requests", READING_SHARE)
    description = describe_traces(spans, sources.known, options, named)
    return description, backtest_traces(spans, sources.known, options, named, description.periods)


def _read_spans(sources: Sources, progress: Callable[[str, float], None]) -> SpanTable | None:
    """Return the spans of the trace files, or None if they have no spans but other sources describe the system."""
    try:
        spans = read_spans(sources.traces, lambda done: progress("reading", READING_SHARE * done))
    except NoSpansError as error:
        if not sources.known:
            raise DsimError(f"{error.files}; {NEEDED}") from None
        sources.notes.append(f"Left out: {error.files}.")
        return None
    if not len(spans):
        raise DsimError(f"{' '.join(spans.notes)} No usable span remains; spans must have an end time")
    return spans


def _temporary_folder(files: Mapping[str, bytes]) -> Path | None:
    """Return a folder with these files. It lasts until the process ends, since a scenario rereads them when changed."""
    if not files:
        return None
    folder = Path(mkdtemp(prefix="dsim-"))
    allow_own_folder(folder)
    atexit.register(shutil.rmtree, folder, ignore_errors=True)
    for name, content in files.items():
        (folder / name).write_bytes(content)
    return folder


def _parse_since_option(since: str | float | None, locations: Iterable[str | Path]) -> float | None:
    if since is not None and not any(ADDRESS.match(str(location)) for location in locations):
        raise DsimError("--since: applies to a Prometheus address, and none was given; files are always read in full")
    try:
        since_s = parse_duration(since) if isinstance(since, str) else since
    except UnitError as error:
        raise DsimError(f"--since: {error}") from None
    if since_s is not None and not 10.0 <= since_s <= 366 * 86400.0:
        raise DsimError(f"--since: got {since}; must be from 10s to 366d")
    return since_s


def parse_option(key: str, value: str | float | None, parse: Callable[[str], float], most: float) -> float | None:
    try:
        number = parse(value) if isinstance(value, str) else value
    except UnitError as error:
        raise DsimError(f"--{key}: {error}") from None
    if number is not None and not 0.0 < number <= most:
        raise DsimError(f"--{key}: got {value}; must be above 0, and at most {'100%' if most == 1.0 else '10M/s'}")
    return number
