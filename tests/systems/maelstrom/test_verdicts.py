"""Workloads, services and the command, against Maelstrom cb7f072."""

import json
from pathlib import Path
from random import Random

import pytest

import sim
from sim.systems.maelstrom.services import SEQUENTIAL_STATES, SequentialStore
from tests.systems.maelstrom.nodes import COUNTER, FLOOD, GOSSIP, PROXY, write_node
from tests.ui.cli.command import Command

maelstrom = Command("maelstrom")
IDS = "handlers['generate'] = lambda body: {'id': %s}\nserve()"
FAILING_ADD = """
@on
def add(body):
    state["sum"] = state.get("sum", 0) + body["delta"]
    return {"type": "error", "code": int(sys.argv[1])} if body["delta"] == 1 else {}

handlers["read"] = lambda body: {"value": state.get("sum", 0)}
serve()
"""
VERDICTS = {
    "wrong echo": ("handlers['echo'] = lambda body: {'echo': 1}\nserve()", "-w echo", 1),
    "timestamps": (
        IDS % "call('lin-tso', type='ts')['ts']",
        "-w unique-ids --nemesis partition --availability total",
        0,
    ),
    "repeated ids": (IDS % "body['msg_id']", "-w unique-ids --concurrency 2n", 1),
    "flood in partitions": (FLOOD, "-w broadcast --nemesis partition --nemesis-interval 1", 1),
    "gossip in partitions": (GOSSIP, "-w broadcast --nemesis partition --nemesis-interval 1", 0),
    "atomic counter": (COUNTER, "cas -w pn-counter --latency 20 --latency-dist uniform", 0),
    "lost update": (COUNTER, "write -w g-counter --latency 20", 1),
    "lin-kv": (PROXY, "lin-kv --latency 20", 0),
    "seq-kv": (PROXY, "seq-kv", 1),
    "lww-kv": (PROXY, "lww-kv", 1),
    "indefinite error": (FAILING_ADD, "13 -w g-counter --node-count 1", 0),
    "definite error": (FAILING_ADD, "11 -w g-counter --node-count 1", 1),
    "unavailable": (FAILING_ADD, "13 -w g-counter --node-count 1 --availability 0.99", 1),
    "silent": ("handle(input())\nsys.stdin.read()", "", 4),
}


@pytest.mark.slow
@pytest.mark.parametrize("case", VERDICTS)
def test_the_exit_status_is_the_verdict(tmp_path: Path, case: str) -> None:
    source, flags, status = VERDICTS[case]
    result = maelstrom(
        "test", "--bin", write_node(tmp_path, source), *f"{flags} --rate 50 --time-limit 8 --json".split()
    )
    assert result.exit_code == status, result.output
    assert json.loads(result.stdout)["valid"] is {0: True, 1: False, 4: None}[status]


@pytest.mark.slow
@pytest.mark.parametrize(
    "topology, latency_ms, distribution, messages, median_ms",
    [
        ("line", 10, "constant", 12.01, 86),
        ("grid", 10, "constant", 27.81, 11),
        ("grid", 100, "constant", 27.81, 452),
        ("grid", 100, "exponential", 27.81, 229),
        ("tree4", 100, "constant", 11.99, 386),
        ("total", 100, "constant", 290.56, 77),
    ],
)
def test_flooding_has_the_published_figures(
    tmp_path: Path, topology: str, latency_ms: int, distribution: str, messages: float, median_ms: int
) -> None:
    """They are from doc/03-broadcast/02-performance.md. The share of broadcasts has a relative error of 2.2 %."""
    network = {"topology": topology, "latency": latency_ms, "latency_dist": distribution}
    result = sim.maelstrom(write_node(tmp_path, FLOOD), "broadcast", node_count=25, rate=100, time_limit=20, **network)
    print(network, result)
    assert result.valid
    assert result.messages_per_operation == pytest.approx(messages, rel=0.05)
    assert 1e3 * result.stable_latencies_s["p50"] == pytest.approx(median_ms, abs=30)


def test_sequential_reads_are_stale_but_monotonic_and_fresh_after_a_write() -> None:
    store, read, values = SequentialStore(Random(1), SEQUENTIAL_STATES), {"type": "read", "key": [1]}, []
    assert store("reader", read)["code"] == 20
    for value in range(100):
        store("writer", read | {"type": "write", "value": value})
        values.append(store("reader", read).get("value", -1))
        store("other", {"type": "write", "key": "barrier", "value": value})
        assert store("other", read)["value"] == value
    assert values == sorted(values) != list(range(100))
    assert store("writer", read | {"type": "cas", "from": 98, "to": 0})["code"] == 22


@pytest.mark.parametrize(
    "arguments, expected",
    [
        ("", "no node was given"),
        ("missing.py", "is not a file"),
        ("node.go", "is a Go program"),
        ("script", "is a script for /bin/sh"),
        ("binary", "is a binary file"),
        ("node.py -w g-set", "got 'g-set'; must be echo"),
        ("node.py --consistency-models serializable,causal", "must be one or more of read-uncommitted"),
        ("node.py --test-count 0", "--test-count: got 0"),
        ("node.py --key-count 0", "--key-count: got 0"),
        ("node.py --nemesis kill", "got 'kill'; must be partition"),
        ("node.py --concurrency n", "such as 2n"),
        ("node.py --rate nan", "--rate: got nan"),
        ("node.py --node-count 0", "--node-count: got 0"),
        ("node.py --availability 99", "from 0 to 1"),
    ],
)
def test_bad_input_is_refused(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, arguments: str, expected: str) -> None:
    monkeypatch.chdir(tmp_path)
    for name, text in {"node.py": "", "node.go": "package main", "script": "#!/bin/sh", "binary": "\x7fELF\0"}.items():
        Path(name).write_text(text, "utf-8")
    assert expected in maelstrom.refused(*arguments.split())


def test_no_node_runs_under_confinement(tmp_path: Path) -> None:
    with sim.confined(tmp_path), pytest.raises(sim.DsimError, match="is not allowed here"):
        sim.maelstrom(write_node(tmp_path, "serve()"))
