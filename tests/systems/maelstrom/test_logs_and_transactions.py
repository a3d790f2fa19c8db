"""The workloads kafka, txn-rw-register and txn-list-append accept correct servers, and name each planted bug."""

import json
from collections import Counter, defaultdict
from copy import deepcopy
from itertools import count, permutations
from random import Random

import pytest

import sim
from sim.systems.maelstrom.kafka import KafkaClients
from sim.systems.maelstrom.launch import maelstrom
from sim.systems.maelstrom.network import Network
from sim.systems.maelstrom.program import Program
from sim.systems.maelstrom.settings import Settings
from sim.systems.maelstrom.transactions import TransactionClients
from sim.systems.workloads import anomalies
from sim.systems.workloads.history import Operation
from sim.systems.workloads.register_anomalies import RegisterDependencies
from tests.systems.maelstrom.nodes import write_node
from tests.ui.cli.command import Command

MODELS = "read-uncommitted", "read-committed", "snapshot-isolation", "serializable", "strict-serializable"
ABORTED, CRASHED = {"type": "error", "code": 30}, {"type": "error", "code": 13}


class Server(Program):
    """A node in the test's own process. A handler is a generator, and other requests run at each `yield`."""

    bug = ""

    def _on_input(self):
        self.env.process(self._serve(json.loads(self.inbox.popleft())))

    def _serve(self, message):
        request, fields = message["body"], {}
        kind, number = request.pop("type"), request.pop("msg_id")
        if kind != "init":
            for fields in getattr(self, kind)(**request):  # noqa: B007
                yield self.env.timeout(self.random.uniform(0, 0.01))
        body = {"type": f"{kind}_ok", "in_reply_to": number} | fields
        self.write(1, json.dumps({"src": self.name, "dest": message["src"], "body": body}).encode() + b"\n")

    def fail(self, reason):
        raise AssertionError(reason)

    def sometimes(self, bug):
        return self.bug == bug and self.random.random() < 0.2


class Log(Server):
    def __init__(self, *args):
        super().__init__(*args)
        self.logs, self.committed, self.offsets = defaultdict(dict), {}, count(100, 3)

    def send(self, key, msg):
        log = self.logs[key]
        offset = len(log) if self.bug == "racy offset" else next(self.offsets) - 50 * self.sometimes("old offset")
        for _ in range(3 * (self.bug in ("racy offset", "late append"))):
            yield
        if not self.sometimes("no append"):
            log[offset] = msg
        if self.sometimes("retry"):
            log[next(self.offsets)] = msg
        yield ABORTED if self.sometimes("abort") else CRASHED if self.sometimes("crash") else {"offset": offset}

    def poll(self, offsets):
        lists = {}
        for key, start in offsets.items():
            log = self.logs["0" if self.sometimes("wrong key") else key]
            lists[key] = sorted(pair for pair in log.items() if pair[0] >= start - self.sometimes("off by one"))[:3]
        yield {"msgs": {key: pairs or None for key, pairs in lists.items()}}

    def commit_offsets(self, offsets):
        self.committed |= offsets
        yield {}

    def list_committed_offsets(self, keys):
        ends = {key: max(self.logs[key], default=0) + 1 for key in keys}
        yield {"offsets": ends if self.bug == "commit at send" else dict(self.committed)}


class Database(Server):
    def __init__(self, *args):
        super().__init__(*args)
        self.data, self.older = {}, [{}] * 20

    def txn(self, txn):
        written, before = {key for kind, key, _ in txn if kind != "r"}, dict(self.data)
        view = dict(before) if self.bug in ("no conflict check", "snapshots") else self.data
        if self.bug == "stale replica" and not written:
            view = self.older[-20]
        for step in txn:
            self.apply(step, before if step[0] == "r" and self.bug == "no own writes" else view)
            if self.bug == "no locks":
                yield
        if view is not self.data:
            yield
            if self.bug == "snapshots" and any(before.get(key) != self.data.get(key) for key in written):
                yield ABORTED
                return
            for step in (step for step in txn if step[0] != "r"):
                self.apply(step, self.data)
        self.older.append(dict(self.data))
        reply = {"txn": txn[:-1] if self.bug == "short reply" else txn}
        yield ABORTED if self.sometimes("no rollback") else CRASHED if self.sometimes("crash") else reply

    def apply(self, step, data):
        kind, key, value = step
        if kind == "r":
            step[2] = data.get(key + self.sometimes("wrong key"))
        else:
            data[key] = value if kind == "w" else [*data.get(key, ()), value]


def run(workload, bug, **flags):
    if bug in ("late append", "snapshots"):  # these races are rare
        flags["time_limit"] = 2
    flags = maelstrom.__kwdefaults__ | {"node_count": 1, "concurrency": 6, "rate": 500, "time_limit": 0.4} | flags
    network = Network(Settings("", workload, **flags))
    server = (Log if workload == "kafka" else Database)("n0", network)
    server.bug = bug
    clients = (KafkaClients if workload == "kafka" else TransactionClients)(network, [server])
    network.env.run(network.env.process(clients.run()))
    return clients.result()


def names(result):
    return {problem.split(" (")[0].split(":")[0] for problem in result.problems}


