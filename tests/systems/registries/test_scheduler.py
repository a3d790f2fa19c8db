"""One scheduler places the pods of rollouts, autoscalers, drains and lost nodes."""

import json
from collections import Counter
from typing import Any

import numpy as np
import pytest

import sim
from sim.engine import Run, simulate
from sim.model import Model

QUICK_KUBERNETES = {"servers": 1, "grace": "20s", "lease": "5s", "toleration": "10s", "period": "2s"}
STRATEGIES = (
    "kubernetes",
    {"kubernetes": {"surge": 0, "unavailable": 1}},
    {"kubernetes": {"surge": "100%", "unavailable": 0}},
    "recreate",
    {"flagger": {"while": "errors < 90%", "step": "100%", "interval": "10s"}},
)


def load(**sections: Any) -> sim.Scenario:
    run = {"duration": "100s", "warmup": "0s", "replications": 1}
    traffic = {"users": {"to": "api", "arrivals": "constant(5/s)", "timeout": "1s"}}
    return sim.load_text(json.dumps({"scenario": "s", "run": run, "traffic": traffic, **sections}), "s.json")


def model_of(**sections: Any) -> Model:
    return load(**sections).resolve("baseline")


def nodes_of_events(model: Model, run: Run, event: str) -> list[str]:
    nodes = {one.name: one.node for service in model.services for one in service.all_instances}
    return [nodes[line.subject] for line in run.logged(event) if line.component == "truth"]


def generated(seed: int) -> Model:
    """A small, nearly full cluster with rollouts, autoscalers, a drain and lost nodes."""
    random = np.random.default_rng(seed)

    def pick(*choices: Any) -> Any:
        return choices[random.integers(len(choices))]

    count, services, rollouts, failures, traffic = pick(2, 3, 4, 6, 9), {}, {}, {}, {}
    for name in ("api", "web", "job")[: pick(1, 2, 3)]:
        service = {"nodes": "app", "cores": {"request": pick(0.25, 0.5, 1)}, "cpu": "20ms"}
        service |= pick({}, {"start": {"boot": "4s"}}) | pick({}, {"drain": "3s"}, {"stop": {"pre_stop": "6s"}})
        scaler = {"kubernetes": {"min": pick(1, 2), "max": pick(4, 9), "cpu": "20%"}}
        services[name] = service | pick({"instances": pick(1, 2, 3, 5)}, {"autoscale": scaler})
        traffic[f"{name}_users"] = {"to": name, "arrivals": "constant(15/s)", "timeout": "1s"}
        for number in range(pick(0, 1, 1, 2)):
            rollout = {"at": f"{pick(5, 20, 45) + 30 * number}s", "service": name, "by": pick(*STRATEGIES)}
            rollouts[f"{name} {number}"] = rollout | pick({}, {"change": {"cores": {"request": pick(0.75, 1.5)}}})
    for node in random.choice(count, pick(0, 1, 1, 2), replace=False):
        failures[f"lost {node}"] = {"at": f"{pick(3, 25)}s", "crash": f"app-{node + 1}"} | pick(
            {}, {"for": "55s"}, {"for": "15s"}
        )
    if pick(False, False, True):
        failures["upgrade"] = {"at": f"{pick(8, 50)}s", "drain": "app", "for": "6s"}
    nodes = {"app": {"count": count, "cores": pick(1, 2, 4), "zones": pick(["a"], ["a", "b"])}}
    sections = {"services": services, "rollouts": rollouts, "failures": failures, "traffic": traffic}
    return model_of(
        nodes=nodes,
        registry={"kubernetes": pick(QUICK_KUBERNETES, {"servers": 1})},
        **{k: v for k, v in sections.items() if v},
    )


def check_rules(model: Model) -> Counter[str]:
    """Stop a run every second, and check the scheduler against the model's nodes. Return how many checks ran."""
    from sim.engine.simulation import Simulation

    simulation, checks = Simulation(model, 0), Counter[str]()
    simulation._start()
    cluster, cores = simulation.cluster, {node.name: node.cores for node in model.nodes if node.is_worker}
    placed = [(version, one) for service in model.services for version, one in service.versioned_instances]

    def free_cores(node: str) -> float:
        running = (version for version, one in placed if one.node == node and not cluster.spares.is_off(one.name))
        return cores[node] - sum(version.request_cores for version in running)

    def start_with_check(name: str, start: Any = cluster.start_instance) -> None:
        start(name)
        checks["starts"] += 1
        assert free_cores(cluster.node_of(name)) >= -1e-6, f"{name} overbooks its node at {cluster.env.now} s"

    cluster.start_instance = start_with_check
    for second in range(100):
        simulation.env.run(until=second + 0.123)
        closed = cluster.pods.unreachable | set(+cluster.pods.drains)
        is_up = {
            node: not cluster.env.tables.state["node"][cluster.env.tables.node_row[node]]["down"] for node in cores
        }
        room = max((free_cores(node) for node in cores if is_up[node] and node not in closed), default=0.0)
        for pod in cluster.pods.pending:
            checks["waits"] += 1
            assert room < pod.replica_set.version.request_cores, f"a pod waits at {second} s beside {room} free cores"
    simulation.run()
    return checks


