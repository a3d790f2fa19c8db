"""The diagram of a violation shows its cause, and what became of each message."""

import asyncio
from contextlib import suppress
from pathlib import Path

import pytest

import sim
from sim.engine.inspection import event_log
from sim.engine.observed.workloads import CheckOutcome
from sim.experiment.replays.events import replay_violation
from sim.workloads import UniqueIds
from tests.systems.python.stores import lab
from tests.ui.report.shown_events import select_events

SCRIPT = "0.1s c1@kv-1 generate()"


class Chatty(sim.Process):
    calls = 1
    raises = False

    async def on_start(self):
        self.rounds, self.is_sound = 0, True

    async def generate(self):
        self.send("kv-3", "arm", 1 / 3)
        for _ in range(self.calls):
            with suppress(sim.CallError):
                await self.call("kv-2", "harmless", timeout=0.05)
        await asyncio.sleep(0.1)
        await self.call("kv-3", "culprit")

    async def arm(self, level):
        self.level = level

    async def harmless(self):
        self.rounds += 1
        return "fine"

    async def culprit(self):
        await asyncio.sleep(0.001)
        assert not self.raises
        self.is_sound = False


class Soundness(UniqueIds):
    def invariant_sound(self, processes):
        assert all(process.is_sound for process in processes.values())


def log_of(process, fault=None, workload=None):
    changes = {"run.replications": 1} | ({"failures.x": {"at": "0.09s"} | fault} if fault else {})
    return sim.run(lab(process, workload or Soundness(script=SCRIPT), changes), workers=1).events()


def labels(log):
    return [" ".join(text.get_text().split()) for text in log.plot().axes[0].texts]


def test_busy_messages_displace_neither_the_last_step_nor_an_early_change(monkeypatch):
    monkeypatch.setattr(event_log, "MOST_EVENTS", 100)
    log = log_of(Chatty(calls=80))
    shown = labels(log)
    assert {"arm(0.3333)", "level = 0.3333", "culprit()", "is_sound = False"} <= set(shown)
    assert shown.count("harmless()") < 10 and len(log.events) <= 100


REQUEST = {"intercept": "harmless", "from": "kv-1", "to": "kv-2"}
REPLY = {"intercept": "harmless", "from": "kv-2", "to": "kv-1", "reply": True}
TIMEOUT = "timeout at 0.1500 s"


@pytest.mark.parametrize(
    "fault, notes",
    [
        (REQUEST | {"fate": "hold", "for": "30ms"}, ["held"]),
        (REQUEST | {"fate": "hold", "for": "100ms"}, [f"held; arrived after its caller gave up; {TIMEOUT}"]),
        (REQUEST | {"fate": "hold", "for": "1s"}, [f"held; still under way; {TIMEOUT}"]),
        (REQUEST | {"fate": "drop", "for": "1s"}, [f"dropped; {TIMEOUT}"]),
        (REQUEST | {"fate": "repeat", "for": "30ms"}, ["repeated"]),
        (REPLY | {"fate": "hold", "for": "30ms"}, ["held"]),
        (REPLY | {"fate": "hold", "for": "100ms"}, [TIMEOUT, "held; its caller gave up"]),
        (REPLY | {"fate": "drop", "for": "1s"}, [TIMEOUT, "dropped"]),
        ({"crash": "kv-2"}, ["not delivered: kv-2 was down; refused at 0.1100 s"]),
        ({"crash": "kv-2", "at": "0.102s"}, ["not delivered: kv-2 crashed; refused at 0.1100 s"]),
    ],
)
def test_a_message_has_its_true_fate(fault, notes):
    log = log_of(Chatty, fault)
    unusual = {at: fate.note for at, fate in log.fates.items() if fate.note and log.events[at].time_s < 0.2}
    assert list(unusual.values()) == notes
    assert all(log.events[at] in select_events(log) for at in unusual)


def test_an_intercepted_message_appears_among_many_of_its_kind():
    assert "harmless() [held]" in labels(log_of(Chatty(calls=40), REQUEST | {"fate": "hold", "for": "30ms"}))


def test_an_exception_shows_its_message_and_partitions_name_instances():
    partition = {"partition": [{"node": ["n-2"]}, {"node": ["n-1", "n-3"]}], "at": "0.05s", "for": "1s"}
    changes = {"nodes": {"n": {"count": 3}}, "services.kv.nodes": "n", "failures.x": partition}
    scenario = lab(Chatty(raises=True), Soundness(script=SCRIPT), changes)
    with pytest.raises(sim.DsimError) as raised:
        sim.run(scenario, workers=1)
    violation = CheckOutcome("exception", 1, str(raised.value), 0.256)
    log = replay_violation(scenario.resolve("baseline"), 0, violation, violation.text)
    assert {"culprit()", "traffic kv-2 ↔ kv-1 and kv-3: cut"} <= set(labels(log))


def test_liveness_shows_the_early_cause_and_where_tasks_wait():
    class Jamming(sim.Process):
        async def generate(self):
            self.is_jammed = True
            await asyncio.Event().wait()

    log = log_of(Jamming, workload=UniqueIds(script=SCRIPT, live_within="60s", settle="1s"))
    assert (0.1, "state", "kv-1", "is_jammed = True") in [event[:4] for event in select_events(log)]
    assert log.events[-1].time_s > 50 and not any(6 < event.time_s < 50 for event in log.events)
    assert "await asyncio.Event().wait()" in log.plot().axes[0].get_title("left")


def test_an_application_shows_its_commands_up_to_the_final_read():
    lost_reply = {"intercept": "commit", "from": "db-1", "to": "books-1", "fate": "drop", "reply": True}
    changes = {
        "run": {"duration": "1s", "warmup": "0s", "replications": 1},
        "failures": {"x": lost_reply | {"at": "0.01s", "for": "0.5s"}},
        "traffic.payers.workload": {"delivery": {"settle": "2s", "script": "0.012s c1@api-1 publish(1)"}},
    }
    file = Path(__file__).parents[3] / "scenarios/applications/deduplication.yaml"
    scenario = sim.load(file, plugins=[file.with_suffix(".py")]).changed(changes, ["at_least_once"])
    shown = labels(sim.run(scenario, workers=1).events())
    assert {"returns None [dropped]", "returns [1, 1]"} <= set(shown)
    assert sum(label.startswith("commit()") for label in shown) == 2
