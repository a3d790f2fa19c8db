"""The worker processes that simulate for the page: their results, cancellation and shutdown."""

import asyncio
import os
import pickle
import signal
import subprocess
import sys
from collections.abc import Coroutine, Iterator
from typing import Any

import pytest

import sim
from sim.core.errors import DsimError
from sim.engine import simulate
from sim.engine.observed.run import Run
from sim.engine.observed.series import Series
from sim.engine.observed.traces import Tracing
from sim.model import Model
from sim.ui.page.running.pool import WorkerPool
from sim.ui.page.running.spawn import START
from sim.ui.page.running.worker import WorkerJob
from tests.kernel.fingerprint import fingerprint

LONG = """
scenario: long
run: {duration: 10h}
services: {api: {cpu: 1ms}}
traffic: {users: {arrivals: poisson(500/s), to: api}}
"""
SERVER = """
import asyncio
from sim.ui.page.running.pool import WorkerPool

async def serve():
    workers = WorkerPool()
    await workers.start()
    print("ready", flush=True)
    await asyncio.sleep(60)

asyncio.run(serve())
"""


class Server:
    """An event loop with workers, which goes on only while somebody asks."""

    def __init__(self) -> None:
        self.loop = asyncio.new_event_loop()
        self.workers = WorkerPool()
        self.do(self.workers.start())

    def do(self, work: Coroutine[Any, Any, Any]) -> Any:
        return self.loop.run_until_complete(work)


@pytest.fixture(scope="module")
def server() -> Iterator[Server]:
    server = Server()
    yield server
    server.workers.close()
    server.loop.close()


@pytest.fixture(scope="module")
def model() -> Model:
    return sim.load("quickstart").resolve("microservices")


@pytest.mark.slow
def test_worker_runs_equal_runs_started_any_other_way(server: Server, model: Model) -> None:
    parts: list[Series] = []
    run = server.do(server.workers.first(model, 3, parts.append))
    assert fingerprint(run) == fingerprint(simulate(model, 3))
    assert parts
    traced = server.do(server.workers.more(model, 3, Tracing(one_in=1000)))
    assert fingerprint(traced) == fingerprint(run)
    assert traced.traced


def test_an_abandoned_request_cancels_its_run(server: Server, model: Model) -> None:
    async def change_of_mind() -> Run:
        begun = asyncio.Event()
        long = sim.load_text(LONG, "long").resolve("baseline")
        task = asyncio.create_task(server.workers.first(long, 0, lambda part: begun.set()))
        await begun.wait()
        task.cancel()
        return await server.workers.first(model, 0, lambda part: None)

    before = server.workers.processes
    assert server.do(change_of_mind()).variant == "microservices"
    assert server.workers.processes == before


@pytest.mark.slow
def test_a_preview_is_not_queued(server: Server, model: Model) -> None:
    async def look() -> Run:
        long = sim.load_text(LONG, "long").resolve("baseline")
        narrowing = [asyncio.create_task(server.workers.more(long, number)) for number in range(3)]
        await asyncio.sleep(0.1)
        run = await asyncio.wait_for(server.workers.first(model, 0, lambda part: None), 20)
        for task in narrowing:
            task.cancel()
        await asyncio.wait(narrowing)
        return run

    assert server.do(look()).variant == "microservices"


@pytest.mark.slow
def test_a_delayed_preview_reports_the_delay(server: Server, model: Model, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sim.ui.page.running.pool.BUSY_S", 0.2)

    async def look() -> None:
        long = sim.load_text(LONG, "long").resolve("baseline")
        others = [asyncio.create_task(server.workers.first(long, number, lambda part: None)) for number in range(2)]
        await asyncio.sleep(0.1)
        try:
            with pytest.raises(DsimError, match="Other tabs"):
                await asyncio.wait_for(server.workers.first(model, 0, lambda part: None), 20)
        finally:
            for task in others:
                task.cancel()
            await asyncio.wait(others)

    server.do(look())


@pytest.mark.slow
def test_a_process_that_was_killed_is_replaced(server: Server, model: Model) -> None:
    async def kill() -> Run:
        begun = asyncio.Event()
        task = asyncio.create_task(server.workers.first(model, 0, lambda part: begun.set()))
        await begun.wait()
        for process in server.workers.processes:
            os.kill(process, signal.SIGKILL)
        return await task

    before = server.workers.processes
    assert server.do(kill()).variant == "microservices"
    assert not set(before) & set(server.workers.processes)


@pytest.mark.slow
def test_an_unresponsive_process_is_replaced(server: Server, model: Model) -> None:
    async def stop() -> Run:
        long = sim.load_text(LONG, "long").resolve("baseline")
        running = [asyncio.create_task(server.workers.more(long, number)) for number in range(2)]
        await asyncio.sleep(0.1)
        for process in server.workers.processes:
            os.kill(process, signal.SIGSTOP)
        for task in running:
            task.cancel()
        return await asyncio.wait_for(server.workers.first(model, 0, lambda part: None), 30)

    before = server.workers.processes
    assert server.do(stop()).variant == "microservices"
    assert not set(before) & set(server.workers.processes)


def test_ctrl_c_reaches_the_server_alone(server: Server) -> None:
    """A terminal sends it to all processes of a session."""
    sessions = {os.getsid(process) for process in server.workers.processes}
    assert os.getsid(0) not in sessions


@pytest.mark.slow
def test_nothing_is_left_of_a_server_that_was_killed() -> None:
    server = subprocess.Popen([sys.executable, "-c", SERVER], stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    assert server.stdout
    assert server.stdout.readline() == b"ready\n"
    server.kill()
    server.communicate(timeout=30)  # returns when the last process that could write has ended


def test_a_worker_whose_answer_finds_no_server_ends_quietly() -> None:
    command = [sys.executable, "-c", START.format(path=sys.path)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as worker:
        worker.stdout.close()
        worker.stdin.write(pickle.dumps(WorkerJob(1)))
        worker.stdin.flush()
        assert (worker.stderr.read(), worker.wait(timeout=30)) == (b"", 0)