@pytest.mark.parametrize("seeds", [range(24), pytest.param(range(24, 400), marks=pytest.mark.slow)], ids=str)
def test_no_pod_overbooks_a_node_and_none_waits_beside_room(seeds: range) -> None:
    checks = Counter[str]()
    for seed in seeds:
        try:
            checks += check_rules(generated(seed))
        except AssertionError as error:
            raise AssertionError(f"seed {seed}: {error}") from error
    assert checks["starts"] > 4 * len(seeds) and checks["waits"] > 20 * len(seeds), checks


FULL = {"nodes": {"app": {"count": 6, "cores": 1, "zones": ["a", "b", "c"]}}}
PODS = {"nodes": "app", "instances": 6, "cores": 1, "cpu": "1ms", "start": {"boot": "2s"}, "stop": {"pre_stop": "3s"}}


@pytest.mark.parametrize("registry", [{"registry": "kubernetes"}, {}], ids=["kubernetes", "none"])
@pytest.mark.parametrize("by", [{"kubernetes": {"surge": 0, "unavailable": 1}}, "statefulset", "recreate"], ids=str)
def test_a_rollout_leaves_one_pod_on_each_node(registry: dict, by: Any) -> None:
    model = model_of(
        **FULL, **registry, services={"api": PODS}, rollouts={"r": {"at": "1s", "service": "api", "by": by}}
    )
    run = simulate(model)
    assert sorted(nodes_of_events(model, run, "starting")) == [f"app-{number}" for number in range(1, 7)]
    assert run.logged("completed")


@pytest.mark.parametrize("zones", [["a"], ["a", "b", "c"], ["a", "b", "c", "d"]], ids=len)
@pytest.mark.parametrize("cores", [{}, {"cores": 1}], ids=["no request", "request"])
@pytest.mark.parametrize("unavailable", [1, 2])
def test_without_a_surge_no_node_ever_serves_with_two_pods(zones: list, cores: dict, unavailable: int) -> None:
    """Each old pod is still in its preStop sleep when its replacement is created."""
    pods = {key: value for key, value in PODS.items() if key != "cores"} | cores
    rollout = {"at": "1s", "service": "api", "by": {"kubernetes": {"surge": 0, "unavailable": unavailable}}}
    nodes = {"app": {"count": 6, "cores": 1, "zones": zones}}
    model = model_of(nodes=nodes, registry="kubernetes", services={"api": pods}, rollouts={"r": rollout})
    run = simulate(model)
    stopped, started = (nodes_of_events(model, run, event) for event in ("stopping", "starting"))
    assert len(started) == 6 and all(node in stopped[: n + unavailable] for n, node in enumerate(started))
    assert run.scope("source", "users").unsuccessful_count == 0


def test_after_a_surge_the_old_pod_beside_the_new_one_stops() -> None:
    pods = {key: value for key, value in PODS.items() if key != "cores"}
    rollout = {"at": "1s", "service": "api", "by": {"kubernetes": {"surge": 1, "unavailable": 0}}}
    model = model_of(**FULL, registry="kubernetes", services={"api": pods}, rollouts={"r": rollout})
    run = simulate(model)
    assert nodes_of_events(model, run, "stopping") == nodes_of_events(model, run, "starting") != []


@pytest.mark.parametrize("spelling", [{"stateful": True}, {}], ids=["stateful", "by"])
def test_the_pods_of_a_stateful_set_keep_their_nodes_beside_empty_ones(spelling: dict) -> None:
    rollout = {"at": "1s", "service": "api"} | ({} if spelling else {"by": "statefulset"})
    services = {"api": PODS | {"instances": 3} | spelling}
    model = model_of(**FULL, registry="kubernetes", services=services, rollouts={"r": rollout})
    run = simulate(model)
    assert nodes_of_events(model, run, "starting") == nodes_of_events(model, run, "stopping") != []


@pytest.mark.parametrize("registry", [{"registry": "kubernetes"}, {}], ids=["kubernetes", "none"])
@pytest.mark.parametrize("cores", [{}, {"cores": 1}], ids=["no request", "request"])
def test_a_rollout_avoids_a_dead_node_whose_pods_are_not_evicted_in_the_run(registry: dict, cores: dict) -> None:
    model = model_of(
        **registry,
        nodes={"app": {"count": 3, "cores": 16}},
        services={"api": {"nodes": "app", "instances": 3, "cpu": "1ms", **cores}},
        failures={"dies": {"at": "1s", "crash": "app-2"}},
        rollouts={"r": {"at": "5s", "service": "api"}},
    )
    run = simulate(model)
    assert run.logged("completed") and "app-2" not in nodes_of_events(model, run, "starting")


