"""`dsim run`: output, exit status and files written."""

import json
import os
import signal
import subprocess
import sys
import time
from datetime import datetime, tzinfo
from itertools import count
from pathlib import Path
from typing import Any

import pytest

import sim.experiment
from sim.core.compiled import jit
from sim.experiment import load_results
from tests.ui.cli.command import Command

ROOT = Path(__file__).resolve().parents[3]
SMALL = """\
scenario: small
run: {duration: 5s, warmup: 1s, replications: 2}
services:
  api: {concurrency: {threads: {workers: 1}}, cpu: exponential(2ms)}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
"""
OVERLOAD = SMALL.replace("100/s", "5000/s").replace("run: {", "run: {max_in_flight: 1000, ")
ENDLESS = SMALL.replace("5s", "100000s").replace("replications: 2", "replications: 100")


FILES = {"small.yaml": SMALL}
dsim = Command("run")


def entries(folder: Path) -> list[str]:
    return sorted(path.name for path in folder.iterdir())


@pytest.mark.parametrize(
    "content, sentence",
    [
        (None, "no such file"),
        (b"", "empty"),
        (bytes(range(256)), "file.yaml:2: byte 129 is not UTF-8"),
        (b"- just\n- a list\n", "file.yaml"),
    ],
)
def test_files_that_are_not_scenarios_are_rejected(folder: Path, content: bytes | None, sentence: str) -> None:
    if content is not None:
        (folder / "file.yaml").write_bytes(content)
    assert sentence in dsim.refused("file.yaml")


def test_all_errors_of_a_file_are_reported_at_once(folder: Path) -> None:
    (folder / "wrong.yaml").write_text(SMALL.replace("workers: 1", "workers: 0").replace("to: api", "to: app"))
    assert len(dsim.refused("wrong.yaml").splitlines()) == 2


@pytest.mark.parametrize(
    "options, sentence",
    [
        (["--variant", "other"], "other"),
        (["--set", "run"], "--set run"),
        (["--set", "run.duraton=3s"], "did you mean duration"),
        (["--replications", "0"], "got 0; must be an integer of at least 1"),
        (["--workers", "0"], "got 0; must be an integer of at least 1"),
        (["--replications", str(10**20)], "must be an integer of at most 10,000"),
        (["--seed", str(10**20)], "must be an integer of at most 9,223,372,036,854,775,807"),
        (["--plugin", "missing.py"], "no such file"),
        (["--out", "small.yaml"], "is a file"),
    ],
)
def test_invalid_options_are_rejected(options: list[str], sentence: str) -> None:
    assert sentence in dsim.refused("small.yaml", *options)


@pytest.mark.slow
def test_results_are_kept_up_to_where_simulated_time_stalls(folder: Path) -> None:
    """Users who do not think are refused at once, and come again at once."""
    users = SMALL.replace("arrivals: poisson(100/s)", "arrivals: {closed: {users: 3, think: 0ms}}")
    (folder / "still.yaml").write_text(f"{users}failures: {{dies: {{at: 3s, crash: api-1, for: 1s}}}}\n")
    result = dsim("still.yaml", "--out", "out")
    assert result.exit_code == 3
    assert "runs, at 3 s: simulated time stands still" in result.stdout
    [run, _] = load_results("out").runs
    assert run.scope("source", "users").throughput_per_s > 400


@pytest.mark.slow
def test_chaos(folder: Path) -> None:
    """Its draws use compiled code before the engine is there. In a process of its own, where nothing is imported."""
    (folder / "chaos.yaml").write_text(f"{SMALL}chaos: {{every: exponential(1s), lasting: exponential(1s), seed: 7}}\n")
    command = [sys.executable, "-m", "sim", "run", "chaos.yaml", "--quiet"]
    done = subprocess.run(command, capture_output=True, text=True, env=os.environ | {"PYTHONPATH": str(ROOT)})
    assert (done.returncode, done.stderr) == (0, "")


def test_plugin_that_fails(folder: Path) -> None:
    (folder / "my_plugin.py").write_text("x = 1\ny = 1 / 0\n")
    assert dsim.refused("small.yaml", "--plugin", "my_plugin.py").startswith("my_plugin.py:2: the plugin failed")


def test_results_folder_that_already_exists(folder: Path) -> None:
    (folder / "out").mkdir()
    (folder / "out" / "thesis.txt").write_text("precious")
    assert "never overwrite" in dsim.refused("small.yaml", "--out", "out")


def test_unknown_option_and_missing_argument() -> None:
    assert dsim("small.yaml", "--nope").exit_code == 2
    assert dsim().exit_code == 2


