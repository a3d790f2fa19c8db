"""Results on disk: a folder with a manifest and Parquet tables, from which everything can be read again.

manifest.json        what was run, with what, a line a replication, and the digest of each table
metrics.parquet      variant, replication, kind, name, metric, value
histograms.parquet   variant, replication, kind, name, bin, count: latencies of the ok ones of the cohort
timeseries.parquet   variant, replication, window_start_s, kind, name, …
control.parquet      variant, replication, time_s, component, event, subject, detail: the control plane's journal
fault_free.parquet   as timeseries, for the same runs without their faults, where the answer may need them
periods.zip          the measurements by period that selections read
inputs/              copies of the scenario's files, if it has includes or data files
requests/            a file a replication, where requests were recorded
"""

import json
import math
import shutil
from collections.abc import Iterable, Mapping
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from sim.core.errors import DsimError
from sim.core.plugins import load_plugin
from sim.core.timer_names import restored_timed_events
from sim.engine.observed.outline import build_outline
from sim.engine.observed.run import Run
from sim.engine.observed.series import series_from_frame
from sim.experiment.long_run.budget import LongRun
from sim.experiment.long_run.estimates import LongRuns
from sim.experiment.results import Results
from sim.experiment.storage import records, tidy
from sim.experiment.storage.digests import check_tables, table_digests
from sim.experiment.storage.folder import atomic_output_folder
from sim.experiment.storage.marking import unrecorded_measurements
from sim.experiment.storage.migrations import OLDEST, upgrade_manifest
from sim.experiment.storage.periods import read_periods, write_periods
from sim.experiment.storage.saved_scenario import SavedScenario
from sim.experiment.storage.tables import read_table
from sim.scenario import ScenarioLike, scenario_of

if TYPE_CHECKING:
    from sim.experiment.storage.recipe import Inputs, Recipe

FORMAT = 9
"""Version of the folder format. Increase it for any change that an older reader would misread, and add a migration."""
MANIFEST, FAULT_FREE = "manifest.json", "fault_free.parquet"
SWEEP_MANIFEST = "sweep.json"
TABLES = {
    "metrics": tidy.METRICS,
    "histograms": tidy.HISTOGRAMS,
    "timeseries": ("variant", "replication"),
    "control": tidy.CONTROL,
}
"""The tables of a results folder, with the columns that each must have."""
_NON_FINITE = "$float"
REPAIR = "copy the whole folder again, or run the scenario again"


def save_results(results: Results, folder: Path) -> None:
    """Write the results to `folder`, except for the recorded requests, which the runs have already written to
    `folder`/requests."""
    from sim.experiment.storage.arrow import series_table, write_table
    from sim.experiment.storage.recipe import write_inputs

    for name, table in tidy.arrow_tables(results.runs).items():
        write_table(table, folder / f"{name}.parquet")
    judges_recovery = any(measure.name == "recovery_s" for measure in results.extra_measures())
    wanted = (
        run.without_faults()
        for run in results.runs
        if judges_recovery or run.replication == 0 or isinstance(run.fault_free, Run)
    )
    if twins := list(filter(None, wanted)):
        write_table(series_table(twins), folder / FAULT_FREE)
    write_periods(results.runs, folder)
    write_inputs(_recipe_and_inputs(results)[1], folder)
    write_manifest(results, folder)


def _recipe_and_inputs(results: Results) -> tuple[Recipe | None, Inputs]:
    from sim.experiment.storage.recipe import describe_scenario, stored_inputs

    saved = results._saved
    if scenario := results._fresh_scenario or (saved.original if saved else None):
        return describe_scenario(scenario)
    return (saved.recipe, stored_inputs(saved.folder)) if saved else (None, {})


def save_copy(results: Results, target: Path) -> None:
    """Implement `Results.save`. The folder appears only when it is complete."""
    try:
        with atomic_output_folder(target) as folder:
            for recorded in filter(None, (run.requests for run in results.runs)):
                (folder / "requests").mkdir(exist_ok=True)
                shutil.copyfile(recorded, folder / "requests" / recorded.name)
            save_results(results, folder)
    except OSError as error:
        raise DsimError(f"{target}: the results were not saved: {error}") from error


