"""`dsim play` as a separate process: its workers exit with it, however it is stopped."""

import json
import re
import signal
import subprocess
import sys
import time
import urllib.request
from collections.abc import Iterator
from pathlib import Path

import pytest

PATIENCE_S = 120
"""For a kernel that has to be compiled first."""
PROC = Path("/proc")

pytestmark = [pytest.mark.slow, pytest.mark.skipif(not PROC.is_dir(), reason="processes are read from /proc")]


@pytest.fixture
def server() -> Iterator[subprocess.Popen[str]]:
    command = [sys.executable, "-m", "sim", "play", "quickstart", "--no-browser"]
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=-1, stderr=-1, text=True) as process:
        yield process
        process.kill()


def first_look(server: subprocess.Popen[str]) -> str:
    """Ask until the first replication is done; returns the address."""
    assert server.stdout
    found = re.search(r"http://127\.0\.0\.1:\d+/\S+/", server.stdout.readline())
    assert found
    question = json.dumps({"state": {"variant": "monolith", "set": {}, "acts": []}}).encode()
    with urllib.request.urlopen(f"{found.group()}ask", question, PATIENCE_S) as lines:
        assert any(json.loads(line).get("runs") for line in lines)
    return found.group()


def children(process: subprocess.Popen[str]) -> list[int]:
    return [int(pid) for pid in (PROC / f"{process.pid}/task/{process.pid}/children").read_text("utf-8").split()]


def is_alive(pid: int) -> bool:
    try:
        return (PROC / f"{pid}/stat").read_text("utf-8").rpartition(")")[2].split()[0] != "Z"
    except OSError:
        return False


def wait_for_the_end(pids: list[int]) -> None:
    deadline = time.monotonic() + 10
    while alive := [pid for pid in pids if is_alive(pid)]:
        assert time.monotonic() < deadline, f"still there: {alive}"
        time.sleep(0.05)


def test_no_process_is_left_when_the_server_is_killed(server: subprocess.Popen[str]) -> None:
    first_look(server)
    workers = children(server)
    assert workers
    server.kill()
    wait_for_the_end(workers)


def test_ctrl_c_ends_it_quietly_while_a_browser_listens(server: subprocess.Popen[str]) -> None:
    address = first_look(server)
    workers = children(server)
    with urllib.request.urlopen(f"{address}changes", timeout=10) as changes:
        assert changes.readline()
        server.send_signal(signal.SIGINT)
        assert server.wait(10) == 0
    assert server.stderr and server.stderr.read() == ""
    wait_for_the_end(workers)
