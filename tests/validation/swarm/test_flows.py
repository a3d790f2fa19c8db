"""Generated pipelines that hand work on in every way: each item ends once, and its time is measured correctly.

The oracle is the trace of all requests. Each stage ends with a call to a service of its own, which marks its end there.
"""

import json
from collections import Counter
from dataclasses import dataclass, field
from random import Random

import pytest

import sim
from sim.engine.observed.flow_scopes import combine_flow, flows_of_run
from sim.engine.observed.traces import Tracing
from sim.engine.simulation import Simulation
from sim.systems.stores import STORES

BROKERS = {
    "rabbitmq": {"rabbitmq": {"queues": {"jobs": {"dead_letters": "dead"}, "dead": {}}, "heartbeat": "2s"}},
    "sqs": {
        "sqs": {
            "queues": {"jobs": {"visibility_timeout": "20s", "max_receives": 9, "dead_letters": "dead"}, "dead": {}}
        }
    },
    "kafka": {"kafka": {"topics": {"jobs": {"partitions": 3}}}},
}
CARRIERS = (*BROKERS, "channel", "outbox")
RATE, SENDING_S = 20, 10
SEEDS = range(60)


@dataclass
class Stage:
    name: str
    carrier: str
    options: set[str]
    flows: list[str] = field(default_factory=list)


@dataclass
class Pipeline:
    tree: dict
    stages: list[Stage]


def options_of(carrier: str, dice: Random, may_fail: bool) -> set[str]:
    known = {
        "rabbitmq": ["batch", "kinds", "unconfirmed", "threads", *["retry"] * may_fail],
        "sqs": ["batch", "kinds", "threads", *["retry"] * may_fail],
        "kafka": ["batch", "kinds", "unconfirmed", "threads", "concurrent", "commit after"],
        "channel": ["batch"],
        "outbox": [],
    }
    return {option for option in (*known[carrier], *["fail"] * may_fail) if dice.random() < 0.5}


def handover(stage: Stage) -> dict:
    if stage.carrier == "channel":
        return {"call": f"{stage.name}.put"}
    if stage.carrier == "outbox":
        return {"transaction": {"store": f"{stage.name}_bus", "steps": [{"outbox": stage.name}]}}
    step = {"publish": f"{stage.name}_bus.jobs"} | ({"confirm": False} if "unconfirmed" in stage.options else {})
    if "kinds" not in stage.options:
        return step
    return {"choose": [{"weight": "50%", "steps": [step | {"endpoint": kind}]} for kind in ("main", "other")]}


def add_stage(tree: dict, stage: Stage, onward: list[dict], dice: Random) -> None:
    name, options, bus = stage.name, stage.options, f"{stage.name}_bus"
    batch = (
        {"batch": {"size": dice.randint(2, 6), "wait": f"{dice.choice([0, 50, 400])}ms"}} if "batch" in options else {}
    )
    work = [{"io": "exponential(10ms)", "each": "1ms"}, *([{"fail": "20%"}] if "fail" in options else [])]
    steps = [*work, *onward, {"call": f"{name}_log"}]
    tree["services"][f"{name}_log"] = {"registry": "static", "steps": [{"io": "0s"}]}
    if stage.carrier == "channel":
        workers = {"main": {"count": dice.randint(1, 3), "range": "jobs", "steps": steps} | batch}
        service = {"channels": {"jobs": {"buffer": 500}}, "workers": workers, "endpoints": {"put": [{"send": "jobs"}]}}
        stage.flows = [f"{name}.jobs → {name}.main"]
    elif stage.carrier == "outbox":
        tree["stores"][bus] = {"postgres": {"replicas": 0}}
        service = {"instances": 1, "steps": [{"relay": {"store": bus, "every": "100ms", "steps": steps}}]}
        stage.flows = [f"outbox → {name}.main"]
    else:
        tree["stores"][bus] = BROKERS[stage.carrier]
        consume = batch | ({"retry": {"attempts": 3, "backoff": {"initial": "200ms"}}} if "retry" in options else {})
        consume |= {"concurrent": 3} if "concurrent" in options else {}
        consume |= {"commit": "after"} if "commit after" in options else {}
        consume |= {"session_timeout": "6s", "heartbeat": "1s"} if stage.carrier == "kafka" else {}
        kinds = ("main", "other") if "kinds" in options else ("main",)
        service = {"consume": {f"{bus}.jobs": consume}, "endpoints": dict.fromkeys(kinds, steps)}
        service |= {"concurrency": {"threads": {"workers": 2}}} if "threads" in options else {}
        stage.flows = [f"{bus}.jobs → {name}.{kind}" for kind in kinds]
    tree["services"][name] = {"instances": dice.randint(1, 2)} | service


