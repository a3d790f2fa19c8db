"""Give the services of a scenario the profiles of their worker programs, and the registry of their system."""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Any

from sim.importers.fitting.writing.yaml_text import without_comments
from sim.importers.known import Basis, Fact, SystemFacts, SystemPart
from sim.model.messaging import Consume
from sim.systems.stores import STORES, BrokerStore


def _with_comment(fact: Fact) -> Fact:
    return replace(fact, why=f"guessed: {fact.why}") if fact.basis == Basis.GUESSED else fact


def add_worker_profiles(described: SystemFacts, known: SystemFacts) -> None:
    """Give each worker with a known number of jobs its profile, and the settings that override it."""
    for name, service in described.parts.items():
        consumer, consume = known.parts[name].consumer if name in known.parts else None, service.keys.get("consume")
        if not (consumer and consumer.profile and consume and "concurrency" in service.keys):
            continue
        if all(_acknowledges_messages(described, queue.partition(".")[0]) for queue in consume.value):
            service.keys["profile"] = replace(consumer.program, value=consumer.profile)
            own = {key: fact.value for key, fact in consumer.settings.items()}
            queues = {queue: _beside_profile(keys, service) | own for queue, keys in consume.value.items()}
            why = "; ".join(_with_comment(fact).why for fact in consumer.settings.values())
            basis = min(fact.basis for fact in (consume, *consumer.settings.values()))
            service.keys["consume"] = Fact(queues, why or consume.why, basis)


def _acknowledges_messages(described: SystemFacts, broker: str) -> bool:
    """Return whether the consumers of a broker have the keys that the profiles of workers set."""
    entry = described.sections["stores", broker].value
    kind = STORES[str(entry if isinstance(entry, str) else next(iter(entry))).partition("@")[0]]
    return issubclass(kind, BrokerStore) and Consume.parameters.keys() <= kind.consuming.parameters.keys()


def _beside_profile(keys: dict[str, Any], service: SystemPart) -> dict[str, Any]:
    """Return the keys of a queue that its worker's profile does not replace. Traces already contain the retries."""
    kept = {key: value for key, value in keys.items() if key == "endpoint" or (key == "prefetch" and service.observed)}
    return kept | ({"retry": "none"} if "failed" in keys else {})


def add_registry(described: SystemFacts, known: SystemFacts) -> None:
    """Let services find each other through the system's registry. Other calls keep their fixed addresses.

    In Kubernetes, the services that are found in this way have the registry as their own.
    """
    if known.registry is None:
        return
    registered = [name for name in described.parts if name in known.parts and known.parts[name].is_registered]
    called = set(_callees(described.parts[name] for name in registered))
    found = [name for name in registered if name in called]
    if ("registry",) in described.sections:
        for name in found:
            described.parts[name].keys["registry"] = _with_comment(known.registry)
            described.parts[name].keys.pop("readiness_probe", None)
    elif registered:
        described.sections["registry",] = _with_comment(known.registry)
        reached = {*_callees(described.parts.values()), *_entries(described)}
        for name in (name for name in described.parts if name in reached and name not in (found or registered)):
            described.parts[name].keys["registry"] = Fact("static", "its callers do not look it up in the registry")


def _callees(callers: Iterable[SystemPart]) -> Iterator[str]:
    return (callee.partition(".")[0] for caller in callers for callee in caller.calls)


def _entries(described: SystemFacts) -> Iterator[str]:
    for source in described.traffic.values():
        to = without_comments(source.value["to"])
        yield from (target.partition(".")[0] for target in ([to] if isinstance(to, str) else to))
