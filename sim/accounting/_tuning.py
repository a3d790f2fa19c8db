"""The settings that a scenario has tuned, as causes. Deleting one restores its default, so it needs no mechanism."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from typing import Any

from sim.accounting.registry import Candidate, Mechanism
from sim.accounting.resource import POSSIBLE, Changes, Relaxation, Resource
from sim.accounting.settings import written_steps
from sim.core.names import Endpoint
from sim.model.forms.scalar import to_inline_yaml

SETTING = Mechanism("non-default setting", "limit", (), lambda account: ())
"""Not in the list of mechanisms, because it reads no measurement."""
DESCRIPTIVE = frozenset(
    {"nodes", "zone", "instances", "cores", "endpoints", "steps", "workers", "calls", "fail", "request", "response"}
    | {
        "cpu",
        "io",
        "cpu_scale",
        "io_scale",
        "key",
        "size",
        "memory",
        "timeout",
        "deadline",
        "concurrency",
        "leader_elected",
        "change",
        "at",
    }
)
"""Keys for the work, the capacity and the callers' patience. Their default is a different system, not a usual value."""


def _leaves(key: str, value: Any) -> Iterator[tuple[str, Any]]:
    if not isinstance(value, Mapping):
        yield key, value
        return
    for name, inner in value.items():
        yield from _leaves(f"{key}.{name}", inner)


def _tuned(key: str, block: Any) -> Iterator[tuple[str, Any]]:
    """Yield the settings in a block, without those that describe the system."""
    for path, value in _leaves("", block if isinstance(block, Mapping) else {}):
        first, *_ = names = path.split(".")[1:]
        if first not in DESCRIPTIVE and not any(name.endswith(("cpu", "_io")) for name in names):
            yield key + path, value


def _blocks(tree: Mapping[str, Any], service: str) -> Iterator[tuple[str, Any]]:
    """Yield the parts of a scenario that configure a service or the calls to it, the most specific first."""
    services = tree.get("services", {})
    yield f"services.{service}", services.get(service)
    if isinstance(store := tree.get("stores", {}).get(service), Mapping):
        yield from ((f"stores.{service}.{kind}", settings) for kind, settings in store.items())
    for name, client in services.items():
        for callee, policy in client.get("calls", {}).items():
            if Endpoint.parse(callee).service == service:
                yield f"services.{name}.calls.{callee}", policy
        for step in written_steps(client, f"services.{name}"):
            if step.kind == "call" and Endpoint.parse(str(step.body)).service == service:
                yield step.key, {key: value for key, value in step.step.items() if key not in ("call", "optional")}
    for name, rollout in tree.get("rollouts", {}).items():
        if rollout.get("service") == service:
            yield f"rollouts.{name}", rollout
    yield "defaults.calls", tree.get("defaults", {}).get("calls")
    yield "registry", tree.get("registry")


def _is_changed(key: str, value: Any, changes: Changes) -> bool:
    replaced = ((at, new) for at, new in changes.items() if f"{key}.".startswith(f"{at}."))
    return any(dict(_leaves(at, new)).get(key) != value for at, new in replaced)


def is_mentioned(key: str, text: str) -> bool:
    """Return whether a text gives the value of the setting with this dotted key."""
    return f"{key.rpartition('.')[2]}:" in text


def tuned_settings(tree: Mapping[str, Any], services: Collection[str], known: Collection[Changes]) -> list[Candidate]:
    """Return a candidate for each setting around these services that the `known` changes leave as it is."""
    found: dict[str, Candidate] = {}
    for service in services:
        for key, value in (setting for block in _blocks(tree, service) for setting in _tuned(*block)):
            if not any(_is_changed(key, value, changes) for changes in known):
                default = Relaxation(f"the default for {key.rpartition('.')[2]}", {key: None})
                resource = Resource((service,), f"{key} is {to_inline_yaml(value)}", [default], POSSIBLE, key)
                found.setdefault(key, Candidate(SETTING, resource, POSSIBLE))
    return list(found.values())
