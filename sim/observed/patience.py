"""How long a request may take before its callers have given up: failures are counted when they end, so those of a fault
may come this much after it."""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping
from typing import Any


def patience_s(model: Mapping[str, Any]) -> float:
    """Of a machine model as plain data: the longest of its clients' patience, all tries and back-offs together. A
    client without a timeout waits as long as the most patient caller within the system that has one."""
    clients = [_of_policy(source["policy"]) for source in model["sources"]]
    inner = [s for _, call in calls_of(model) if math.isfinite(s := _of_policy(call["policy"]))]
    waiting = max(inner, default=0.0)
    return max((s if math.isfinite(s) else waiting for s in clients), default=0.0)


def _of_policy(policy: Mapping[str, Any]) -> float:
    timeout_s, retry = policy["timeout_s"], policy["retry"]
    deadline_s = math.inf if policy["deadline_s"] is None else float(policy["deadline_s"])
    if timeout_s is None:
        return deadline_s
    if retry is None:
        return min(deadline_s, float(timeout_s))
    waits = (min(retry["max_s"], retry["initial_s"] * retry["factor"] ** n) for n in range(retry["attempts"] - 1))
    return min(deadline_s, float(retry["attempts"] * timeout_s + sum(waits)))


def calls_of(model: Mapping[str, Any]) -> Iterator[tuple[str, Mapping[str, Any]]]:
    """The call steps of a machine model as plain data, each after the name of its service."""
    return ((service["name"], call) for service in model["services"] for call in _calls(service))


def _calls(part: Any) -> Iterator[Mapping[str, Any]]:
    if isinstance(part, dict) and "policy" in part and "service" in part and "endpoint" in part:
        yield part
    else:
        for below in part.values() if isinstance(part, dict) else part:
            if below and isinstance(below, dict | list):
                yield from _calls(below)
