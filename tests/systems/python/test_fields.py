"""The fields of a request reach a process as arguments, on every route that the request can take."""

import json
import math
import re
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

import sim
from sim.core.errors import DsimError
from sim.core.traffic import Trace
from sim.engine import Simulation

ROWS = [{"at": 0.1 * number, "prompt": 100 + number, "tier": "ab"[number % 2]} for number in range(5)]
TRACE = "{trace: {file: rows.jsonl, column: at, fields: [prompt, tier]}}"
LAB = f"""
run: {{duration: 2s, warmup: 0s, replications: 1}}
network: {{same_zone: {{latency: 1ms}}}}
services: {{sink: {{}}}}
traffic: {{users: {{to: sink, arrivals: {TRACE}}}}}
"""
EXPECTED = [(row["prompt"], row["tier"]) for row in ROWS]


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write_rows(ROWS)


def write_rows(rows):
    Path("rows.jsonl").write_text("".join(f"{json.dumps(row)}\n" for row in rows))


def load(function, changes=()):
    """Return the lab in which `sink` records what a function returns for the arguments of each request."""

    class Sink(sim.Process):
        async def on_start(self):
            self.received = []

        async def main(self, *args, **kwargs):
            self.received.append(function(self, *args, **kwargs))

        main.__wrapped__ = function

    return sim.load_text(LAB, "lab.yaml", {"services.sink.process": Sink} | dict(changes))


def received(function, changes=(), replication=0):
    simulation = Simulation(load(function, changes).resolve("baseline"), replication)
    simulation.run()
    return simulation.cluster.component("processes").processes["sink-1"].received


def both(self, prompt, tier):
    return prompt, tier


def everything(self, **values):
    return values


def behind(front):
    return {"traffic.users.to": "front", "services.front": front}


BROKERS = {
    "rabbitmq": "{rabbitmq: {queues: {jobs: {}}}}",
    "sqs": "{sqs: {queues: {jobs: {}}}}",
    "kafka": "{kafka: {topics: {jobs: {partitions: 1}}}}",
}
CONSUMER = {"services.sink.consume": {"bus.jobs": {}}}
STEP_ROUTES = {
    "direct": {},
    "gateway": behind({"steps": [{"call": "sink"}]}),
    "parallel": behind({"steps": [{"parallel": [{"call": "sink"}, {"io": "1ms"}]}]}),
    "channel": behind(
        {"channels": {"work": {"buffer": 5}}, "workers": {"pool": {"range": "work", "steps": [{"call": "sink"}]}}}
        | {"steps": [{"send": "work"}]}
    ),
    "regions": {
        "nodes": {"app": {"zones": ["a"]}},
        "network": {"regions": {"eu": ["a"]}},
        "services.sink.nodes": "app",
        "traffic.users.from": {"region": "eu"},
    },
    **{
        broker: behind({"steps": [{"publish": "bus.jobs"}]}) | CONSUMER | {"stores.bus": store}
        for broker, store in BROKERS.items()
    },
}


@pytest.mark.parametrize("route", STEP_ROUTES)
def test_columns_follow_built_in_steps(route):
    assert sorted(received(both, STEP_ROUTES[route] | {"run.duration": "10s"})) == EXPECTED


@pytest.mark.parametrize("route", ["call", "send", "later", "queue"])
def test_columns_follow_the_messages_of_a_process(route):
    class Front(sim.Process):
        async def main(self):
            if route == "call":
                await self.call("sink")
            elif route == "send":
                self.send("sink")
            elif route == "later":
                self.after(0.01, self.call, "sink")
            else:
                self.send("bus", "jobs", "value")

    queue = CONSUMER | {"stores.bus": BROKERS["rabbitmq"]} if route == "queue" else {}
    assert received(both, behind({"process": Front}) | queue) == EXPECTED


