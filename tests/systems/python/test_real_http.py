"""The same programs have the same outcomes in dsim as with the real httpx and Uvicorn on loopback."""

import asyncio
import signal
import socket
import subprocess
import sys
from functools import partial
from pathlib import Path

import httpx
import pytest

import sim
from tests.systems.data.programs import run_once
from tests.systems.python import http_programs as programs

BROKEN = "RemoteProtocolError"
EXPECTED = {
    programs.addresses_and_invalid_requests: [2 * [[True, True]], "UnsupportedProtocol", "LocalProtocolError"],
    programs.broken_responses: [(200, body, BROKEN) for body in (b"x", b"xx", b"xx", b"")],
    programs.timeout_for_each_read: [(200, 12 * b"x"), (200, b"x", "ReadTimeout")],
    programs.unclosed_stream: ["PoolTimeout", 200],
    programs.unread_bodies: ["ReadTimeout", "WriteTimeout"],
    programs.disconnect_by_timeout: ["ReadTimeout", 200],
    programs.disconnect_from_stream: [200, 200],
    programs.kill_during_request: [BROKEN, "ConnectError"],
    programs.kill_during_stream: [(200, b"x", BROKEN)],
    programs.pause_and_kill: ["ReadTimeout", "ReadError"],
    programs.graceful_stop: [200, "request", "background", "shutdown", "exit"],
}
"""What each program returns, followed by what the application reports."""
all_programs = pytest.mark.parametrize("program", EXPECTED)


@all_programs
@pytest.mark.parametrize("link", [{"latency": "1ms"}, {"latency": "5ms", "jitter": "5ms"}], ids=["steady", "jitter"])
def test_simulated(program, link):
    outcomes, reports = [], []

    class Web(sim.AsgiProcess):
        def create_app(self):
            return programs.create_app(reports.append)

    class Caller(sim.Process):
        async def on_start(self):
            cluster = self._life.network.cluster
            kill = partial(cluster.crash_instance, "web-1")
            actions = {
                "SIGKILL": kill,
                "SIGSTOP": partial(cluster.pause, "instance", "web-1"),
                "SIGTERM": partial(cluster.stops.delete_pod, "web-1", kill),
            }
            outcomes.extend(await program("http://web", lambda name: cluster.env.call_later(0.0, actions[name])))

    services = {"web": {"process": Web}, "caller": {"process": Caller}}
    run_once({"run": {"duration": "10s"}, "network": {"same_zone": link}, "services": services})
    assert outcomes + reports == EXPECTED[program]


@pytest.mark.slow
@all_programs
@pytest.mark.skipif(sys.platform != "linux", reason="the model follows the sockets of Linux")
def test_real(program):
    with socket.create_server(("127.0.0.1", 0)) as listener:
        url, descriptor = f"http://127.0.0.1:{listener.getsockname()[1]}", listener.fileno()
        command = f"-m uvicorn http_programs:create_app --factory --http h11 --log-level critical --fd {descriptor}"
        server = subprocess.Popen(
            [sys.executable, "-u", *command.split()],
            cwd=Path(__file__).parent,
            pass_fds=[descriptor],
            stdout=subprocess.PIPE,
            encoding="utf-8",
        )

    def send_signal(name):
        server.send_signal(signal.Signals[name])
        if name != "SIGSTOP":
            server.wait(programs.LONG_S)

    try:
        httpx.get(url, trust_env=False, timeout=programs.LONG_S)
        outcomes = asyncio.run(program(url, send_signal))
    finally:
        server.kill()
        reports = server.communicate()[0].split()
    assert outcomes + reports == EXPECTED[program]
