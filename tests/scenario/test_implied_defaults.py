"""Omitted keys whose defaults follow from the rest of the file, so that what the file says has an effect."""

import pytest

from sim.scenario import Scenario, load_text

SYSTEM = """\
scenario: s
nodes: {app: {}}
services: {api: {nodes: app, instances: 4, cpu: 5ms}}
traffic: {users: {to: api, arrivals: poisson(10/s)}}
"""
LATE_CRASH = "failures: {late: {at: 2min, crash: api-1}}\n"


def load(*overrides: str, text: str = SYSTEM) -> Scenario:
    return load_text(text, "s.yaml", overrides)


def durations_s(scenario: Scenario) -> list[float]:
    return [model.run.duration_s for model in scenario.models.values()]


@pytest.mark.parametrize(
    "overrides, count",
    [
        ([], 1),
        (["nodes.app.zones=[a, b, c]"], 3),
        (["nodes.app.zones=[a, b]", "nodes.app.racks=2"], 4),
        (
            [
                "nodes.app.at=[leaf-1, leaf-2]",
                "network={topology: {star: {leaves: 2, latency: 1ms}}}",
                "traffic.users.from={vertex: leaf-1}",
            ],
            2,
        ),
    ],
)
def test_a_group_has_a_node_in_each_place_that_it_names(overrides: list[str], count: int) -> None:
    short, complete = load(*overrides), load(*overrides, f"nodes.app.count={count}")
    assert short.resolve("baseline").nodes == complete.resolve("baseline").nodes
    assert not short.notes


@pytest.mark.parametrize("cores, node_cores", [("4", 4), ("{request: 1, limit: 2}", 2), ("500m", 1)])
def test_nodes_have_the_cores_that_their_services_may_use(cores: str, node_cores: int) -> None:
    scenario = load(f"services.api.cores={cores}")
    assert [node.cores for node in scenario.resolve("baseline").nodes] == [node_cores]
    assert not scenario.notes


def test_a_stated_count_and_stated_cores_are_kept() -> None:
    scenario = load("nodes.app={count: 1, cores: 1, zones: [a, b]}", "services.api.cores=4")
    assert [node.cores for node in scenario.resolve("baseline").nodes] == [1]
    assert len(scenario.notes) == 2


@pytest.mark.parametrize(
    "text",
    [
        SYSTEM + LATE_CRASH,
        SYSTEM + LATE_CRASH + "run: {replications: 1}\n",
        SYSTEM + "rollouts: {new: {at: 2min, service: api, change: {cpu: 6ms}}}\n",
        SYSTEM.replace("poisson(10/s)", "{spike: {base: 1/s, peak: 9/s, at: 2min, for: 1s}}"),
        SYSTEM.replace("poisson(10/s)", "{ramp: {from: 1/s, to: 9/s, at: 2min, over: 1s}}"),
        SYSTEM.replace("poisson(10/s)", "{steps: [{at: 0s, rate: 1/s}, {at: 2min, rate: 9/s}]}"),
        SYSTEM.replace("poisson(10/s)", "once(2min)"),
    ],
)
def test_the_default_run_includes_a_late_event(text: str) -> None:
    scenario = load(text=text)
    assert durations_s(scenario) == [240.0]
    assert not scenario.notes


def test_all_variants_and_reruns_last_equally_long() -> None:
    scenario = load(text=SYSTEM + "variants: {calm: {}, crash: {failures: {late: {at: 2min, crash: api-1}}}}\n")
    assert durations_s(scenario) == [240.0, 240.0]
    assert durations_s(scenario.changed(["services.api.instances=2"], ["calm"])) == [240.0]
    assert durations_s(scenario.changed(["failures=null"], ["crash"])) == [240.0]


@pytest.mark.parametrize(
    "text, overrides, duration_s",
    [
        (SYSTEM + LATE_CRASH.replace("2min", "40s"), [], 60.0),
        (SYSTEM + LATE_CRASH.replace("2min", "30d"), [], 60.0),
        (SYSTEM + LATE_CRASH + "run: {duration: 1min}\n", [], 60.0),
        (SYSTEM + LATE_CRASH, ["run.duration=5s"], 5.0),
    ],
)
def test_other_runs_keep_their_length(text: str, overrides: list[str], duration_s: float) -> None:
    assert durations_s(load(*overrides, text=text)) == [duration_s]
