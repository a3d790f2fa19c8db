"""Spare instances: joining and leaving, their metrics, and control-plane requests, in worked examples."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

import pytest

from sim.core.distributions import Constant
from sim.core.errors import DsimError
from sim.engine import Run, Simulation
from sim.model import Model, Service, Start
from sim.model.machines import METRICS_EVERY_S
from sim.scenario import load_text
from tests.model.nodes.told import with_acts
from tests.validation.reference.build import FAIL, call, cpu, crash, io, node, pause, retry, service, source, story

EACH_SECOND = [k + 0.5 for k in range(20)]


def with_spare(made: Service, **changes: Any) -> Service:
    """Its last instance is a spare one."""
    return replace(made, instances=made.instances[:-1], spare=made.instances[-1:], **changes)


def pair(*faults: object, step: object = None, arrivals: list[float] = EACH_SECOND, **changes: Any) -> Model:
    """x-0 runs, x-1 is spare; a request each second."""
    x = with_spare(service("x", step or io(0.1), nodes=("n", "n")), **changes)
    return story(x, source("u", "x.e", arrivals), *faults, until_s=30.0)


def truth(run: Run) -> list[tuple[float, str]]:
    """What happened to x-1, which is off at 0."""
    lines = [
        (round(time_s, 6), event) for time_s, part, event, who, _ in run.journal if (part, who) == ("truth", "x-1")
    ]
    assert lines[0] == (0.0, "off")
    return lines[1:]


def served(run: Run) -> tuple[int, int]:
    return run.scope("instance", "x-0").total.offered, run.scope("instance", "x-1").total.offered


START, STOP = (2.0, "start_instance", ("x-1",)), (10.0, "stop_instance", ("x-1",))


def test_a_spare_boots_then_joins_then_drains() -> None:
    """Up from 5 to 12, known from 5 to 10: of the five requests in between it gets every second one."""
    run = with_acts(pair(start=Start(Constant(3.0), None), drain_s=2.0), START, STOP)
    assert truth(run) == [(2.0, "starting"), (5.0, "up"), (10.0, "stopping"), (12.0, "off")]
    assert sum(served(run)) == 20 and served(run)[1] in (2, 3)
    assert run.scope("source", "u").total.outcomes["ok"] == 20


@pytest.mark.parametrize("drain_s, outcomes", [(2.0, {"reset": 1}), (4.0, {})])
def test_requests_unfinished_at_the_end_of_a_drain_are_reset(drain_s: float, outcomes: dict[str, int]) -> None:
    """Two requests of 4 s at 9.5, one of them at the spare instance, which is told to stop at 10."""
    run = with_acts(pair(step=io(4.0), arrivals=[9.5, 9.5], drain_s=drain_s), START, STOP)
    counted = run.scope("source", "u").total.outcomes
    assert {name: count for name, count in counted.items() if count and name != "ok"} == outcomes


def test_clients_learn_of_spares_in_start_order() -> None:
    """All come up together, with their node; the order by which balancers go must not depend on the process."""
    x = service("x", io(0.1), nodes=("m", *"n" * 8))
    x = replace(x, instances=x.instances[:1], spare=x.instances[1:])
    started = [instance.name for instance in x.spare[::-1]]
    acts = [(2.0, "start_instance", (name,)) for name in started]
    model = story(x, source("u", "x.e", EACH_SECOND), node("m"), node("n"), until_s=30.0)
    run = with_acts(model, (1.0, "crash_node", ("n",)), *acts, (3.0, "restore_node", ("n",)))
    views = [told for _, part, _, _, told in run.journal if part == "views"]
    assert views[-1] == " ".join(["x: x-0", *started])


def test_a_stopped_spare_receives_no_calls() -> None:
    assert served(with_acts(pair())) == (20, 0)


def test_a_crash_of_a_stopped_spare_has_no_effect() -> None:
    """The fault holds it down until 3, though it was to start at 2."""
    run = with_acts(pair(crash("x-1", 1.0, 2.0)), START)
    assert truth(run) == [(2.0, "starting"), (3.0, "up")]


def test_a_crash_during_a_boot_restarts_the_boot() -> None:
    run = with_acts(pair(crash("x-1", 3.0, 1.0), start=Start(Constant(3.0), None)), START)
    assert truth(run) == [(2.0, "starting"), (7.0, "up")]


def test_clients_are_not_notified_when_a_running_spare_crashes() -> None:
    """Down in [4, 8): every second of four requests is refused."""
    run = with_acts(pair(crash("x-1", 4.0, 4.0)), START)
    assert truth(run) == [(2.0, "starting"), (2.0, "up"), (4.0, "down"), (8.0, "up")]
    assert run.scope("source", "u").total.outcomes["refused"] == 2


def test_a_spare_stopped_while_it_is_down_stays_off() -> None:
    run = with_acts(pair(crash("x-1", 9.0, 4.0), drain_s=2.0), START, STOP)
    assert truth(run) == [(2.0, "starting"), (2.0, "up"), (9.0, "down"), (10.0, "stopping"), (10.0, "off")]
    assert run.scope("source", "u").total.outcomes["ok"] >= 19


def test_a_pause_delays_a_spares_requests_but_not_its_stop() -> None:
    """Paused in [9, 20): the request of 9.5 waits in front of it, and finds nobody when the process ends."""
    run = with_acts(pair(pause("x-1", 9.0, 11.0), step=io(1.0), drain_s=2.0), START, STOP)
    assert truth(run)[-4:] == [(9.0, "paused"), (10.0, "stopping"), (12.0, "off"), (20.0, "resumed")]
    assert run.scope("source", "u").total.outcomes["refused"] == 1


def test_only_spare_instances_start_and_stop() -> None:
    with pytest.raises(DsimError, match="'x-0' is not a spare instance; there are: x-1"):
        with_acts(pair(), (1.0, "stop_instance", ("x-0",)))


# The monitor


def watched(model: Model, *times: float) -> list[tuple[float, dict[str, Any]]]:
    """What the monitor says at some times; it begins at 0."""
    simulation = Simulation(replace(model, run=replace(model.run, record="none", duration_s=100.0)))
    told = []

    def ask() -> Iterator[Any]:
        for time_s in (0.0, *times):
            yield simulation.env.at(time_s)
            told.append((time_s, simulation.cluster.load("x")))

    simulation.env.process(ask())  # type: ignore[arg-type]
    simulation.run()
    return told


def test_metrics_are_those_of_the_last_time() -> None:
    """A core is busy from 40 on: each answer says how long of the time before it, none of them says it at once."""
    model = pair(step=cpu(100.0), arrivals=[40.0])
    told = watched(model, *(float(t) for t in range(1, 90)))
    asked = {round(time_s - load["x-0"].age_s, 6) for time_s, load in told if "x-0" in load}
    assert len(asked) == 6 and max(load["x-0"].age_s for _, load in told if load) < METRICS_EVERY_S
    phase_s = min(asked)
    assert 0.0 < phase_s < METRICS_EVERY_S and asked == {round(phase_s + METRICS_EVERY_S * n, 6) for n in range(6)}
    for time_s, load in told:
        if "x-0" in load:
            at_s = time_s - load["x-0"].age_s
            busy_s = min(max(at_s - 40.0, 0.0), METRICS_EVERY_S)
            assert load["x-0"].busy * 100.0 == pytest.approx(busy_s / min(METRICS_EVERY_S, at_s))
            assert load["x-0"].present == (at_s > 40.0)


@pytest.mark.parametrize("fault", [crash, pause])
def test_a_dead_or_paused_instance_has_no_metrics(fault: Any) -> None:
    """For a fault of 20 s an answer is missing, and the next one has nothing to count from."""
    told = watched(pair(fault("x-0", 30.0, 20.0)), 29.0, 49.0, 90.0)
    assert [list(load) for _, load in told[1:]] == [["x-0"], [], ["x-0"]]


# Requests of the control plane


def issued(model: Model, *acts: tuple[Any, ...]) -> tuple[list[tuple[float, str]], Run]:
    """(client, to, instance) at 1 s, and when each ended, and how."""
    simulation = Simulation(replace(model, run=replace(model.run, record="none")))
    told: list[tuple[float, str]] = []

    def begin() -> Iterator[Any]:
        yield simulation.env.at(1.0)
        for client, to, *instance in acts:
            then = lambda outcome: told.append((round(simulation.env.now, 6), outcome))  # noqa: E731
            simulation.cluster.issue(client, to, then, *instance)

    simulation.env.process(begin())  # type: ignore[arg-type]
    return told, simulation.run()


def shop(step: object, *faults: object, **how: Any) -> Model:
    db = service("db", step, nodes=("n", "n"))
    return story(service("api", call("db.e", **how)), db, source("u", "api.e", [29.0]), *faults, until_s=30.0)


def test_a_request_goes_through_the_clients_balancer() -> None:
    told, run = issued(shop(io(2.0)), ("api-0", "db.e"), ("api-0", "db.e"), ("source:u", "api.e"))
    assert told == [(3.0, "ok")] * 3
    assert [run.scope("instance", f"db-{n}").total.offered for n in (0, 1)] == [2, 2]
    assert run.scope("call", "api.e → db.e").total.offered == 4  # one of them by traffic


def test_a_request_may_go_to_one_instance() -> None:
    told, run = issued(shop(io(2.0)), *[("api-0", "db.e", "db-1")] * 3)
    assert told == [(3.0, "ok")] * 3 and run.scope("instance", "db-1").total.offered >= 3


def test_a_request_has_the_policy_of_the_call() -> None:
    """It fails at once, and again after 1 and after 2 s."""
    told, _ = issued(shop(FAIL, retry=retry(3, 1.0)), ("api-0", "db.e"))
    assert told == [(4.0, "error")]


def test_a_client_sends_what_it_sends_anyway() -> None:
    with pytest.raises(DsimError, match=r"call of api to 'db\.x' does not exist; there are: db\.e"):
        issued(shop(io(2.0)), ("api-0", "db.x"))


# Registries

SHOP = """
scenario: shop
run: {duration: 420s, warmup: 0s}
nodes: {app: {count: 4}, infra: {count: 3}}
network: {same_zone: {latency: 1ms}}
registry: REGISTRY
services:
  web: {nodes: app, steps: [{call: api, timeout: 100ms}]}
  api: {nodes: app, instances: 3, cpu: 1ms}