def pipeline(seed: int, has_faults: bool) -> Pipeline:
    dice, stages = Random(seed), []
    for number in range(dice.randint(1, 3)):
        has_batches = any("batch" in stage.options for stage in stages)  # an outbox follows single requests
        carrier = dice.choice([carrier for carrier in CARRIERS if carrier != "outbox" or not has_batches])
        stages.append(Stage(f"s{number}", carrier, options_of(carrier, dice, has_faults)))
    arrivals = {"steps": [{"at": "0s", "rate": f"{RATE}/s"}, {"at": f"{SENDING_S}s", "rate": "0/s"}]}
    tree = {
        "run": {"duration": "200s", "warmup": "0s", "replications": 1, "seed": seed},
        "stores": {},
        "services": {"api": {"steps": [handover(stages[0])]}},
        "traffic": {"users": {"to": "api", "arrivals": arrivals}},
    }
    for stage, following in zip(stages, [*stages[1:], None], strict=True):
        add_stage(tree, stage, [handover(following)] if following else [], dice)
    if has_faults:
        faults = [{dice.choice(["crash", "pause", "restart"]): f"{stage.name}-1"} for stage in stages]
        times = [{"at": f"{dice.uniform(1, 9):.3f}s", "for": f"{dice.choice([0.1, 2, 8])}s"} for _ in stages]
        tree["failures"] = {f"f{number}": one | times[number] for number, one in enumerate(faults)}
    return Pipeline(tree, stages)


def traced_run(system: Pipeline):
    model = sim.load_text(json.dumps(system.tree), "pipeline.yaml").resolve("baseline")
    simulation = Simulation(model, tracing=Tracing())
    simulation.tracer.include_detached_tasks()
    run = simulation.run()
    simulation.tables.release_memory()
    spans = run.traced.spans
    spans["origin_s"] = run.traced.requests["intended_s"].to_numpy()[spans["request"]]
    return run, spans


def flow_of(run, stage: Stage):
    flows = {str(name): scope for name, scope in flows_of_run(run).items()}
    return combine_flow([flows[name] for name in stage.flows])


def item_ends(spans, stage: Stage):
    """Return the spans that end with the successful items of a stage. The batch of a channel has only one."""
    endpoints = [flow.partition(" → ")[2] for flow in stage.flows]
    is_end = spans["endpoint"].isin(endpoints if stage.carrier in BROKERS else [f"{stage.name}_log.main"])
    return spans[is_end & (spans["outcome"] == "ok")]


def test_the_generator_draws_every_broker_with_each_of_its_options() -> None:
    assert {name.partition("@")[0] for name, store in STORES.items() if store.has_queues} == set(BROKERS)
    drawn = Counter(
        (stage.carrier, option)
        for seed in SEEDS
        for stage in pipeline(seed, has_faults=True).stages
        for option in stage.options
    )
    assert len(drawn) == 6 + 5 + 7 + 2 + 1 and min(drawn.values()) >= 3