def test_recreate_waits_for_the_pod_of_a_lost_node() -> None:
    failures = {"dies": {"at": "1s", "crash": "app-2", "for": "40s"}}
    rollouts = {"r": {"at": "5s", "service": "api", "by": "recreate"}}
    run = simulate(
        model_of(**FULL, registry="kubernetes", services={"api": PODS}, failures=failures, rollouts=rollouts)
    )
    assert 41.0 <= run.logged("starting")[0].time_s <= 42.0


def test_a_drained_pod_of_a_stateful_set_stays_in_its_zone() -> None:
    services = {"api": PODS | {"instances": 1, "stateful": True}}
    failures = {"upgrade": {"at": "1s", "drain": ["app-1", "app-4"]}}
    model = model_of(**FULL, registry="kubernetes", services=services, failures=failures)
    run = simulate(model)
    assert nodes_of_events(model, run, "starting") in (["app-4"], []) and run.logged("pending")


def test_a_pod_that_is_evicted_while_it_boots_gets_no_request() -> None:
    pods = {"nodes": "app", "instances": 2, "cpu": "1ms", "start": {"boot": "4s"}, "stop": {"pre_stop": "8s"}}
    failures = {"first": {"at": "1s", "drain": "app-1"}, "second": {"at": "2s", "drain": "app-3"}}
    registry = {"kubernetes": {"period": "1s"}}
    run = simulate(model_of(nodes={"app": {"count": 4}}, registry=registry, services={"api": pods}, failures=failures))
    [_, evicted] = run.logged("eviction")
    assert evicted.subject not in [line.subject for line in run.logged("healthy")]
    assert run.scope("source", "users").unsuccessful_count == 0


def test_a_surge_on_a_full_cluster_is_pending_and_the_output_says_so() -> None:
    rollout = {"at": "1s", "service": "api", "by": {"kubernetes": {"surge": 1, "unavailable": 0}}}
    results = sim.run(load(**FULL, registry="kubernetes", services={"api": PODS}, rollouts={"r": rollout}), workers=1)
    assert not results.runs[0].logged("starting")
    assert "were pending, with no node that had room, for up to 99 s; 1 still was at the end" in " ".join(
        str(results).split()
    )


def test_a_rollout_keeps_the_share_of_each_region_on_full_nodes() -> None:
    network = {"regions": {"us": ["a"], "eu": ["b", "c"]}}
    rollout = {"at": "1s", "service": "api", "by": {"kubernetes": {"surge": 0, "unavailable": 1}}}
    services = {"api": PODS | {"instances": {"us": 2, "eu": 4}}}
    model = model_of(**FULL, network=network, registry="kubernetes", services=services, rollouts={"r": rollout})
    assert len(set(nodes_of_events(model, simulate(model), "starting"))) == 6


def test_the_first_pods_take_the_nodes_with_room() -> None:
    services = {
        name: {"nodes": "app", "cores": cores, "cpu": "1ms"} for name, cores in {"api": 3, "b": 1, "c": 3}.items()
    }
    scenario = load(nodes={"app": {"count": 2, "cores": 4}}, registry="kubernetes", services=services)
    assert [one.instances[0].node for one in scenario.resolve("baseline").services[:3]] == ["app-1", "app-2", "app-2"]


def test_first_pods_that_fit_nowhere_get_a_warning() -> None:
    results = sim.run(load(**FULL, registry="kubernetes", services={"api": PODS | {"instances": 8}}), workers=1)
    assert "request 2 of its 1 cores, and 1 more are overbooked" in " ".join(str(results).split())


def cluster_with(failure: dict, duration: str = "8min") -> Model:
    return model_of(
        run={"duration": duration, "warmup": "0s"},
        nodes={"app": {"count": 3, "cores": 4, "zones": ["a", "b", "c"]}, "control": {"count": 3, "zones": ["d"]}},
        registry={"kubernetes": {"nodes": "control"}},
        services={"api": {"nodes": "app", "instances": 3, "cpu": "1ms"}},
        failures={"f": failure},
    )


