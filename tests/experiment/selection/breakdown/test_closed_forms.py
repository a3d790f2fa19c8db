"""The waits of a breakdown agree with queueing theory, and with the counters of the resource that is waited for."""

import pytest
import yaml

import sim
from sim.model.reporting import waits
from tests.experiment.selection.breakdown import plants  # noqa: F401 - registers the process `seat_holder`
from tests.marks import slow_for

RATE_PER_S, SERVICE_S = 100.0, 0.005
WORK = "exponential(5ms)"
MM1_WAIT_S = SERVICE_S * 0.5 / (1.0 - 0.5)
"""ρ / (1 − ρ) service times, at a utilization ρ of 0.5. That also holds for processor sharing."""
ONE_WORKER = {"threads": {"workers": 1}}
GOROUTINE = {"channels": {"jobs": {"buffer": 1000}}, "workers": {"one": {"range": "jobs", "steps": [{"io": WORK}]}}}

# Each is one server with exponential service times: its keys, and the resource whose counters measure the same wait.
QUEUES = {
    waits.CORE: ({"services": {"api": {"cpu": WORK}}}, "CPU of api"),
    waits.WORKER: ({"services": {"api": {"io": WORK, "concurrency": ONE_WORKER}}}, "workers of api"),
    waits.LOCK: ({"services": {"api": {"steps": [{"mutex": {"key": "k", "steps": [{"io": WORK}]}}]}}}, "*k*"),
    waits.DISK: (
        {"nodes": {"n": {"disk": {"access": WORK}}}, "services": {"api": {"nodes": "n", "steps": [{"disk": "1B"}]}}},
        "disk*",
    ),
    waits.QUEUE: ({"services": {"api": GOROUTINE | {"steps": [{"send": "jobs", "reply": True}]}}}, "one of api"),
    waits.LIMIT: (
        {
            "services": {
                "api": {"steps": [{"call": "db", "limit": {"fixed": {"concurrent": 1, "queue": 1000}}}]},
                "db": {"io": WORK},
            }
        },
        "pool of api*",
    ),
    waits.CONNECTION: (
        {
            "services": {
                "api": {"steps": [{"call": "db", "transport": {"tcp": {"max_connections": 1}}}]},
                "db": {"io": WORK},
            }
        },
        "*pool*",
    ),
}


def simulate(tree: dict, rate_per_s: float = RATE_PER_S, **users: object) -> sim.Results:
    traffic = {"users": {"to": "api", "arrivals": f"poisson({rate_per_s}/s)", **users}}
    shared = {"run": {"duration": "60s", "warmup": "2s"}, "network": {"same_zone": {"latency": "0s"}}}
    text = yaml.safe_dump(shared | {"traffic": traffic} | tree)
    return sim.run(sim.load_text(text, "case.yaml"), replications=5, workers=1)


def row(results: sim.Results, activity: str, of: str = "all", *, replay: bool = False):
    return results.select().breakdown(of, replay=replay).table(by="activity").set_index("activity").loc[activity]


def assert_covers(estimate, expected_s: float) -> None:
    """The interval is narrow, and twice its width covers the truth, which fails by chance in 0.5 % of all samples."""
    half_width = estimate.high - estimate.value
    assert half_width < 0.3 * expected_s and abs(estimate.value - expected_s) <= 2.0 * half_width + 1e-9


@pytest.mark.parametrize("activity", slow_for(QUEUES, ["waiting for a lock"]))
def test_each_kind_of_wait_is_that_of_an_mm1_queue_and_of_its_counters(activity: str) -> None:
    tree, resource = QUEUES[activity]
    results = simulate(tree)
    assert_covers(row(results, activity), MM1_WAIT_S)
    waiting = results.select(resource=resource).table("waiting").value.max()
    rate_per_s = results.select().table("offered").value[0]
    # Little's law. The two differ only in the requests that are in flight at the start and at the end.
    assert row(results, activity, replay=True).value == pytest.approx(waiting / rate_per_s, rel=0.01)


@pytest.mark.parametrize("scheduler", ["none", "linux", "cpython"])
@pytest.mark.parametrize("concurrency", ["goroutines", "event_loop", {"threads": {"workers": 16}}])
def test_the_wait_for_a_core_is_counted_apart_from_io(scheduler: str, concurrency: object) -> None:
    api = {"cores": 2, "steps": [{"cpu": WORK}, {"io": "20ms"}], "scheduler": scheduler, "concurrency": concurrency}
    results = simulate({"services": {"api": api}})
    waiting = results.select(resource="CPU of api").table("waiting").value[0]
    rate_per_s = results.select().table("offered").value[0]
    assert row(results, waits.CORE, replay=True).value == pytest.approx(waiting / rate_per_s, rel=0.01)