def test_a_consumer_gets_its_message_beside_the_fields():
    found = received(lambda self, prompt, message: (prompt, message.attempt), STEP_ROUTES["rabbitmq"])
    assert found == [(prompt, 1) for prompt, _ in EXPECTED]


def test_a_callers_own_arguments_take_precedence():
    class Front(sim.Process):
        async def main(self, prompt):
            await self.call("sink", "main", -prompt)
            await self.call("sink", "main", tier="own")

    assert received(both, behind({"process": Front}))[:2] == [(-100, "a"), (100, "own")]


@pytest.mark.parametrize("broker", BROKERS)
def test_a_batch_is_a_list_of_messages_without_fields(broker):
    changes = STEP_ROUTES[broker] | {"services.sink.consume": "{bus.jobs: {batch: {size: 3, wait: 500ms}}}"}
    found = received(lambda self, messages, prompt=None: ([one.attempt for one in messages], prompt), changes)
    assert found == [([1, 1, 1], None), ([1, 1], None)]


def test_a_repeated_trace_repeats_its_fields_and_gives_copies():
    write_rows([{"at": 0, "prompt": [1], "tier": None}, {"at": 0.5, "prompt": [2]}])
    found = received(
        lambda self, prompt, tier="none": (prompt.pop(), tier), {"traffic.users.arrivals.trace.repeat": "1.2s"}
    )
    assert found == [(1, "none"), (2, "none")] * 2


def drawn(distributions, changes=(), replication=0):
    traffic = {"traffic.users.arrivals": "constant(200/s)", "traffic.users.fields": distributions}
    return pd.DataFrame(received(everything, traffic | dict(changes), replication))


def test_drawn_fields_have_their_distributions_and_are_independent():
    table = drawn(
        "{a: exponential(2k), b: exponential(2000), wait: exponential(5ms), size: {lognormal: {mean: 50, sd: 10}}, "
        "tier: {one_of: {free: 80%, paid: 20%}}, count: 3}"
    )
    error = 4 / math.sqrt(len(table))  # four standard errors, at a standard deviation of 1
    assert [table.a.mean(), table.b.mean(), table.wait.mean()] == pytest.approx([2000, 2000, 0.005], rel=error)
    assert table["size"].mean() == pytest.approx(50, abs=10 * error)
    assert (table.tier == "paid").mean() == pytest.approx(0.2, abs=0.4 * error)
    assert abs(np.corrcoef(table.a, table.b)[0, 1]) < error
    assert table["count"].dtype == np.int64 and set(table["count"]) == {3}


def test_a_draw_depends_only_on_the_request_and_the_replication():
    short = {"run.duration": "100ms"}
    alone = drawn("{a: exponential(9)}", short).a
    assert drawn("{b: 1, a: exponential(9)}", short | STEP_ROUTES["gateway"]).a.equals(alone)
    assert not drawn("{a: exponential(9)}", short, replication=1).a.equals(alone)


def test_a_field_that_no_process_takes_gets_a_note():
    assert not load(both).notes
    notes = load(lambda self, prompt: None, {"traffic.users.fields": "{spare: 1}"}).notes
    assert sorted(re.findall(r"has a parameter (\w+)", " ".join(map(str, notes)))) == ["spare", "tier"]


def test_a_parameter_without_a_field_is_an_error():
    with pytest.raises(DsimError, match=r"missing a required argument: 'output'.*the traffic's `fields`"):
        received(lambda self, output: None)


@pytest.mark.parametrize(
    "key, value, message",
    [
        ("fields", "{key: 1}", "which is the request's key"),
        ("fields", "{max-tokens: 1}", "a name that a Python parameter can have"),
        ("fields", "{prompt: 1}", "the trace has a field prompt too"),
        ("fields", "[prompt]", "columns belong under the trace's own fields"),
        ("fields", "{a: {column: prompt}}", "name it in the trace"),
        ("fields", "{a: exponential(-1)}", "must be a number of at least 0"),
        ("fields", "{a: {one_of: {x: 50%}}}", "must add up to 100%"),
        ("fields", "{a: {one_of: []}}", "must be texts with their shares"),
        ("arrivals.trace.fields", "[output]", "has no column 'output'; it has at, prompt, tier"),
        ("arrivals.trace.fields", "7", "must be a list of columns"),
    ],
)
def test_mistakes(key, value, message):
    with pytest.raises(DsimError, match=re.escape(message)):
        load(both, {f"traffic.users.{key}": value})


