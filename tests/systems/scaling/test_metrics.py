"""Autoscalers in a running system: on requests, workers and queues, and to zero. Times are worked out by hand."""

from collections.abc import Callable
from pathlib import Path

import pytest

from sim.core.errors import ScenarioErrors
from sim.engine import Simulation, simulate
from sim.engine.observed.run import Run
from sim.scenario import load_text
from sim.systems.scaling import kubernetes
from sim.systems.scaling.knative import Knative, KnativeRecommender
from tests.ui.cli.command import Command
from tests.validation.reference.kernel_mutants import Mutant, planted

SERVED = """
run: {{duration: {duration}, warmup: 0s, drain: 20s, window: 1min}}
services:
  api: {{io: {io}, start: {{boot: 3s}}, concurrency: {{threads: {{workers: 10}}}}, autoscale: {autoscale}}}
traffic: {{users: {{to: api, arrivals: {arrivals}, timeout: {timeout}}}}}
"""
CONSUMED = """
run: {duration: 9min, warmup: 0s, window: 1min}
stores: {jobs: {rabbitmq: {queues: {mail: {}}}}}
services:
  api: {steps: [{publish: jobs.mail}]}
  mailer: {io: 8s, consume: {jobs.mail: {prefetch: 1}}, autoscale: {keda: {max: 9, queue: 5, cooldown: 1min}}}
traffic: {users: {to: api, arrivals: {every: {period: 1h, at: 200s, requests: 22}}}}
"""


def run_of(text: str, *settings: str) -> Run:
    return Simulation(load_text(text, "s.yaml", settings).resolve("baseline")).run()


def served(autoscale: str, arrivals: str, io: str = "1s", duration: str = "3min", timeout: str = "20s") -> Run:
    return run_of(SERVED.format(autoscale=autoscale, arrivals=arrivals, io=io, duration=duration, timeout=timeout))


def times(run: Run, event: str) -> list[float]:
    return [line.time_s for line in run.logged(event, "truth")]


@pytest.mark.parametrize(
    "autoscale, right",
    [
        ("{kubernetes: {min: 2, max: 9, requests: 4/s}}", 5),
        ("{kubernetes: {min: 2, max: 9, workers: 50%}}", 4),
        ("{kubernetes: {min: 2, max: 9}}", 2),
        ("{knative: {min: 2, max: 9, target: 5}}", 6),
        ("{knative: {min: 2, max: 9, metric: rps, target: 4, utilization: 100%}}", 5),
    ],
)
def test_servers_that_only_wait_are_scaled_by_their_requests(autoscale: str, right: int) -> None:
    """18 requests a second of 1 s each hold 18 workers, and use no CPU."""
    run = served(autoscale, "constant(18/s)", duration="100s")
    assert 2 + len(times(run, "starting")) - len(times(run, "stopping")) == right


def test_waiting_requests_are_a_queue_too() -> None:
    autoscale = "{kubernetes: {max: 2, queue: 5}}"
    assert not times(served(autoscale, "constant(9/s)", duration="50s"), "starting")
    assert times(served(autoscale, "constant(12/s)", duration="50s"), "starting")


def check_keda() -> None:
    """It looks every 30 s. The mailer stops at the first look after 1 min, and starts at the first one after 200 s.
    Its 22 messages call for 5, or for 4 once two are done. All stop 90 s after the last look that found a message."""
    run = run_of(CONSUMED)
    (first_s, *last_s), (woken_s, *others_s) = times(run, "stopping"), times(run, "starting")
    assert 60.0 < first_s <= 90.0
    assert 200.0 < woken_s <= 230.0
    assert len(others_s) in (3, 4)
    assert max(others_s) <= woken_s + 15.0
    assert last_s == pytest.approx([woken_s + 120.0] * (1 + len(others_s)))
    assert not times(run_of(CONSUMED, "services.mailer.autoscale.keda.activation=22"), "starting")


def check_knative() -> None:
    """Without requests the last instance stops after 30 s. The request at 100 s waits for the boot of 3 s, and for the
    looks of the autoscaler and the activator. Its second in flight is in the window for 60 s; 30 s later all stop."""
    run = served("{knative: {max: 9}}", "{every: {period: 1h, at: 100s}}", duration="4min")
    first_s, second_s = times(run, "stopping")
    assert 30.0 < first_s <= 32.0
    assert 4.0 <= run.scope("source", "users").latency.mean_s <= 4.16
    assert 192.0 < second_s <= 196.2


def test_knative_delays_scaling_down() -> None:
    """Knative Serving 1.18.0, `delayWindow` in `autoscaler.go`: the highest count of the last 20 s applies."""
    runs = (
        served(
            f"{{knative: {{max: 9, scale_down_delay: {delay}}}}}", "{every: {period: 1h, at: 100s}}", duration="4min"
        )
        for delay in ("0s", "20s")
    )
    prompt_s, delayed_s = (times(run, "stopping")[-1] for run in runs)
    assert delayed_s - prompt_s == pytest.approx(20.0, abs=Knative.every_s)


