"""Handling of native Kafka configuration properties that are not simple aliases of dsim keys."""

import re
from collections.abc import Iterator, MutableMapping
from typing import Any

from sim.core.errors import InputProblem
from sim.model.forms.base import show

BROKER = "a broker; put it beside topics"
TOPIC = "a topic or its producers; put it into each topic: topics: {orders: {…}}"
CONSUMER = "a consumer; put it under consume in its service"
PROPERTIES_BY_COMPONENT = {
    BROKER: r"broker\.session\.timeout\.ms|replica\.lag\.time\.max\.ms|flush\.ms|log\.retention\.check\.interval\.ms",
    TOPIC: r"acks|num\.partitions|(default\.)?replication\.factor|min\.insync\.replicas|enable\.idempotence"
    r"|unclean\.leader\.election\.enable|(log\.)?(retention|roll|segment)\.(ms|minutes|hours)|(log\.)?segment\.bytes"
    r"|(linger|max\.block|(delivery|request)\.timeout)\.ms|batch\.size|buffer\.memory"
    r"|max\.in\.flight\.requests\.per\.connection",
    CONSUMER: r"group\.(id|instance\.id|protocol)|partition\.assignment\.strategy|max\.poll\.(records|interval\.ms)"
    r"|(group\.consumer\.)?(session\.timeout|heartbeat\.interval)\.ms|enable\.auto\.commit|auto\.commit\.interval\.ms"
    r"|auto\.offset\.reset",
}
"""Patterns of the supported properties, by the component that they configure."""
UNITS = {"hours": "h", "minutes": "min"}
IGNORED_PROPERTIES = {
    r"bootstrap\.servers|(advertised\.)?listeners|.*listener\..*|(client|broker|node|cluster)\.id|log\.dirs?"
    r"|process\.roles|controller\.quorum\.(voters|bootstrap\.servers)|zookeeper\..*|client\.dns\.lookup"
    r"|schema\.registry\.url": "dsim needs no addresses and names",
    r"(key|value)\.(de)?serializer|interceptor\.classes|(security|ssl|sasl)\..*|check\.crcs": (
        "encoding and encryption take no time by themselves; add their time to a cpu step"
    ),
    r"compression\..*": "size is the stored size of a message; write the size after compression",
    r"transaction(al)?\..*|isolation\.level": "transactions are not modelled",
    r"(log\.)?(cleanup\.policy|cleaner\..*|retention\.bytes)|.*compaction\.lag\.ms|min\.cleanable\.dirty\.ratio"
    r"|delete\.retention\.ms": "messages are deleted by their age only, and never compacted",
    r"max\.request\.size|max\.message\.bytes|message\.max\.bytes": (
        "only a topic's max_message_size limits the records of processes"
    ),
    r"fetch\.(min\.bytes|max\.(bytes|wait\.ms))|max\.partition\.fetch\.bytes": (
        "a fetch is answered as soon as there is a message, and only max_poll_records limits a poll"
    ),
    r"num\.(\w+\.)?(threads.*|fetchers)|num\.recovery\..*|queued\.max\.requests": (
        "a broker uses all cores of its node; set cores on its nodes"
    ),
    r"(socket\.)?(send|receive)\.buffer\.bytes|socket\..*|connections\.max\.idle\.ms|reconnect\.backoff\..*"
    r"|default\.api\.timeout\.ms": "the connections of Kafka's clients are not modelled individually",
    r"(allow\.)?auto\.create\.topics(\.enable)?|delete\.topic\.enable": "all topics exist from the start",
    r"(broker|client)\.rack|replica\.selector\.class": "a broker's rack is its zone; consumers read from leaders",
    r"partitioner\..*": "only the partitioner setting selects a message's partition; write partitioner: key or sticky",
    r"(log\.)?flush\.(interval\.)?messages|log\.flush\.interval\.ms": "only the flush setting controls when a "
    "broker writes to disk",
    r"(log\.)?message\.timestamp\.type": "a message's timestamp is always the arrival time of its request",
    r"retry\.backoff(\.max)?\.ms": "a producer's retry backoff is always 100 ms, doubling up to 1 s",
    r"metadata\.max\.age\.ms": "a producer always refreshes metadata every 5 min, and after errors",
    r"group\.initial\.rebalance\.delay\.ms": "an empty group always waits for 3 s before its first rebalance",
    r"offsets\..*": "offsets never expire, and always have three replicas (or one per broker)",
    r"auto\.leader\.rebalance\.enable|leader\.imbalance\..*": "preferred leaders always return every 5 min",
    r"controlled\.shutdown\..*": "a broker that is told to stop always hands over its partitions; "
    "write crash for one that does not",
    r"broker\.heartbeat\.interval\.ms": "a broker's heartbeat is always 2 s, or 2/9 of a shorter session",
    r"controller\.quorum\..*\.ms": "a new active controller is always elected after 2 s",
    r"replica\.fetch\..*": "a follower always fetches up to 1 MiB, as soon as there is a message",
}
"""Patterns of the properties that have no effect in dsim, each with the reason."""
STRATEGY = "partition.assignment.strategy"
CLASSIC_ONLY = {
    STRATEGY: "the broker assigns the partitions; remove it",
    "session.timeout.ms": "the broker sets the session; write group.consumer.session.timeout.ms",
    "heartbeat.interval.ms": "the broker sets the interval; write group.consumer.heartbeat.interval.ms",
}
"""The properties that the `consumer` protocol rejects (`CONSUMER_PROTOCOL_UNSUPPORTED_CONFIGS` of Kafka 4.0)."""