traffic:
  users: {to: web, arrivals: constant(5/s)}
"""


@pytest.mark.parametrize("kind", ["etcd", "consul", "eureka", "kubernetes", "redis", "go_micro", "dns"])
def test_registries_learn_of_a_spare_as_of_any_start(kind: str) -> None:
    """Nobody calls it before it runs, all find it then, and nobody does once it is off, at 320 s."""
    keys = "nodes: infra, ttl: 5s, health: {haproxy@2.6: {interval: 1s}}" if kind == "dns" else "nodes: infra"
    model = load_text(SHOP.replace("REGISTRY", f"{{{kind}: {{{keys}}}}}"), "shop.yaml").resolve("baseline")
    services = [with_spare(s, drain_s=120.0) if s.name == "api" else s for s in model.services]
    acts = (60.0, "start_instance", ("api-3",)), (200.0, "stop_instance", ("api-3",))
    run = with_acts(replace(model, services=tuple(services)), *acts)
    views = [(t, detail.split()) for t, _, event, who, detail in run.journal if (event, who) == ("view", "web-1")]
    listed = [time_s for time_s, members in views if "api-3" in members]
    assert 60.0 <= min(listed) < 195.0
    assert "api-3" not in views[-1][1]
    assert 200.0 <= views[-1][0] < 320.0
    assert run.scope("instance", "api-3").total.outcomes["ok"] > 20
    total = run.scope("source", "users").total
    assert total.outcomes["ok"] == total.offered