def test_summary(folder: Path) -> None:
    result = dsim("small.yaml")
    assert result.exit_code == 0, result.output
    assert "throughput" in result.stdout and "p99" in result.stdout
    assert "±" in dsim("small.yaml", "--full").stdout
    assert "\x1b" not in result.stdout
    assert entries(folder) == ["small.yaml"]


def test_options_reach_the_runs() -> None:
    arguments = ("small.yaml", "--json", "--seed", "5", "--replications", "3", "--set", "run.duration=3s")
    document = json.loads(dsim(*arguments).stdout)
    assert document["seed"] == 5
    assert document["variants"]["baseline"]["replications"] == 3
    slow = json.loads(dsim(*arguments, "--set", "traffic.users.arrivals=poisson(50/s)").stdout)
    rates = [d["variants"]["baseline"]["sources"]["users"]["offered_per_s"]["value"] for d in (document, slow)]
    assert rates[1] < 0.7 * rates[0]


def test_results_do_not_depend_on_the_number_of_workers() -> None:
    one, two = (json.loads(dsim("small.yaml", "--json", "--workers", n).stdout) for n in ("1", "2"))
    assert one["variants"] == two["variants"]


def test_quiet_says_nothing() -> None:
    result = dsim("small.yaml", "--quiet")
    assert (result.exit_code, result.output) == (0, "")


def test_results_on_disk(folder: Path) -> None:
    assert dsim("small.yaml", "--out", "out", "--quiet").exit_code == 0
    manifest = json.loads((folder / "out" / "manifest.json").read_text("utf-8"))
    assert manifest["files"] == {"small.yaml": SMALL.replace("\n", os.linesep)}
    assert list(load_results(folder / "out").summary().index) == [("baseline", "users")]


def test_recorded_requests_are_kept(folder: Path) -> None:
    assert dsim("small.yaml", "--set", "run.record=all", "--quiet").exit_code == 0
    (kept,) = (folder / "runs").iterdir()
    assert kept.name.startswith("small-")
    assert entries(kept / "requests") == ["baseline-0.parquet", "baseline-1.parquet"]


