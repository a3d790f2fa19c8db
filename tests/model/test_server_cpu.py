"""`server_cpu`: the cost of one query, in runs, in the analysis and in the accounting."""

import math

import pytest

import sim
from sim.answer.diagnosis import Diagnosis
from sim.core.errors import DsimError
from sim.engine import Simulation
from sim.engine.observed.outline import build_outline
from sim.engine.observed.run import Run
from sim.scenario.analysis import explain
from sim.scenario.description import describe_model

ONE_A_SECOND = "users: {to: api, arrivals: {every: {period: 1s, at: 100ms}}, key: uniform(100)}"
SECONDS = 10


def scenario(
    steps: str, services: str = "", stores: str = "", traffic: str = ONE_A_SECOND, more: str = ""
) -> sim.Scenario:
    return sim.load_text(
        f"""
scenario: s
run: {{duration: {SECONDS}s, warmup: 0s, replications: 1}}
stores: {{{stores}}}
services: {{api: {{steps: [{steps}]}}, {services}}}
traffic: {{{traffic}}}
{more}
""",
        "s.yaml",
    )


def core_s(run: Run) -> float:
    """Return the CPU time of all instances for each request."""
    return sum(gauge.busy_cores_mean for gauge in run.gauges if gauge.kind == "instance")


CALL = "{call: db.read, server_cpu: COST}"
POSTGRES, SHARDED = "db: {postgres: {read_cpu: 1ms}}", "db: {postgres: {read_cpu: 1ms, shards: 2}}"
PLACES = {
    "read": (CALL, "", POSTGRES, 1),
    "beside a plain call": (f"{{call: db.read}}, {CALL}, {{call: db.read, server_cpu: 5ms}}", "", POSTGRES, 1),
    "write and replica": (
        "{call: db.write, server_cpu: COST}, {call: db.read_stale, server_cpu: COST}",
        "",
        POSTGRES,
        2,
    ),
    "transaction": (f"{{transaction: {{store: db, steps: [{CALL}, {{call: db.write}}]}}}}", "", POSTGRES, 1),
    "tcp": ("{call: db.read, server_cpu: COST, transport: tcp}", "", POSTGRES, 1),
    "shards": (CALL, "", SHARDED, 1),
    "scatter": ("{scatter: db.read, server_cpu: COST}", "", SHARDED, 2),
    "mirror": ("{call: old, server_cpu: COST, mirror: {to: db.read}}", "old: {cpu: 1ms}", SHARDED, 2),
    "retries": (
        "{call: db, server_cpu: COST, optional: true, retry: {attempts: 3}}",
        "db: {steps: [{cpu: 1ms}, {fail: 100%}]}",
        "",
        3,
    ),
    "broadcast": ("{broadcast: db, server_cpu: COST}", "db: {instances: 3, cpu: 1ms}", "", 3),
    "scaled service": ("{call: db, server_cpu: COST}", "db: {cpu: 1ms, cpu_scale: 50%}", "", 0.5),
    "steps around it": (
        "{call: db, server_cpu: COST}",
        "db: {steps: [{choose: [{weight: 1, steps: [{io: 3ms}]}]}, {cpu: 1ms}, {io: 1ms}]}",
        "",
        1,
    ),
    "redis": ("{call: db.get, server_cpu: COST}", "", "db: redis", 1),
    "memcached": ("{call: db.set, server_cpu: COST}", "", "db: memcached", 1),
    "etcd": ("{call: db.get, server_cpu: COST}, {call: db.put, server_cpu: COST}", "", "db: {etcd: {members: 1}}", 2),
}


@pytest.mark.parametrize("place", PLACES)
def test_the_run_and_the_analysis_count_the_cost_once_for_each_attempt(place: str) -> None:
    steps, services, stores, times = PLACES[place]
    simulated, analysed = [], []
    for cost in ("20ms", "50ms"):
        model = scenario(steps.replace("COST", cost), services, stores).resolve("baseline")
        run, found = Simulation(model).run(), explain(model)
        simulated.append((core_s(run), run.scope("source", "users").latency.mean_s))
        cores = sum(one.utilization * one.capacity for one in found.stations if one.kind == "node")
        assert sum(one.rate_per_s * one.cpu_s for one in found.endpoints) == pytest.approx(cores)
        analysed.append((cores, found.sources[0].latency_s))
    assert simulated[1][0] - simulated[0][0] == pytest.approx(0.030 * times, rel=0.01)
    assert analysed[1][0] - analysed[0][0] == pytest.approx(0.030 * times)
    assert analysed[1][1] - analysed[0][1] == pytest.approx(simulated[1][1] - simulated[0][1], rel=0.01)