def test_the_wait_for_one_of_three_workers_follows_erlang_c() -> None:
    """At an offered load of 2, 4/9 of the requests wait, on average for 1 / (3μ − λ) = 20 ms."""
    api = {"io": "exponential(20ms)", "concurrency": {"threads": {"workers": 3}}}
    assert_covers(row(simulate({"services": {"api": api}}), waits.WORKER), 4 / 9 * 0.020)


@pytest.mark.slow
def test_the_wait_for_a_resource_of_a_process_follows_pollaczek_khinchine() -> None:
    """M/D/1 at ρ = 0.4 waits for ρ / (2 (1 − ρ)) service times."""
    api = {"process": {"seat_holder": {"seats": 1}}}
    assert_covers(row(simulate({"services": {"api": api}}, 25.0), waits.RESOURCE), 0.016 * 0.4 / 1.2)


def test_parallel_calls_count_only_while_they_are_the_slowest() -> None:
    """Of exponential times with means a and b, the first is the longer one for a − ab² / (a + b)² on average."""
    api = {"steps": [{"parallel": [{"call": "a"}, {"call": "b"}]}]}
    results = simulate({"services": {"api": api, "a": {"io": "exponential(10ms)"}, "b": {"io": "exponential(30ms)"}}})
    places = results.select().breakdown(replay=False).table(by="place").set_index("place")
    assert_covers(places.loc["a"], 0.010 * (1.0 - (30 / 40) ** 2))
    assert_covers(places.loc["b"], 0.030 * (1.0 - (10 / 40) ** 2))


def test_lost_messages_cost_their_timeouts() -> None:
    """An attempt gets a response with the probability p = 0.9², so (1 − p) / p attempts time out."""
    call = {"call": "db", "transport": "udp", "timeout": "50ms", "retry": {"attempts": 20}}
    services = {"api": {"zone": "near", "steps": [call]}, "db": {"zone": "far", "io": "1ms"}}
    network = {"across_zones": {"latency": "1ms", "loss": "10%"}}
    results = simulate({"services": services, "network": network})
    found = results.select().breakdown(replay=False).table(by="activity").set_index("activity")
    # If only the response is lost, 1 ms on the network and 1 ms of I/O come before the wait.
    assert_covers(found.loc[waits.NO_RESPONSE], (0.1 * 0.050 + 0.09 * 0.048) / 0.81)


@pytest.mark.quick
def test_a_rare_slow_path_is_weighted_by_its_probability() -> None:
    choices = [{"weight": "99.5%", "steps": [{"io": "1ms"}]}, {"weight": "0.5%", "steps": [{"call": "archive"}]}]
    results = simulate({"services": {"api": {"steps": [{"choose": choices}]}, "archive": {"io": "1s"}}}, 1000.0)
    breakdown = results.select().breakdown(replay=False).table(by="place").set_index("place")
    assert breakdown.traced.max() < 0.1 * 5 * 58_000
    assert_covers(breakdown.loc["archive"], 0.005)


@pytest.mark.parametrize("prefetch, detail", [("", "prefetch of 2,000"), ("prefetch: 50", "")])
def test_a_wait_among_prefetched_jobs_names_the_default_prefetch(prefetch, detail):
    text = f"""
    scenario: backlog
    run: {{duration: 30s, warmup: 0s, replications: 1}}
    stores: {{jobs: {{rabbitmq: {{queues: {{scan: {{}}}}}}}}}}
    services:
      api: {{steps: [{{publish: jobs.scan}}]}}
      scanner: {{instances: 2, concurrency: {{threads: 2}}, consume: {{jobs.scan: {{{prefetch}}}}}, io: 50ms}}
    traffic: {{users: {{to: api, arrivals: poisson(40/s)}}}}
    failures: {{down: {{at: 2s, crash: scanner, for: 10s}}}}
    """
    table = sim.run(sim.load_text(text, "backlog.yaml")).select(flow="scanner.main").breakdown().table()
    assert table[table.activity == "waiting for a worker"].detail.tolist() == [detail]
