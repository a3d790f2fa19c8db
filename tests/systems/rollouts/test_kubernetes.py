"""A rolling update as Kubernetes' Deployment controller does it."""

from collections import Counter
from collections.abc import Callable

import pytest

from sim.engine import Run, simulate
from sim.scenario import load_text
from sim.systems.rollouts import kubernetes
from tests.systems.rollouts.stories import got, released, story
from tests.validation.reference.kernel_mutants import Mutant, planted


def check_fenceposts() -> None:
    """25 % and 25 %, as `ResolveFenceposts` rounds: 10 pods have 8…13, 4 have 3…5, 3 have 3…4, 1 has 1…2."""
    bounds = {10: (8, 13), 4: (3, 5), 3: (3, 4), 1: (1, 2)}
    for pods, (least, most) in bounds.items():
        surge, unavailable = kubernetes.resolve_surge_and_unavailable(0.25, 0.25, pods)
        assert (pods - unavailable, pods + surge) == (least, most)
    assert kubernetes.resolve_surge_and_unavailable(0.0, 0.01, 2) == (0, 1), "both 0: one may be missing"
    assert kubernetes.resolve_surge_and_unavailable(0.07, 0.07, 100) == (7, 7), "no error of floating point"


def check_counts() -> None:
    """`maxSurge: 1` and `maxUnavailable: 0`: one pod after the other, and never less than all."""
    assert kubernetes.resolve_surge_and_unavailable(1, 0, 10) == (1, 0)
    assert kubernetes.resolve_surge_and_unavailable(0, 12, 10) == (0, 10)
    by = "{kubernetes: {surge: 1, unavailable: 0}}"
    run = released(by, "{start: {boot: 3s}}", services__api__instances="3")
    assert changes(run) == [
        (10.0, "starting", 1),
        *((at_s, event, 1) for at_s in (13.0, 16.0) for event in ("starting", "stopping")),
        (19.0, "stopping", 1),
    ]


def changes(run: Run) -> list[tuple[float, str, int]]:
    """(time in s, event, how many pods) of all that started and stopped."""
    lines = [(round(at_s, 6), event) for at_s, part, event, *_ in run.journal if part == "truth"]
    return [(*line, count) for line, count in sorted(Counter(lines).items()) if line[1] in ("starting", "stopping")]


def check_ten_pods() -> None:
    """New pods boot for 3 s. At 10 s there may be 3 too many and 2 missing: 3 start, 2 stop, which leaves room for 2
    more. At 13 s these 5 are ready, so that 13 are: 5 old ones stop, 5 new ones start. At 16 s the last 3 stop."""
    run = released("kubernetes", "{start: {boot: 3s}}", services__api__instances="10")
    assert changes(run) == [
        (10.0, "starting", 5),
        (10.0, "stopping", 2),
        (13.0, "starting", 5),
        (13.0, "stopping", 5),
        (16.0, "stopping", 3),
    ]
    assert story(run) == [(10.0, "released", "two"), (16.0, "completed", "")]
    assert run.faults == [("two", 10.0, 16.0)]


def check_dead_pods() -> None:
    """Two of four pods are dead. 3 have to be ready, so no pod that lives may stop; a dead one does. At 13 s two new
    pods are ready: the other dead one and one that lives may stop."""
    dead = "failures: {x: {at: 5s, crash: [{instance: api-1}, {instance: api-2}]}}\n"
    run = released("kubernetes", "{start: {boot: 3s}}", dead)
    stopped = [(at_s, who) for at_s, part, event, who, _ in run.journal if (part, event) == ("truth", "stopping")]
    assert stopped == [(10.0, "api-1"), (13.0, "api-2"), (13.0, "api-4"), (16.0, "api-3")]


def check_readiness() -> None:
    """Clients find pods once their readiness probe has passed. The first probe comes within a second, while it still
    boots, and the next one 10 s later. Old pods wait for that."""
    run = released("kubernetes", "{start: {boot: 3s}}", more="registry: kubernetes\n", services__api__instances="1")
    assert set(run.scope("source", "users").total.outcomes.items()) >= {("error", 0), ("unavailable", 0)}
    assert 20.0 < story(run)[1][0] <= 22.0


@pytest.mark.parametrize("check", [check_fenceposts, check_counts, check_ten_pods, check_dead_pods, check_readiness])
def test_the_rules_of_the_deployment_controller(check: Callable[[], None]) -> None:
    check()