@pytest.mark.parametrize(
    "failure",
    [
        {"crash": "app-1"},
        {"pause": "app-1", "for": "7min"},
        {"outage": {"zone": "a"}},
        {"crash": "kubernetes-node-app-1"},
        {"partition": [{"zone": "a"}, {"zone": "d"}]},
        {"partition": {"from": {"zone": "a"}, "to": {"zone": "d"}}},
        {"loss": "100%", "between": [{"zone": "a"}, {"zone": "d"}]},
    ],
    ids=str,
)
def test_the_pods_of_a_lost_node_are_replaced_by_default(failure: dict) -> None:
    model = cluster_with({"at": "10s", **failure})
    run = simulate(model)
    [replaced] = run.logged("rescheduled")
    assert 10.0 + 40.0 + 300.0 < replaced.time_s < 10.0 + 60.0 + 300.0
    assert nodes_of_events(model, run, "starting") == ["app-2"]


@pytest.mark.parametrize(
    "failure, duration",
    [
        ({"at": "10s", "crash": "api-1"}, "8min"),
        ({"at": "10s", "crash": "app-1", "for": "2min"}, "8min"),
        ({"at": "10s", "crash": "app-1"}, "5min"),
        ({"at": "10s", "crash": "control-1"}, "8min"),
        ({"at": "10s", "slow": "app-1", "factor": 0.5}, "8min"),
        ({"at": "10s", "latency": "50ms"}, "8min"),
        ({"at": "10s", "partition": [{"zone": "a"}, {"zone": "b"}]}, "8min"),
        ({"mtbf": "1h", "mttr": "1min", "crash": "app"}, "8min"),
    ],
    ids=str,
)
def test_faults_that_cannot_take_a_node_away_cost_no_instances(failure: dict, duration: str) -> None:
    assert cluster_with(failure, duration).services[0].spare == ()


def test_a_node_that_a_program_crashes_loses_its_pods_too() -> None:
    sections = {"run": {"duration": "8min"}, "registry": "k8s", "services": {"api": PODS | {"instances": 2}}}
    with sim.start(load(**FULL, **sections)) as live:
        live.inject(crash="app-1")
    assert [line.detail for line in live.results.runs[0].logged("rescheduled")] == ["app-1"]


def hinted(instances: int, **sections: Any) -> sim.Results:
    services = {
        "api": {"nodes": "app", "instances": 3, "steps": [{"call": "back", "locality": "kubernetes"}]},
        "back": {"nodes": "app", "instances": instances, "io": "1ms"},
    }
    nodes = {"app": {"count": 12, "cores": 4, "zones": ["a", "b", "c"]}} | sections.pop("nodes", {})
    network = {"same_zone": {"latency": "0.1ms"}, "across_zones": {"latency": "1.5ms"}}
    sections = {"registry": "kubernetes", "services": services, "nodes": nodes, "network": network} | sections
    return sim.run(load(**sections), workers=1)


@pytest.mark.parametrize(
    "others",
    [
        {},
        {"nodes": {"control": {"count": 3, "cores": 16}}, "registry": {"kubernetes": {"nodes": "control"}}},
        {"nodes": {"data": {"cores": 64, "zones": ["a"]}}, "stores": {"db": {"redis": {"nodes": "data"}}}},
    ],
    ids=["default control plane", "placed control plane", "store"],
)
def test_only_worker_nodes_count_for_topology_hints(others: dict) -> None:
    """kubernetes/kubernetes#122437: each of three equal zones needs ceil(pods / 3 / 1.2) = 4 of 11 or 12 pods."""
    [eleven], [twelve] = hinted(11, **others).runs, hinted(12, **others).runs
    assert (
        twelve.scope("source", "users").latency.mean_s
        < 0.0015
        < 0.0025
        < eleven.scope("source", "users").latency.mean_s
    )
    assert [(line.time_s, line.detail) for line in eleven.logged("hints_dropped")] == [(0.0, "11")]
    assert not twelve.logged("hints_dropped")


def test_the_log_says_when_hints_are_dropped_and_when_they_return() -> None:
    [run] = hinted(12, failures={"f": {"at": "10s", "crash": "back-1", "for": "20s"}}).runs
    [dropped], [back] = run.logged("hints_dropped"), run.logged("hints_set")
    assert 10.0 < dropped.time_s < 12.0 and 30.0 < back.time_s < 42.0


def test_the_nodes_of_a_lost_zone_do_not_count_for_hints() -> None:
    """Four pods in each of the two remaining zones are enough, and so are twelve when the third zone is back."""
    outage = {"at": "5s", "outage": {"zone": "c"}, "for": "90s"}
    results = hinted(12, run={"duration": "130s", "warmup": "0s", "replications": 1}, failures={"f": outage})
    [run] = results.runs
    assert not [line for line in run.logged("hints_dropped") if line.time_s < 95.0]
    assert len(run.logged("hints_dropped")) == len(run.logged("hints_set"))
    for period in ("70s", "90s"), ("120s", "130s"):
        assert 0.001 < results.select(source="users", time=period).table("mean").value.item() < 0.0015
