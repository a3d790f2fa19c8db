"""Detect whether `dsim fit` is asked to calibrate: a scenario with load tests, or load tests alone."""

import re
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

from sim.core.encodings import decode_text
from sim.core.errors import DsimError
from sim.core.words import truncate_names
from sim.importers.fitting.inputs.sources import (
    HEAD_BYTES,
    is_load_test,
    is_unrelated,
    read_sources,
    source_files_in_folder,
)
from sim.importers.loadtests.reading import NEEDED as LOAD_TESTS
from sim.importers.loadtests.reading import distinct_stages, read_load_test
from sim.importers.loadtests.stage import Stage
from sim.importers.monitoring.server import ADDRESS
from sim.importers.telemetry.documents import STANDARD_INPUT, first_bytes
from sim.scenario import load


@dataclass
class CalibrationInput:
    """Load tests, and the scenario to calibrate against them if one was given."""

    scenario: Path | None
    stages: list[Stage]
    notes: list[str]


def read_calibration_input(locations: Iterable[str | Path]) -> CalibrationInput | None:
    """Return a scenario with load tests, or load tests alone. For any other mix return None, without reading it.

    Raises: DsimError for a scenario beside traces, metrics or manifests, or for several scenarios.
    """
    paths = list(dict.fromkeys(locations))
    scenarios = [Path(location) for location in paths if _is_scenario_file(Path(location))]
    others = [location for location in paths if Path(location) not in scenarios]
    if len(scenarios) > 1:
        raise DsimError(f"{scenarios[0]} and {scenarios[1]}: are both scenarios; give one, and its load tests")
    if scenarios and not others:
        raise DsimError(f"{scenarios[0]}: is a scenario already; to calibrate it, add a load test, which {LOAD_TESTS}")
    if not scenarios and not all(map(_has_only_load_tests, others)):
        return None
    if missing := next((location for location in others if not _may_be_existing_path(location)), None):
        read_sources([missing])  # raises an error that does not reveal a password
    unrelated = list(filter(is_unrelated, others)) if len(others) > 1 else []
    others = [location for location in others if location not in unrelated] or others
    if wrong := next((location for location in others if not _has_only_load_tests(location, beside_others=True)), None):
        shown = "the address of a Prometheus" if ADDRESS.match(str(wrong)) else wrong
        raise DsimError(
            f"{shown}: is not a load test, and only load tests can calibrate the scenario {scenarios[0]}; a load test "
            f"{LOAD_TESTS}. To fit traces, metrics or manifests, leave out the scenario"
        )
    tests, left_out = [], [f"{file}: is not a load test that dsim reads" for file in unrelated]
    for location in map(Path, others):
        for file in source_files_in_folder(location) if location.is_dir() else [location]:
            try:
                tests.append(read_load_test(file))
            except DsimError as error:
                if not location.is_dir():
                    raise
                left_out += [] if file in scenarios else [str(error).removesuffix(f"; {LOAD_TESTS}")]
    reasons, stages = "; ".join(truncate_names(left_out, 3)), distinct_stages(tests)
    if not stages:
        raise DsimError(reasons or f"{others[0]}: only lists errors; give Locust's _stats_history.csv")
    return CalibrationInput(next(iter(scenarios), None), stages, [f"Left out: {reasons}."] if reasons else [])


def _may_be_existing_path(location: str | Path) -> bool:
    return bool(ADDRESS.match(str(location))) or str(location) == STANDARD_INPUT or Path(location).exists()


def _is_scenario_file(file: Path) -> bool:
    if not file.is_file() or file.suffix.lower() not in (".yaml", ".yml", ".json"):
        return False
    head = decode_text(first_bytes(file, HEAD_BYTES))
    if file.suffix.lower() == ".json":
        return '"traffic"' in head and '"arrivals"' in head
    if re.search(r"^[\"']?(scenario|traffic|variants)[\"']? *:", head, re.MULTILINE):
        return not re.search(r"^apiVersion *:", head, re.MULTILINE)
    included = re.search(r"^include *:", head, re.MULTILINE) and not re.search(r"\b(image|build|compose)", head)
    return bool(included) and _is_loadable_scenario(file)


def _is_loadable_scenario(file: Path) -> bool:
    try:
        return bool(load(file))
    except DsimError:
        return False


def _has_only_load_tests(location: str | Path, *, beside_others: bool = False) -> bool:
    """Return whether a file is a load test, or a folder has load tests and (unless `beside_others`) no traces, metrics
    or manifests."""
    path = Path(location)
    if ADDRESS.match(str(location)) or not _may_be_existing_path(location):
        return False
    if not path.is_dir():
        return is_load_test(path)
    try:
        files = source_files_in_folder(path)
        return any(map(is_load_test, files)) if beside_others else bool(files) and all(map(is_load_test, files))
    except DsimError:
        return False