def test_plain_numbers_stay_an_error_outside_of_fields():
    with pytest.raises(DsimError, match="unit"):
        load(both, {"traffic.users.fields": "{a: 5}", "traffic.other": "{to: sink, arrivals: renewal(5)}"})


def read(name, text, **columns):
    Path(name).write_text(text, "utf-8")
    return Trace.build(file=name, column="at", **columns)


@pytest.mark.parametrize(
    "name, text, values",
    [
        ("a.csv", "at,x\n1,512\n2,\n3,7.0\n", [512, None, 7]),
        ("a.csv", 'at,x\n1,"1,024"\n2,"2,048.5"\n', [1024, 2048.5]),
        ("a.csv", "at;x\n1;0,5\n2;1.024,5\n", [0.5, 1024.5]),
        ("a.csv", "at;x\n1;TRUE\n2;false\n", [True, False]),
        ("a.csv", "at,x\n1,10.0.0.1\n2,192.168.100.200\n", ["10.0.0.1", "192.168.100.200"]),
        ("a.csv", "at,x\n1,paid \n2,none\n", ["paid", "none"]),
        ("a.jsonl", '\ufeff{"at": 1, "x": "007"}\r\n\r\n{"at": 2, "x": "total"}', ["007", "total"]),
        ("a.ndjson", '{"at": 1, "x": [1, {"y": 2}]}\n{"at": 2, "x": true}\n{"at": 3}\n', [[1, {"y": 2}], True, None]),
    ],
)
def test_cells_become_python_values(name, text, values):
    assert repr(read(name, text, fields={"x": "x"}).field_values[:, 0].tolist()) == repr(values)


def test_all_formats_give_the_same_trace():
    table = pd.DataFrame(ROWS).assign(at=range(5))
    table.to_parquet("a.parquet")
    nested = "".join(f'{{"at": {at}, "usage": {{"tokens": {100 + at}}}}}\n' for at in range(5))
    expected = read("a.csv", table.to_csv(index=False), fields={"x": "prompt"})
    assert Trace.build(file="a.parquet", column="at", fields={"x": "prompt"}) == expected
    assert read("a.jsonl", nested, fields={"x": "usage.tokens"}) == expected
    assert Trace.build(file="a.csv", column="at", fields={"x": "tier"}) != expected


@pytest.mark.parametrize(
    "name, text, columns, message",
    [
        ("a.csv", "at,x\n1,5\n2,n/a\n", {"fields": {"x": "x"}}, "got n/a; must be a number.*see line 3"),
        ("a.csv", 'at,x\n1,5\n2,"1,024"\n', {"fields": {"x": "x"}}, "may be 1024 or 1.024"),
        ("a.jsonl", '{"at": 1}\n\n{"at": 2', {}, "line 3 is not valid JSON"),
        ("a.jsonl", '[{"at": 1}]', {}, "line 1 is not an object"),
        ("a.jsonl", "[" * 100_000, {}, "line 1 is not valid JSON"),
        ("a.jsonl", "\n", {}, "has no rows"),
        ("a.jsonl", '{"at": 1}\n\n{"x": 2}', {}, "got nothing; must be a number; see line 3"),
        ("a.jsonl", '{"at": 1, "x": [1, 2]}', {"key": "x"}, "must be a single value; see line 1"),
    ],
    ids=lambda value: str(value)[:20],
)
def test_damaged_files(name, text, columns, message):
    with pytest.raises(DsimError, match=message):
        read(name, text, **columns)