def test_the_endpoints_own_cost_changes_nothing_else() -> None:
    services = "db: {steps: [{io: exponential(1ms)}, {cpu: exponential(5ms)}, {io: exponential(2ms)}]}"
    plain, costed = (
        Simulation(scenario(step, services).resolve("baseline")).run().scope("source", "users").latency.mean_s
        for step in ("{call: db}", "{call: db, server_cpu: exponential(5ms)}")
    )
    assert costed == plain


def test_recorded_distributions_are_told_apart() -> None:
    steps = ", ".join(f"{{call: db, server_cpu: {{empirical: {{values: [{ms}ms]}}}}}}" for ms in (10, 30))
    assert core_s(Simulation(scenario(steps, "db: {cpu: 1ms}").resolve("baseline")).run()) == pytest.approx(0.040)


def test_stale_reads_are_still_found() -> None:
    steps = "{call: db.write, server_cpu: 2ms}, {call: db.read_stale, server_cpu: 2ms}"
    results = sim.run(scenario(steps, stores="db: {postgres: {lag: 500ms}}"), workers=1)
    assert results._measured("baseline")["stale_read_share"].value == 1.0


def test_the_bottleneck_does_not_assume_the_endpoints_own_cost() -> None:
    model = scenario("{call: db, server_cpu: 20ms}", "db: {cpu: 1ms}").resolve("baseline")
    assert math.isnan(build_outline(describe_model(model)).service("db").cpu_s["db.main"])


def test_the_accounting_names_the_query_and_relaxes_it() -> None:
    traffic = "users: {to: api, arrivals: poisson(60/s), slo: {latency: 100ms}}"
    steps = "{call: db.read}, {call: db.read, server_cpu: 70ms}"
    results = sim.run(scenario(steps, stores=POSTGRES, traffic=traffic), workers=1)
    candidates = Diagnosis(results, "baseline", ()).candidates
    cores = next(one.resource for one in candidates if one.mechanism.name == "CPU saturation")
    changed_steps = {key: value for key, value in cores.relaxations[-1].changes.items() if key.startswith("services.")}
    assert cores.services == ("db",) and changed_steps == {"services.api.steps.1.server_cpu": "17.5ms"}


@pytest.mark.parametrize(
    "callee, services, stores, more, said",
    [
        ("db", "db: {io: 1ms}", "", "", "it has no cpu step"),
        ("db", "db: {steps: [{cpu: 1ms}, {cpu: 2ms}]}", "", "", "it has 2 cpu steps"),
        ("db", "db: {steps: [{repeat: {times: 2, steps: [{cpu: 1ms}]}}]}", "", "", "inside another step"),
        ("db", "db: {cpu: 1ms, cpu_share: 50%}", "", "", "cpu_share"),
        ("db", "db: {cpu: 1ms, batch: {size: 2, wait: 1ms, takes: 1ms}}", "", "", "its batch"),
        ("db", "db: {cpu: 1ms}", "", "rollouts: {new: {at: 1s, service: db}}", "a rollout"),
        ("db.read", "", "db: cassandra", "", "such as read_cpu"),
        (
            "db.mail",
            "sink: {consume: {db.mail: {}}, io: 1ms}",
            "db: {rabbitmq: {queues: {mail: {}}}}",
            "",
            "it is a queue",
        ),
        ("db, mirror: {to: log}", "db: {cpu: 1ms}, log: {io: 1ms}", "", "", "of log.main"),
    ],
)
def test_it_is_refused_without_a_clear_meaning(callee: str, services: str, stores: str, more: str, said: str) -> None:
    with pytest.raises(DsimError, match=f"server_cpu: cannot replace .*{said}"):
        scenario(f"{{call: {callee}, server_cpu: 5ms}}", services, stores, more=more)
