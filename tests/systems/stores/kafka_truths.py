"""Invariants of Kafka's messages that must hold at the end of every run."""

from collections.abc import Iterator
from typing import Any

from sim.core.names import BacklogName
from sim.engine import Run, Simulation
from sim.engine.measures.lost_writes import EVENT as LOST_WRITES
from sim.kernel.state.codes import NONE
from sim.systems.stores.kafka.settings import ALL


def lost_records(simulation: Simulation, run: Run, name: str) -> Iterator[str]:
    """Of one group: each message that was confirmed is done, given up, said to be lost, or waits. And with `acks: all`
    and two replicas in sync, none is lost to one fault."""
    (broker, topic), _ = BacklogName.parse(name)
    rules, K = simulation.tables.broker_rules_and_tables(broker)
    queue, kept = run.scope("queue", name).total, _kept(simulation, K, list(simulation.tables.queue_row).index(name))
    lost = sum(line.number for line in run.logged(LOST_WRITES) if line.subject.rpartition("-")[0] == topic)
    confirmed = run.scope("endpoint", f"{broker}.{topic}").total.outcomes["ok"]
    settings = rules.queues[topic]
    unread = 0 if settings.acks else int(K.connection["flying"][: K.producers * K.connections_each].sum())
    handled, given_up = queue.outcomes["ok"], queue.outcomes["error"]
    if kept != queue.unfinished or handled + given_up + kept + lost + unread < confirmed:
        yield f"lost: {name} {confirmed=}; {handled=}, {given_up=}, {kept=} of {queue.unfinished}, {lost=}"
    if lost and settings.acks == ALL and settings.min_insync > 1 and len(run.faults) <= 1:
        yield f"lost: {lost} messages of {name} that two replicas had"


def _kept(simulation: Simulation, K: Any, row: int) -> int:
    """Open messages that a consumer will poll, or has polled."""
    following, g, found = simulation.tables.state["message"]["next"], row - K.first_queue, set()
    group = K.group[g]
    for m in K.cursor["head"][group.first_cursor :][: K.topic[group.topic].partitions].tolist():
        while m != NONE:
            found.add(m)
            m = int(following[m])
    for member in K.member[group.first_member :][: group.members]:
        found.update(K.polled[member["slots"] + member["done"] : member["slots"] + member["count"]].tolist())
    return int(K.record["open"][list(found)].sum())
