"""The examples of docs/guide/extending.md are short and work like built-in features."""

from pathlib import Path

import pytest

from sim.core.plugins import load_plugin
from sim.engine import Simulation
from sim.engine.observed.run import Run
from sim.scenario import load_text
from sim.ui.cli import app
from tests.ui.cli.command import CachingRunner

FOLDER = Path(__file__).resolve().parents[3] / "docs/extending"
FILES = sorted(FOLDER.glob("*.py"))


def simulated(file: str, body: str, duration: str = "20s") -> Run:
    load_plugin(FOLDER / f"{file}.py")
    scenario = load_text(f"scenario: s\nrun: {{duration: {duration}, warmup: 0s, drain: 10s}}\n{body}", "s.yaml")
    return Simulation(scenario.resolve(scenario.baseline)).run()


def outcomes(run: Run, source: str) -> dict[str, int]:
    return {name: count for name, count in run.scope("source", source).total.outcomes.items() if count}


@pytest.mark.parametrize("file", FILES, ids=lambda file: file.stem)
def test_a_feature_is_one_short_file(file: Path) -> None:
    assert len([line for line in file.read_text("utf-8").splitlines() if line.strip()]) < 40
    assert f"extending/{file.name}" in (FOLDER.parent / "guide/extending.md").read_text("utf-8")


@pytest.mark.slow
def test_all_example_plugins_work_together() -> None:
    plugins = [option for file in FILES for option in ("--plugin", str(file))]
    result = CachingRunner().invoke(app, ["run", str(FOLDER / "shop.yaml"), *plugins])
    assert result.exit_code == 0, result.output


def test_a_step_keeps_state_per_instance() -> None:
    """Two instances take turns: of 2000 requests each 100th of an instance waits, and the clock does nothing else."""
    run = simulated(
        "pauses",
        "services: {api: {instances: 2, steps: [{pauses: {every: 100, pause: 50ms}}]}}\n"
        "traffic: {users: {to: api, arrivals: constant(100/s)}}\n",
    )
    latency = run.scope("source", "users").latency
    assert latency.count == 2000
    assert latency.mean_s == pytest.approx(20 * 0.050 / 2000)


def test_a_step_loses_its_state_when_its_process_dies() -> None:
    """With a crash every 0.9 s no instance gets as far as its 100th request."""
    run = simulated(
        "pauses",
        "services: {api: {steps: [{pauses: {every: 100, pause: 50ms}}]}}\n"
        "traffic: {users: {to: api, arrivals: constant(100/s)}}\n"
        "failures: {" + ", ".join(f"c{n}: {{at: {n * 900}ms, restart: api-1, for: 1ms}}" for n in range(1, 23)) + "}\n",
    )
    assert run.scope("source", "users").latency.mean_s == 0.0


def test_a_filter_refuses_without_a_message() -> None:
    """2 of 10 calls a second find a place, for half a second each; the others never reach the server."""
    run = simulated(
        "bulkhead",
        "services: {api: {io: 450ms}}\n"
        "traffic: {users: {to: api, arrivals: constant(10/s), filters: [{bulkhead: {calls: 2}}]}}\n",
    )
    assert outcomes(run, "users") == {"ok": 80, "shed": 120}
    assert run.scope("service", "api").cohort.offered == 80


def test_a_limit_chooses_the_next_request() -> None:
    """At twice the load a server in turn makes all wait; newest first, half of them hardly do."""
    body = (
        "services: {api: {concurrency: {threads: {workers: 1}}, cpu: 10ms, LIMIT}}\n"
        "traffic: {users: {to: api, arrivals: constant(200/s), timeout: 200ms}}\n"
    )
    in_turn = simulated("newest_first", body.replace(", LIMIT", ""))
    newest = simulated("newest_first", body.replace("LIMIT", "limit: newest_first"))
    assert outcomes(newest, "users")["ok"] > 10 * outcomes(in_turn, "users")["ok"]


