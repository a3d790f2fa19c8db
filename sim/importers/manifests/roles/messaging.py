"""Tell producers from consumers by the names of their settings. These are conventions, so the result is a guess."""

import re
from collections.abc import Mapping
from dataclasses import replace

from sim.importers.command_lines import Variable
from sim.importers.known import Messaging
from sim.importers.manifests.roles.source_code import SourceCode
from sim.importers.products import name_words, product_pattern

_CONSUMER = product_pattern("messaging", "consumers")
_TOPIC = re.compile(r"\b(topics?|queues?|subjects?|destination)\b")
_NOT_A_NAME = re.compile(
    r"\b(host|port|url|uri|user(name)?|pass(word)?|driver|connection|type|enabled?|create|prefix|limit\w*|address)\b"
)
_INPUT = re.compile(r"\b(in|input|inbound|incoming|source|consumer?|subscribe|sub|listen(er)?|read)\b")
_OUTPUT = re.compile(r"\b(out|output|outbound|outgoing|sink|target|dest|producer?|publish(er)?|pub|write)\b")
_QUEUE_URL = re.compile(r"https?://[^/]+/[0-9]{12}/([\w.-]+)")
"""The URL of an SQS queue, with its account and its name."""
_DEAD_LETTERS = re.compile(r"\b(dlq|dlt|dead|retry)\b")


def read_messaging(settings: Mapping[str, Variable]) -> Messaging:
    """Return the consumer group and the topics among a service's variables and configuration values."""
    inputs, outputs, topics = set[str](), set[str](), set[str]()
    evidence, group, is_producer = "", "", False
    for name, (value, where) in settings.items():
        words = " ".join(name_words(name))
        is_producer |= "producer" in words
        if _CONSUMER.search(words):
            evidence, group = f"{where} {name}", (value or "") if "group" in words else group
        elif not _DEAD_LETTERS.search(words) and (names := _topic_names(words, value or "")):
            (outputs if _OUTPUT.search(words) else inputs if _INPUT.search(words) else topics).update(names)
            evidence = evidence or (f"{where} {name}" if inputs else "")
    return Messaging(
        evidence, is_producer or bool(outputs), frozenset(inputs), frozenset(outputs), frozenset(topics), group
    )


def _topic_names(words: str, value: str) -> set[str]:
    """Return the topics or queues in the value of a setting whose name has these words."""
    if queue := _QUEUE_URL.fullmatch(value):
        return {queue[1]}
    is_list = _TOPIC.search(words) and not _NOT_A_NAME.search(words)
    return set(re.findall(r"\b[A-Za-z][\w.-]*", value)) - {"true", "false"} if is_list else set()


def with_code_evidence(messaging: Messaging, code: SourceCode) -> Messaging:
    """Let the code decide the role. A consumer group in the settings of a pure publisher is unused."""
    if not code.consumes and not code.publishes:
        has_client = product_pattern("code", "brokers").search(" ".join(code.words).lower())
        has_routes = bool(code.serves) if code.is_complete and not messaging.consumer_evidence else None
        return replace(messaging, has_no_client=code.is_complete and not has_client, has_routes=has_routes)
    is_unused = code.is_complete and not messaging.inputs
    return replace(
        messaging,
        consumer_evidence=f"{code.consumes} its code"
        if code.consumes
        else ""
        if is_unused
        else messaging.consumer_evidence,
        is_producer=bool(code.publishes or messaging.outputs) or (messaging.is_producer and not code.is_complete),
        never_publishes=code.is_complete and not code.publishes and not messaging.outputs,
        has_routes=bool(code.serves) if code.is_complete else None,
    )
