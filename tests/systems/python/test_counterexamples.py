"""`break` finds, shrinks and replays violations, and the event log shows them."""

import json
import shlex
import subprocess
import sys
from pathlib import Path

import pytest
from matplotlib.figure import Figure

import sim
from sim.answer.judgements.claims import claim_lines
from sim.workloads import Counter, KeyValue, UniqueIds
from tests.systems.python import stores
from tests.systems.python.stores import Replicated, Spreading, lab
from tests.ui.report.shown_events import select_events


def test_a_stale_read_shrinks_to_two_operations_that_replay():
    [found] = sim.break_(lab(Replicated(local_reads=True), KeyValue, expect="linearizable")).findings
    assert ([one.endpoint for one in found.operations], found.faults) == (["write", "read"], [])
    [line] = claim_lines(sim.run(found.scenario, workers=1))
    assert line.endswith(found.text.removeprefix("linearizable fails:"))
    assert found.command is None


@pytest.mark.slow
def test_only_the_allowed_faults_are_tried():
    scenario = lab(Spreading, UniqueIds)
    result = sim.break_(scenario)
    [found] = result.findings
    assert len(found.operations) == 2 and ["crashes" in text for _, text in found.faults] == [True]
    assert "<img" in result._repr_html_()
    assert sim.break_(scenario).sentences == result.sentences
    spared = sim.break_(scenario, faults="pause,partition", budget=20)
    assert spared.is_complete
    assert (
        spared.sentences[0] == "No violation of unique or live in 20 runs with partition and pause. That is no proof."
    )


def test_an_exception_under_a_fault_is_a_finding():
    class Fragile(Replicated):
        async def on_start(self):
            await super().on_start()
            assert self.now == 0, "cannot restart"

    [found] = sim.break_(lab(Fragile, KeyValue), faults=["crash"]).findings
    assert (found.guarantee, found.operations, len(found.faults)) == (None, [], 1)
    assert "cannot restart" in found.text and found.events().plot().axes


@pytest.mark.slow
def test_the_printed_command_and_the_saved_file_replay(tmp_path):
    def dsim(*words):
        return subprocess.run([sys.executable, "-m", "sim", *words], capture_output=True, text=True, check=False)

    text = stores.LAB.replace("instances: 3", "instances: 3, process: spreading")
    (path := tmp_path / "my lab.yaml").write_text(text.replace("to: kv", "to: kv, workload: unique_ids"))
    plugin = "--plugin", str(Path(stores.__file__))
    searched = dsim("break", path, *plugin, "--json", "--out", tmp_path / "found")
    assert searched.returncode == 1, searched.stderr
    document = json.loads(searched.stdout)
    [found] = document["findings"]
    play = shlex.split(found["play_command"])
    assert (play[1], play[5], play[7:]) == ("play", "--at", shlex.split(found["command"])[5:])
    for words in shlex.split(found["command"])[1:], ["check", *document["files"], *plugin]:
        assert found["text"].removeprefix("unique fails:") in " ".join(dsim(*words).stdout.split())


@pytest.mark.slow
def test_a_command_names_only_the_plugins_of_its_scenario(tmp_path):
    code = "import sim\nclass {}(sim.Process):\n    async def generate(self):\n        return 1\n"
    sources = {
        "unrelated_ids": code.format("UnrelatedIds"),
        "parent_ids": code.format("ParentIds"),
        "wanted_ids": "from parent_ids import ParentIds\nclass WantedIds(ParentIds): pass\n",
    }
    for name, source in sources.items():
        (tmp_path / f"{name}.py").write_text(source, "utf-8")
    text = stores.LAB.replace("instances: 3", "process: wanted_ids").replace("200/s", "5/s")
    (path := tmp_path / "lab.yaml").write_text(text.replace("to: kv", "to: kv, workload: unique_ids"))
    script = "import sim, sys; print(sim.break_(sim.load(sys.argv[1], plugins=sys.argv[2:])).findings[0].command)"
    plugins = [str(tmp_path / f"{name}.py") for name in sources]
    command = subprocess.check_output([sys.executable, "-c", script, path, *plugins], text=True)
    assert [word for word in shlex.split(command) if word.endswith(".py")] == plugins[1:]


