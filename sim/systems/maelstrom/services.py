"""Maelstrom's services (`doc/services.md`, `service.clj`). Keys and values are kept as JSON text."""

import json
from collections import defaultdict, deque
from collections.abc import Callable
from functools import partial
from itertools import count
from random import Random
from typing import Any

from sim.systems.maelstrom.network import Json, Network

SEQUENTIAL_STATES = 32


def _text(value: Any) -> str:
    return json.dumps(value, sort_keys=True)


def _error(code: int, text: str) -> Json:
    return {"type": "error", "code": code, "text": text}


def _apply(value: str | None, request: Json) -> tuple[str | None, Json]:
    """Return the next value of a key, and the response. A missing key has the value None."""
    if request["type"] == "write":
        return _text(request.get("value")), {"type": "write_ok"}
    if value is None:
        if request["type"] == "read" or not request.get("create_if_not_exists"):
            return None, _error(20, "key does not exist")
    elif request["type"] == "read":
        return value, {"type": "read_ok", "value": json.loads(value)}
    elif value != (expected := _text(request.get("from"))):
        return value, _error(22, f"current value {value} is not {expected}")
    return _text(request.get("to")), {"type": "cas_ok"}


class SequentialStore:
    """A request that changes nothing sees any of the last `states` states, but none before its client's previous one.
    With one state, the store is linearizable."""

    def __init__(self, random: Random, states: int) -> None:
        self._random, self._states, self._latest = random, states, 0
        self.versions: dict[str, deque[tuple[int, str | None]]] = defaultdict(lambda: deque([(0, None)], states))
        self._positions: dict[str, int] = defaultdict(int)

    def __call__(self, client: str, request: Json) -> Json:
        versions = self.versions[_text(request.get("key"))]
        position = self._random.randint(max(self._positions[client], self._latest - self._states + 1), self._latest)
        before = next(value for written, value in reversed(versions) if written <= position)
        after, response = _apply(before, request)
        if after != before:
            after, response = _apply(versions[-1][1], request)
            position = self._latest = self._latest + 1
            versions.append((position, after))
        self._positions[client] = position
        return response


class LastWriteWinsStore:
    """Two replicas with Lamport clocks, which merge a key at random. Maelstrom documents such merges, although its
    code discards them. As there, `create_if_not_exists` has no effect."""

    def __init__(self, random: Random) -> None:
        self._random, self._clocks = random, [0, 0]
        self._copies: dict[str, list[tuple[int, str]]] = defaultdict(lambda: [(0, ""), (0, "")])

    def __call__(self, client: str, request: Json) -> Json:
        copies, clocks = self._copies[_text(request.get("key"))], self._clocks
        source, target, replica = self._random.choices((0, 1), k=3)
        copies[target], clocks[target] = max(copies[source], copies[target]), max(clocks[source], clocks[target])
        value, response = _apply(copies[replica][1] or None, request | {"create_if_not_exists": False})
        if value and response["type"] in ("write_ok", "cas_ok"):
            clocks[replica] += 1
            copies[replica] = clocks[replica], value
        return response


def start_services(network: Network) -> None:
    def serve(types: tuple[str, ...], handle: Callable[[str, Json], Json], message: Json) -> None:
        request = message["body"]
        if request.get("type") in types:
            response = handle(message["src"], request)
            network.send(message["dest"], message["src"], response | {"in_reply_to": request.get("msg_id")})
        else:
            network.warnings.setdefault(
                "service", f"{message['dest']} ignored the unknown request {_text(request):.200}"
            )

    random, timestamps, types = network.random("services"), count(), ("read", "write", "cas")
    network.receivers |= {
        "lin-kv": partial(serve, types, SequentialStore(random, 1)),
        "seq-kv": partial(serve, types, SequentialStore(random, SEQUENTIAL_STATES)),
        "lww-kv": partial(serve, types, LastWriteWinsStore(random)),
        "lin-tso": partial(serve, ("ts",), lambda client, request: {"type": "ts_ok", "ts": next(timestamps)}),
    }