@pytest.mark.parametrize("seed", SEEDS)
def test_without_faults_every_item_is_done_once_in_the_time_that_its_trace_shows(seed: int) -> None:
    system = pipeline(seed, has_faults=False)
    run, spans = traced_run(system)
    sent_s = run.traced.requests.query("source == 'users'")["intended_s"]
    handed_on, is_after_batch, is_linked = len(sent_s), False, True
    for stage in system.stages:
        flow, ends = flow_of(run, stage), item_ends(spans, stage)
        items = flow.cohort.offered
        assert items == handed_on == flow.cohort.outcomes["ok"] == flow.work["started"] > 0
        assert set(flow.work) <= {"started", "batches", "batched", "backlog_s", "wait_total_s"}
        handed_on = flow.work["batches"] if "batch" in stage.options else items
        is_linked &= stage.carrier != "outbox"  # the trace of a relay does not lead back to the requests
        if stage.carrier != "channel" or "batch" not in stage.options:
            assert len(ends) == items
            if not is_after_batch:
                assert flow.latency.mean_s == pytest.approx(ends["back_s"].mean() - sent_s.mean())
            elif is_linked:  # a trace follows the first item of a batch, which is not always that of its oldest request
                assert -1e-9 < flow.latency.mean_s - (ends["back_s"] - ends["origin_s"]).mean() < 0.05
        if not is_after_batch:
            check_littles_law(run, spans, stage, flow, sent_s.mean())
        is_after_batch |= "batch" in stage.options
    done = run.scope("done", "users")
    assert done.cohort.outcomes["ok"] == done.cohort.offered and done.latency.max_s >= flow.latency.max_s - 1e-9


def check_littles_law(run, spans, stage: Stage, flow, mean_origin_s: float) -> None:
    """The time integral of the items in a backlog is the sum of their times in it."""
    if stage.carrier == "channel":
        gauges = [gauge for gauge in run.gauges if gauge.kind == "workers" and gauge.name.startswith(stage.name)]
        assert sum(gauge.queue_mean for gauge in gauges) * run.measured_s == pytest.approx(
            flow.work.get("wait_total_s", 0.0)
        )
    elif stage.carrier in BROKERS:
        (gauge,) = (
            gauge for gauge in run.gauges if gauge.kind == "queue" and gauge.name.startswith(f"{stage.name}_bus.jobs")
        )
        published = spans[spans["endpoint"] == f"{stage.name}_bus.jobs"]
        since_publishing_s = flow.latency.mean_s - (published["sent_s"].mean() - mean_origin_s)
        in_backlog_s = gauge.in_system_mean * run.measured_s / flow.cohort.offered
        linger_s = 0.006 if stage.carrier == "kafka" else 0.001
        assert -1e-5 < since_publishing_s - in_backlog_s < linger_s


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("end_s", [7, 200])
def test_under_faults_each_item_ends_once_or_still_waits(seed: int, end_s: int) -> None:
    system = pipeline(seed, has_faults=True)
    system.tree["run"] |= {"duration": f"{end_s}s", "drain": "0s"}
    system.tree["failures"] = {n: f for n, f in system.tree["failures"].items() if float(f["at"][:-1]) < end_s}
    run, spans = traced_run(system)
    for stage in system.stages:
        flow, ends = flow_of(run, stage), item_ends(spans, stage)
        counts, work = flow.cohort, Counter(flow.work)
        assert counts.offered == sum(counts.outcomes.values()) + counts.unfinished and counts.unfinished >= 0
        assert counts.outcomes["ok"] <= work["started"] <= counts.offered
        if end_s > SENDING_S:
            assert counts.unfinished == 0
        if stage.carrier in BROKERS:
            (queue,) = (s for s in run.scopes if s.kind == "queue" and s.name.startswith(f"{stage.name}_bus.jobs"))
            assert counts.offered == queue.cohort.offered - queue.cohort.outcomes["cancelled"]
            assert counts.outcomes["ok"] <= len(ends) <= counts.outcomes["ok"] + work["duplicates"]
            assert work["dead_lettered"] == (counts.outcomes["error"] if stage.carrier != "kafka" else 0)
            deliveries = spans["endpoint"].isin([name.partition(" → ")[2] for name in stage.flows]).sum()
            repeats = work["redelivered"] + work["retried"]
            assert deliveries == counts.offered + repeats or (
                end_s < SENDING_S and deliveries < counts.offered + repeats
            )
    done = run.scope("done", "users").cohort
    assert done.unfinished == 0 or end_s < SENDING_S