def translate_kafka_properties(given: MutableMapping[str, Any], here: str) -> Iterator[InputProblem]:
    """Convert the native Kafka properties of a broker, topic or consumer in place; yield the problems found."""
    for key, value in list(given.items()):
        place = next((place for place, keys in PROPERTIES_BY_COMPONENT.items() if re.fullmatch(keys, key)), None)
        if key == "max.request.size" and here == TOPIC:
            continue
        if key == "request.timeout.ms" and here == CONSUMER:
            yield InputProblem((key,), "a consumer learns of a new leader at once", is_idle=True)
        elif key == "flush.ms" and here == TOPIC:
            text = "a topic's own fsync interval is not modelled; write flush beside topics, for all of them"
            yield InputProblem((key,), text, is_idle=True)
        elif key in CLASSIC_ONLY and here == CONSUMER and str(given.get("group.protocol")).lower() == "consumer":
            text = f"a consumer with group.protocol: consumer refuses to start with this property: {CLASSIC_ONLY[key]}"
            yield InputProblem((key,), text, is_idle=True)
        elif place not in (None, here):
            yield InputProblem((key,), f"is a setting of {place}")
        elif place and (unit := UNITS.get(key.rpartition(".")[2])) and re.fullmatch("[0-9]+|-1", str(value)):
            given[key] = "none" if str(value) == "-1" else f"{value}{unit}"
        elif key == "group.instance.id":
            given[key] = True
        elif key == "group.protocol" and value == "classic" and given.keys() & {STRATEGY, "assignor"}:
            yield InputProblem((key,), "the range and cooperative assignors imply the classic protocol", is_idle=True)
        elif key == STRATEGY:
            yield from _adopt_assignment_strategy(given, value)
        elif reason := next((reason for keys, reason in IGNORED_PROPERTIES.items() if re.fullmatch(keys, key)), ""):
            yield InputProblem((key,), reason, is_idle=True)


def _adopt_assignment_strategy(given: MutableMapping[str, Any], value: Any) -> Iterator[InputProblem]:
    """Keep the first of the listed assignors, or yield a problem if it is not modelled."""
    first = str(value[0] if isinstance(value, list) and value else value).split(",")[0].strip()
    if re.fullmatch(r"(.*\.)?(roundrobin|sticky)(assignor)?", first.lower()):
        text = (
            f"got {show(first.rpartition('.')[2])}, which is not modelled; write range, which also rebalances eagerly"
        )
        yield InputProblem((STRATEGY,), text)
    else:
        given[STRATEGY] = first