def test_a_policy_learns_from_answers() -> None:
    """One of two servers is ten times as slow: it gets half of those who go anywhere."""
    run = simulated(
        "fastest",
        "nodes: {quick: {}, slow: {speed: 0.1}}\n"
        "services: {api: {nodes: [quick, slow], instances: 2, cpu: 2ms}}\n"
        "traffic: {users: {to: api, arrivals: constant(100/s), balance: {fastest: {look_around: 20%}}}}\n",
    )
    slow = run.scope("instance", "api-2").total.offered
    assert slow == pytest.approx(0.1 * 2000, abs=4 * (2000 * 0.1 * 0.9) ** 0.5)


def test_an_autoscaler_follows_the_load() -> None:
    """2.4 cores of work take 4 instances at 60 %; a fifth of it takes one. Metrics are up to 15 s old when it looks."""
    run = simulated(
        "scaler",
        "services: {api: {concurrency: event_loop, cpu: 10ms, spare: 5, drain: 1s, autoscale: by_cpu}}\n"
        "traffic: {users: {to: api, arrivals: {steps: [{at: 0s, rate: 80/s}, {at: 40s, rate: 230/s}, "
        "{at: 200s, rate: 50/s}]}}}\n",
        "300s",
    )
    events = [(time_s, event) for time_s, part, event, *_ in run.journal if part == "truth" and event in ("up", "off")]

    def running(at_s: float) -> int:
        return 6 + sum({"up": 1, "off": -1}[event] for time_s, event in events if time_s <= at_s)

    assert [running(at_s) for at_s in (0.0, 39.0, 195.0, 295.0)] == [1, 2, 4, 1]
    assert outcomes(run, "users").keys() == {"ok"}


def test_a_fault_starts_and_ends() -> None:
    """For 5 of 20 s the work takes ten times as long."""
    run = simulated(
        "overheats",
        "nodes: {app: {cores: 4}}\nservices: {api: {nodes: app, cpu: 1ms}}\n"
        "traffic: {users: {to: api, arrivals: constant(100/s)}}\n"
        "failures: {summer: {at: 5s, overheats: app-1, factor: 0.1, for: 5s}}\n",
    )
    assert run.scope("source", "users").latency.mean_s == pytest.approx(0.75 * 0.001 + 0.25 * 0.010, rel=1e-3)


def test_a_registry_works_through_messages() -> None:
    """An instance dies at 5.5 s; clients believe it alive for 3 s, and for up to one more until they look."""
    run = simulated(
        "beacons",
        "nodes: {app: {count: 2}}\nregistry: beacons\n"
        "services: {api: {nodes: app, instances: 2, cpu: 1ms}}\n"
        "traffic: {users: {to: api, arrivals: constant(100/s), timeout: 100ms}}\n"
        "failures: {one: {at: 5500ms, crash: api-2}}\n",
    )
    assert 100 < outcomes(run, "users")["refused"] < 200


TICKETS = (
    "stores: {ids: {STORE: {}}}\nservices: {api: {steps: [{call: ids}]}}\n"
    "traffic: {users: {to: api, arrivals: constant(100/s)}}\n"
)


@pytest.mark.parametrize("store, batches", [("tickets", 2), ("tickets@1.0", 2000)])
def test_a_store_is_a_server_with_endpoints_and_versions(store: str, batches: int) -> None:
    run = simulated("tickets", TICKETS.replace("STORE", store))
    assert run.scope("instance", "ids-1").total.offered == 2000
    assert run.scope("source", "users").latency.mean_s == pytest.approx(batches * 0.005 / 2000)


def test_a_store_loses_its_state_when_its_process_dies() -> None:
    """A restart costs the rest of the batch, and refuses the requests of a second."""
    run = simulated(
        "tickets", TICKETS.replace("STORE", "tickets") + "failures: {r: {at: 5005ms, crash: ids-1, for: 1s}}"
    )
    assert outcomes(run, "users") == {"ok": 1900, "error": 100}
    assert run.scope("source", "users").latency.mean_s == pytest.approx(3 * 0.005 / 1900)