MISTAKES = [
    ("resolve_surge_and_unavailable", "math.ceil(", "math.floor(", check_fenceposts),
    ("resolve_surge_and_unavailable", "if more or fewer else 1", "", check_fenceposts),
    ("resolve_surge_and_unavailable", "min(fewer, pods)", "fewer", check_counts),
    ("RollingUpdate.start_new_pods", "self.pods + surge", "self.pods", check_ten_pods),
    ("RollingUpdate.stop_old_pods", "len(old) + available", "len(old) + len(self._new)", check_dead_pods),
    ("RollingUpdate.stop_old_pods", "[*unready, ", "[", check_dead_pods),
    ("RollingUpdate._available", "self._scheduler.is_ready", "lambda pod: pod.instance", check_readiness),
]


@pytest.mark.parametrize("where, right, wrong, check", MISTAKES)
def test_deployment_controller_mutants_are_caught(
    where: str, right: str, wrong: str, check: Callable[[], None]
) -> None:
    with planted(Mutant("sim.systems.rollouts.kubernetes", where, right, wrong)), pytest.raises(AssertionError):
        check()


@pytest.mark.parametrize("change", ["", "change: {}, "])
def test_a_version_that_behaves_the_same_costs_capacity(change: str) -> None:
    """While pods start and stop, the others get more requests each."""
    text = (
        "scenario: s\nrun: {duration: 2min, warmup: 10s}\n"
        "services: {api: {instances: 2, cpu: exponential(8ms), start: {boot: 20s}, drain: 5s}}\n"
        "traffic: {users: {to: api, arrivals: poisson(110/s)}}\n"
        f"rollouts: {{two: {{at: 30s, service: api, {change}by: {{kubernetes: {{surge: 0, unavailable: 1}}}}}}}}\n"
        "variants: {two: {}, none: {rollouts: null}}\n"
    )
    scenario = load_text(text, "f.yaml")
    assert not scenario.notes
    two, none = (simulate(scenario.resolve(name)).scope("source", "users").latency.mean_s for name in ("two", "none"))
    assert two > 1.5 * none


def test_a_rolling_update_does_not_detect_a_bad_version() -> None:
    """From 10 s to 150 s all 5,600 requests go to it; only the old pods served before."""
    run = released("kubernetes", "{steps: [{io: 10ms}, {fail: 50%}]}")
    assert got(run, "new") == pytest.approx(5600, abs=2) and got(run, "") == pytest.approx(400, abs=2)
    assert run.scope("source", "users").total.outcomes["error"] == pytest.approx(2800, abs=150)


SLOW_TO_END = {"services__api__drain": "20s", "services__api__instances": "3"}
BOOTS = "{start: {boot: 3s}}"


def check_min_ready() -> None:
    """Kubernetes 1.35, `DeploymentSpec.minReadySeconds`: each pod boots for 3 s and must then stay ready for 10 s."""
    run = released("{kubernetes: {surge: 0, unavailable: 1, min_ready: 10s}}", BOOTS, **SLOW_TO_END)
    assert [at_s for at_s, event, _ in changes(run) if event == "stopping"] == [10.0, 23.0, 36.0]
    assert story(run)[-1] == (49.0, "completed", "")


def check_recreate() -> None:
    """Kubernetes 1.35, `oldPodsRunning`: new pods start at the first sync after the old ones have ended, at 30 s."""
    run = released("recreate", BOOTS, **SLOW_TO_END)
    assert changes(run) == [(10.0, "stopping", 3), (31.0, "starting", 3)]
    assert run.scope("source", "users").total.outcomes["unavailable"] == pytest.approx(24 * 40, abs=2)


def check_statefulset() -> None:
    """Kubernetes 1.35, `stateful_set_control.go`: the last pod goes first, and its successor waits for its end."""
    run = released("statefulset", BOOTS, **SLOW_TO_END)
    assert [at_s for at_s, *_ in changes(run)] == [10.0, 31.0, 34.0, 55.0, 58.0, 79.0]
    assert [line[3] for line in run.journal if line[2] == "stopping"] == ["api-3", "api-2", "api-1"]
    assert changes(released("{statefulset: {unavailable: 50%}}", BOOTS, **SLOW_TO_END))[0] == (10.0, "stopping", 2)


@pytest.mark.parametrize("check", [check_min_ready, check_recreate, check_statefulset])
def test_updates_that_wait(check: Callable[[], None]) -> None:
    check()


@pytest.mark.parametrize(
    "module, where, right, wrong, check",
    [
        ("systems.rollouts.kubernetes", "RollingUpdate._available", "self._min_ready_s", "0.0", check_min_ready),
        ("systems.rollouts.in_place", "RecreateUpdate.stop_old_pods", "if pod.instance]", "if False]", check_recreate),
        ("engine.lifecycle.pods", "PodScheduler.replace", "predecessor=True", "predecessor=False", check_statefulset),
    ],
)
def test_mutants_of_waiting_are_caught(module: str, where: str, right: str, wrong: str, check) -> None:
    with planted(Mutant(f"sim.{module}", where, right, wrong)), pytest.raises(AssertionError):
        check()
