"""Saved folders replay while dsim simulates their scenario as it did, whatever its classes and fields are called.

`replays` has one run of a very small system, as the first version with each format saved it.
"""

import io
import json
import os
import shutil
import subprocess
import sys
import tokenize
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import pytest

import sim
from sim.core.distributions import Exponential
from sim.core.stored_names import MODEL_FIELDS
from sim.experiment.storage.records import BLAME
from sim.model import Goroutines, Model
from sim.model.sources import Source
from sim.model.steps.cpu import Cpu
from sim.scenario import Scenario
from tests.compatibility.test_stored_names import key_paths

FOLDER = Path(__file__).parent / "replays"
by_format = pytest.mark.parametrize("folder", sorted(FOLDER.iterdir()), ids=lambda folder: folder.name)


def requests_of(results: sim.Results) -> int:
    return results.runs[0].scope("source", "users").total.offered


@by_format
def test_an_unchanged_run_is_replayed(folder: Path) -> None:
    results = sim.load_results(folder)
    assert len(sim.trace(results).requests) == requests_of(results) > 0
    assert len(results.events(detailed=True).table()) > 0
    assert len(results.select(time=("1s", "2s")).breakdown().table()) > 0


def correct_models(monkeypatch: pytest.MonkeyPatch, correct: Callable[[Model], Model]) -> None:
    """Let every scenario give another model, as it does after a default has been corrected."""
    resolve = Scenario.resolve
    monkeypatch.setattr(Scenario, "resolve", lambda *arguments: correct(resolve(*arguments)))


def with_more_work(model: Model) -> Model:
    [service] = model.services
    [endpoint] = service.endpoints
    slower = replace(endpoint, steps=(Cpu(Exponential(0.003)),))
    return replace(model, services=(replace(service, endpoints=(slower,)),))


def with_an_unreached_timeout(model: Model) -> Model:
    [source] = model.sources
    return replace(model, sources=(replace(source, policy=replace(source.policy, timeout_s=60.0)),))


REPLAYS: dict[str, Callable[[sim.Results], object]] = {
    "trace": sim.trace,
    "events": sim.Results.events,
    "breakdown": lambda results: results.select(time=("1s", "2s")).breakdown().table(),
}


@by_format
@pytest.mark.parametrize("action", REPLAYS)
def test_a_replay_that_a_correction_changes_is_refused(
    folder: Path, action: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    before = sim.load_results(folder).summary()
    correct_models(monkeypatch, with_more_work)
    results = sim.load_results(folder)
    reason = "this version of dsim simulates the scenario differently from the version that saved it"
    with pytest.raises(sim.DsimError, match=f"{reason}.*, or run the scenario again"):
        REPLAYS[action](results)
    assert results.scenario is None
    assert results.summary().equals(before)


@by_format
def test_a_correction_that_leaves_the_run_alone_is_replayed(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    correct_models(monkeypatch, with_an_unreached_timeout)
    results = sim.load_results(folder)
    assert len(sim.trace(results).requests) == requests_of(results)


def rename(package: Path, old: str, new: str) -> None:
    """Rename an identifier in all modules of a package, as an editor does. Strings and comments stay."""
    count = 0
    for path in package.rglob("*.py"):
        if old not in (text := path.read_text("utf-8")):
            continue
        lines = io.StringIO(text).readlines()
        tokens = list(tokenize.generate_tokens(io.StringIO(text).readline))
        for token in reversed(tokens):
            if token.type == tokenize.NAME and token.string == old:
                (row, start), (_, end) = token.start, token.end
                lines[row - 1] = lines[row - 1][:start] + new + lines[row - 1][end:]
                count += 1
        path.write_text("".join(lines), "utf-8")
    assert count > 0


def append(path: Path, line: str) -> None:
    path.write_text(f"{path.read_text('utf-8')}{line}\n", "utf-8")


AFTER_THE_RENAMES = """
import json, sys
import sim
from sim.model.sources import Source

assert hasattr(Source, "renamed_field")
for folder in sys.argv[1:]:
    results = sim.load_results(folder)
    print(json.dumps([results.summary().to_csv(), len(sim.trace(results).requests)]))
sim.run(results.scenario, workers=1).save("again")
"""


def test_folders_open_and_replay_after_fields_and_classes_are_renamed(tmp_path: Path) -> None:
    package = Path(shutil.copytree(Path(sim.__file__).parent, tmp_path / "sim"))
    rename(package, MODEL_FIELDS[Source]["site_suffix"], "renamed_field")
    append(package / "scenario/description_names.py", 'MODEL_FIELDS[Source]["site_suffix"] = "renamed_field"')
    rename(package, BLAME.attributes["held_by"], "renamed_holder")
    append(package / "experiment/storage/records.py", 'BLAME.attributes["held_by"] = "renamed_holder"')
    rename(package, Goroutines.__name__, "RenamedClass")
    folders = sorted(FOLDER.iterdir())

    command = [sys.executable, "-c", AFTER_THE_RENAMES, *map(str, folders)]
    environment = os.environ | {"PYTHONPATH": str(tmp_path)}
    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, encoding="utf-8", check=False)

    assert done.returncode == 0, done.stderr
    loaded = [sim.load_results(folder) for folder in folders]
    expected = [[results.summary().to_csv(), requests_of(results)] for results in loaded]
    assert [json.loads(line) for line in done.stdout.splitlines()] == expected
    sim.run(loaded[-1].scenario, workers=1).save(tmp_path / "without renames")
    assert key_paths(tmp_path / "again") == key_paths(tmp_path / "without renames")
