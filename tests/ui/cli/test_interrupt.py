"""Ctrl-C is handled even where Python would swallow the interrupt."""

import os
import signal
import subprocess
import sys
import time
import weakref
from pathlib import Path

import pytest

from sim.ui.cli.interrupt import GRACE_S, InterruptGuard

ROOT = Path(__file__).resolve().parents[3]
NOTHING = "{choose: [{weight: 50%, steps: []}, {weight: 50%, steps: []}]}"
TURNS = "{{repeat: {{times: 1000000, steps: [{}]}}}}"
ENDLESS_EVENT = f"""
scenario: endless
run: {{duration: 1s, replications: 1}}
services: {{api: {{steps: [{TURNS.format(TURNS.format(NOTHING))}]}}}}
traffic: {{users: {{to: api, arrivals: poisson(9/s)}}}}
"""
ENDLESS_MOMENT = f"""
scenario: endless
run: {{duration: 1s, replications: 1}}
services: {{api: {{steps: [{NOTHING}]}}}}
traffic: {{users: {{to: api, arrivals: {{closed: {{users: 3, think: 0s}}}}}}}}
"""
REGISTRY = """
scenario: endless
run: {duration: 100000s, replications: 8}
registry: etcd
services: {api: {instances: 3, cpu: 1ms}}
traffic: {users: {to: api, arrivals: poisson(300/s)}}
"""


class Thing:
    """Something with a finalizer."""


def test_an_interrupt_inside_a_finalizer_is_raised_later(capsys: pytest.CaptureFixture[str]) -> None:
    before = signal.getsignal(signal.SIGINT)
    with InterruptGuard() as interrupts:
        thing = Thing()
        watcher = weakref.ref(thing, lambda _: signal.raise_signal(signal.SIGINT))
        del thing  # the callback runs here; Python reports and drops what it raises
        assert watcher() is None
        with pytest.raises(KeyboardInterrupt):
            interrupts.check()
    assert capsys.readouterr().err == ""
    assert signal.getsignal(signal.SIGINT) is before


def test_without_an_interrupt_nothing_happens() -> None:
    with InterruptGuard() as interrupts:
        interrupts.check()


def test_an_interrupt_elsewhere_is_raised_at_once() -> None:
    with pytest.raises(KeyboardInterrupt), InterruptGuard():
        signal.raise_signal(signal.SIGINT)


@pytest.mark.slow
@pytest.mark.parametrize(
    "text, workers, by",
    [
        pytest.param(ENDLESS_EVENT, "1", signal.SIGINT, id="in an event that never ends"),
        pytest.param(ENDLESS_MOMENT, "1", signal.SIGTERM, id="at a moment that never ends"),
        pytest.param(REGISTRY, "2", signal.SIGTERM, id="in two processes"),
    ],
)
def test_a_command_ends_within_a_second(text: str, workers: str, by: signal.Signals, tmp_path: Path) -> None:
    """The whole group hears of it, as from a terminal or from `timeout`."""
    (tmp_path / "endless.yaml").write_text(text, "utf-8")
    command = [sys.executable, "-m", "sim", "run", "endless.yaml", "--workers", workers, "--out", "out"]
    environment = os.environ | {"PYTHONPATH": str(ROOT)}
    with subprocess.Popen(
        command, cwd=tmp_path, stderr=subprocess.PIPE, text=True, start_new_session=True, env=environment
    ) as process:
        deadline = time.monotonic() + 60
        while not list(tmp_path.glob(".out.partial-*")) and time.monotonic() < deadline:
            time.sleep(0.02)
        time.sleep(1.0)
        os.killpg(process.pid, by)
        start = time.monotonic()
        _, stderr = process.communicate(timeout=20)
    assert time.monotonic() - start < GRACE_S + 1.0  # where others work too
    assert (process.returncode, stderr) == (130, "Interrupted; no results were written.\n")
    assert [path.name for path in tmp_path.iterdir()] == ["endless.yaml"]