def check_the_panic() -> None:
    """10 for each, one sample every 2 s. The last three must call for twice the ready instances. Then it does not
    shrink for 60 s, and after that by half at most."""
    law = KnativeRecommender(10.0, 60.0)

    def wish(now_s: float, value: float, ready: int) -> int:
        law.record_sample(value)
        return law.desired_count(now_s, ready)

    assert [wish(2.0 * look, 40.0, 4) for look in range(30)] == [4] * 30
    assert [wish(60.0, 100.0, 4), wish(62.0, 100.0, 4), wish(64.0, 100.0, 4)] == [5, 8, 10]
    assert [wish(66.0 + 2.0 * look, 0.0, 10) for look in range(31)] == [10] * 30 + [5]


@pytest.mark.parametrize("check", [check_keda, check_knative, check_the_panic])
def test_metric_scaling_follows_its_source(check: Callable[[], None]) -> None:
    check()


@pytest.mark.parametrize(
    "check, mutant",
    [
        (check_keda, Mutant("sim.systems.scaling.keda", "Keda.poll", "self._active_s = now_s", "pass")),
        (
            check_keda,
            Mutant("sim.systems.scaling.keda", "Keda.poll", "> self.activation", ">= max(self.activation, 1)"),
        ),
        (check_knative, Mutant("sim.systems.scaling.knative", "Knative.look", "<= TO_ZERO_S", "<= 0.0")),
        (
            check_the_panic,
            Mutant(
                "sim.systems.scaling.knative",
                "KnativeRecommender.desired_count",
                ">= PANIC_THRESHOLD",
                "> PANIC_THRESHOLD",
            ),
        ),
        (
            check_the_panic,
            Mutant(
                "sim.systems.scaling.knative", "KnativeRecommender.desired_count", "ready // MAX_SCALE_DOWN_RATE", "0"
            ),
        ),
    ],
)
def test_metric_scaling_mutants_are_caught(check: Callable[[], None], mutant: Mutant) -> None:
    with planted(mutant), pytest.raises((AssertionError, ValueError)):
        check()


def test_a_request_that_waits_for_the_first_instance_keeps_its_timeout() -> None:
    run = served("{knative: {max: 9}}", "{every: {period: 1h, at: 100s}}", timeout="2s")
    assert run.scope("source", "users").cohort.outcomes["timeout"] == 1
    assert len(times(run, "starting")) == 1


def test_a_client_with_an_old_list_starts_an_instance_too() -> None:
    arrivals = "{every: {period: 1h, at: 33s}}"
    text = SERVED.format(autoscale="{knative: {max: 9}}", arrivals=arrivals, io="10ms", duration="40s", timeout="9s")
    run = run_of(text, "registry=dns")
    assert run.scope("source", "users").cohort.outcomes["refused"] == 1
    assert 33.0 <= times(run, "starting")[0] <= 33.1


def test_a_canary_does_not_take_the_place_of_the_last_instance() -> None:
    autoscale = "{kubernetes: {max: 4, requests: 9/s, behavior: {scale_down: {window: 0s}}}}"
    text = SERVED.format(autoscale=autoscale, arrivals="constant(1/s)", io="10ms", duration="1min", timeout="9s")
    run = run_of(text, "rollouts.new={at: 1s, service: api, by: {flagger: {step: 10%, while: errors < 1%}}}")
    assert times(run, "starting") == [1.0]
    assert not times(run, "stopping")


def test_probes_keep_no_instance_running() -> None:
    text = SERVED.format(
        autoscale="{knative: {max: 9}}", arrivals="every(50s)", io="10ms", duration="1min", timeout="9s"
    )
    run = run_of(text, "registry={kubernetes: {servers: 1, period: 1s}}", "services.api.liveness_probe={}")
    assert 30.0 < times(run, "stopping")[0] <= 32.0
    assert run.scope("source", "users").cohort.outcomes["ok"] == 1


@pytest.mark.slow
def test_a_service_that_never_runs_has_an_answer(tmp_path: Path) -> None:
    (tmp_path / "s.yaml").write_text(CONSUMED.replace("warmup: 0s", "warmup: 7min, replications: 1"))
    result = Command("run")(
        str(tmp_path / "s.yaml"),
        "--full",
        "--set",
        "traffic.other={to: api, arrivals: every(8min)}",
        "--set",
        "services.mailer.autoscale.keda.activation=1",
    )
    assert result.exit_code == 0, result.output


@pytest.mark.parametrize(
    "autoscale, sentence",
    [("{keda: {max: 3, queue: 5}}", "consumes no queue"), ("{kubernetes: {max: 3, workers: 50%}}", "has no workers")],
)
def test_a_metric_that_the_service_does_not_have(autoscale: str, sentence: str) -> None:
    with pytest.raises(ScenarioErrors, match=sentence):
        load_text(CONSUMED, "s.yaml", [f"services.api.autoscale={autoscale}"])


def test_a_target_may_be_above_the_request() -> None:
    """1.2 cores of work at 310 % of 100m need 4 instances. Missing ones count as at such a target, not at 100 %."""
    text = """
scenario: s
run: {duration: 3min, warmup: 0s, replications: 1}
services: {api: {cpu: 100ms, cores: {request: 100m, limit: 2}, autoscale: {kubernetes: {max: 9, cpu: 310%}}}}
traffic: {users: {to: api, arrivals: constant(12/s)}}
"""
    assert len(simulate(load_text(text, "s.yaml").resolve("baseline")).logged("starting")) == 3
    assert kubernetes.desired_count_by_cpu(3.0, [1.0] * 2, missing=4) == 5