@pytest.mark.parametrize("bug", ["", "crash"], ids=["reliable", "unknown outcomes"])
@pytest.mark.parametrize("workload", ["kafka", "txn-rw-register", "txn-list-append"])
def test_a_correct_server_is_valid(workload, bug):
    result = run(workload, bug)
    assert result.valid and result.operations["ok"] > 120 and not result.warnings
    assert bool(result.operations["unknown"]) == bool(bug)


@pytest.mark.parametrize(
    "bug, anomaly",
    [
        ("racy offset", "inconsistent-offsets"),
        ("late append", "poll-skip"),
        ("no append", "lost-write"),
        ("retry", "duplicate"),
        ("abort", "G1a"),
        ("wrong key", "garbage"),
        ("off by one", "nonmonotonic-poll"),
        ("old offset", "nonmonotonic-send"),
        ("commit at send", "commit-skip"),
    ],
)
def test_a_planted_bug_of_a_log_is_named(bug, anomaly):
    result = run("kafka", bug, key_count=2, max_writes_per_key=64)
    assert result.valid is False and anomaly in names(result)


@pytest.mark.parametrize(
    "workload, bug, level, anomaly",
    [
        ("txn-list-append", "no locks", 0, "G0"),
        ("txn-rw-register", "no locks", 1, "G1b"),
        ("txn-rw-register", "no conflict check", 2, "G-single"),
        ("txn-list-append", "no conflict check", 1, "incompatible order"),
        *(
            (workload, *case)
            for workload in ("txn-rw-register", "txn-list-append")
            for case in [
                ("wrong key", 0, "garbage"),
                ("no rollback", 1, "G1a"),
                ("no own writes", 2, "internal"),
                ("snapshots", 3, "G2-item"),
                ("stale replica", 4, "real-time cycle"),
            ]
        ),
    ],
)
def test_a_planted_bug_fails_its_consistency_model_but_no_weaker_one(workload, bug, level, anomaly):
    result = run(workload, bug, consistency_models=MODELS[: level + 1], max_writes_per_key=6)
    assert result.valid is False and anomaly in names(result)
    assert not level or run(workload, bug, consistency_models=MODELS[level - 1], max_writes_per_key=6).valid


def test_a_reply_must_repeat_the_steps():
    with pytest.raises(sim.DsimError, match="must return the same steps"):
        run("txn-rw-register", "short reply")


def test_flags_without_effect_get_a_warning():
    unused, dash = run("kafka", "", max_txn_length=2, args=["–-nemesis"], time_limit=0.05).warnings
    assert "--max-txn-length has no effect" in unused and "typographic dash" in dash


def register_history(random):
    """Return four transactions, each of which reads the latest state or the one before."""
    states, values, history = [{}], count(1), []
    for position in range(4):
        steps = [[random.choice("rw"), random.randrange(2), next(values)] for _ in range(random.randint(1, 3))]
        view, writes, result = random.choice(states[-2:]), {}, deepcopy(steps)
        for step in result:
            writes |= {step[1]: step[2]} if step[0] == "w" else {}
            step[2] = (view | writes).get(step[1])
        states.append(states[-1] | writes)
        end = position + random.choice([0.5, 2.5])
        history.append(Operation("", "txn", (steps,), 0, position, end, status="ok", result=result))
    return history


def is_serial(order, is_strict):
    state = {}
    for kind, key, value in (step for one in order for step in one.result):
        if kind == "r" and state.get(key) != value:
            return False
        state[key] = value
    return not (is_strict and any(b.end < a.start for index, a in enumerate(order) for b in order[index:]))


@pytest.mark.parametrize("level", [anomalies.SERIALIZABLE, anomalies.STRICT])
def test_register_anomalies_are_real_and_few_are_missed(level):
    random, verdicts = Random(1), Counter()
    for history in (register_history(random) for _ in range(1000)):
        is_valid = any(is_serial(order, level == anomalies.STRICT) for order in permutations(history))
        verdicts[is_valid, not any(RegisterDependencies(history).anomalies(level))] += 1
    print(verdicts)
    assert verdicts[True, False] == 0 and verdicts[True, True] > 500
    assert verdicts[False, False] > max(30, 2 * verdicts[False, True])


@pytest.mark.slow
@pytest.mark.parametrize("workload", ["kafka", "txn-rw-register"])
def test_a_node_that_refuses_everything_is_undecided(tmp_path, workload):
    source = "for kind in 'txn', 'send', 'poll', 'list_committed_offsets':\n"
    source += "    handlers[kind] = lambda body: {'type': 'error', 'code': 11}\nserve()"
    result = sim.maelstrom(write_node(tmp_path, source), workload, node_count=1)
    assert result.valid is None and result.operations["failed"] > 200


@pytest.mark.slow
def test_the_seed_that_fails_is_printed_and_repeats(tmp_path):
    source = """
        is_broken = random.random() > 0.8
        @on
        def txn(body):
            for step in body["txn"]:
                step[2] = state[step[1]] = step[2] or state.get(step[1], 0 if is_broken else None)
            return {"txn": body["txn"]}
        serve()
    """
    flags = "-w txn-rw-register --node-count 1 --consistency-models read-uncommitted --availability total"
    command = ["test", "--bin", write_node(tmp_path, source), *flags.split()]
    search = Command("maelstrom")(*command, "--test-count", "20")
    *report, advice = search.stdout.splitlines()
    assert search.exit_code == 1 and "repeat this run with --seed" in advice
    assert Command("maelstrom")(*command, *advice.rstrip(".").split()[-2:]).stdout.splitlines() == report
