"""The Python functions of those commands that have none in a lower package. They raise errors instead of exiting."""

import atexit
import os
import subprocess
import sys
from collections.abc import Sequence
from concurrent.futures import Executor
from contextlib import nullcontext
from dataclasses import asdict
from datetime import timedelta
from importlib.util import find_spec
from pathlib import Path
from typing import Any

from sim.core.errors import DsimError
from sim.core.ipython import notebook_shell
from sim.experiment import Results, run_scenario
from sim.experiment.checking import CheckResult, check_scenario
from sim.experiment.running.budget import sequential_budget
from sim.experiment.running.execution import check_workers
from sim.scenario import Scenario, scenario_of
from sim.scenario.builder.system import System
from sim.scenario.editing.changes import ComparedVariant, KeyChange, diff_documents
from sim.scenario.editing.editing import with_overrides
from sim.scenario.links import MARK
from sim.scenario.loader import ScenarioLike
from sim.ui.cli.list import KINDS, _gallery_scenarios, folder_to_list, gallery_folder, scenarios_in_folder
from sim.ui.cli.new import create_scenario, scenario_name
from sim.ui.cli.play import HOST, access_token, listen_on_loopback, open_in_browser, open_scenario_source
from sim.ui.cli.upgrade import apply_rewrite, with_current_names, with_standard_spellings


def check(
    scenario: ScenarioLike,
    *,
    budget: str | timedelta = "60s",
    replications: int | None = None,
    seed: int | None = None,
    workers: int | None = None,
    executor: Executor | None = None,
) -> CheckResult:
    """Judge the claims under `expect:`, adding runs until all are decided or the budget is spent.

    Args:
        budget: `200runs`, `60s` or `5x`.
        replications: the maximum number of runs per variant.
    Raises: DsimError if the scenario has no claims.
    """
    scenario = scenario_of(scenario)
    if not scenario.expectations:
        raise DsimError(f"{scenario.name}: expects nothing; add e.g. expect: [availability >= 99.5%]")

    def run(tested: Scenario, variants: Sequence[str], count: int) -> Results:
        return run_scenario(
            tested, variants=variants, replications=count, seed=seed, workers=workers, executor=executor
        )

    allowed = sequential_budget(budget, replications).for_sequential_test(len(scenario.variants))
    runners = check_workers(workers, executor)
    return check_scenario(scenario, run, allowed, lambda: nullcontext((lambda text: None, runners)))


def diff(before: ScenarioLike, now: ScenarioLike | None = None, variant: str | None = None) -> list[KeyChange]:
    """Return the keys that another scenario or a variant changes, each with its `path`, `old` and `new` value."""
    if now is None and variant is None:
        raise DsimError("got one scenario; give a second one to compare it with, or a variant")

    def side(given: ScenarioLike, name: str | None) -> dict[str, Any]:
        scenario = scenario_of(given)
        name = name or scenario.baseline
        written = with_overrides(scenario, name, {}) if scenario.overrides else scenario
        return ComparedVariant(written, name, variant is None).tree

    return list(diff_documents(side(before, None), side(now or before, variant)))


def format_files(*files: str | Path, check: bool = False) -> dict[Path, list[str]]:
    """Rewrite scenario files with standard spellings, and return each file's changes. `check` writes nothing."""
    return apply_rewrite(map(Path, files), with_standard_spellings, check)


def upgrade(*files: str | Path, check: bool = False) -> dict[Path, list[str]]:
    """Replace outdated names in scenario files, and return each file's changes. `check` writes nothing."""
    return apply_rewrite(map(Path, files), with_current_names, check)


def list_entries(subject: str | Path | None = None) -> list[dict[str, Any]]:
    """Return the scenarios of the gallery or of a folder, or the components of one kind, such as `faults`."""
    if isinstance(subject, str) and subject in KINDS:
        return [asdict(entry) for entry in KINDS[subject]()]
    gallery = [] if subject and Path(subject).exists() else _gallery_scenarios()
    found = [entry for entry in gallery if subject in (None, gallery_folder(entry))]
    return [asdict(entry) for entry in found or scenarios_in_folder(folder_to_list(str(subject)))]


def new(name: str | Path, source: ScenarioLike = "minimal") -> Path:
    """Write `NAME.yaml` from a template, a scenario or an input of `sim.fit`, and return its path.

    Raises: DsimError if it exists.
    """
    if not isinstance(source, str | Path):
        path = Path(f"{str(name).removesuffix('.yaml')}.yaml")
        if path.exists():
            raise DsimError(f"{path}: already exists; nothing is overwritten, choose another name")
        system = System.load(source)
        system.set({"scenario": scenario_name(path)})
        system.to_yaml(path)
        return path

    def write_fitted(file: Path) -> None:
        from sim.importers.fitting.fit import fit_traces

        fitted = fit_traces(source, name=file.stem)
        if taken := [path for path in map(file.with_name, fitted.files) if path.exists()]:
            raise DsimError(f"{taken[0]}: already exists; nothing is overwritten, choose another name")
        fitted.save(file)

    return create_scenario(str(name), str(source), write_fitted)[-1]


def play(file: ScenarioLike, *, port: int | None = None, browser: bool = True) -> Any:
    """Show a scenario's live page. The result has `terminate`, `kill`, `poll` and `wait`, as a `Popen` does.

    In a notebook, the page appears in the cell and needs no port. The result's `scenario` has the edits made on the
    canvas, and its `changes` has the sliders and injected faults, as overrides.

    Elsewhere, or with `port` or `browser=False`, the page is served on this machine, and its address is printed.
    `wait()` on the result keeps a script running.
    """
    is_link = isinstance(file, str) and MARK in file
    if notebook_shell() and port is None and browser and not is_link:
        if find_spec("anywidget"):
            from sim.ui.notebook.page import NotebookPage

            return NotebookPage(scenario_of(file), lambda scenario: play(scenario, browser=False))
        else:
            print("To see the page in this cell, run %pip install anywidget, and reload the browser's tab.")
    if isinstance(file, str | Path):
        return _serve_file(file, port, browser)
    from sim.ui.page.serving.background import BackgroundPage

    scenario, token, listener = scenario_of(file), access_token(port), listen_on_loopback(port)
    address = f"http://{HOST}:{listener.getsockname()[1]}/{token}/"
    page = BackgroundPage(scenario, listener, token)
    print(f"{scenario.name} is {'open' if browser and open_in_browser(address) else 'ready'} at {address}")
    return page


def _serve_file(file: str | Path, port: int | None, browser: bool) -> subprocess.Popen[str]:
    open_scenario_source(Path(file), (), ())
    listen_on_loopback(port).close()
    options = [*(["--port", str(port)] if port else []), *([] if browser else ["--no-browser"])]
    start = f"import sys; sys.path[:] = {sys.path!r}; from sim.ui.cli import main; main()"
    server = subprocess.Popen(
        [sys.executable, "-c", start, "play", *options, "--", str(file)],
        stdout=subprocess.PIPE,
        encoding="utf-8",
        env=os.environ | {"PYTHONIOENCODING": "utf-8"},
    )
    assert server.stdout is not None
    atexit.register(server.terminate)
    print(server.stdout.readline().partition("  (")[0])
    return server
