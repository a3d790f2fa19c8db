"""Jobs run inline, in threads and in processes give the same results in the same order, and end cleanly."""

import os
import signal
import subprocess
import sys
import time
from concurrent.futures import Executor, ProcessPoolExecutor, ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest

from sim.core.errors import DsimError, PluginError
from sim.core.plugins import load_plugin
from sim.experiment.running import pool
from sim.experiment.running.pool import Backend, Report


def run_jobs(work: Any, jobs: list[Any], workers: int | Executor, *options: Any, **more: Any) -> list[Any]:
    """The results in job order."""
    results: dict[int, Any] = {}
    pool.run_jobs(work, jobs, results.__setitem__, workers, *options, **more)
    return [results[number] for number in range(len(jobs))]


def square(job: int, report: Report) -> int:
    time.sleep(0.05 * (3 - job % 4))  # later jobs may end first
    report(float(job), job)
    return job * job


def fail_on_two(job: int, report: Report) -> int:
    if job == 2:
        raise PluginError("plugin.py:3: went wrong")
    time.sleep(30 if job == 3 else 0)
    return job


def touch_and_wait(job: str, report: Report) -> None:
    Path(job).touch()
    time.sleep(30)


def use_plugin(job: str, report: Report) -> str:
    return str(sys.modules[job].ANSWER)


def die(job: int, report: Report) -> int:
    os.kill(os.getpid(), getattr(signal, "SIGKILL", signal.SIGTERM))
    return job


def work_until_told(job: int, report: Report) -> int:
    """Job 0 fails; the others go on for a minute, unless they are told that nobody waits."""
    for _ in range(600):
        if job == 0:
            raise PluginError("plugin.py:3: went wrong")
        time.sleep(0.1)
        report(0.0, 0)
    return job


def process_number(job: int, report: Report) -> int:
    time.sleep(0.3)
    return os.getpid()


@pytest.mark.parametrize("side", ["threads", "processes"])
@pytest.mark.parametrize("workers", [1, 2, 3])
def test_results_come_in_job_order_whatever_the_workers(workers: int, side: Backend) -> None:
    assert run_jobs(square, [3, 1, 2, 0, 5], workers, side=side) == [9, 1, 4, 0, 25]


@pytest.mark.parametrize("side", ["threads", "processes"])
@pytest.mark.parametrize("workers", [1, 2])
def test_progress_reaches_the_total(workers: int, side: Backend) -> None:
    seen: list[tuple[int, float, int]] = []
    run_jobs(square, [1, 2, 3, 2], workers, lambda *progress: seen.append(progress), side)
    assert seen[-1][1:] == (8.0, 8)
    assert [done for done, _, _ in seen] == sorted(done for done, _, _ in seen)


@pytest.mark.parametrize("kind", [ThreadPoolExecutor, ProcessPoolExecutor])
def test_any_executor_will_do(kind: Any) -> None:
    seen: list[tuple[int, float, int]] = []
    with kind(2) as executor:
        assert run_jobs(square, [3, 1, 2], executor, lambda *progress: seen.append(progress)) == [9, 1, 4]
    assert seen[-1] == (3, 6.0, 6)


def test_a_failing_job_ends_the_others_and_is_raised() -> None:
    start = time.monotonic()
    with pytest.raises(PluginError, match=r"plugin\.py:3"):
        run_jobs(fail_on_two, [2, 3, 3], 2)
    assert time.monotonic() - start < 20


def test_threads_end_at_their_next_report_when_another_fails() -> None:
    start = time.monotonic()
    with pytest.raises(PluginError, match=r"plugin\.py:3"):
        run_jobs(work_until_told, [1, 0, 2], 2, side="threads")
    assert time.monotonic() - start < 20


@pytest.mark.slow
def test_processes_are_kept_for_the_next_call() -> None:
    """The quicker of two may take both jobs of a call."""
    seen = {number for _ in range(4) for number in run_jobs(process_number, [0, 1], 2)}
    assert len(seen) <= 2 and os.getpid() not in seen


@pytest.mark.slow
def test_a_script_needs_no_guard(tmp_path: Path) -> None:
    """It would run again in each process that imported it."""
    script = tmp_path / "script.py"
    script.write_text(
        "from tests.experiment.running.test_pool import run_jobs, square\nprint(run_jobs(square, [1, 2], 2))\n"
    )
    paths = os.environ | {"PYTHONPATH": str(Path(__file__).parents[3])}
    done = subprocess.run([sys.executable, script], env=paths, capture_output=True, text=True, timeout=60, check=False)
    assert (done.stdout, done.stderr) == ("[1, 4]\n", "")


def test_a_killed_worker_gives_a_clear_error() -> None:
    with pytest.raises(DsimError, match="killed"):
        run_jobs(die, [1, 2], 2)


@pytest.mark.slow
def test_workers_load_the_plugins_of_this_process(tmp_path: Path) -> None:
    file = tmp_path / "plugin_for_workers.py"
    file.write_text("ANSWER = 42\n")
    load_plugin(file)
    assert run_jobs(use_plugin, ["plugin_for_workers"] * 2, 2) == ["42", "42"]


@pytest.mark.slow
def test_ctrl_c_ends_the_workers_at_once() -> None:
    code = (
        "import signal\n"
        "from tests.experiment.running.test_pool import fail_on_two, run_jobs\n"
        "if __name__ == '__main__':\n"
        "    signal.signal(signal.SIGINT, signal.default_int_handler)  # what runs in the background ignores it\n"
        "    print('started', flush=True)\n"
        "    run_jobs(fail_on_two, [3, 3], 2)\n"
    )
    process = subprocess.Popen(
        [sys.executable, "-c", code], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, start_new_session=True
    )
    assert process.stdout is not None
    process.stdout.readline()
    deadline = time.monotonic() + 60
    while _group_size(process.pid) < 3 and time.monotonic() < deadline:
        time.sleep(0.05)
    time.sleep(1.0)
    os.killpg(process.pid, signal.SIGINT)  # as a terminal does
    _, stderr = process.communicate(timeout=20)
    assert process.returncode != 0
    assert stderr.count("KeyboardInterrupt") == 1, stderr
    deadline = time.monotonic() + 10
    while _group_lives(process.pid) and time.monotonic() < deadline:
        time.sleep(0.1)
    assert not _group_lives(process.pid)


@pytest.mark.slow
def test_workers_end_when_their_parent_is_killed(tmp_path: Path) -> None:
    files = [str(tmp_path / name) for name in "ab"]
    code = "from tests.experiment.running.test_pool import run_jobs, touch_and_wait\n"
    code += f"run_jobs(touch_and_wait, {files}, 2)\n"
    process = subprocess.Popen([sys.executable, "-c", code], stderr=subprocess.DEVNULL, start_new_session=True)
    deadline = time.monotonic() + 60
    while len(list(tmp_path.iterdir())) < 2 and time.monotonic() < deadline:
        time.sleep(0.05)
    process.kill()
    process.wait()
    deadline = time.monotonic() + 3
    while _group_size(process.pid) and time.monotonic() < deadline:
        time.sleep(0.05)
    assert not _group_size(process.pid)


def _group_size(group: int) -> int:
    """Processes of a group: the parent and its workers."""
    size = 0
    for path in Path("/proc").glob("[0-9]*/stat"):
        try:
            state, _, process_group, *_ = path.read_text("utf-8").rpartition(")")[2].split()
            size += int(process_group) == group and state != "Z"
        except OSError:  # it has ended meanwhile
            continue
    return size


def _group_lives(group: int) -> bool:
    try:
        os.killpg(group, 0)
    except ProcessLookupError:
        return False
    return True