def write_manifest(results: Results, folder: Path) -> None:
    """Write the manifest of a results folder, or replace it atomically."""
    facts = build_manifest(results) | {"table_digests": table_digests(folder)}
    text = json.dumps(with_finite_numbers(facts), indent=2, ensure_ascii=False, allow_nan=False)
    partial = folder / f"{MANIFEST}.partial"
    try:
        partial.write_text(text + "\n", encoding="utf-8")
        partial.replace(folder / MANIFEST)
    finally:
        partial.unlink(missing_ok=True)


def with_finite_numbers(value: object) -> object:
    """Return plain data in which each infinity or NaN, which JSON lacks, is a mapping such as `{"$float": "inf"}`."""
    if isinstance(value, Mapping):
        return {key: with_finite_numbers(item) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return [with_finite_numbers(item) for item in value]
    return {_NON_FINITE: str(value)} if isinstance(value, float) and not math.isfinite(value) else value


def _restore_number(mapping: dict[str, Any]) -> object:
    """Undo `with_finite_numbers` for one mapping."""
    return float(mapping[_NON_FINITE]) if mapping.keys() == {_NON_FINITE} else mapping


def build_manifest(results: Results) -> dict[str, Any]:
    """Return the manifest: the inputs, the versions and each run's facts. A fault that never ends has no `end_s`."""
    first = results.runs[0]
    long_runs = {variant: one.to_plain_data() for variant in results.variants if (one := results._long_run(variant))}
    return {
        "format": FORMAT,
        "scenario": first.scenario,
        "variants": results.variants,
        "replications": len(results.of(results.variants[0])),
        "seed": first.seed,
        "wall_s": results.wall_s,
        "events": sum(run.events for run in results.runs),
        "unstable": results.unstable(),
        "warmup": None if results.warmup is None else records.WARMUP.write(results.warmup),
        "runs": [_run_manifest_entry(run) for run in results.runs],
        **records.PROVENANCE.write(results.origin),
        "has_periods": True,
        "recipe": _recipe_and_inputs(results)[0],
        "plugins": results._plugin_digests or {},
        "outlooks": {variant: found.to_json() for variant in results.variants if (found := results.outlook(variant))},
        **({"causes": results.causes} if results.causes else {}),
        **({"long_runs": long_runs} if long_runs else {}),
    }


def load_results(
    directory: str | Path, *, plugins: Iterable[str | Path] = (), scenario: ScenarioLike | None = None
) -> Results:
    """Load the results that a run saved to a folder, including those of older versions.

    They offer the same tables and numbers as fresh results, and `results.events()` and `sim.trace(results)` replay
    their runs. Loading simulates nothing.

    Args:
        plugins: the Python files that a replay needs. Code is never loaded because the folder names it.
        scenario: the scenario to replay, if the folder lacks one of its files. It must describe the same system.

    Raises: DsimError if the folder is not a results folder, is incomplete or damaged, or is from a newer version.
    """
    from sim.scenario.analysis.outlook import Outlook  # workers need no analysis

    folder = Path(directory)
    facts = _read_manifest(folder)
    load_plugins(plugins)
    original = None if scenario is None else scenario_of(scenario)
    tables = {name: read_table(folder / f"{name}.parquet", columns) for name, columns in TABLES.items()}
    try:
        facts = upgrade_manifest(facts, FORMAT)
        check_tables(folder, facts.get("table_digests", {}), REPAIR)
        keys = [(entry["variant"], entry["replication"]) for entry in facts["runs"]]
        measured = tidy.tidy_tables_to_run_fields(tables, keys)
        runs = [
            _rebuild_run(folder, facts, entry, measured[key]) for entry, key in zip(facts["runs"], keys, strict=True)
        ]
        if (folder / FAULT_FREE).exists():
            columns = ["variant", "replication"]
            for key, rows in read_table(folder / FAULT_FREE, columns).groupby(columns):
                run = runs[keys.index((key[0], key[1]))]
                run.fault_free = replace(run, windows=series_from_frame(rows.drop(columns=columns)))
        if facts["has_periods"]:
            read_periods(runs, folder, REPAIR)
        models = {variant: build_outline(facts["models"][variant]) for variant in facts["variants"]}
        for run in runs:
            run.unrecorded = unrecorded_measurements(run, models[run.variant])
        origin = records.PROVENANCE.read(facts)
        warmup = None if facts["warmup"] is None else records.WARMUP.read(facts["warmup"])
        outlooks = {variant: Outlook.from_json(data) for variant, data in facts.get("outlooks", {}).items()}
        plans = {variant: outline.run for variant, outline in models.items()}
        digests, long_runs = dict(facts["plugins"]), facts.get("long_runs", {})
        return Results(
            models,
            runs,
            facts["wall_s"],
            folder,
            origin=origin,
            warmup=warmup,
            outlooks=outlooks,
            causes=dict(facts.get("causes", {})),
            _saved=SavedScenario(folder.resolve(), facts["recipe"], digests, origin.models, plans, original),
            _plugin_digests=digests,
            _long_runs=LongRuns(known={name: LongRun.from_plain_data(one) for name, one in long_runs.items()}),
        )
    except (KeyError, TypeError, ValueError, AttributeError) as error:
        if isinstance(error, DsimError) and REPAIR in str(error):  # it already names the damaged file
            raise
        raise DsimError(f"{folder}: its manifest and its tables do not fit together ({error!r}); {REPAIR}") from error


def load_plugins(plugins: Iterable[str | Path]) -> None:
    for plugin in [plugins] if isinstance(plugins, str | Path) else plugins:
        load_plugin(plugin)


def is_results_folder(path: Path) -> bool:
    """Return whether the path is a results folder."""
    return (path / MANIFEST).is_file()


def _run_manifest_entry(run: Run) -> dict[str, Any]:
    faults = [{"name": n, "start_s": s, "end_s": e if math.isfinite(e) else None} for n, s, e in run.faults]
    requests = None if run.requests is None else run.requests.name
    return records.RUN.write(run) | {"requests": requests, "faults": faults}


def _rebuild_run(
    folder: Path, facts: Mapping[str, Any], run_facts: Mapping[str, Any], measured: Mapping[str, Any]
) -> Run:
    run = records.RUN.read(
        run_facts,
        scenario=facts["scenario"],
        seed=facts["seed"],
        requests=None if run_facts["requests"] is None else _requests_path(folder, run_facts["requests"]),
        faults=[(f["name"], f["start_s"], math.inf if f["end_s"] is None else f["end_s"]) for f in run_facts["faults"]],
        **measured,
    )
    run.failure_origins, run.sampled = tuple(run.failure_origins), tuple(run.sampled)
    run._handler_times, run._timed_events = tuple(run._handler_times), restored_timed_events(run._timed_events)
    return run


def _requests_path(folder: Path, name: str) -> Path:
    if Path(name).name != name:
        raise ValueError(f"the recorded requests {name} are outside the folder")
    return folder / "requests" / name


def _read_manifest(folder: Path) -> dict[str, Any]:
    _check_folder(folder)
    return read_versioned(folder / MANIFEST)


def read_versioned(path: Path) -> dict[str, Any]:
    """Read the manifest of results or of a sweep. Raises: DsimError unless this version reads its format."""
    folder = path.parent
    try:
        facts = json.loads(path.read_bytes(), object_hook=_restore_number)
        written, by = int(facts["format"]), facts["versions"]["dsim"]
    except OSError as error:
        raise DsimError(f"{path}: cannot be read: {error.strerror}; check its permissions") from error
    except (ValueError, KeyError, RecursionError, TypeError) as error:
        raise DsimError(f"{path}: is damaged, or not a manifest of dsim ({error!r}); {REPAIR}") from error
    if written > FORMAT:
        raise DsimError(
            f"{folder}: was written by a newer dsim ({by}, format {written}); this one reads format {FORMAT}; "
            "install that version or a later one"
        )
    if written < OLDEST:
        raise DsimError(
            f"{folder}: was written by an older dsim ({by}, format {written}); this one reads format {OLDEST} and "
            f"later ones; run the scenario again: its text is in {path}"
        )
    return dict(facts)


def _check_folder(folder: Path) -> None:
    advice = "give a folder that `dsim run --out` wrote, or `results.save`"
    if not folder.exists():
        raise DsimError(f"{folder}: there is no such folder; {advice}")
    if not folder.is_dir():
        raise DsimError(f"{folder}: is a file; {advice}")
    if not is_results_folder(folder):
        if (folder / SWEEP_MANIFEST).is_file():
            raise DsimError(f"{folder}: holds a sweep, not the results of one run; open it with sim.load_sweep")
        inside = sorted(entry for entry in folder.iterdir() if is_results_folder(entry))
        hint = f", such as {inside[-1]}" if inside else ""
        raise DsimError(f"{folder}: holds no {MANIFEST}, so it is not a results folder; {advice}{hint}")
