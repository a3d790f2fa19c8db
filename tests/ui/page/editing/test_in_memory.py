"""The page of a scenario in memory: its workers run this process's classes, and only the user's own edits may."""

import json
from collections.abc import Callable, Iterator
from itertools import count
from pathlib import Path
from queue import SimpleQueue
from threading import Lock
from typing import Any
from urllib.request import ProxyHandler, build_opener

import pytest

import sim
from sim.ui.notebook.widget import SessionThread
from sim.ui.page.editing.in_memory import CodeSnapshot, MemorySource
from sim.ui.page.running.pool import WorkerPool
from sim.ui.page.serving.session import PageSession

CELL = """
import sim

class First(sim.Balancer):
    def pick(self, servers, request):
        return servers[INDEX]

class Shedder(sim.Limit):
    def admit(self, request):
        return self.present < 20

class Steady(sim.Autoscaler):
    def decide(self, metrics):
        return 2

class Overheat(sim.Fault):
    def start(self, cluster):
        return cluster.slow_instance(self.target, 0.5)

class Slowest(sim.Measure):
    def value(self, requests, run):
        return requests.latency.max_s

class Echo(sim.Process):
    async def main(self):
        await self.cpu(0.001)

def handle(request):
    yield request.call("web")

INDEX = 0
shop = sim.System("shop", run={"duration": "4s", "replications": 2})
shop.service("web", instances=2, cpu="1ms", limit=Shedder, autoscale=Steady(max=3))
shop.service("edge", instances=2, endpoints={"main": {"behaviour": handle, "calls": ["web"]}})
shop.service("echo", process=Echo)
shop.traffic("users", to="edge", arrivals="poisson(20/s)", balance=First)
shop.traffic("pings", to="echo", arrivals="poisson(5/s)")
shop.failure("hot", Overheat("web-1"), at="1s", for_="1s")
"""
Ask = Callable[..., dict[str, Any]]


@pytest.fixture
def cell() -> dict[str, Any]:
    variables: dict[str, Any] = {"__name__": "__main__"}
    exec(CELL, variables)
    return variables


@pytest.fixture
def ask(cell: dict[str, Any]) -> Iterator[Ask]:
    """A function that sends a request as the widget does, and returns its last reply."""
    scenario, numbers, replies = sim.load(cell["shop"]), count(1), SimpleQueue[str]()
    session = PageSession(MemorySource(scenario), WorkerPool(CodeSnapshot(scenario).including))
    thread = SessionThread(session, lambda number, reply: number and replies.put(reply))

    def last_reply(route: str, **body: Any) -> dict[str, Any]:
        thread.receive(
            next(numbers), route, json.dumps({"state": {"variant": "baseline", "set": {}, "acts": []}} | body)
        )
        return json.loads(list(iter(lambda: replies.get(timeout=180), ""))[-1])

    yield last_reply
    thread.close()


@pytest.mark.slow
def test_workers_run_every_kind_of_code_also_after_an_edit(ask: Ask) -> None:
    gesture = {"overrides": ["services.edge.instances=3"], "own": True}
    drawn = ask("draw", file=ask("open")["file"], gesture=gesture)
    assert not drawn["needs_files"]
    assert "edge-3" in str(ask("structure", file=drawn["file"]))
    assert ask("ask", file=drawn["file"])["runs"] == 2
    assert "error" not in ask("journey", at_s=2)

    link = drawn["file"] | {"text": drawn["text"] + "# from somebody else\n"}
    assert "Only the scenario given to sim.play may run your code" in ask("link", file=link)["error"]


def test_a_page_keeps_the_code_with_which_it_was_opened(cell: dict[str, Any]) -> None:
    scenario = sim.load(cell["shop"])
    snapshot = CodeSnapshot(scenario)
    before = snapshot.including()
    cell["INDEX"] = 1
    assert snapshot.including(scenario.resolve("baseline")) == before != CodeSnapshot(scenario).including()
    cell["INDEX"] = Lock()
    with pytest.raises(sim.DsimError, match=r"cannot be sent to other processes.*use sim\.run"):
        CodeSnapshot(scenario)


@pytest.mark.slow
def test_a_system_with_code_has_a_diagram_and_a_report(cell: dict[str, Any], tmp_path: Path) -> None:
    assert "image/png" in cell["shop"]._repr_mimebundle_()[0]
    assert "balance: first" in sim.report(sim.run(cell["shop"]), tmp_path / "shop.html").read_text("utf-8")


def test_a_script_serves_a_system(cell: dict[str, Any], capsys: pytest.CaptureFixture[str]) -> None:
    opener = build_opener(ProxyHandler({}))
    with sim.play(cell["shop"], browser=False):
        address = capsys.readouterr().out.split()[-1]
        with opener.open(f"{address}open") as reply:
            assert json.load(reply)["scenario"] == "shop"
    with pytest.raises(OSError):
        opener.open(address)