@pytest.mark.parametrize(
    "arguments, message",
    [
        ({"claim": "unique"}, "no workload of this scenario checks"),
        ({"faults": "fire"}, "faults: got 'fire'"),
        ({"claim": "p99 < 1s", "faults": "crash"}, "applies only to a workload's guarantees"),
        ({"claim": "liv"}, "claim: got liv"),
        ({"exempt": 3}, "exempt: "),
        ({"exempt": "kw"}, "exempt: .*kw"),
        ({"replications": 3}, "give it a budget"),
    ],
)
def test_wrong_arguments_are_refused(arguments, message):
    with pytest.raises(sim.DsimError, match=message):
        sim.break_(lab(Replicated, KeyValue), **arguments)


def test_the_log_has_messages_states_and_faults():
    crash = {"failures.x": {"crash": "kv-3", "at": "0.5s", "for": "1s"}}
    results = sim.run(lab(Replicated, KeyValue(script="1s c1@kv-1 write(0, 7)"), crash), workers=1)
    fault, *events = results.events(from_s=0.9, until_s=1.1).events
    assert (fault.time_s, fault.kind, fault.place, fault.end_s) == (0.5, "fault", "kv-3", 1.5)
    assert [(event.time_s, event.place, event.text, event.to, event.end_s) for event in events] == [
        (1.0, "clients.c1", "write(0, 7)", "kv-1", 1.0),
        (1.0, "kv-1", "disk[0] = 7", None, None),
        (1.0, "kv-1", "replicate(0, 7)", "kv-2", 1.005),
        (1.0, "kv-1", "replicate(0, 7)", "kv-3", None),
        (1.0, "kv-1", "returns None", "clients.c1", 1.0),
        (1.005, "kv-2", "disk[0] = 7", None, None),
    ]
    with pytest.raises(sim.DsimError, match="must be a window"):
        results.events(from_s=99)


def test_the_diagram_of_a_violation_shows_its_operations_and_no_others():
    log = sim.run(lab(Replicated(local_reads=True), KeyValue), seed=5, workers=1).events(replication=1)
    requests = [(event.place, event.time_s) for event in select_events(log) if event.place.startswith("clients")]
    assert requests == [(one.session, one.called_s) for one in log.violation.witnesses]
    assert len(log.table()) > len(select_events(log))


@pytest.mark.slow
def test_the_diagram_of_a_counterexample_shows_all_its_operations():
    [found] = sim.break_(lab(Spreading(sums=True, copies=0), Counter), "no_lost_writes").findings
    assert [event.text for event in select_events(found.events()) if event.text.endswith(")")] == ["add(1)", "read()"]


def test_built_in_protocols_write_the_same_log():
    text = """
    run: {duration: 8s, warmup: 0s, replications: 1}
    network: {same_zone: {latency: 1ms}}
    registry: etcd
    services: {api: {cpu: 1ms}}
    traffic: {users: {to: api, arrivals: poisson(1/s)}}
    failures: {x: {crash: {leader: registry}, at: 2s}}
    """
    results = sim.run(sim.load_text(text, "etcd.yaml"), workers=1)
    elected = results.runs[0].logged("elected")[-1]
    log = results.events(from_s=elected.time_s - 0.02, until_s=elected.time_s + 0.005)
    assert (elected.time_s, "state", elected.subject, f"elected {elected.detail}") in [one[:4] for one in log.events]
    assert any(event.text.startswith("VoteRequest(") for event in log.events)
    assert any("vote request" in label.get_text() for label in log.plot().axes[0].texts)
    assert any("vote request" in label.get_text() for label in log.plot(ax=Figure().subplots()).texts)
