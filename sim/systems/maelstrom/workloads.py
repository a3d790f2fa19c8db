"""Maelstrom's workloads: the messages that carry the operations of `sim.workloads`, and the checks that apply."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from sim.systems.workloads.base import Workload
from sim.systems.workloads.broadcast import Broadcast
from sim.systems.workloads.counter import Counter
from sim.systems.workloads.history import Operation, Violation
from sim.systems.workloads.key_value import KeyValue
from sim.systems.workloads.unique_ids import UniqueIds


class Echo:
    """It is not a `Workload`, because a subclass would become a name in scenarios."""

    unique = Workload.unique
    on_response = Workload.on_response

    def mix(self) -> Mapping[str, float]:
        return {"echo": 1.0}

    def arguments(self: Any, endpoint: str) -> tuple[Any, ...]:
        return (f"Please echo {self.unique()}",)

    def check_echo(self, history: Sequence[Operation]) -> Iterator[Violation]:
        return (Violation(f"{one} did not return its argument") for one in history if one.result != one.args[0])


class Rpc(NamedTuple):
    """The fields of a request's arguments, and the field and the type of its result."""

    arguments: tuple[str, ...] = ()
    result: str | None = None
    result_type: Any = Any


class Protocol(NamedTuple):
    workload: type | None
    """None if the workload has a subclass of `Clients` to itself."""
    parameters: dict[str, float]
    rpcs: dict[str, Rpc]
    checks: tuple[str, ...]
    has_final_reads: bool = False


SETUP_RPCS = {"init": Rpc(("node_id", "node_ids")), "topology": Rpc(("topology",))}
# Go writes an empty slice as null, so null is an empty list.
_BROADCAST = {"broadcast": Rpc(("message",)), "read": Rpc((), "messages", list[int] | None)}
_COUNTER = {"add": Rpc(("delta",)), "read": Rpc((), "value", int)}
_KEY_VALUE = {"read": Rpc(("key",), "value"), "write": Rpc(("key", "value")), "cas": Rpc(("key", "from", "to"))}
_KAFKA = {
    "send": Rpc(("key", "msg"), "offset", int),
    "poll": Rpc(("offsets",), "msgs", dict[str, list[tuple[int, int]] | None]),
    "commit_offsets": Rpc(("offsets",)),
    "list_committed_offsets": Rpc(("keys",), "offsets", dict[str, int]),
}
_REGISTERS = {"txn": Rpc(("txn",), "txn", list[tuple[str, int, int | None]])}
_LISTS = {"txn": Rpc(("txn",), "txn", list[tuple[str, int, list[int] | int | None]])}
_EVENTUAL = "no_lost_writes", "no_phantom_values"
PROTOCOLS = {
    "echo": Protocol(Echo, {}, {"echo": Rpc(("echo",), "echo")}, ("echo",)),
    "unique-ids": Protocol(UniqueIds, {}, {"generate": Rpc((), "id")}, ("unique",)),
    "broadcast": Protocol(Broadcast, {}, _BROADCAST, _EVENTUAL, True),
    # Maelstrom's g-counter is its pn-counter without the negative half of the additions.
    "g-counter": Protocol(Counter, {"reads": 2 / 3, "min_amount": 0, "max_amount": 4}, _COUNTER, _EVENTUAL, True),
    "pn-counter": Protocol(Counter, {"min_amount": -5, "max_amount": 4}, _COUNTER, _EVENTUAL, True),
    "lin-kv": Protocol(KeyValue, {"keys": 2, "cas": 1 / 3}, _KEY_VALUE, ("linearizable",)),
    "kafka": Protocol(None, {}, _KAFKA, (), True),
    "txn-rw-register": Protocol(None, {}, _REGISTERS, ()),
    "txn-list-append": Protocol(None, {}, _LISTS, ()),
}