def test_recorded_runs_of_the_same_second_do_not_collide(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    class Clock(datetime):
        ticks = count()

        @classmethod
        def now(cls, tz: tzinfo | None = None) -> datetime:
            return datetime(2030, 1, 1, 12, 0, 0, next(cls.ticks))

    monkeypatch.setattr("sim.ui.cli.simulate.datetime", Clock)
    for _ in range(2):
        assert f"Results are in {Path('runs')}" in dsim("small.yaml", "--set", "run.record=all").stdout
    assert entries(folder / "runs") == ["small-20300101-120000-000000", "small-20300101-120000-000001"]


def test_overload_is_stopped_and_its_results_kept(folder: Path) -> None:
    (folder / "overload.yaml").write_text(OVERLOAD)
    result = dsim("overload.yaml", "--out", "out")
    assert result.exit_code == 3, result.output
    assert " runs, at " in result.stdout
    assert "in flight" in load_results(folder / "out").unstable()["baseline"]
    assert "in flight" in json.loads((folder / "out" / "manifest.json").read_text("utf-8"))["unstable"]["baseline"]


def test_a_violated_invariant_is_reported_and_exits_with_1(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    simulate = sim.experiment.run_scenario

    def with_a_violation(*arguments: Any, **options: Any) -> Any:
        results = simulate(*arguments, **options)
        results.runs[1].violations.append("two leaders in term 3: etcd-1 and etcd-2")
        return results

    monkeypatch.setattr("sim.ui.cli.simulate.run_scenario", with_a_violation)
    (folder / "two.yaml").write_text(SMALL + "variants: {one: {}, two: {}}\n")
    for command in ("run", "compare"):
        result = Command(command)("two.yaml")
        assert result.exit_code == 1, result.output
        assert "Rule broken once: two leaders in term 3: etcd-1 and etcd-2" in result.stdout


def test_a_claim_that_fails_exits_with_1_as_check_does(folder: Path) -> None:
    """A claim that a few runs cannot decide does not: nobody asked for more of them."""
    for claim, status in (("p99 < 1us", 1), ("p99 > 1us", 0)):
        (folder / "claim.yaml").write_text(SMALL + f"expect: [{claim}]\n")
        assert dsim("claim.yaml", "--quiet").exit_code == status


def test_a_policy_that_does_nothing_is_named(folder: Path) -> None:
    (folder / "idle.yaml").write_text(SMALL.replace("cpu:", "limit: deadline, cpu:") + "variants: {a: {}, b: {}}\n")
    for command in ("run", "compare"):
        text = " ".join(Command(command)("idle.yaml").stdout.split())
        assert "api: limit: deadline never acts: no call has a deadline" in text


IDLE = SMALL.replace("cpu:", "start: {boot: 20s}, cpu:")


def test_lines_without_effect_are_notes(folder: Path) -> None:
    (folder / "idle.yaml").write_text(IDLE)
    found = dsim("idle.yaml")
    assert found.exit_code == 0
    assert "No effect: start of api, since nothing stops or crashes." in found.stdout.splitlines()
    [note] = json.loads(dsim("idle.yaml", "--json").stdout)["notes"]
    assert note["sentence"] == "No effect: start of api, since nothing stops or crashes."


def test_strict_mode_rejects_lines_without_effect(folder: Path) -> None:
    sentence = (
        "idle.yaml:4: services.api.start: has no effect, since nothing stops or crashes; remove it, or add failures"
    )
    (folder / "idle.yaml").write_text(IDLE + "expect: [p99 < 1s]\nvariants: {a: {}, b: {run: {load: 50%}}}\n")
    (folder / "never.yaml").write_text(SMALL.replace("cpu:", "limit: deadline, cpu:"))
    for command in ("run", "compare", "check", "explain"):
        assert sentence in Command(command).refused("idle.yaml", "--strict")
    assert "limit: deadline never acts" in dsim.refused("never.yaml", "--strict")
    assert dsim("small.yaml", "--strict", "--quiet").exit_code == 0


def test_an_internal_error_is_reported_as_a_bug(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sim.ui.cli.simulate.run_scenario", lambda *_, **__: 1 / 0)
    result = dsim("small.yaml")
    assert result.exit_code == 70
    assert "ZeroDivisionError" in result.stderr
    assert "This is a bug in dsim" in result.stderr


@pytest.mark.slow
@pytest.mark.parametrize(
    "workers, by",
    [
        ("1", signal.SIGTERM),
        ("2", signal.SIGINT),
        ("1", signal.SIGINT),
        ("2", signal.SIGTERM),
    ],
)
def test_an_interrupted_run_leaves_nothing(folder: Path, workers: str, by: signal.Signals) -> None:
    (folder / "endless.yaml").write_text(ENDLESS)
    command = [sys.executable, "-m", "sim", "run", "endless.yaml", "--workers", workers, "--out", "out"]
    environment = os.environ | {"PYTHONPATH": str(ROOT)}
    process = subprocess.Popen(command, stderr=subprocess.PIPE, text=True, start_new_session=True, env=environment)
    deadline = time.monotonic() + 60
    while not list(folder.glob(".out.partial-*")) and time.monotonic() < deadline:
        time.sleep(0.05)
    time.sleep(0.5)
    if by == signal.SIGINT:
        os.killpg(process.pid, by)  # as a terminal does
    else:
        process.send_signal(by)
    _, stderr = process.communicate(timeout=60)
    assert process.returncode == 130
    assert stderr.splitlines()[-1] == "Interrupted; no results were written."
    assert "Traceback" not in stderr
    assert entries(folder) == ["endless.yaml", "small.yaml"]


@pytest.mark.slow
@pytest.mark.parametrize("options", [["--quiet", "--json"], []])
def test_run_handles_a_closed_output_pipe(options: list[str]) -> None:
    reader, writer = os.pipe()
    os.close(reader)
    command = [sys.executable, "-m", "sim", "run", "small.yaml", *options]
    environment = os.environ | {"PYTHONPATH": str(ROOT)}
    done = subprocess.run(
        command, stdout=writer, stderr=subprocess.PIPE, text=True, env=environment, timeout=60, check=False
    )
    os.close(writer)
    assert (done.returncode, done.stderr) == (0, "")


@pytest.mark.usefixtures("without_plugins")
def test_the_compilation_is_announced(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Only where something is compiled: not for runs that come from the store."""
    monkeypatch.setattr("sim.engine.prepare", lambda: jit._progress_listener("Compiling"))
    monkeypatch.setenv("DSIM_STORE", str(folder / "store"))
    assert "Compiling" not in dsim.refused("small.yaml", "--replications", "0")
    assert "Compiling" not in dsim("small.yaml", "--quiet", "--seed", "2").output
    assert dsim("small.yaml").stderr == "Compiling\n"
    assert "Compiling" not in dsim("small.yaml").stderr
