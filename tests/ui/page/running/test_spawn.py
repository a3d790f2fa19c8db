"""Processes that start before the page's server."""

import subprocess

import pytest

from sim.ui.page.running import spawn


def test_unclaimed_processes_are_stopped_and_claimed_ones_keep_running(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(spawn, "START", "import sys; sys.stdin.read()")
    with spawn.prestart_workers():
        started: list[subprocess.Popen[bytes]] = list(spawn._ahead)
        taken = spawn.get_worker_process()
    with taken:
        assert [process for process in started if process.poll() is None] == [taken]
